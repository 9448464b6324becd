/*
 * leases_test.c - callers with leases (stream_lease.h) and members with links share a consumer group, under faults.
 *
 *     leases_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * A caller acts as a gateway and its client do, with one request at a time. README.md lists the checks.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "consensus/member/group_gate.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "core/wire/level.h"
#include "core/work/batch_rule.h"
#include "node/node_internal.h"
#include "streams/protocol/streams_internal.h"
#include "streams/replica/stream_request.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_cluster.h"

#define SEEDS 16
#define RECORDS 200
#define CALLERS 3
#define WORKERS 2
#define HOLDS_MAX 4 /* of one caller or member */
#define COPIES 4 /* of a caller's earlier requests, which may arrive again */
#define ATTEMPTS 4
#define DEAD_TTL STREAM_LEASE_TTL_MAX /* marks the holders of dead gateways */
#define FIRST_TICKET (UINT64_C(1) << 60)
#define REQUESTS_MAX (UINT64_C(1) << 24)
#define TICK 20 /* msec, as are the next four */
#define RESEND_AFTER 4000
#define WAKE_WITHIN 1000
#define FAULTS_UNTIL 40000
#define FINISH_WITHIN 600000 /* one caller of a totally ordered group takes about a second for each record */

enum leases_counter {
	CLAIMED,
	GIVEN,
	ACKS,
	RENEWALS,
	LOST,
	REPEATED,
	CANCELS,
	RESTORED,
	REWINDS,
	ISOLATIONS,
	DEATHS,
	PATCHES,
	SNAPSHOTS,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"claimed records", "records for members", "confirmed acknowledgements",
	"renewals", "lost leases", "repeated claims", "cancelled claims", "leases at a new leader", "rewinds with leases",
	"leaders isolated at an expiry", "gateways that died in a wait", "patches", "snapshots loaded"};

struct model_record {
	uint8_t key, failures; /* that are left */
	uint64_t failed; /* reports so far */
	bool has_succeeded;
	msec seen_at; /* the first time; 0: never */
	uint64_t acknowledged_epoch; /* of the last confirmed acknowledgement, */
	msec acknowledged_at; /* and its time */
};

/* A record that a caller or a member processes. */
struct model_hold {
	struct stream_lease lease; /* a member: only the offset */
	link_id link;
	msec valid_until, ends_at;
};

struct model_actor {
	struct model_hold hold[HOLDS_MAX];
	size_t holds;
	/* A member. */
	struct sim_node *node;
	link_id refused; /* on which it must request records again; 0: none */
	/* A caller. */
	uint64_t id; /* of its open request; 0: none */
	struct stream_lease_request request;
	struct buffer leases, copy[COPIES]; /* copy[0] is the latest query */
	uint64_t sends, replaced;
	msec sent_at, act_at;
};

struct leases_world {
	struct stream_cluster stream;
	struct sim *sim;
	struct group_mode mode;
	bool has_faults; /* otherwise no lease expires, and only a reported failure counts an attempt */
	bool has_rewinds, has_group;
	size_t callers, workers;
	struct model_actor actor[CALLERS + WORKERS];
	struct model_record record[RECORDS];
	uint64_t offered, ids, tickets, term;
	msec ttl_max, heal_at;
	msec upgrade_at; /* the end of the upgrade, which permits patches */
	uint64_t version; /* of the last checkpoint that was checked */
	msec served_at; /* the last time at which no claim was waiting beside a ready record */
	uint64_t *count;
};

static const struct id group = {{1}};

static uint64_t draw(struct leases_world *world, uint64_t below)
{
	return log_cluster_draw(&world->stream.cluster, below);
}

static void expect(struct leases_world *world, bool holds, const char *failure)
{
	log_cluster_expect(&world->stream.cluster, holds, failure);
}

static void trace(const struct leases_world *world, const struct model_actor *actor, const char *event, uint64_t number)
{
	if (world->sim->options.log)
		printf("%" PRId64 " *** actor %td %s %" PRIu64 "\n", world->sim->now, actor - world->actor, event, number);
}

