/*
 * overview.c - see overview.h. It collects the cards and reports; overview_judge.c evaluates them.
 */
#include "client/survey/overview.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "mesh/discovery/pool_note.h"
#include "mesh/discovery/replica_note.h"

static void keep_text(char *out, size_t size, struct bytes text)
{
	snprintf(out, size, "%.*s", (int)text.size, text.size > 0 ? (const char *)text.data : "");
}

static struct overview_store *store_of(struct overview *overview, const struct id *id)
{
	struct overview_store *store = id_table_get(&overview->stores, id);

	if (!store) {
		store = memory_new(sizeof *store);
		store->id = *id;
		id_table_put(&overview->stores, id, store);
	}
	return store;
}

/* A node may report a group that its card does not list, for example while it sends clients elsewhere. */
static struct overview_replica *replica_of(struct overview *overview, struct overview_node *node, const struct id *group)
{
	struct overview_store *store = store_of(overview, group);
	struct overview_replica *replica = id_table_get(&store->replicas, &node->peer);

	if (!replica) {
		replica = memory_new(sizeof *replica);
		replica->node = node;
		id_table_put(&store->replicas, &node->peer, replica);
	}
	node->is_lock_server |= overview_is_lock_group(store);
	node->is_replica |= !overview_is_lock_group(store);
	return replica;
}

static void add_member(struct overview_replica *replica, const struct report_member *member)
{
	struct overview_voter *voter;

	if (id_equal(&member->peer, &replica->node->peer))
		replica->condition = member->condition;
	if (!member->is_voter)
		return;
	replica->voter = memory_grow(replica->voter, &replica->voter_capacity, replica->voters + 1, sizeof *replica->voter);
	voter = &replica->voter[replica->voters++];
	*voter = (struct overview_voter){.peer = member->peer, .condition = member->condition};
	keep_text(voter->host, sizeof voter->host, member->host);
}

/* The texts follow the struct. */
static void add_fault(struct overview_node *node, struct fault fault)
{
	struct fault *copy = memory_new(sizeof fault + fault.kind.size + fault.name.size + fault.text.size);
	struct bytes *const texts[] = {&copy->kind, &copy->name, &copy->text};
	uint8_t *at = (uint8_t *)(copy + 1);

	*copy = fault;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		at = bytes_move_to(texts[i], at);
	node->fault = memory_grow(node->fault, &node->fault_capacity, node->faults + 1, sizeof *node->fault);
	node->fault[node->faults++] = copy;
}

/* A node that knows the cause of an absence overrules one that has only seen the goodbye. */
static bool overrules(const struct report_absent *item, const struct overview_absent *absent)
{
	if (item->seen != absent->seen)
		return item->seen > absent->seen;
	if (item->cause != absent->cause && (item->fate == FATE_LEFT || absent->fate == FATE_LEFT))
		return item->cause > absent->cause;
	return item->fate > absent->fate;
}

void overview_add_absent(struct id_table *table, const struct report_absent *item)
{
	struct overview_absent *absent = id_table_get(table, &item->id);

	if (item->kind >= KNOWN_KINDS || item->fate > FATE_DISMISSED)
		return;
	if (!absent) {
		absent = memory_new(sizeof *absent);
		id_table_put(table, &item->id, absent);
	} else if (!overrules(item, absent)) {
		absent->is_placed |= item->is_placed;
		return;
	}
	*absent = (struct overview_absent){.kind = (enum known_kind)item->kind,
		.fate = (enum report_fate)item->fate,
		.cause = item->cause,
		.is_durable = item->is_durable,
		.is_placed = absent->is_placed || item->is_placed,
		.peer = item->peer,
		.seen = item->seen,
		.age = item->age};
	keep_text(absent->listed, sizeof absent->listed, item->name);
	keep_text(absent->host, sizeof absent->host, item->host);
}

static void add_stream(struct overview *overview, struct overview_node *node, const struct card *card, const struct id *id)
{
	struct overview_stream *stream = id_table_get(&overview->streams, id);
	const char *name = replica_note_stream_name(card, id);

	if (!stream) {
		stream = memory_new(sizeof *stream);
		id_table_put(&overview->streams, id, stream);
	}
	if (name)
		keep_text(stream->name, sizeof stream->name, bytes_of_text(name));
	stream->is_replicated |= card->groups.count > 0;
	id_table_put(&stream->nodes, &node->peer, node);
}

static void add_seed(struct overview_node *node, const struct report_seed *reported)
{
	struct diagnosis_seed seed = {.is_missed = reported->is_missed, .failure = reported->failure};
	char text[ADDRESS_TEXT_SIZE];

	keep_text(text, sizeof text, reported->address);
	if (text[0] && address_parse(text, &seed.address) != OK)
		return;
	node->seed = memory_grow(node->seed, &node->seed_capacity, node->seeds + 1, sizeof seed);
	node->seed[node->seeds++] = seed;
}

