/*
 * overview_absent.c - judges the stores, daemons and producers that nodes remember, and that the catalog no longer lists.
 *
 * Only a daemon, or something with data on disk, that has vanished without a goodbye or has failed is a problem.
 * So is a placed store, which should run until it is destroyed. Other departures are notes.
 */
#include "client/survey/overview_internal.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"

#define MEMORY_NOTED_FOR 3600000 /* msec for which a store or producer without a known disk is noted */
#define DISMISS "if it is gone for good, run 'mosaik node dismiss NAME'"

static const struct problem_kind vanished = {"absent", OVERVIEW_DEGRADED, "start it again, or " DISMISS};
static const struct problem_kind vanished_store = {"absent", OVERVIEW_UNAVAILABLE, "start it again, or " DISMISS};
static const struct problem_kind no_server = {"no-server", OVERVIEW_UNAVAILABLE,
	"start the daemons, or if they run, name one with -p"};
static const struct problem_kind vanished_producer = {"absent", OVERVIEW_DEGRADED,
	"start it with its former data directory, or if that is gone, run 'mosaik node dismiss STREAM'"};
static const struct problem_kind vanished_from_memory = {"absent", OVERVIEW_HEALTHY, "its content is lost; " DISMISS};
static const struct problem_kind replaced = {"replaced", OVERVIEW_DEGRADED,
	"start one of its former replicas; or restore a backup if it needs one, and then run 'mosaik node dismiss NAME'"};
static const struct problem_kind failed = {"absent", OVERVIEW_DEGRADED,
	"read its log, check its disk and start it again, or " DISMISS};
static const struct problem_kind failed_store = {"absent", OVERVIEW_UNAVAILABLE,
	"read its log, check its disk and start it again, or " DISMISS};
static const struct problem_kind rolled_back = {"replaced", OVERVIEW_DEGRADED,
	"start it with its newest data, or accept the loss with 'mosaik node dismiss NAME'"};
static const struct problem_kind replaced_spool = {"replaced", OVERVIEW_DEGRADED,
	"start it with its former data directory, or run 'mosaik node dismiss STREAM'"};
static const struct problem_kind vanished_older = {"absent", OVERVIEW_HEALTHY,
	"its version does not report whether it had a spool; start it again, or run 'mosaik node dismiss STREAM'"};
static const struct problem_kind unserved_placed = {"absent", OVERVIEW_UNAVAILABLE,
	"it is a placed store, so start its hosts with --pool, or " DISMISS};
static const struct problem_kind stopped = {"stopped", OVERVIEW_HEALTHY, DISMISS};

bool overview_is_absent(const struct overview *overview, const struct id *id)
{
	const struct overview_absent *absent = id_table_get(&overview->absent, id);

	if (absent->fate == FATE_REPLACED)
		return true;
	if (absent->fate != FATE_VANISHED && (absent->fate != FATE_LEFT || absent->kind == KNOWN_PRODUCER))
		return false;
	if (absent->kind != KNOWN_DAEMON && !absent->is_durable && absent->age >= MEMORY_NOTED_FOR)
		return false;
	if (absent->kind != KNOWN_STORE)
		return !id_table_get(&overview->nodes, &absent->peer);
	return !id_table_get(&overview->stores, id);
}

struct group_name overview_absent_name(const struct overview_absent *absent)
{
	if (absent->kind == KNOWN_STORE)
		return group_name_read(absent->listed);
	const char *kind = absent->kind == KNOWN_PRODUCER ? "producer" : absent->is_durable ? "daemon" : "node";

	return (struct group_name){bytes_of_text(kind), bytes_of_text(absent->listed), ""};
}

static bool is_silent_producer(const struct overview_node *node)
{
	return node->answer == SURVEY_SILENT && !overview_is_server(node) && (node->skills & SKILL_DURABLE) != 0;
}

const struct overview_node *overview_witness(const struct overview *overview)
{
	const struct overview_node *witness = NULL;
	size_t silent = 0;

	TABLE_EACH (const struct overview_node, node, &overview->nodes) {
		silent += is_silent_producer(node);
		if (node->answer == SURVEY_COMPLETE && overview_is_server(node) && (!witness || node->is_daemon))
			witness = node;
	}
	return silent > 0 ? witness : NULL;
}

static bool has_left(const struct overview *overview, const struct id *peer)
{
	TABLE_EACH (const struct overview_absent, absent, &overview->absent)
		if (absent->kind == KNOWN_PRODUCER && absent->fate == FATE_LEFT && id_equal(&absent->peer, peer))
			return true;
	return false;
}

void overview_note_departures(struct overview *overview, const struct overview *later, const struct catalog *catalog)
{
	TABLE_EACH (struct overview_node, node, &overview->nodes) {
		const struct catalog_peer *listed = catalog_find(catalog, &node->peer);

		if (is_silent_producer(node) &&
			(has_left(later, &node->peer) || (listed && listed->entry->card.version.start > node->start)))
			node->fate = FATE_LEFT;
	}
}