static bool is_disturbed(struct leases_world *world, uint64_t one_in)
{
	return world->has_faults && world->sim->now < FAULTS_UNTIL && draw(world, one_in) == 0;
}

/* Returns NULL unless a leader has the group. */
static struct crew *live_group(const struct leases_world *world, size_t *leader)
{
	if (!stream_cluster_find_leader(&world->stream, leader))
		return NULL;
	const struct producer *producer = streams_producer(world->sim->node[*leader].node->streams, 0);

	return producer != NULL ? crew_find(producer, &group) : NULL;
}

/* ---- the oracle ---- */

static bool have_same_key(const struct leases_world *world, uint64_t a, uint64_t b)
{
	return world->mode.order == ORDER_TOTAL ||
		(world->mode.order == ORDER_BY_KEY && world->record[a].key == world->record[b].key);
}

/* Call it whenever a hold becomes valid. Without an order, only two leases of one record conflict. */
static void check_exclusive(struct leases_world *world, const struct model_hold *hold)
{
	for (const struct model_actor *actor = world->actor; actor < world->actor + CALLERS + WORKERS; actor++) {
		for (const struct model_hold *other = actor->hold; other < actor->hold + actor->holds; other++) {
			bool is_same = hold->link == 0 && other->lease.epoch == hold->lease.epoch &&
				other->lease.offset == hold->lease.offset;

			if (other != hold && world->sim->now < msec_min(hold->valid_until, other->valid_until))
				expect(world, !is_same && !have_same_key(world, hold->lease.offset, other->lease.offset),
					"two holders have records of one key");
		}
	}
}

static void start_hold(struct leases_world *world, struct model_actor *actor, struct model_hold hold)
{
	struct model_record *record = &world->record[hold.lease.offset];

	trace(world, actor, "starts", hold.lease.offset);
	for (uint64_t offset = 0; offset < hold.lease.offset; offset++)
		expect(world, !have_same_key(world, offset, hold.lease.offset) || world->record[offset].has_succeeded,
			"a record starts before an earlier one of its key has succeeded");
	record->seen_at = record->seen_at != 0 ? record->seen_at : world->sim->now;
	actor->hold[actor->holds] = hold;
	check_exclusive(world, &actor->hold[actor->holds++]);
}

static void check_claimed(struct leases_world *world, const struct model_actor *caller,
	const struct stream_lease_answer *answer, const struct claimed_record *claimed)
{
	const struct model_record *record = &world->record[claimed->offset];

	expect(world, claimed->content.size == 8 && claimed->content.data[6] == '0' + record->key,
		"a claim has the content of another record");
	expect(world, record->acknowledged_epoch != answer->epoch || record->acknowledged_at >= caller->sent_at,
		"a confirmed acknowledgement was undone");
	expect(world, claimed->is_again || record->seen_at == 0 || record->seen_at >= caller->sent_at,
		"a repeat is not marked");
	expect(world, answer->count <= batch_limit(caller->request.claim.count, claimed->attempts, ATTEMPTS),
		"a claim breaks the rule of batches");
	expect(world, world->has_faults || claimed->attempts <= record->failed, "an attempt was counted without a failure");
}

/* Returns whether the attempt fails. */
static bool end_attempt(struct leases_world *world, uint64_t offset)
{
	struct model_record *record = &world->record[offset];

	record->has_succeeded |= record->failures == 0;
	if (record->failures == 0)
		return false;
	record->failures--;
	record->failed++;
	return true;
}

/* ---- callers ---- */

static void send_query(struct leases_world *world, uint64_t id, const struct buffer *query)
{
	if (query->size > 0)
		stream_cluster_query(&world->stream,
			&(struct group_query){FIRST_TICKET + ++world->tickets * REQUESTS_MAX + id, QUERY_LOCAL,
				.deadline = world->sim->now + RESEND_AFTER, .query = buffer_bytes(query)});
}

