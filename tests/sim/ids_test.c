/*
 * ids_test.c - two senders publish records with ids, and retry them, on the replicas of stream_sim.h.
 *
 *     ids_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * A record is the number of its submission, so the log shows which copy of an id was stored. README.md lists the checks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/publish/appender.h"
#include "consensus/member/recovery.h"
#include "consensus/state/settings_wire.h"
#include "core/base/minmax.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_sim.h"

#define SEEDS 40
#define HOSTS 3
#define SENDERS 2
#define SUBMISSIONS_MAX 1800 /* below STREAM_SIM_RECORDS */
#define FAULTS_FOR 9000 /* msec */
#define SETTLE_WITHIN 120000 /* msec */
#define SILENCE_MAX 1500 /* msec until a sender tries another host */
#define DAY 86400000 /* msec */
#define FIRST_TICKET (UINT64_C(1) << 32)

enum ids_counter { STORED = STREAM_SIM_COUNTERS, SKIPPED, OMITTING, STORED_AGAIN, KILLS, COUNTERS };

static const char *const counter_name[] = {"stored records", "skipped records", "batches that omit records",
	"ids stored again after their window", "killed senders", "snapshots installed", "recoveries", "restores"};

struct submission {
	uint64_t id;
	uint64_t publisher; /* counts the starts of senders */
	msec confirmed_at; /* 0: not yet */
};

struct id_sender {
	struct appender appender;
	uint64_t publisher;
	struct queue unconfirmed; /* uint64_t: submissions */
	uint64_t added, confirmed; /* records */
	size_t host;
	uint64_t first_ticket, next_ticket; /* of its present connection */
};

struct ids_world {
	struct stream_world stream; /* first, so that a stream_host leads here */
	uint64_t count[COUNTERS];
	struct id_sender sender[SENDERS];
	struct submission submission[SUBMISSIONS_MAX + 1]; /* from 1 */
	uint64_t submissions, ids, publishers;
	msec window;
	uint64_t dated; /* the records before this offset have their time of commit in stream.date */
	uint64_t first_checked; /* the first submission since the last restore or recovery */
	uint64_t first_remembered; /* the offset from which an id may cause a skip */
	uint64_t operator_ticket;
	struct blob *operator_result;
};

static struct ids_world *world_of(const struct stream_host *host)
{
	return (struct ids_world *)host->world;
}

static uint64_t below(struct ids_world *world, uint64_t bound)
{
	return rng_below(&world->stream.rng, bound);
}

static void require(struct ids_world *world, bool holds, const char *failure)
{
	stream_sim_require(&world->stream, holds, failure);
}

static const struct stream_summary *summary_of(const struct stream_host *host)
{
	return stream_state_summary(group_state(host->group));
}

static void run_for(struct ids_world *world, msec span)
{
	for (msec until = world->stream.now + span; !world->stream.failure && world->stream.now < until;)
		stream_sim_step(&world->stream);
}

/* ---- senders ---- */

static void connect_sender(struct ids_world *world, struct id_sender *sender)
{
	sender->host = below(world, HOSTS);
	sender->first_ticket = sender->next_ticket;
	(void)appender_on_fact(&sender->appender, world->stream.now, &(struct client_fact){.kind = CLIENT_UP});
}

static void restart_sender(struct ids_world *world, struct id_sender *sender)
{
	if (sender->publisher != 0)
		appender_fini(&sender->appender);
	queue_fini(&sender->unconfirmed);
	appender_init(&sender->appender, world->stream.now);
	sender->appender.batching = below(world, 2) ? APPENDER_PLAIN : APPENDER_COMPRESSED;
	sender->publisher = ++world->publishers;
	sender->added = sender->confirmed = 0;
	connect_sender(world, sender);
}

static void submit(struct ids_world *world, struct id_sender *sender, const uint64_t *id, size_t count)
{
	struct buffer records = {}, ids = {};

	for (size_t i = 0; i < count; i++) {
		world->submission[++world->submissions] = (struct submission){.id = id[i], .publisher = sender->publisher};
		*(uint64_t *)queue_put(&sender->unconfirmed, sizeof(uint64_t)) = world->submissions;
		stream_sim_put_record(&records, world->submissions);
		record_id_append(&ids, record_id_of(bytes_of(&id[i], sizeof id[i])));
	}
	appender_add_with_ids(&sender->appender, world->stream.now, &(struct id){{(uint8_t)sender->publisher}},
		(struct stream_batch){sender->added, count, .records = buffer_bytes(&records)}, buffer_bytes(&ids));
	sender->added += count;
	buffer_fini(&records);
	buffer_fini(&ids);
}

