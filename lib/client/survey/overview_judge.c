/*
 * overview_judge.c - see overview.h. It lists the problems of stores and nodes.
 *
 * One cause gives one problem: a dead host is reported once, and not once for each of its stores.
 */
#include "client/survey/overview_internal.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "client/survey/upgrade.h"

#define VOTERS_CAP 5 /* the default of raft_options.voters_cap; further replicas are standbys */
#define LABEL_SIZE OVERVIEW_LABEL_SIZE

#define ISOLATED_ADVICE "other hosts are missing from this report, so repair the path, or correct -p"
#define OPERATIONS(section) "see '" section "' in mosaik-operations(7)"
#define RECOVERY(section) "see '" section "' in mosaik-recovery(7)"
#define UPGRADE(section) "see '" section "' in mosaik-upgrade(7)"

static const struct problem_kind missing = {"missing", OVERVIEW_UNAVAILABLE,
	"check the name with 'mosaik catalog stores'; start its hosts, or if it is new, create it"};
static const struct problem_kind no_answer = {"no-quorum", OVERVIEW_UNAVAILABLE, "check the hosts of its replicas"};
static const struct problem_kind unborn = {"no-quorum", OVERVIEW_UNAVAILABLE, "start as many replicas as --expect requires"};
static const struct problem_kind unborn_unexpected = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"start a replica that has its data, or if it is new, add --expect N to its serve lines and restart their daemons"};
static const struct problem_kind unborn_namesake = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"give that node the same --require-ticket rules, -k, -T and --lan as the others"};
static const struct problem_kind no_quorum = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"bring the other voters back, or " RECOVERY("Recover from quorum loss")};
static const struct problem_kind no_quorum_emptied = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"too many voters have returned with empty or outdated data to vote again, so " RECOVERY("Recover from quorum loss")};
static const struct problem_kind no_lock_quorum = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"start the other lock servers, or if their data is lost, " RECOVERY("Recover the lock group")};
static const struct problem_kind no_quorum_split = {"no-quorum", OVERVIEW_UNAVAILABLE, RECOVERY("Resolve a split brain")};
static const struct problem_kind no_quorum_secret = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"run 'mosaik node rekey' on the hosts that have data of another network secret"};
static const struct problem_kind no_quorum_disks = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"free some space on its voters, or repair their disks"};
static const struct problem_kind no_quorum_stalled = {"no-quorum", OVERVIEW_UNAVAILABLE, "check the disks of its voters"};
static const struct problem_kind stream_full = {"disk-full", OVERVIEW_UNAVAILABLE,
	"free some space on its voters, or lower its retention if its fault names a command for that"};
static const struct problem_kind no_quorum_network = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"its replicas are running but may not reach each other, so check the network between them"};
static const struct problem_kind no_quorum_alone = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"its only voter may be starting, so try again, or read its log"};
static const struct problem_kind no_quorum_unserved = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"its other voters are running without it, so read their logs, or if it was deleted, " OPERATIONS("Delete a store")};
static const struct problem_kind no_quorum_unopened = {"no-quorum", OVERVIEW_UNAVAILABLE,
	"its other hosts are running without it, so read their logs, or if their copies are lost, " RECOVERY(
		"Recover from quorum loss")};
static const struct problem_kind no_quorum_tickets = {"no-quorum", OVERVIEW_UNAVAILABLE, "renew the tickets of its replicas"};
static const struct problem_kind no_ticket = {"voter-down", OVERVIEW_DEGRADED, "give that node a valid ticket"};
static const struct problem_kind split = {"split", OVERVIEW_DEGRADED, RECOVERY("Resolve a split brain")};
static const struct problem_kind unprotected = {"unprotected", OVERVIEW_DEGRADED,
	"stop that replica, drop its data, and give it the --require-ticket rules of the others"};
static const struct problem_kind stream_namesake = {"fault", OVERVIEW_DEGRADED,
	"clients choose a stream by its name, so give all replicas the same --lan and --require-ticket rules"};
static const struct problem_kind placed_namesake = {"fault", OVERVIEW_DEGRADED,
	"find their ids with 'mosaik catalog stores', save the records of a placed one, and delete it with "
	"'mosaik stream destroy STREAM --id PREFIX --force'"};
static const struct problem_kind changing = {"changing", OVERVIEW_DEGRADED, "wait before you stop another replica"};
static const struct problem_kind few_voters = {"few-voters", OVERVIEW_DEGRADED,
	"read the log of its leader, and restart the standbys one at a time"};
static const struct problem_kind few_replicas = {"few-replicas", OVERVIEW_DEGRADED,
	"start or add replicas, or lower --expect and restart the others; " OPERATIONS("Add a host")};
static const struct problem_kind voter_down = {"voter-down", OVERVIEW_DEGRADED,
	"start it, or if it is dead, run 'mosaik node remove HOST'; " OPERATIONS("Replace a dead host")};