static void resend(struct leases_world *world, struct model_actor *caller)
{
	caller->sends++;
	caller->act_at = world->sim->now + (is_disturbed(world, 3) ? (msec)draw(world, RESEND_AFTER) : RESEND_AFTER);
	if (world->heal_at != 0)
		caller->act_at = world->sim->now + 200;
	send_query(world, caller->id, caller->copy);
}

static void begin_request(struct leases_world *world, struct model_actor *caller, struct stream_lease_request request)
{
	struct buffer body = {0};

	trace(world, caller, "requests", request.kind);
	buffer_fini(&caller->copy[COPIES - 1]);
	memmove(caller->copy + 1, caller->copy, (COPIES - 1) * sizeof *caller->copy);
	caller->copy[0] = (struct buffer){0};
	caller->id = ++world->ids;
	caller->request = request;
	caller->sends = 0;
	caller->sent_at = world->sim->now;
	stream_lease_request_encode(&request, &body);
	stream_request_encode(&(struct stream_request){caller->id, buffer_bytes(&body)}, caller->copy);
	buffer_fini(&body);
	resend(world, caller);
}

static void claim(struct leases_world *world, struct model_actor *caller)
{
	msec ttl = world->has_faults ? STREAM_LEASE_TTL_MIN + (msec)draw(world, (uint64_t)world->ttl_max) : 60000;
	struct stream_claim claim = {group, stream_holder_new(draw(world, UINT64_MAX), ttl), caller->replaced,
		1 + draw(world, HOLDS_MAX), (msec)draw(world, STREAM_CLAIM_WAIT_MAX), .label = bytes_of_text("billing"),
		.mode = world->mode};

	caller->replaced = 0;
	begin_request(world, caller, (struct stream_lease_request){STREAM_LEASE_CLAIM, .claim = claim});
}

/* Reports on some of its records, also after their leases have expired. */
static void report(struct leases_world *world, struct model_actor *caller)
{
	struct stream_lease_request request = {STREAM_LEASE_ACK, .failure = WORK_FAILURE(1)};
	uint64_t choice = world->heal_at != 0 ? 0 : draw(world, 8);

	request.kind = choice < 3 ? STREAM_LEASE_RENEW : choice == 3 ? STREAM_LEASE_RELEASE : STREAM_LEASE_ACK;
	if (request.kind == STREAM_LEASE_ACK && world->record[caller->hold[caller->holds - 1].lease.offset].failures > 0)
		request.kind = STREAM_LEASE_FAIL;
	request.failure.is_rejected = draw(world, 4) == 0;
	request.failure.delay = draw(world, 4) == 0 ? (msec)draw(world, 2000) : MSEC_NEVER;
	buffer_clear(&caller->leases);
	for (size_t i = caller->holds; i-- > 0;) {
		struct stream_lease lease = caller->hold[i].lease;
		bool is_result = request.kind == STREAM_LEASE_ACK || request.kind == STREAM_LEASE_FAIL;

		if (is_result && (world->record[lease.offset].failures > 0) != (request.kind == STREAM_LEASE_FAIL))
			break;
		stream_lease_put(&caller->leases, &lease);
		caller->holds -= request.kind != STREAM_LEASE_RENEW;
		if (is_result)
			(void)end_attempt(world, lease.offset);
		if (draw(world, 3) == 0)
			break;
	}
	request.leases = buffer_bytes(&caller->leases);
	begin_request(world, caller, request);
}

static void on_claimed(struct leases_world *world, struct model_actor *caller, const struct stream_lease_answer *answer)
{
	uint64_t holder = caller->request.claim.holder;
	struct bytes items = answer->items;
	struct claimed_record claimed;
	bool lacks_memory = answer->verdict == STREAM_LEASE_NO_ROOM && world->stream.gauge != NULL;

	expect(world, answer->verdict == STREAM_LEASE_ANSWERED || answer->verdict == STREAM_LEASE_REPEATED || lacks_memory,
		"a claim is refused");
	caller->replaced = answer->verdict == STREAM_LEASE_REPEATED ? holder : 0;
	world->count[REPEATED] += answer->verdict == STREAM_LEASE_REPEATED;
	world->has_group |= answer->verdict == STREAM_LEASE_ANSWERED;
	while (claimed_record_next(&items, &claimed)) {
		check_claimed(world, caller, answer, &claimed);
		start_hold(world, caller,
			(struct model_hold){{answer->run, answer->epoch, claimed.offset, holder},
				.valid_until = caller->sent_at + answer->waited + stream_holder_ttl(holder)});
		world->count[CLAIMED]++;
	}
}