static void store_free(struct overview_store *store)
{
	TABLE_EACH (struct overview_replica, replica, &store->replicas) {
		memory_free(replica->voter);
		memory_free(replica);
	}
	id_table_fini(&store->replicas);
	memory_free(store->listed);
	memory_free(store);
}

static void node_drop(struct overview_node *node)
{
	for (size_t i = 0; i < node->faults; i++)
		memory_free(node->fault[i]);
	memory_free(node->fault);
	memory_free(node->seed);
	memory_free(node);
}

void overview_fini(struct overview *overview)
{
	for (size_t i = 0; i < overview->stores.count; i++)
		store_free(overview->stores.slot[i].value);
	for (size_t i = 0; i < overview->nodes.count; i++)
		node_drop(overview->nodes.slot[i].value);
	for (size_t i = 0; i < overview->problems; i++) {
		memory_free(overview->problem[i].text);
		memory_free(overview->problem[i].advice);
	}
	for (size_t i = 0; i < overview->notes; i++) {
		memory_free(overview->note[i].text);
		memory_free(overview->note[i].advice);
	}
	for (size_t i = 0; i < overview->streams.count; i++)
		id_table_fini(&((struct overview_stream *)overview->streams.slot[i].value)->nodes);
	id_table_free_all(&overview->streams);
	id_table_free_all(&overview->absent);
	id_table_free_all(&overview->records);
	backlogs_fini(&overview->backlogs);
	policy_census_fini(&overview->census);
	id_table_fini(&overview->stores);
	id_table_fini(&overview->nodes);
	memory_free(overview->problem);
	memory_free(overview->note);
	*overview = (struct overview){.problems = 0};
}

void overview_reset(struct overview *overview, const struct catalog *catalog)
{
	overview_fini(overview);
	CATALOG_EACH (peer, catalog)
		overview_add_node(overview, &peer->entry->card);
}

void overview_add_report(struct overview *overview, const struct survey_report *report)
{
	struct report_item item;

	if (report->failure != OK || report->answer == SURVEY_SILENT)
		return;
	for (struct bytes rest = report->items; report_take_item(&rest, &item);)
		overview_add_item(overview, &report->peer, &item);
	overview_end_report(overview, &report->peer, report->answer == SURVEY_COMPLETE);
}

void overview_add_node(struct overview *overview, const struct card *card)
{
	struct overview_node *node = memory_new(sizeof *node);

	*node = (struct overview_node){.peer = card->peer,
		.skills = card->skills,
		.start = card->version.start,
		.is_daemon = known_is_daemon(card),
		.is_producer = card->streams.count > 0};
	if (card->address_count > 0)
		node->address = card->address[0];
	node->has_pool = pool_note_read(card, &(struct pool_note){0});
	node->incoming = pool_note_incoming(card);
	for (enum pool_remark remark = 0; remark < POOL_REMARKS && node->is_daemon; remark++)
		(void)pool_remark_read(card, remark, &node->remark[remark]);
	keep_text(node->host, sizeof node->host, bytes_of_text(card->host ? card->host : ""));
	id_table_put(&overview->nodes, &card->peer, node);
	for (size_t i = 0; i < card->streams.count; i++)
		add_stream(overview, node, card, &card->streams.id[i]);
	for (size_t i = 0; i < card->groups.count; i++) {
		struct overview_store *store = store_of(overview, &card->groups.id[i]);
		const char *name = card_name(card, &store->id);

		if (name && !store->listed)
			store->listed = memory_copy_text(name);
		if (store->generation == 0)
			store->generation = known_origin_of(card, &store->id).generation;
		store->listed_replicas++;
		(void)replica_of(overview, node, &store->id);
	}
}

void overview_add_item(struct overview *overview, const struct id *peer, const struct report_item *item)
{
	struct overview_node *node = id_table_get(&overview->nodes, peer);

	if (!node)
		return;
	if (item->kind == REPORT_NODE) {
		keep_text(node->version, sizeof node->version, item->node.version);
	} else if (item->kind == REPORT_TROUBLE) {
		add_fault(node, fault_read(item));
	} else if (item->kind == REPORT_ABSENT) {
		overview_add_absent(&overview->absent, &item->absent);
	} else if (item->kind == REPORT_SEED) {
		add_seed(node, &item->seed);
	} else if (item->kind == REPORT_BACKLOG || item->kind == REPORT_HOLDER) {
		backlogs_add(&overview->backlogs, peer, &item->backlog);
	} else if (item->kind == REPORT_ACCESS) {
		policy_census_add(&overview->census, peer, item);
	} else if (item->kind == REPORT_MEMBER) {
		add_member(replica_of(overview, node, &item->member.group), &item->member);
	} else if (item->kind == REPORT_EXPECT) {
		replica_of(overview, node, &item->expect.group)->expect = item->expect.count;
	} else if (item->kind == REPORT_GATE) {
		replica_of(overview, node, &item->gate.group)->gate = item->gate;
	} else if (item->kind == REPORT_STORING) {
		replica_of(overview, node, &item->storing_group)->is_storing = true;
	} else if (item->kind == REPORT_KEYS) {
		struct overview_replica *replica = replica_of(overview, node, &item->keys.group);

		replica->key_count = item->keys.count;
		replica->key_digest = item->keys.digest;
	} else if (item->kind == REPORT_GROUP) {
		struct overview_replica *replica = replica_of(overview, node, &item->group.id);

		replica->has_report = true;
		replica->report = item->group;
	}
}