static const struct problem_kind needed_voter = {"voter-down", OVERVIEW_DEGRADED,
	"start it; a voter cannot be removed without a quorum"};
static const struct problem_kind former_voter = {"voter-down", OVERVIEW_DEGRADED,
	"another node of that host is up; start this one, or if it is gone, run 'mosaik node remove ID'"};
static const struct problem_kind unserved = {"voter-down", OVERVIEW_DEGRADED,
	"read the log of that node, and check its configuration and data directory"};
static const struct problem_kind disk_full = {"disk-full", OVERVIEW_DEGRADED, "free some space on that host"};
static const struct problem_kind disk_stalled = {"disk-stalled", OVERVIEW_DEGRADED, "check the disk of that host"};
static const struct problem_kind lagging = {"lagging", OVERVIEW_DEGRADED,
	"wait for it to catch up, and check its disk and network"};
static const struct problem_kind partitioned = {"partitioned", OVERVIEW_DEGRADED,
	"open or forward a UDP port between the voters, because a path through a third voter does not count; " OPERATIONS(
		"How health is determined")};
static const struct problem_kind isolated[] = {{"isolated", OVERVIEW_UNAVAILABLE, ISOLATED_ADVICE},
	{"isolated", OVERVIEW_DEGRADED, ISOLATED_ADVICE}}; /* by whether a server is listed */
static const struct problem_kind older_member = {"older-member", OVERVIEW_DEGRADED,
	"upgrade or stop it, because it cannot follow a store that has used a newer feature; " UPGRADE("Upgrade")};
static const struct problem_kind obsolete = {"older-member", OVERVIEW_DEGRADED,
	"upgrade it through 0.8, or stop all nodes once; " UPGRADE("Upgrade")};
static const struct problem_kind silent = {"silent", OVERVIEW_DEGRADED,
	"if it is restarting, try again; otherwise check that host, and the path to it"};
static const struct problem_kind silent_process = {"silent", OVERVIEW_DEGRADED,
	"another node of that host answers, so this one may be restarting; if that lasts, read its log"};
static const struct problem_kind fault = {"fault", OVERVIEW_DEGRADED, "read the log of that node"};
static const struct problem_kind duplicate = {"fault", OVERVIEW_DEGRADED,
	"choose the copy that stays; " RECOVERY("Resolve a duplicate identity")};
static const struct problem_kind archive = {"fault", OVERVIEW_DEGRADED,
	"save the writes that you need from it, and then move it out of that directory; " RECOVERY("Archives")};
static const struct problem_kind truncated = {"truncated", OVERVIEW_DEGRADED,
	"check its stores with their 'status' subcommand"};
static const struct problem_kind no_majority = {"no-majority", OVERVIEW_DEGRADED,
	"start those servers, or if they were retired, update -p or MOSAIK_PEERS"};
static const struct problem_kind no_remembered_majority = {"no-majority", OVERVIEW_DEGRADED,
	"start those servers, or if they were retired, run 'mosaik group lock' once with --forget-keepers"};
static const struct problem_kind no_writing_majority = {"no-majority", OVERVIEW_DEGRADED,
	"repair the disk of that lock server, or start or resume the others"};
static const struct problem_kind no_lock_server = {"no-lock-server", OVERVIEW_HEALTHY, OPERATIONS("Lock servers")};
static const struct problem_kind locks_paused = {"locks-paused", OVERVIEW_HEALTHY, RECOVERY("Recover the lock group")};
static const struct problem_kind lock_grace = {"lock-grace", OVERVIEW_HEALTHY, "'mosaik group locks --expired' lists them"};
static const struct problem_kind lock_blocked = {"lock-blocked", OVERVIEW_HEALTHY,
	"see 'mosaik group locks --expired'; when a holder's command has ended, run 'mosaik group declare-dead LOCK'"};
static const struct problem_kind below_expect = {"below-expect", OVERVIEW_HEALTHY,
	"start more replicas, so that an odd number of them is running, or lower --expect"};
static const struct problem_kind moving = {"moving", OVERVIEW_HEALTHY, "'mosaik catalog stores' lists them"};
static const struct problem_kind keys_differ = {"keys-differ", OVERVIEW_HEALTHY,
	"unless you are changing the key lists now, make them equal: a retired key works while one replica lists it"};
static const struct problem_kind upgrade_pending = {"upgrade-pending", OVERVIEW_HEALTHY,
	"when you no longer need a downgrade, run 'mosaik node end-upgrade'; " UPGRADE("Upgrade")};
static const struct problem_kind ticket_file = {"ticket-file", OVERVIEW_HEALTHY,
	"replace the file before that ticket expires or the node restarts"};
static const struct problem_kind policy_problems[] = {
	[POLICY_BEHIND] = {"policy-behind", OVERVIEW_DEGRADED, "if that lasts, append the CA's policy file to its host file"},
	[POLICY_CONFLICTS] = {"policy-conflict", OVERVIEW_DEGRADED, "run 'mosaik access hosts' where the CA is"},
	[POLICY_UNSTORED] = {"policy-unstored", OVERVIEW_HEALTHY, "check its state directory and disk space"},
};