/* A retry mostly has a recent id, which may be in flight, or in the same batch. */
static void submit_some(struct ids_world *world, struct id_sender *sender)
{
	uint64_t id[5], count = 1 + below(world, 5);

	for (size_t i = 0; i < count; i++)
		id[i] = world->ids == 0 || below(world, 3) > 0
			? ++world->ids
			: world->ids - below(world, u64_min(world->ids, below(world, 3) > 0 ? 12 : 300));
	submit(world, sender, id, count);
}

static void send_requests(struct ids_world *world, struct id_sender *sender)
{
	struct stream_host *host = &world->stream.host[sender->host];
	struct client_request request;
	struct stream_command command;
	msec now = world->stream.now;

	while (stream_sim_is_active(host) && appender_next(&sender->appender, now, &request)) {
		uint64_t ticket = sender->next_ticket++;

		if (request.kind == REQUEST_QUERY) {
			group_query(host->group, now,
				&(struct group_query){.ticket = ticket,
					.level = request.level,
					.deadline = MSEC_NEVER,
					.query = request.bytes});
		} else {
			ASSERT(stream_command_decode(request.bytes, &command) == OK);
			world->count[OMITTING] += command.omitted.size > 0;
			group_propose(host->group, now, ticket, request.bytes);
		}
		appender_sent(&sender->appender, now, ticket);
		host->has_input = true;
	}
	appender_check_invariants(&sender->appender);
	if (!stream_sim_is_active(host) || (sender->appender.in_flight > 0 && now - sender->appender.heard_at > SILENCE_MAX))
		connect_sender(world, sender);
}

static void run_clients(struct stream_world *stream)
{
	struct ids_world *world = (struct ids_world *)stream;

	for (struct id_sender *sender = world->sender; sender < world->sender + SENDERS; sender++) {
		if (stream->has_input && sender->added - sender->confirmed < 40 && world->submissions + 100 < SUBMISSIONS_MAX &&
			appender_has_room(&sender->appender) && below(world, 8) == 0)
			submit_some(world, sender);
		send_requests(world, sender);
		require(world, sender->appender.phase <= APPENDER_SENDING, "a sender has failed");
	}
}

static void on_result(struct ids_world *world, struct id_sender *sender, const struct group_fact *fact)
{
	const struct client_fact result = {.kind = CLIENT_RESULT,
		.ticket = fact->ticket,
		.reason = fact->reason,
		.bytes = fact->bytes ? blob_bytes(fact->bytes) : (struct bytes){}};
	uint64_t n;

	if (appender_on_fact(&sender->appender, world->stream.now, &result))
		connect_sender(world, sender);
	for (; sender->confirmed < sender->appender.confirmed && queue_take(&sender->unconfirmed, &n, sizeof n);
		sender->confirmed++)
		world->submission[n].confirmed_at = world->stream.now;
}

/* ---- the oracle ---- */

static void on_fact(struct stream_host *host, const struct group_fact *fact)
{
	struct ids_world *world = world_of(host);

	if (fact->kind == GROUP_APPLIED && id_is_zero(&world->stream.history))
		world->stream.history = *raft_lineage(group_raft(host->group));
	require(world, fact->kind != GROUP_DIVERGED && fact->kind != GROUP_HALTED, "a replica has diverged");
	world->count[SEEN_INSTALLS] += fact->kind == GROUP_RESTORED;
	while (fact->kind == GROUP_APPLIED && stream_sim_is_current(host) && world->dated < summary_of(host)->extents.next)
		world->stream.date[world->dated++] = world->stream.now;
	if (fact->kind != GROUP_RESULT && fact->kind != GROUP_ANSWER)
		return;
	if (fact->ticket == world->operator_ticket && fact->reason == OK && !world->operator_result)
		world->operator_result = blob_keep(fact->bytes);
	for (struct id_sender *sender = world->sender; sender < world->sender + SENDERS; sender++)
		if (fact->ticket >= sender->first_ticket && fact->ticket < sender->next_ticket)
			on_result(world, sender, fact);
}