static void on_result(struct leases_world *world, struct model_actor *caller, const struct stream_lease_answer *answer,
	size_t n)
{
	struct stream_lease lease = stream_lease_at(caller->request.leases, n);
	enum stream_lease_outcome outcome;
	bool is_known = stream_lease_result(&caller->request, answer, n, caller->sends > 1, &outcome);

	trace(world, caller, outcome == STREAM_LEASE_APPLIED ? "has applied" : "has lost", lease.offset);
	expect(world, world->has_faults || world->has_rewinds || !is_known || outcome == STREAM_LEASE_APPLIED,
		"a valid lease is lost");
	world->count[LOST] += outcome == STREAM_LEASE_LOST;
	if (outcome == STREAM_LEASE_APPLIED && caller->request.kind == STREAM_LEASE_ACK) {
		world->record[lease.offset].acknowledged_epoch = lease.epoch;
		world->record[lease.offset].acknowledged_at = world->sim->now;
		world->count[ACKS]++;
	} else if (outcome == STREAM_LEASE_APPLIED && caller->request.kind == STREAM_LEASE_RENEW) {
		struct model_hold *hold = &caller->hold[caller->holds - 1 - n];

		hold->valid_until = msec_max(hold->valid_until, caller->sent_at + stream_holder_ttl(lease.holder));
		check_exclusive(world, hold);
		world->count[RENEWALS]++;
	}
}

static void on_answer(struct leases_world *world, const struct group_fact *fact)
{
	struct model_actor *caller = world->actor;
	struct stream_lease_answer answer;

	while (caller < world->actor + CALLERS && (caller->id == 0 || caller->id != fact->ticket % REQUESTS_MAX))
		caller++;
	if (caller == world->actor + CALLERS || is_disturbed(world, 16))
		return;
	caller->act_at = world->sim->now + (msec)draw(world, 200);
	if (fact->reason != OK)
		return;
	ASSERT(stream_lease_answer_decode(blob_bytes(fact->bytes), &caller->request, &answer) == OK);
	caller->id = 0;
	if (caller->request.kind == STREAM_LEASE_CLAIM)
		on_claimed(world, caller, &answer);
	for (size_t n = 0; n < caller->request.leases.size / STREAM_LEASE_SIZE; n++)
		on_result(world, caller, &answer, n);
	if (caller->holds > 0 && is_disturbed(world, 6))
		caller->act_at += (msec)draw(world, 3 * (uint64_t)stream_holder_ttl(caller->hold->lease.holder) / 2);
}

static void tick_caller(struct leases_world *world, struct model_actor *caller)
{
	bool is_claiming = caller->id != 0 && caller->request.kind == STREAM_LEASE_CLAIM;

	if (is_disturbed(world, 200))
		send_query(world, 0, &caller->copy[draw(world, COPIES)]);
	if (is_claiming && is_disturbed(world, 100)) {
		world->count[CANCELS]++;
		begin_request(world, caller,
			(struct stream_lease_request){STREAM_LEASE_CANCEL, .claim = caller->request.claim});
	} else if (world->sim->now < caller->act_at) {
		return;
	} else if (caller->id != 0) {
		resend(world, caller);
	} else if (caller->holds > 0) {
		report(world, caller);
	} else {
		claim(world, caller);
	}
}

/* ---- members ---- */

static msec lease_of(const struct leases_world *world, const struct model_actor *worker, const struct model_hold *hold)
{
	return world->mode.order != ORDER_NONE ? node_lease_until(worker->node->node, hold->link, hold->lease.offset)
					       : MSEC_NEVER;
}