static const struct {
	const struct problem_kind *kind;
	const char *text;
} conditions[] = {
	[CONDITION_DOWN] = {&voter_down, "is down"},
	[CONDITION_SILENT] = {&voter_down, "does not answer"},
	[CONDITION_DISK_FULL] = {&disk_full, "has a full disk"},
	[CONDITION_DISK_STALLED] = {&disk_stalled, "cannot write to its disk"},
	[CONDITION_LAGGING] = {&lagging, "is behind the leader, or is replaying its log"},
	[CONDITION_PARTITIONED] = {&partitioned, "cannot reach all other members"},
	[CONDITION_OTHER] = {&fault, "is not up"},
};

/* A node that has the same condition in one or more stores. */
struct impaired {
	struct overview_voter node;
	const struct overview_store *first;
	size_t stores;
	bool is_older;   /* it runs an older version, and has no leader in a store whose upgraded replicas have one */
};

struct judgement {
	struct overview *overview;
	struct id_table impaired;   /* struct impaired; only a node's first condition is kept */
};

static const char *store_label(const struct overview_store *store, char out[LABEL_SIZE])
{
	struct group_name name = overview_store_name(store);
	char id[ID_SHORT_SIZE];

	id_format_short(&store->id, id);
	if (store->listed)
		return group_name_label(name, out);
	snprintf(out, LABEL_SIZE, "store #%s", id);
	return out;
}

const char *overview_node_label(const struct id *peer, const char *host, char out[LABEL_SIZE])
{
	char id[ID_SHORT_SIZE];

	id_format_short(peer, id);
	snprintf(out, LABEL_SIZE, "%s (%s)", host[0] ? host : "a node", id);
	return out;
}

/* ---- stores ---- */

static struct impaired *impair(struct judgement *judgement, const struct overview_store *store,
	const struct overview_voter *node)
{
	struct impaired *impaired = id_table_get(&judgement->impaired, &node->peer);
	const struct overview_node *listed = id_table_get(&judgement->overview->nodes, &node->peer);
	const struct overview_absent *absent = id_table_get(&judgement->overview->absent, &node->peer);

	if (!impaired) {
		impaired = memory_new(sizeof *impaired);
		*impaired = (struct impaired){.node = *node, .first = store};
		if (listed && !node->host[0])
			memcpy(impaired->node.host, listed->host, sizeof listed->host);
		else if (absent && !node->host[0])
			memcpy(impaired->node.host, absent->host, sizeof absent->host);
		id_table_put(&judgement->impaired, &node->peer, impaired);
	}
	if (overview_is_lock_group(impaired->first) ||
		condition_is_disk_fault(node->condition) > condition_is_disk_fault(impaired->node.condition)) {
		impaired->node.condition = node->condition;
		impaired->first = store;
	}
	impaired->stores++;
	return impaired;
}

static bool is_impaired_voter(const struct overview_store *store, const struct id *peer)
{
	for (size_t i = 0; i < store->source->voters; i++)
		if (id_equal(&store->source->voter[i].peer, peer))
			return overview_voter_condition(store, &store->source->voter[i]) != CONDITION_OK;
	return false;
}

/* The problem `split` covers such a replica. */
static bool is_in_other_history(const struct overview_store *store, const struct id *peer)
{
	const struct group_status *status = overview_own_status(store, peer);

	return store->is_split && status && status->position > 0 && !id_equal(&status->lineage, &store->status.lineage);
}

/* Returns the number of voters that are not up and that the store's source has named. */
static size_t find_impaired(struct judgement *judgement, const struct overview_store *store)
{
	size_t named = 0;

	for (size_t i = 0; i < store->source->voters; i++) {
		struct overview_voter voter = store->source->voter[i];

		voter.condition = overview_voter_condition(store, &voter);
		named += voter.condition != CONDITION_OK;
		if (voter.condition != CONDITION_OK && !is_in_other_history(store, &voter.peer))
			impair(judgement, store, &voter);
	}
	for (size_t i = 0; store->status.online && i < store->replicas.count; i++) {
		const struct overview_replica *replica = store->replicas.slot[i].value;
		struct overview_voter node = {.peer = replica->node->peer, .condition = CONDITION_PARTITIONED};

		memcpy(node.host, replica->node->host, sizeof node.host);
		if (condition_is_disk_fault(replica->report.status.health.own))
			node.condition = replica->report.status.health.own;
		if (replica->has_report && !replica->report.status.online && !store->is_split &&
			!is_impaired_voter(store, &node.peer))
			impair(judgement, store, &node)->is_older |= upgrade_excludes(&store->source->gate,
				replica->node->skills);
	}
	return named;
}

static bool is_running(const struct overview *overview, const struct id *peer)
{
	const struct overview_node *node = id_table_get(&overview->nodes, peer);

	return node && node->answer != SURVEY_SILENT;
}