static void on_event(struct stream_host *host, const struct stream_event *event)
{
	if (event->kind == STREAM_EVENT_LEAD || event->kind == STREAM_EVENT_FOLLOW)
		host->serves = event->kind == STREAM_EVENT_LEAD;
}

static void on_refusal(struct stream_host *host)
{
	require(world_of(host), false, "a replica refuses a message of another");
}

static void on_persist(struct stream_host *, const struct persist *)
{
}

static void on_batch(struct stream_host *, struct stream_batch)
{
}

static void on_journal(struct stream_host *, enum journal_change, uint64_t)
{
}

static const struct stream_sim_oracle oracle = {run_clients, on_fact, on_event, on_refusal, on_persist, on_batch, on_journal};

static bool is_settled(const struct ids_world *world)
{
	const struct stream_host *first = world->stream.host;
	bool has_leader = false;

	for (const struct stream_host *host = first; host < first + HOSTS; host++) {
		if (!stream_sim_is_current(host) || host->journal.status.synced != world->dated ||
			summary_of(host)->extents.next != world->dated)
			return false;
		has_leader |= host->serves;
	}
	return has_leader && appender_is_done(&world->sender[0].appender) && appender_is_done(&world->sender[1].appender);
}

static void settle(struct ids_world *world)
{
	world->stream.has_input = false;
	for (struct stream_host *host = world->stream.host; host < world->stream.host + HOSTS; host++)
		host->down_until = host->paused_until = host->isolated_until = host->store.stalled_until = 0;
	for (msec until = world->stream.now + SETTLE_WITHIN;
		!world->stream.failure && !is_settled(world) && world->stream.now < until;)
		run_for(world, 100);
	require(world, is_settled(world), "the senders or the replicas do not finish after the faults");
}

/* The offsets of the log after settle; each is 0 for none, and otherwise the offset plus 1. */
struct log_index {
	uint64_t of_submission[SUBMISSIONS_MAX + 1];
	uint64_t first_of_id[SUBMISSIONS_MAX + 1], last_of_id[SUBMISSIONS_MAX + 1];
	uint64_t last_submission[256]; /* of each publisher; no offset */
};

static void check_record(struct ids_world *world, struct log_index *index, uint64_t offset)
{
	const struct stream_host *host = world->stream.host;
	uint64_t n = host->journal.value[offset], run_first = summary_of(host)->run[summary_of(host)->runs - 1].first;
	const struct submission *submission = &world->submission[n];
	uint64_t earlier = index->last_of_id[submission->id];

	for (size_t i = 1; i < HOSTS; i++)
		require(world, host[i].journal.value[offset] == n, "the journals differ");
	require(world, n > index->last_submission[submission->publisher], "a record is repeated or out of order");
	require(world, earlier <= run_first || world->stream.date[offset] - world->stream.date[earlier - 1] >= world->window,
		"an id is stored twice within its window");
	world->count[STORED_AGAIN] += earlier > run_first;
	index->last_submission[submission->publisher] = n;
	index->of_submission[n] = index->last_of_id[submission->id] = offset + 1;
	if (index->first_of_id[submission->id] == 0 && offset >= world->first_remembered)
		index->first_of_id[submission->id] = offset + 1;
}

static void check_log(struct ids_world *world)
{
	struct log_index *index = memory_new(sizeof *index);

	settle(world);
	for (uint64_t offset = 0; !world->stream.failure && offset < world->dated; offset++)
		check_record(world, index, offset);
	for (uint64_t n = world->first_checked; n <= world->submissions; n++) {
		const struct submission *submission = &world->submission[n];
		uint64_t copy = index->first_of_id[submission->id];

		if (submission->confirmed_at == 0 || index->of_submission[n] != 0)
			continue;
		world->count[SKIPPED]++;
		require(world, copy != 0 && world->stream.date[copy - 1] <= submission->confirmed_at,
			"a record was dropped although no earlier one has its id");
	}
	memory_free(index);
}