static void on_batch(struct leases_world *world, struct model_actor *worker, const struct streams_fact *fact)
{
	for (uint64_t offset = fact->sequence; offset < fact->sequence + fact->count; offset++) {
		struct model_hold hold = {.lease.offset = offset,
			.link = fact->link,
			.ends_at = world->sim->now +
				(msec)draw(world, world->heal_at != 0 || is_disturbed(world, 4) ? 8000 : 400)};

		hold.valid_until = lease_of(world, worker, &hold);
		if (worker->holds == HOLDS_MAX || hold.valid_until <= world->sim->now) {
			node_done(worker->node->node, fact->link, offset, TASK_NOT_STARTED);
			worker->refused = fact->link;
			continue;
		}
		start_hold(world, worker, hold);
		world->count[GIVEN]++;
	}
	node_consumed(worker->node->node, fact->link, blob_size(fact->message));
}

static void turn_worker(struct leases_world *world, struct model_actor *worker)
{
	for (size_t i = worker->holds; i-- > 0;) {
		struct model_hold *hold = &worker->hold[i];
		enum task_outcome outcome = TASK_INTERRUPTED;

		hold->valid_until = lease_of(world, worker, hold);
		if (world->sim->now < msec_min(hold->ends_at, hold->valid_until))
			continue;
		if (hold->ends_at < hold->valid_until)
			outcome = end_attempt(world, hold->lease.offset) ? TASK_FAILED : TASK_DONE;
		else
			worker->refused = hold->link;
		trace(world, worker, "ends", hold->lease.offset);
		node_done(worker->node->node, hold->link, hold->lease.offset, outcome);
		*hold = worker->hold[--worker->holds];
	}
	if (worker->refused != 0 && worker->holds < HOLDS_MAX) {
		node_request(worker->node->node, worker->refused);
		worker->refused = 0;
	}
}

static void start_worker(struct leases_world *world, struct model_actor *worker)
{
	sim_start(world->sim, worker->node->place, false);
	(void)node_consume(worker->node->node, world->sim->now, STREAM_CLUSTER_NAME,
		&(struct consumer_options){.crew = group,
			.room = world->mode.order == ORDER_TOTAL ? 1 : 2,
			.record_max = RECORD_MAX,
			.from.kind = ORIGIN_OLDEST,
			.runs_commands = true,
			.mode = world->mode});
	for (size_t place = 0; place < world->stream.cluster.members; place++)
		sim_bootstrap(world->sim, worker->node->place, place);
}

/* ---- the stream and its operator ---- */

static unsigned digit_of(const void *world, uint64_t offset)
{
	return ((const struct leases_world *)world)->record[offset].key;
}

static void operate(struct leases_world *world, enum group_operation_kind kind)
{
	size_t leader;
	struct crew *crew = live_group(world, &leader);

	if (crew == NULL)
		return;
	struct sim_node *node = &world->sim->node[leader];
	struct group_operation operation = {kind, group, group_receipts_count(buffer_bytes(&crew->commit.receipts)),
		.offset = u64_less(account_offset(crew->account), draw(world, 10)), .is_for_all = true,
		.retry.backoff = {1, 1 + (msec)draw(world, 500)}};

	for (size_t i = 0; i < crew->commit.failed.count; i++)
		operation.offset = u64_min(operation.offset, crew->commit.failed.record[i].offset);
	trace(world, world->actor, "sees the operation", kind);
	world->count[REWINDS] += kind == OPERATION_REWIND && crew->callers.leases.count > 0;
	(void)leader_operate(crew->producer, world->sim->now, draw(world, INT64_MAX), &operation,
		node_outbox(node->node, PROTOCOL_STREAMS));
	sim_turn(world->sim, node);
}

/*
 * The leader keeps its members, but cannot commit the expiry. Callers then renew at its successor. Independent faults rarely
 * combine in this way.
 */