/* A voter that has returned as a new member is listed as a standby, although the voter set still counts it. */
static bool has_emptied_quorum(const struct overview_store *store)
{
	size_t standbys = 0;

	TABLE_EACH (const struct overview_replica, replica, &store->replicas)
		standbys += replica->has_report && !overview_is_own_voter(replica);
	return store->source->node->answer != SURVEY_TRUNCATED && store->source->voters <= store->status.voters / 2u &&
		store->source->voters + standbys >= store->status.voters;
}

/* A rekey moves all stores of a host, also the lock group and empty stores, which have no fault of their own. */
static bool awaits_rekey(const struct overview_store *store)
{
	TABLE_EACH (const struct overview_replica, replica, &store->replicas)
		for (size_t n = 0; n < replica->node->faults; n++)
			if (replica->node->fault[n]->code == FAULT_OTHER_SECRET)
				return true;
	return false;
}

/* A voter with a longer log may know of a change that has left the vote to those that are down. */
static bool has_newer_voters(const struct overview_store *store)
{
	for (size_t i = 0; i < store->source->voters; i++) {
		const struct group_status *own = overview_own_status(store, &store->source->voter[i].peer);

		if (own && id_equal(&own->lineage, &store->status.lineage) && own->log_last >= store->status.log_last &&
			(own->role == RAFT_LEARNER || own->joint))
			return true;
	}
	return false;
}

/* Recovery is advised only if nothing shows that a quorum of the voters still exists. */
static const struct problem_kind *cause_of_outage(const struct overview *overview, const struct overview_store *store)
{
	size_t quorum = store->status.voters / 2u + 1, serving = 0, running = 0, faults = 0, cut_off = 0;

	for (size_t i = 0; i < store->source->voters; i++) {
		const struct overview_voter *voter = &store->source->voter[i];
		enum member_condition condition = overview_voter_condition(store, voter);

		serving += condition_is_alive(condition);
		running += condition_is_alive(condition) || is_running(overview, &voter->peer);
		faults += condition_is_disk_fault(condition);
		cut_off += condition == CONDITION_PARTITIONED;
	}
	for (size_t i = 0; i < store->replicas.count; i++)
		if (overview_lacks_ticket(store, &store->replicas.slot[i].key))
			return &no_quorum_tickets;
	if (serving < quorum && awaits_rekey(store))
		return &no_quorum_secret;
	if (serving >= quorum && faults > 0)
		return &no_quorum_disks;
	if (store->status.voters == 1 && store->replicas.count == 1 && serving >= quorum)
		return &no_quorum_alone;
	if (running < store->source->voters && has_newer_voters(store))
		return &no_quorum;
	if (serving >= quorum || cut_off > 0)
		return &no_quorum_network;
	if (overview_is_lock_group(store))
		return &no_lock_quorum;
	if (store->is_split && running >= quorum)
		return &no_quorum_split;
	if (has_emptied_quorum(store))
		return &no_quorum_emptied;
	if (running < quorum)
		return &no_quorum;
	return store->generation != 0 ? &no_quorum_unopened : &no_quorum_unserved;
}

static void link_namesakes(struct overview *overview)
{
	struct id_table last = {0};

	TABLE_EACH (struct overview_store, store, &overview->stores) {
		struct id key = store->listed ? group_name_key(store->listed) : store->id;
		struct overview_store *before = id_table_get(&last, &key);

		store->namesakes = before ? before->namesakes : store;
		if (before)
			before->next_namesake = store;
		id_table_put(&last, &key, store);
	}
	id_table_fini(&last);
}

/* A replica with a mistyped option forms a store of its own, and more replicas of that store would not help. */
static void judge_unborn(struct overview *overview, const struct overview_store *store, const char *label)
{
	char who[LABEL_SIZE];

	for (const struct overview_store *other = store->namesakes; other; other = other->next_namesake) {
		if (other == store || (other->status.voters == 0 && other->replicas.count < store->replicas.count))
			continue;
		overview_add_problem(overview, &unborn_namesake,
			"%s on %s has no voters yet, and differs from another store of that name", label,
			overview_node_label(&store->source->node->peer, store->source->node->host, who));
		return;
	}
	TABLE_EACH (const struct overview_replica, replica, &store->replicas) {
		if (!overview_has_fault(store, &replica->node->peer, FAULT_NO_EXPECT))
			continue;
		overview_add_problem(overview, &unborn_unexpected,
			"%s has no voters, and require-expect keeps %s from creating it", label,
			overview_node_label(&replica->node->peer, replica->node->host, who));
		return;
	}
	overview_add_problem(overview, &unborn, "%s has no voters yet", label);
}

static bool is_stream(const struct overview_store *store)
{
	return bytes_equal(overview_store_name(store).kind, bytes_of_text("stream"));
}