/* Each id is sent twice, so exactly half of the records must be stored. */
static void check_expiry(struct ids_world *world)
{
	struct id_sender *sender = world->sender;
	uint64_t id[12], before = world->dated;

	run_for(world, world->window + 4 * (msec)HEALTH_PERIOD);
	for (size_t i = 0; i < HOSTS && !world->stream.failure; i++)
		require(world, stream_ids_memory(stream_state_ids(group_state(world->stream.host[i].group))) == 0,
			"a replica keeps ids after their window");
	restart_sender(world, sender);
	settle(world);
	for (size_t i = 0; i < 12; i++)
		id[i] = world->ids - i % 6;
	submit(world, sender, id, 4);
	submit(world, sender, id + 4, 8);
	check_log(world);
	require(world, world->dated == before + 6, "an id is remembered after its window");
	require(world, sender->appender.skipped == 6, "the skipped records are miscounted");
}

/* ---- faults ---- */

static void cause_fault(struct ids_world *world)
{
	struct stream_host *host = &world->stream.host[below(world, HOSTS)];
	msec span = (msec)below(world, below(world, 4) == 0 ? 6000 : 1200);

	for (size_t i = 0; i < HOSTS; i++)
		if (world->stream.host[i].serves && below(world, 3) == 0)
			host = &world->stream.host[i];
	switch (below(world, 7)) {
	case 0:
		stream_sim_crash(host, span);
		break;
	case 1:
		host->isolated_until = world->stream.now + span;
		break;
	case 2:
		host->paused_until = world->stream.now + span;
		break;
	case 3:
		host->store.stalled_until = world->stream.now + span;
		break;
	case 4:
		for (size_t i = 0; i < HOSTS; i++)
			world->stream.host[i].skew += DAY;
		break;
	case 5:
		connect_sender(world, &world->sender[below(world, SENDERS)]);
		break;
	default:
		restart_sender(world, &world->sender[below(world, SENDERS)]);
		world->count[KILLS]++;
	}
}

static void run_faults(struct ids_world *world)
{
	world->stream.has_input = true;
	for (msec until = world->stream.now + FAULTS_FOR; !world->stream.failure && world->stream.now < until;) {
		run_for(world, 200 + (msec)below(world, 1200));
		cause_fault(world);
	}
}

/* Repeats an idempotent command until a host answers it, and empties the buffer. */
static void operate(struct ids_world *world, struct buffer *command)
{
	struct stream_result result;

	for (msec until = world->stream.now + SETTLE_WITHIN;
		!world->operator_result && !world->stream.failure && world->stream.now < until;) {
		struct stream_host *host = &world->stream.host[below(world, HOSTS)];

		group_propose(host->group, world->stream.now, ++world->operator_ticket, buffer_bytes(command));
		host->has_input = true;
		run_for(world, 300);
	}
	require(world, world->operator_result != NULL, "the command of an operator gets no answer");
	if (world->operator_result && stream_result_decode(blob_bytes(world->operator_result), &result) == OK)
		require(world, result.kind != STREAM_INVALID, "the stream rejects a command of a restore");
	blob_drop(world->operator_result);
	world->operator_result = NULL;
	buffer_fini(command);
}

static void found_stream(struct ids_world *world)
{
	struct store_settings edit = {};
	struct buffer command = {};

	world->stream.history = (struct id){};
	world->dated = 0;
	for (size_t n = 0; n < SENDERS; n++)
		restart_sender(world, &world->sender[n]);
	settle(world);
	store_settings_set_number(&edit, SETTING_DEDUP, (uint64_t)world->window);
	settings_edit_encode(&edit, &command);
	operate(world, &command);
}

/* The survivor may lack confirmed records. It must then lack their ids too. */
static void recover(struct ids_world *world)
{
	struct stream_host *survivor = &world->stream.host[below(world, HOSTS)];
	struct recovered recovered;
	struct persist *request;
	struct blob *chunk;

	world->stream.has_input = true;
	survivor->isolated_until = MSEC_NEVER;
	run_for(world, (msec)below(world, 2000));
	for (struct stream_host *host = world->stream.host; host < world->stream.host + HOSTS; host++) {
		stream_sim_crash(host, 0);
		if (host != survivor)
			stream_sim_wipe(host);
	}
	struct image image = stream_sim_image(survivor, &chunk);

	ASSERT(recovery_fork(&(struct recovery_input){&image, survivor->id, .seed = 1}, &recovered, &request) ==
		RECOVERY_POSSIBLE);
	world->stream.history = request->hard.lineage;
	world->dated = 0;
	stream_sim_store(survivor, request);
	for (size_t n = 0; n < SENDERS; n++)
		restart_sender(world, &world->sender[n]);
	world->first_checked = world->submissions + 1;
	world->count[SEEN_RECOVERIES]++;
	settle(world);
}