static void isolate_at_expiry(struct leases_world *world, const struct crew *crew, size_t leader)
{
	msec due;

	(void)lease_table_next_due(&crew->callers.leases, &due);
	if (world->heal_at != 0 || due > world->sim->now + 5 * TICK || !is_disturbed(world, 12))
		return;
	for (size_t other = 0; other < world->stream.cluster.members; other++) {
		sim_cut(world->sim, leader, other, other != leader);
		sim_cut(world->sim, other, leader, other != leader);
	}
	world->heal_at = world->sim->now + 6000;
	for (size_t n = 0; n < CALLERS; n++)
		world->actor[n].act_at = world->sim->now + 500;
	world->count[ISOLATIONS]++;
}

/* A gateway sends a claim, and dies if that waits. Otherwise it cancels the claim. */
static void abandon_claim(struct leases_world *world, struct crew *crew, size_t leader)
{
	struct stream_lease_request request = {STREAM_LEASE_CLAIM,
		.claim = {group, stream_holder_new(draw(world, UINT64_MAX), DEAD_TTL), .count = HOLDS_MAX,
			.wait = STREAM_CLAIM_WAIT_MAX}};

	(void)leader_request_lease(crew->producer, world->sim->now, ++world->ids, &request);
	delivery_turn(world->stream.readers[leader].delivery, world->sim->now);
	request.kind = STREAM_LEASE_CANCEL;
	if (crew->asks || lease_table_first_of(&crew->callers.leases, request.claim.holder) != NULL)
		(void)leader_request_lease(crew->producer, world->sim->now, ++world->ids, &request);
	else
		world->count[DEATHS]++;
	sim_turn(world->sim, &world->sim->node[leader]);
}

static void cause_event(struct leases_world *world)
{
	uint64_t kind = draw(world, 8);
	size_t leader;

	if (kind == 0 && world->has_rewinds)
		operate(world, OPERATION_REWIND);
	else if (kind < 3)
		operate(world, kind == 1 ? OPERATION_RETRY : OPERATION_EDIT);
	else if (!world->has_faults)
		return;
	else if (kind == 3 && stream_cluster_find_leader(&world->stream, &leader))
		stream_cluster_depose(&world->stream, leader, world->actor[CALLERS].node->place);
	else if (kind < 6)
		log_cluster_cause_fault(&world->stream.cluster, FAULTS_UNTIL);
	else
		log_cluster_repair(&world->stream.cluster);
}

/* ---- a run ---- */

static bool take_fact(void *self, struct sim_node *node, struct node_fact *fact)
{
	struct leases_world *world = self;
	size_t members = world->stream.cluster.members;
	bool is_answer = fact->kind == NODE_GROUP && fact->group_fact.kind == GROUP_ANSWER &&
		fact->group_fact.ticket >= FIRST_TICKET;

	if (is_answer)
		on_answer(world, &fact->group_fact);
	else if (node->place >= members && fact->kind == NODE_STREAM && fact->stream.kind == CONSUMER_BATCH)
		on_batch(world, &world->actor[CALLERS + node->place - members], &fact->stream);
	return is_answer;
}

static bool run_node(struct sim *sim, struct sim_node *node)
{
	struct leases_world *world = sim->observer;
	size_t members = world->stream.cluster.members;
	struct model_actor *worker = node->place >= members ? &world->actor[CALLERS + node->place - members] : NULL;

	if (!worker && !world->stream.disks.host[node->place].replica)
		return false;
	bool had_facts = stream_cluster_take_facts(&world->stream, node, take_fact);

	if (worker)
		turn_worker(world, worker);
	else
		stream_cluster_turn(&world->stream, node->place);
	return had_facts;
}

static void check_waits(struct leases_world *world, const struct crew *crew)
{
	bool has_ready = account_backlog(crew->account, crew->producer->next) > crew->held + crew->account->waiting.count;

	TABLE_EACH (const struct record_holder, holder, &crew->callers.leases.holders)
		expect(world, stream_holder_ttl(holder->id) != DEAD_TTL, "a claim gets a record after its gateway has died");
	if (world->has_faults || world->mode.order != ORDER_NONE || !has_ready || crew->callers.waiting_count == 0)
		world->served_at = world->sim->now;
	expect(world, world->sim->now < world->served_at + WAKE_WITHIN, "a claim waits although a record is ready");
}