void overview_add_dead_voter(struct overview *overview, const struct overview_voter *voter)
{
	struct overview_absent *absent = id_table_get(&overview->absent, &voter->peer);

	if (id_table_get(&overview->nodes, &voter->peer))
		return;
	if (absent) { /* a dismissal does not end its vote */
		absent->fate = absent->fate == FATE_LEFT ? FATE_LEFT : FATE_VANISHED;
		return;
	}
	absent = memory_new(sizeof *absent);
	*absent = (struct overview_absent){.kind = KNOWN_DAEMON, .fate = FATE_VANISHED, .peer = voter->peer, .age = MSEC_NEVER};
	memcpy(absent->host, voter->host, sizeof voter->host);
	if (voter->host[0])
		memcpy(absent->listed, voter->host, sizeof voter->host);
	else
		id_format_short(&voter->peer, absent->listed);
	id_table_put(&overview->absent, &voter->peer, absent);
}

/* If the registry was read, overview_judge_placed has reported each placed store that still exists. */
static const struct problem_kind *kind_of(const struct overview *overview, const struct overview_absent *absent)
{
	if (absent->cause == ABSENCE_FAILURE)
		return absent->kind == KNOWN_STORE ? &failed_store : &failed;
	if (absent->is_placed && !overview->has_all_records)
		return &unserved_placed;
	if (absent->fate == FATE_LEFT)
		return &stopped;
	return !absent->is_durable ? &vanished_from_memory : absent->kind == KNOWN_STORE ? &vanished_store : &vanished;
}

static void judge(struct overview *overview, const struct id *id, const struct overview_absent *absent)
{
	const struct problem_kind *kind = kind_of(overview, absent);
	const char *event = absent->fate == FATE_LEFT ? "was stopped" : "has vanished";
	struct group_name name = overview_absent_name(absent);
	char who[OVERVIEW_LABEL_SIZE], operand[ENTRY_NAME_MAX + 1], store[GROUP_LABEL_SIZE];

	group_name_label(name, store);
	snprintf(operand, sizeof operand, "%.*s", (int)name.name.size, (const char *)name.name.data);
	if (absent->kind == KNOWN_PRODUCER) /* the name would also dismiss the records of other producers */
		id_format_short(id, operand);
	overview->operand = operand;
	overview_node_label(&absent->peer, absent->host, who);
	if (absent->cause == ABSENCE_FAILURE)
		event = "has ended with a storage error";
	if (absent->fate == FATE_REPLACED && absent->kind == KNOWN_PRODUCER)
		overview_add_problem(overview, &replaced_spool,
			"the producer of stream '%s' on %s may have lost records: it has returned with a new spool",
			absent->listed, who);
	else if (absent->cause == ABSENCE_ROLLBACK)
		overview_add_problem(overview, &rolled_back,
			"%s has lost writes: its only voter was rolled back to an older copy", store);
	else if (absent->fate == FATE_REPLACED)
		overview_add_problem(overview, &replaced, "%s may have lost its data: no replica has its earlier history",
			store);
	else if (absent->kind == KNOWN_DAEMON)
		overview_add_problem(overview, kind, "the daemon %s %s", who, event);
	else if (absent->kind == KNOWN_PRODUCER)
		overview_add_problem(overview, absent->is_durable ? &vanished_producer : &vanished_older,
			"the producer of stream '%s' on %s has vanished: no daemon saw it stop, so its backlog is unknown",
			absent->listed, who);
	else
		overview_add_problem(overview, kind, "no node serves %s: its last replica%s%s %s", store,
			absent->host[0] ? " on " : "", absent->host, event);
	overview->operand = NULL;
}

/* Producers and consumers need no server. So their network is complete, unless one of them has seen a daemon. */
void overview_judge_servers(struct overview *overview, struct id_table *explained)
{
	char who[OVERVIEW_LABEL_SIZE], dead[OVERVIEW_TEXT_SIZE] = "";
	size_t producers = 0, daemons = 0;

	TABLE_EACH (const struct overview_node, node, &overview->nodes) {
		if (overview_is_server(node))
			return;
		producers += node->is_producer;
	}
	TABLE_EACH (const struct overview_absent, absent, &overview->absent) {
		if (absent->kind != KNOWN_DAEMON || absent->fate != FATE_VANISHED)
			continue;
		snprintf(dead + strlen(dead), sizeof dead - strlen(dead), "%s%s", daemons++ > 0 ? ", " : "",
			overview_node_label(&absent->peer, absent->host, who));
		id_table_put(explained, &absent->peer, overview);
	}
	if (overview->isolation)
		return;
	if (daemons > 0)
		overview_add_problem(overview, &no_server, "no daemon or replica is running; the last %s %s",
			daemons == 1 ? "daemon was" : "daemons were", dead);
	else if (producers == 0)
		overview_add_problem(overview, &no_server, "no daemon, replica or producer is running");
}

void overview_judge_absent(struct overview *overview, const struct id_table *explained)
{
	for (size_t i = 0; i < overview->absent.count; i++) {
		const struct id_table_slot *slot = &overview->absent.slot[i];

		if (overview_is_absent(overview, &slot->key) && !id_table_get(explained, &slot->key))
			judge(overview, &slot->key, slot->value);
	}
}