/* The reserves of a stream keep its quorum working on full disks, except for new records. */
static void judge_outage(struct overview *overview, const struct overview_store *store, const char *label)
{
	const struct problem_kind *cause = cause_of_outage(overview, store);
	const struct group_status *status = &store->status;
	size_t full = 0;

	for (size_t i = 0; i < store->source->voters; i++)
		full += overview_voter_condition(store, &store->source->voter[i]) == CONDITION_DISK_FULL;
	if (cause == &no_quorum_disks && full == 0)
		cause = &no_quorum_stalled;
	if (cause == &no_quorum_disks && status->online && is_stream(store))
		overview_add_problem(overview, &stream_full, "%s accepts no records, because %zu of %u voters have a full disk",
			label, full, status->voters);
	else
		overview_add_problem(overview, cause, "%s has no %s, with %u of %u voters up%s", label,
			status->online ? "quorum" : "leader", status->voters_up, status->voters,
			cause == &no_quorum_disks ? ", because of full disks" : "");
}

static void judge_store(struct judgement *judgement, const struct overview_store *store)
{
	const struct group_status *status = &store->status;
	struct overview *overview = judgement->overview;
	char text[LABEL_SIZE];
	const char *label = store_label(store, text);
	size_t named = store->source ? find_impaired(judgement, store) : 0;
	bool is_locks = overview_is_lock_group(store);
	bool is_unexplained = status->health.level == HEALTH_WEAK && named == 0 && !store->is_split && !store->is_hearsay &&
		store->missing == 0;

	if (!store->source)
		overview_add_problem(overview, &no_answer, "no replica of %s answers", label);
	else if (status->voters == 0 && is_locks)
		overview_add_problem(overview, &no_lock_quorum, "%s has no voters yet", label);
	else if (status->voters == 0 && store->record)
		overview_judge_empty(overview, store);
	else if (status->voters == 0)
		judge_unborn(overview, store, label);
	else if (status->health.level == HEALTH_DOWN)
		judge_outage(overview, store, label);
	else if (status->voters_up < status->voters && named == 0)
		overview_add_problem(overview, &voter_down, "a voter of %s is down, with %u of %u up", label, status->voters_up,
			status->voters);
	else if (store->is_hearsay && !id_table_get(&store->replicas, &status->leader))
		overview_add_problem(overview, &silent, "the leader of %s does not answer", label);
	else if (is_unexplained && !status->joint && store->source->report.members_up >= ((status->voters + 1u) | 1))
		overview_add_problem(overview, &few_voters, "%s does not promote its standbys, with %u of %llu replicas voting",
			label, status->voters, (unsigned long long)store->source->report.members_up);
	else if (is_unexplained)
		overview_add_problem(overview, &changing, "the voters of %s are changing", label);
	if (store->is_split)
		overview_add_problem(overview, &split, "%s has more than one history", label);
}

static void add_shortage(struct overview *overview, const struct overview_store *store, const struct problem_kind *kind,
	const char *text)
{
	if (store->generation != 0)
		overview_add_shortage(overview, store, *kind, text);
	else
		overview_add_finding(overview, kind, text);
}

/* The number of voters is odd, so a store can have all its replicas and still survive fewer crashes than was planned. */
static void judge_size(struct overview *overview, const struct overview_store *store)
{
	unsigned voters = store->status.voters;
	char label[LABEL_SIZE], text[OVERVIEW_TEXT_SIZE];

	if (voters == 0 || voters >= u64_min(store->expect, VOTERS_CAP) || overview_is_lock_group(store))
		return;
	snprintf(text, sizeof text, "%s has %u voter%s, but %s is %llu", store_label(store, label), voters,
		voters == 1 ? "" : "s", store->generation != 0 ? "--replicas" : "--expect", (unsigned long long)store->expect);
	/* The pool has found the hosts, but their copies do not protect the store until they vote. */
	if (store->generation != 0 && store->status.health.level == HEALTH_GOOD && !overview_is_in_transition(overview, store))
		overview_add_finding(overview, &changing, text);
	else
		add_shortage(overview, store, &below_expect, text);
}

static void judge_missing_replicas(struct overview *overview)
{
	const struct overview_store *first = NULL;
	char label[LABEL_SIZE], text[OVERVIEW_TEXT_SIZE], more[64] = "";
	size_t stores = 0;

	TABLE_EACH (const struct overview_store, store, &overview->stores) {
		if (store->missing == 0 || overview_is_in_transition(overview, store))
			continue;
		if (stores++ == 0 || (store->generation != 0 && first->generation == 0))
			first = store;
	}
	if (!first)
		return;
	if (stores > 1)
		snprintf(more, sizeof more, ", and %zu stores lack replicas in total", stores);
	snprintf(text, sizeof text, "%s has %llu of %llu replicas up%s", store_label(first, label),
		(unsigned long long)(first->expect - first->missing), (unsigned long long)first->expect, more);
	add_shortage(overview, first, &few_replicas, text);
}