/* Reading a checkpoint encodes it, so most patches must be left to meet the decoded form. */
static void check_checkpoint(struct leases_world *world, const struct crew *crew, const struct group *member)
{
	const struct crew_commit *commit = &crew->commit;
	struct stream_checkpoint stored;
	struct buffer taken = {};

	if (commit->next_version != world->version && checkpoint_is_patch(buffer_bytes(&commit->encoded))) {
		expect(world, group_gate_level(member) == level_latest(), "a patch is proposed before the end of the upgrade");
		world->count[PATCHES]++;
	}
	world->version = commit->next_version;
	if (draw(world, 10) > 0 || !stream_state_find_group(group_state(member), &group, &stored) ||
		stored.version != commit->next_version || !checkpoint_image_encode(&crew->account->taken, &taken))
		return;
	expect(world, bytes_equal(stored.bytes, buffer_bytes(&taken)), "the stored checkpoint is not the one that was taken");
	buffer_fini(&taken);
}

/* The logs are too short for compaction, so a member replaces its groups with those of its own snapshot. */
static void load_snapshot(struct leases_world *world, const struct group *member)
{
	const struct state *state = group_state(member);
	void *frozen = state->ops->freeze(state->self);
	struct stream_checkpoint stored;
	struct buffer items = {};
	struct bytes item;

	(void)state->ops->items(frozen, &(uint64_t){0}, SIZE_MAX, &items);
	state->ops->thaw(frozen);
	for (struct bytes rest = buffer_bytes(&items); cbor_bytes_next(&rest, &item);)
		if (stream_state_decode_group(item, &stored))
			expect(world, state->ops->restore(state->self, item) == OK, "a member refuses its snapshot");
	buffer_fini(&items);
	world->count[SNAPSHOTS]++;
}

static void tick_leader(struct leases_world *world)
{
	size_t leader;
	struct crew *crew = live_group(world, &leader);

	if (crew == NULL) {
		world->served_at = world->sim->now;
		return;
	}
	struct group *member = world->stream.cluster.host[leader].group;

	check_waits(world, crew);
	check_checkpoint(world, crew, member);
	if (world->sim->now >= world->upgrade_at && group_gate_level(member) < level_latest())
		(void)!group_gate_open(member, world->sim->now, level_latest());
	if (world->term != world->stream.readers[leader].term)
		world->count[RESTORED] += crew->callers.leases.count;
	world->term = world->stream.readers[leader].term;
	isolate_at_expiry(world, crew, leader);
	if (draw(world, 10) == 0)
		stream_cluster_append(&world->stream, leader, world->offered, digit_of);
	else if (account_backlog(crew->account, crew->producer->next) == crew->held && draw(world, 40) == 0)
		abandon_claim(world, crew, leader);
}

static void on_tick(struct sim *sim, void *subject)
{
	struct leases_world *world = subject;
	const struct group *member = world->stream.cluster.host[draw(world, world->stream.cluster.members)].group;

	if (member != NULL && draw(world, 50) == 0)
		load_snapshot(world, member);
	if (sim->now < FAULTS_UNTIL && draw(world, 50) == 0)
		world->offered = u64_min(world->offered + draw(world, 10), RECORDS);
	if (world->heal_at != 0 && sim->now >= world->heal_at) {
		world->heal_at = 0;
		sim_heal(sim);
	}
	tick_leader(world);
	for (size_t n = 0; n < world->callers; n++)
		tick_caller(world, &world->actor[n]);
	stream_cluster_turn_due(&world->stream);
	for (size_t n = CALLERS; n < CALLERS + world->workers; n++)
		if (world->actor[n].holds > 0 && world->actor[n].node->paused_until <= sim->now)
			sim_turn(sim, world->actor[n].node);
	sim_at(sim, &world->stream.tick, sim->now + TICK);
}