void overview_end_report(struct overview *overview, const struct id *peer, bool is_complete)
{
	struct overview_node *node = id_table_get(&overview->nodes, peer);

	if (node)
		node->answer = is_complete ? SURVEY_COMPLETE : SURVEY_TRUNCATED;
}

/* A new leader never learns which entries such a standby has. */
static bool cannot_write(const struct overview_replica *replica)
{
	return replica->has_report && condition_is_disk_fault(replica->report.status.health.own);
}

static bool is_voter(const struct overview_replica *source, const struct id *peer)
{
	for (size_t i = 0; i < source->voters; i++)
		if (id_equal(&source->voter[i].peer, peer))
			return true;
	return false;
}

bool overview_has_faulty_standby(const struct overview_store *store)
{
	TABLE_EACH (const struct overview_replica, replica, &store->replicas)
		if (cannot_write(replica) && !is_voter(store->source, &replica->node->peer))
			return true;
	return false;
}

/* If the source names no voters, each listed replica may be one. */
struct group_member *overview_members(const struct overview_store *store, size_t *count)
{
	const struct overview_replica *source = store->source;
	struct group_member *member = memory_new((source->voters + store->replicas.count) * sizeof *member);

	for (size_t i = 0; i < source->voters; i++)
		member[i] = (struct group_member){.member.peer = source->voter[i].peer,
			.voter = true,
			.up = condition_is_alive(source->voter[i].condition)};
	*count = source->voters;
	TABLE_EACH (const struct overview_replica, replica, &store->replicas) {
		const struct group_status *status = &replica->report.status;
		bool is_added = replica->has_report ? status->online && id_equal(&status->lineage, &store->status.lineage)
						    : source->voters == 0;

		if (is_added && !is_voter(source, &replica->node->peer))
			member[(*count)++] = (struct group_member){.member.peer = replica->node->peer,
				.up = true,
				.match = !cannot_write(replica)};
	}
	return member;
}

bool overview_freshest(const struct overview_store *store, struct report_group *out)
{
	bool is_found = false;

	TABLE_EACH (const struct overview_replica, replica, &store->replicas) {
		if (!replica->has_report || (is_found && !health_is_fresher(&replica->report.status, &out->status)))
			continue;
		is_found = true;
		*out = replica->report;
	}
	return is_found;
}

bool overview_is_protected(const struct report_group *report)
{
	return report->entries == UINT64_MAX && id_is_zero(&report->status.state_hash);
}

static bool is_electing(const struct overview_store *store)
{
	size_t able = 0;

	if (!store->source || store->status.health.level != HEALTH_DOWN || store->is_split)
		return false;
	for (size_t i = 0; i < store->source->voters; i++) {
		const struct overview_replica *replica = id_table_get(&store->replicas, &store->source->voter[i].peer);

		able += replica && replica->has_report && store->source->voter[i].condition == CONDITION_OK;
	}
	return 2 * able > store->source->voters;
}

bool overview_awaits_election(const struct overview *overview)
{
	for (size_t i = 0; i < overview->stores.count; i++)
		if (is_electing(overview->stores.slot[i].value))
			return true;
	return false;
}

const char *overview_verdict_word(enum overview_verdict verdict)
{
	static const char *const words[] =
		{[OVERVIEW_HEALTHY] = "healthy", [OVERVIEW_DEGRADED] = "degraded", [OVERVIEW_UNAVAILABLE] = "unavailable"};

	return words[verdict];
}

uint64_t overview_free_disk(const struct overview *overview, const struct overview_node *node)
{
	uint64_t least = OVERVIEW_UNKNOWN;

	TABLE_EACH (const struct overview_store, store, &overview->stores) {
		const struct overview_replica *replica = id_table_get(&store->replicas, &node->peer);

		if (replica && replica->has_report && replica->report.disk_free < least)
			least = replica->report.disk_free;
	}
	return least;
}

bool overview_is_server(const struct overview_node *node)
{
	return node->is_daemon || node->is_replica || node->is_lock_server;
}

struct group_name overview_store_name(const struct overview_store *store)
{
	return group_name_read(store->listed ? store->listed : "");
}

bool overview_is_lock_group(const struct overview_store *store)
{
	return bytes_equal(overview_store_name(store).kind, bytes_of_text("locks"));
}