static void judge_namesakes(struct overview *overview, const struct overview_store *store)
{
	char label[LABEL_SIZE], who[LABEL_SIZE];

	if (!store->listed || !store->source || overview_is_protected(&store->source->report))
		return;
	for (const struct overview_store *other = store->namesakes; other; other = other->next_namesake) {
		if (other->source && overview_is_protected(&other->source->report)) {
			overview_add_problem(overview, &unprotected,
				"%s requires tickets, but %s serves an unprotected store of that name",
				store_label(store, label),
				overview_node_label(&store->source->node->peer, store->source->node->host, who));
			return;
		}
	}
}

static void judge_upgrade(struct overview *overview)
{
	size_t count = upgrade_count_waiting(overview);

	if (count > 0)
		overview_add_problem(overview, &upgrade_pending,
			"all members are upgraded, but %zu group%s cannot use new features yet", count, count == 1 ? "" : "s");
}

static void judge_moves(struct overview *overview)
{
	uint64_t count = 0;

	TABLE_EACH (const struct overview_node, node, &overview->nodes)
		count += node->incoming;
	if (count > 0)
		overview_add_problem(overview, &moving, "the pool is copying %llu replica%s to other hosts",
			(unsigned long long)count, count == 1 ? "" : "s");
}

static void judge_stream_names(struct overview *overview)
{
	char label[LABEL_SIZE], who[LABEL_SIZE], whom[LABEL_SIZE];

	for (size_t i = 0; i < overview->stores.count; i++) {
		const struct overview_store *store = overview->stores.slot[i].value;

		if (!store->source || !is_stream(store) || overview_is_in_transition(overview, store))
			continue;
		overview->operand = (const char *)overview_store_name(store).name.data;
		for (const struct overview_store *other = store->namesakes; other != store; other = other->next_namesake) {
			const struct problem_kind *kind = store->generation != 0 || other->generation != 0 ? &placed_namesake
													   : &stream_namesake;

			if (other->source && store->status.voters > 0 && other->status.voters > 0 &&
				!overview_is_in_transition(overview, other))
				overview_add_problem(overview, kind, "%s exists twice, on %s and on %s",
					store_label(store, label),
					overview_node_label(&store->source->node->peer, store->source->node->host, who),
					overview_node_label(&other->source->node->peer, other->source->node->host, whom));
		}
	}
	overview->operand = NULL;
}

static size_t replicas_with(const struct overview_store *store, const struct id *key_digest)
{
	size_t count = 0;

	TABLE_EACH (const struct overview_replica, replica, &store->replicas)
		count += id_equal(&replica->key_digest, key_digest);
	return count;
}

/*
 * Returns a replica with the most common set of keys, or NULL if none reports keys. Of equally common sets it picks the
 * smallest, because a larger one may still contain a retired key.
 */
static const struct overview_replica *usual_keys(const struct overview_store *store)
{
	const struct overview_replica *usual = NULL;
	size_t most = 0;

	TABLE_EACH (const struct overview_replica, replica, &store->replicas) {
		size_t count;

		if (replica->key_count == 0)
			continue;
		count = replicas_with(store, &replica->key_digest);
		if (!usual || count > most || (count == most && replica->key_count < usual->key_count)) {
			usual = replica;
			most = count;
		}
	}
	return usual;
}

/* Returns whether both replicas report keys, and not the same ones. */
static bool have_other_keys(const struct overview_replica *a, const struct overview_replica *b)
{
	return a->key_count > 0 && b->key_count > 0 && !id_equal(&a->key_digest, &b->key_digest);
}

/* Returns the number of stores in which this peer's keys differ from the usual ones. */
static size_t count_unusual_stores(const struct overview *overview, const struct id *peer)
{
	size_t count = 0;

	TABLE_EACH (const struct overview_store, store, &overview->stores) {
		const struct overview_replica *replica = id_table_get(&store->replicas, peer);
		const struct overview_replica *usual = usual_keys(store);

		count += replica && usual && have_other_keys(replica, usual);
	}
	return count;
}

static void note_keys(struct overview *overview, const struct overview_store *store, const struct overview_replica *replica,
	const struct overview_replica *usual)
{
	size_t stores = count_unusual_stores(overview, &replica->node->peer);
	char who[LABEL_SIZE], other[LABEL_SIZE], label[LABEL_SIZE], more[64] = "";

	if (stores > 1)
		snprintf(more, sizeof more, ", and this affects %zu stores", stores);
	overview_add_problem(overview, &keys_differ, "%s accepts other issuer keys for %s than %s (%llu and %llu keys)%s",
		overview_node_label(&replica->node->peer, replica->node->host, who), store_label(store, label),
		overview_node_label(&usual->node->peer, usual->node->host, other), (unsigned long long)replica->key_count,
		(unsigned long long)usual->key_count, more);
}