/* Whether the leader has committed the end of the stream, without an open or failed record. */
static bool is_finished(const struct leases_world *world)
{
	struct group_checkpoint checkpoint;
	struct stream_checkpoint stored;
	size_t leader;

	if (!stream_cluster_find_leader(&world->stream, &leader) ||
		!stream_state_group_at(group_state(world->stream.cluster.host[leader].group), 0, &stored))
		return false;
	ASSERT(checkpoint_decode(stored.bytes, &checkpoint) == OK);
	bool has_rest = checkpoint.records.count > 0 || checkpoint.cursor < world->offered;

	checkpoint_records_fini(&checkpoint.records);
	return !has_rest;
}

static void play(struct leases_world *world)
{
	struct sim *sim = world->sim;

	log_cluster_repair(&world->stream.cluster);
	for (size_t n = CALLERS; n < CALLERS + world->workers; n++)
		start_worker(world, &world->actor[n]);
	sim_at(sim, &world->stream.tick, 0);
	while (!world->has_group && sim->now < FAULTS_UNTIL)
		sim_run_until(sim, sim->now + 500);
	operate(world, OPERATION_EDIT);
	while (sim->now < FAULTS_UNTIL && !world->stream.cluster.failure) {
		cause_event(world);
		sim_run_until(sim, msec_min(sim->now + (msec)draw(world, draw(world, 2) == 0 ? 500 : 4000), FAULTS_UNTIL));
	}
	log_cluster_repair(&world->stream.cluster);
	while (!world->stream.cluster.failure && !is_finished(world)) {
		operate(world, OPERATION_RETRY);
		sim_run_until(sim, sim->now + 1000);
		expect(world, sim->now < FAULTS_UNTIL + FINISH_WITHIN, "the group does not finish after retries");
	}
	for (uint64_t offset = 0; offset < world->offered; offset++)
		expect(world, world->record[offset].has_succeeded, "a record is neither finished nor failed");
}

static void choose_workload(struct leases_world *world)
{
	uint64_t order = draw(world, 6), keys = 2 + draw(world, 8);

	world->stream.timing = raft_timing_default; /* heartbeats are most of the cost of a seed */
	world->mode = order < 2 ? (struct group_mode){.order = ORDER_NONE}
		: order == 2    ? (struct group_mode){.order = ORDER_TOTAL}
				: (struct group_mode){ORDER_BY_KEY, .field = "k"};
	world->mode.retry.attempts = ATTEMPTS;
	world->has_faults = draw(world, 5) > 0;
	world->has_rewinds = draw(world, 2) == 0;
	world->upgrade_at = draw(world, 2) == 0 ? 0 : (msec)draw(world, 2 * FAULTS_UNTIL);
	world->callers = draw(world, 3) == 0 ? 1 : CALLERS;
	world->workers = draw(world, WORKERS + 1);
	world->ttl_max = draw(world, 4) == 0 ? 25000 : 4000;
	for (struct model_record *record = world->record; record < world->record + RECORDS; record++) {
		record->key = (uint8_t)draw(world, keys);
		record->failures = draw(world, 10) == 0 ? 1 + (uint8_t)draw(world, ATTEMPTS) : 0;
	}
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct leases_world *world = memory_new(sizeof *world);

	stream_cluster_open(&world->stream, seed, WORKERS, is_verbose);
	world->count = count;
	world->sim = stream_cluster_set_world(&world->stream, world, run_node, on_tick);
	for (size_t n = 0; n < WORKERS; n++)
		world->actor[CALLERS + n].node = &world->sim->node[world->stream.cluster.members + n];
	choose_workload(world);
	play(world);
	for (size_t n = CALLERS; n < CALLERS + world->workers; n++)
		sim_crash(world->sim, world->actor[n].node->place, false);
	const char *failure = stream_cluster_close(&world->stream);

	for (size_t n = 0; n < CALLERS; n++) {
		buffer_fini(&world->actor[n].leases);
		for (size_t i = 0; i < COPIES; i++)
			buffer_fini(&world->actor[n].copy[i]);
	}
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "leases_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