static void restore_step(struct ids_world *world, struct stream_command step)
{
	struct buffer command = {};

	step.id = (struct id){{1}};
	stream_command_encode(&step, &command);
	operate(world, &command);
}

/* Takes a backup, and restores it into a new stream. */
static void restore(struct ids_world *world)
{
	const struct state *state = group_state(world->stream.host[0].group);
	struct buffer query = {}, items = {}, records = {}, page = {};
	uint64_t count = world->dated;
	void *view = NULL;

	stream_query_encode(&(struct stream_query){.kind = STREAM_QUERY_ITEMS}, &query);
	ASSERT(state->ops->read(state, &view, buffer_bytes(&query), &items) == OK);
	if (view)
		state->ops->read_end(view);
	for (uint64_t offset = 0; offset < count; offset++)
		stream_sim_put_record(&records, world->stream.host[0].journal.value[offset]);
	stream_batch_encode(&(struct stream_batch){0, count, .records = buffer_bytes(&records)}, &page);
	for (size_t i = 0; i < HOSTS; i++) {
		stream_sim_crash(&world->stream.host[i], 0);
		stream_sim_wipe(&world->stream.host[i]);
	}
	found_stream(world);
	restore_step(world, (struct stream_command){.kind = STREAM_RESTORE_BEGIN});
	restore_step(world, (struct stream_command){STREAM_RESTORE_PAGE, .bytes = buffer_bytes(&page)});
	restore_step(world, (struct stream_command){STREAM_RESTORE_ITEMS, .bytes = buffer_bytes(&items)});
	restore_step(world, (struct stream_command){STREAM_RESTORE_END, .offset = count});
	settle(world);
	require(world, world->dated == count, "a restore has lost records");
	world->first_checked = world->submissions + 1;
	world->first_remembered = count;
	world->count[SEEN_RESTORES]++;
	buffer_fini(&query);
	buffer_fini(&items);
	buffer_fini(&records);
	buffer_fini(&page);
}

/* ---- a seed ---- */

static void play(struct ids_world *world, uint64_t seed)
{
	found_stream(world);
	world->stream.has_input = true;
	run_for(world, 1000);
	run_faults(world);
	check_log(world);
	if (!world->stream.failure && seed % 3 != 0) {
		(seed % 3 == 1 ? recover : restore)(world);
		run_faults(world);
		check_log(world);
	}
	if (!world->stream.failure)
		check_expiry(world);
	world->count[STORED] = world->dated;
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	static const size_t shown[] = {STORED, SKIPPED, OMITTING, STORED_AGAIN, KILLS, SEEN_INSTALLS, SEEN_RECOVERIES,
		SEEN_RESTORES};
	struct ids_world *world = memory_new(sizeof *world);
	struct stream_world *stream = &world->stream;

	stream->oracle = &oracle;
	stream->count = world->count;
	stream->is_verbose = is_verbose;
	stream->mixes_forms = true; /* it opens the gate */
	stream->hosts = HOSTS;
	rng_init(&stream->rng, seed);
	stream->compact_entries = 8 + (uint32_t)below(world, 60);
	for (size_t i = 0; i < HOSTS; i++)
		stream->host[i] = (struct stream_host){stream, {{(uint8_t)(i + 1)}}, .retention = STREAM_KEEP_ALL};
	for (size_t n = 0; n < SENDERS; n++)
		world->sender[n].next_ticket = (n + 2) * FIRST_TICKET;
	world->operator_ticket = FIRST_TICKET;
	world->window = SETTING_DEDUP_MIN + (msec)below(world, 5000);
	world->first_checked = 1;
	play(world, seed);
	const char *failure = stream->failure;

	for (size_t i = 0; i < sizeof shown / sizeof shown[0]; i++)
		count[i] += world->count[shown[i]];
	for (size_t i = 0; i < HOSTS; i++) {
		stream_sim_crash(&stream->host[i], 0);
		stream_sim_wipe(&stream->host[i]);
	}
	for (size_t n = 0; n < SENDERS; n++) {
		appender_fini(&world->sender[n].appender);
		queue_fini(&world->sender[n].unconfirmed);
	}
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, sizeof counter_name / sizeof counter_name[0]};

static void the_default_seeds_pass(void **)
{
	char name[] = "ids_test", *argv[] = {name, NULL};

	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