/* The stores of a daemon usually share one key list, so each node is noted once. */
static void judge_keys(struct overview *overview)
{
	struct id_table noted = {0};

	TABLE_EACH (const struct overview_store, store, &overview->stores) {
		const struct overview_replica *usual = usual_keys(store);

		for (size_t n = 0; usual && n < store->replicas.count; n++) {
			struct overview_replica *replica = store->replicas.slot[n].value;

			if (!have_other_keys(replica, usual) || id_table_get(&noted, &replica->node->peer))
				continue;
			id_table_put(&noted, &replica->node->peer, replica);
			note_keys(overview, store, replica, usual);
		}
	}
	id_table_fini(&noted);
}

/* listed: NULL if the store has no published name. */
static bool is_named(const struct id *store, const char *listed, const char *text)
{
	struct group_name name = group_name_read(listed ? listed : ""), wanted = group_name_read(text);
	char id[ID_TEXT_SIZE];

	id_format(store, id);
	if (strlen(text) >= ID_SHORT_SIZE - 1 && strncmp(id, text, strlen(text)) == 0)
		return true;
	return listed && bytes_equal(wanted.name, name.name) && (!strchr(text, ' ') || bytes_equal(wanted.kind, name.kind));
}

static bool is_usable_or_reported(const struct overview *overview, const struct overview_store *store)
{
	return !overview_is_in_transition(overview, store) || (store->source && store->status.health.level != HEALTH_DOWN);
}

static void require_store(struct overview *overview, const char *name, struct id_table *explained)
{
	TABLE_EACH (const struct overview_store, store, &overview->stores)
		if (is_named(&store->id, store->listed, name) && is_usable_or_reported(overview, store))
			return;
	overview_add_problem(overview, &missing, "no node serves '%s'",
		card_is_name(bytes_of_text(name)) ? name : "(an invalid name)");
	for (size_t i = 0; i < overview->absent.count; i++) {
		const struct id *id = &overview->absent.slot[i].key;
		const struct overview_absent *absent = overview->absent.slot[i].value;

		if (absent->kind == KNOWN_STORE && is_named(id, absent->listed, name) && !id_table_get(explained, id))
			id_table_put(explained, id, overview);
	}
}

/* ---- nodes ---- */

/* For example, the daemon of that host has a new key. */
static bool is_host_up(const struct overview *overview, const char *host)
{
	for (size_t i = 0; host[0] && i < overview->nodes.count; i++) {
		const struct overview_node *node = overview->nodes.slot[i].value;

		if (node->answer != SURVEY_SILENT && strcmp(node->host, host) == 0)
			return true;
	}
	return false;
}

static void judge_impaired(struct overview *overview, const struct impaired *impaired)
{
	const struct overview_voter *node = &impaired->node;
	char who[LABEL_SIZE], store[LABEL_SIZE], id[ID_SHORT_SIZE], more[48] = "";
	bool is_older = impaired->is_older && node->condition == CONDITION_PARTITIONED;
	bool is_refused = !condition_is_disk_fault(node->condition) && overview_lacks_ticket(impaired->first, &node->peer);
	const struct problem_kind *kind = is_older ? &older_member : conditions[node->condition].kind;

	if (impaired->stores > 1)
		snprintf(more, sizeof more, " and %zu more", impaired->stores - 1);
	if (is_refused || (kind == &voter_down && is_running(overview, &node->peer))) {
		overview_add_problem(overview, is_refused ? &no_ticket : &unserved, "%s is running, but does not serve %s%s",
			overview_node_label(&node->peer, node->host, who), store_label(impaired->first, store), more);
		return;
	}
	if (kind == &voter_down && impaired->first->status.health.level == HEALTH_DOWN)
		kind = &needed_voter;
	if (kind == &voter_down && is_host_up(overview, node->host))
		kind = &former_voter;
	id_format_short(&node->peer, id);
	overview->operand = kind == &former_voter || !node->host[0] ? id : node->host;
	overview_add_problem(overview, kind, "%s %s, which affects %s%s", overview_node_label(&node->peer, node->host, who),
		is_older ? "runs an older version and receives no data" : conditions[node->condition].text,
		store_label(impaired->first, store), more);
	overview->operand = NULL;
}

static const struct problem_kind *kind_of_fault(enum fault_code code)
{
	if (code == FAULT_DISK_STALLED)
		return &disk_stalled;
	if (code == FAULT_DISK_FULL)
		return &disk_full;
	if (code == FAULT_ARCHIVE)
		return &archive;
	return code == FAULT_DUPLICATE ? &duplicate : code == FAULT_TICKET_FILE ? &ticket_file : &fault;
}

/* Whether the problem of a store already covers this fault. */
static bool is_covered(enum fault_code code, bool has_disk_problem)
{
	return code == FAULT_NO_EXPECT || (has_disk_problem && (code == FAULT_DISK || code == FAULT_DISK_FULL));
}

static void judge_node(const struct judgement *judgement, const struct overview_node *node)
{
	const struct impaired *impaired = id_table_get(&judgement->impaired, &node->peer);
	bool has_disk_problem = impaired && condition_is_disk_fault(impaired->node.condition);
	char who[LABEL_SIZE];

	overview_node_label(&node->peer, node->host, who);
	if (skills_are_obsolete(node->skills) && node->answer == SURVEY_SILENT)
		overview_add_problem(judgement->overview, &obsolete, "%s runs 0.7 or earlier, and is refused", who);
	else if (node->answer == SURVEY_SILENT && node->fate != FATE_LEFT &&
		(overview_is_server(node) || (node->skills & SKILL_DURABLE) != 0) && !impaired)
		overview_add_problem(judgement->overview,
			is_host_up(judgement->overview, node->host) ? &silent_process : &silent, "%s does not answer", who);
	if (node->answer == SURVEY_TRUNCATED)
		overview_add_problem(judgement->overview, &truncated, "the report of %s is too long, and is incomplete", who);
	for (size_t i = 0; i < node->faults; i++)
		if (!is_covered(node->fault[i]->code, has_disk_problem))
			overview_add_problem(judgement->overview, kind_of_fault(node->fault[i]->code), "%s: %.*s", who,
				(int)node->fault[i]->text.size, (const char *)node->fault[i]->text.data);
}

static void judge_policies(struct overview *overview)
{
	struct policy_finding finding;
	char who[LABEL_SIZE];

	for (size_t at = 0; policy_census_next(&overview->census, &at, &finding);) {
		const struct overview_node *node = id_table_get(&overview->nodes, &finding.peer);

		overview_add_problem(overview, &policy_problems[finding.kind], "%s %s",
			node ? overview_node_label(&node->peer, node->host, who) : "this host", finding.text);
	}
}

static void judge_isolation(struct overview *overview)
{
	bool has_server = false;

	for (size_t i = 0; i < overview->nodes.count; i++)
		has_server |= overview_is_server(overview->nodes.slot[i].value);
	if (overview->isolation)
		overview_add_problem(overview, &isolated[has_server], "%s", overview->isolation);
}

void overview_judge(struct overview *overview, char *const *required, size_t count)
{
	struct judgement judgement = {.overview = overview};
	struct id_table explained = {0};

	overview->locks = OVERVIEW_UNKNOWN;
	link_namesakes(overview);
	judge_isolation(overview);
	overview_judge_servers(overview, &explained);
	for (size_t i = 0; i < overview->stores.count; i++)
		overview_summarise(overview->stores.slot[i].value);
	for (size_t i = 0; i < count; i++)
		require_store(overview, required[i], &explained);
	TABLE_EACH (const struct overview_store, store, &overview->stores) {
		if (overview_is_in_transition(overview, store))
			continue;
		judge_store(&judgement, store);
		judge_size(overview, store);
		if (overview_is_lock_group(store) && store->status.online)
			overview->locks = store->source->report.locks_held;
	}
	for (size_t i = 0; i < overview->stores.count; i++)
		judge_namesakes(overview, overview->stores.slot[i].value);
	TABLE_EACH (const struct impaired, impaired, &judgement.impaired) {
		judge_impaired(overview, impaired);
		overview_add_dead_voter(overview, &impaired->node);
		if (!id_table_get(&explained, &impaired->node.peer))
			id_table_put(&explained, &impaired->node.peer, overview);
	}
	for (size_t i = 0; i < overview->nodes.count; i++)
		judge_node(&judgement, overview->nodes.slot[i].value);
	judge_missing_replicas(overview);
	overview_judge_placed(overview, &explained);
	overview_judge_absent(overview, &explained);
	overview_judge_backlogs(overview);
	judge_stream_names(overview);
	judge_upgrade(overview);
	judge_moves(overview);
	overview_judge_pool(overview);
	judge_keys(overview);
	judge_policies(overview);
	id_table_free_all(&judgement.impaired);
	id_table_fini(&explained);
}

/* A standby that cannot write still counts for as long as the leader stays the same, which a report does not show. */
void overview_add_no_majority(struct overview *overview, const struct overview_store *locks, const char *servers,
	bool are_remembered)
{
	const char *source = are_remembered ? "remembered" : "named";

	if (overview_has_faulty_standby(locks))
		overview_add_problem(overview, &no_writing_majority,
			"this client may get no lock: it needs more than half of its %s lock servers, and cannot rely on %s",
			source, servers);
	else
		overview_add_problem(overview, are_remembered ? &no_remembered_majority : &no_majority,
			"this client gets no lock: more than half of its %s lock servers must be in the lock group, "
			"which lacks %s",
			source, servers);
}

void overview_add_no_lock_server(struct overview *overview)
{
	overview_add_problem(overview, &no_lock_server, "this client gets no lock, because no lock server is running");
}

void overview_add_lock_grace(struct overview *overview, bool is_endless)
{
	if (is_endless)
		overview_add_problem(overview, &lock_blocked, "a lock is blocked, because its expired holder may run forever");
	else
		overview_add_problem(overview, &lock_grace, "some locks wait for the grace period of an expired holder");
}

void overview_add_lock_pause(struct overview *overview)
{
	overview_add_problem(overview, &locks_paused, "no new lock is granted until earlier leases have ended");
}
