/* Leases at a leader. The test plays the log, which commits checkpoints, and the disk. */
#include "mesh.h"

#include "streams/protocol/leader.h"
#include "streams/protocol/streams_internal.h"

#define TTL 5000
#define ANSWERS_MAX 64
#define RECORD_SIZE 200 /* above LEDGER_INLINE_MAX */

struct reply {
	struct stream_lease_request request;
	bool has_arrived;
	struct stream_lease_answer answer;
	struct buffer items;
};

struct stage {
	struct streams *streams;
	struct outbox out;
	struct producer *producer;
	msec now;
	uint64_t first, written, keys, run;
	size_t record_size;
	bool is_log_stalled, is_disk_stalled;
	struct buffer proposed, committed;
	uint64_t proposed_version, version, commits, proposed_bytes;
	struct stream_claim claim; /* the template of claims */
	struct reply reply[ANSWERS_MAX]; /* by the id of the request */
	size_t requests;
};

static const struct id group = {{1}};

/* ---- the stage ---- */

static struct blob *records_of(const struct stage *stage, uint64_t first, uint64_t count)
{
	struct blob *blob = blob_new(BATCH_HEADROOM, count * (CBOR_HEAD_MAX + stage->record_size));

	for (uint64_t offset = first; offset < first + count; offset++) {
		blob->end += cbor_bytes_head(blob->data + blob->end, stage->record_size);
		memset(blob->data + blob->end, ' ', stage->record_size);
		memcpy(blob->data + blob->end, (char[]){'{', '"', 'k', '"', ':', (char)('0' + offset % stage->keys), '}'}, 7);
		blob->end += stage->record_size;
	}
	return blob;
}

static void apply_patch(struct bytes stored, struct bytes encoded, struct buffer *out)
{
	struct checkpoint_image image;
	struct checkpoint_patch patch;

	assert_int_equal(checkpoint_image_decode(stored, &image), OK);
	assert_int_equal(checkpoint_patch_decode(encoded, &patch), OK);
	checkpoint_patch_apply(&patch, &image);
	assert_true(checkpoint_image_encode(&image, out));
	checkpoint_patch_fini(&patch);
	checkpoint_image_fini(&image);
}

static void take_checkpoint(void *self, const struct stored_group *stored, uint64_t expected)
{
	struct stage *stage = self;

	(void)expected;
	buffer_clear(&stage->proposed);
	stage->proposed_bytes += stored->checkpoint.size;
	if (checkpoint_is_patch(stored->checkpoint))
		apply_patch(buffer_bytes(&stage->committed), stored->checkpoint, &stage->proposed);
	else
		buffer_append(&stage->proposed, stored->checkpoint);
	stage->proposed_version = stored->version;
}

static void take_answer(void *self, uint64_t request, const struct stream_lease_answer *answer)
{
	struct reply *reply = &((struct stage *)self)->reply[request];

	reply->has_arrived = true;
	reply->answer = *answer;
	buffer_clear(&reply->items);
	buffer_append(&reply->items, answer->items);
	reply->answer.items = buffer_bytes(&reply->items);
}

static void report_commit(struct stage *stage)
{
	assert_true(leader_on_checkpoint(stage->producer, stage->now,
		&(struct stored_group){group, stage->version, buffer_bytes(&stage->committed)}, &stage->out));
}

static void run(struct stage *stage, msec duration)
{
	struct streams_fact fact;

	stage->now += duration;
	for (int turn = 0; turn < 6; turn++) {
		streams_ops.tick(stage->streams, stage->now, &stage->out);
		(void)leader_serve_leases(stage->producer, stage->now, take_answer, stage, &stage->out);
		(void)leader_put_checkpoints(stage->producer, stage->now, take_checkpoint, stage, &stage->out);
		if (!stage->is_log_stalled && stage->proposed_version != stage->version) {
			buffer_clear(&stage->committed);
			buffer_append(&stage->committed, buffer_bytes(&stage->proposed));
			stage->version = stage->proposed_version;
			stage->commits++;
			report_commit(stage);
		}
		while (!stage->is_disk_stalled && streams_next_fact(stage->streams, &fact))
			if (fact.kind == PRODUCER_WANTED)
				producer_supply(stage->streams, stage->now, stage->producer,
					(struct supply){records_of(stage, 0, stage->written), stage->written, .stamps = NULL},
					&stage->out);
		streams_ops.check(stage->streams);
	}
}

/* Starts a term with what is committed. */
static void elect(struct stage *stage)
{
	struct past past = {.first = stage->first,
		.next = stage->written,
		.run = &(struct stream_run){stage->run, 0},
		.runs = 1,
		.was_clean = true};

	if (stage->producer != NULL)
		producer_free(stage->streams, stage->producer, &stage->out);
	stage->producer = producer_new(stage->streams, stage->now,
		&(struct producer_options){.stream = {{2}},
			.is_leader = true,
			.keep = MIB,
			.past = &past,
			.tries_max = 4,
			.backoff = {1000, 1000},
			.max_stall = MSEC_NEVER,
			.linger = MSEC_NEVER});
	leader_set_capabilities(stage->producer, SKILL_GATE | SKILL_V0_8);
	stage->proposed_version = stage->version;
	if (stage->version != 0)
		report_commit(stage);
	run(stage, 0);
}

static void append(struct stage *stage, uint64_t count)
{
	struct queue stamps = {0};

	*(struct stamp_span *)queue_put(&stamps, sizeof(struct stamp_span)) = (struct stamp_span){stage->written,
		{.produced = 9}};
	leader_write(stage->producer, stage->now,
		(struct supply){records_of(stage, stage->written, count), count, stage->written, .stamps = &stamps},
		&stage->out);
	stage->written += count;
	queue_fini(&stamps);
	run(stage, 0);
}

static int set_up(void **state)
{
	struct stage *stage = *state = memory_new(sizeof *stage);

	stage->now = 1000;
	stage->keys = 2;
	stage->run = 77;
	stage->record_size = RECORD_SIZE;
	stage->claim = (struct stream_claim){group, .label = bytes_of_text("billing")};
	stage->streams = streams_new(&(struct streams_options){.self = mesh_id(1), .seed = 5}, stage->now);
	elect(stage);
	return 0;
}

static int tear_down(void **state)
{
	struct stage *stage = *state;

	streams_free(stage->streams);
	outbox_fini(&stage->out);
	buffer_fini(&stage->proposed);
	buffer_fini(&stage->committed);
	for (size_t i = 0; i < ANSWERS_MAX; i++)
		buffer_fini(&stage->reply[i].items);
	memory_free(stage);
	return 0;
}

/* ---- requests ---- */

static struct reply *resend(struct stage *stage, struct reply *reply)
{
	uint64_t id = (uint64_t)(reply - stage->reply);
	struct stream_lease_answer refusal = {
		.verdict = leader_request_lease(stage->producer, stage->now, id, &reply->request)};

	reply->has_arrived = false;
	if (refusal.verdict != STREAM_LEASE_ANSWERED)
		take_answer(stage, id, &refusal);
	run(stage, 0);
	return reply;
}

static struct reply *request(struct stage *stage, struct stream_lease_request request)
{
	assert_true(stage->requests < ANSWERS_MAX);
	stage->reply[stage->requests].request = request;
	return resend(stage, &stage->reply[stage->requests++]);
}

static struct reply *claim(struct stage *stage, uint64_t count)
{
	stage->claim.count = count;
	stage->claim.holder = stream_holder_new(stage->requests, TTL);
	return request(stage, (struct stream_lease_request){STREAM_LEASE_CLAIM, .claim = stage->claim});
}

static struct claimed_record record_of(const struct reply *claimed, size_t n)
{
	struct bytes items = claimed->answer.items;
	struct claimed_record record;

	for (size_t i = 0; i <= n; i++)
		assert_true(claimed_record_next(&items, &record));
	return record;
}

static struct reply *expect_claim(struct reply *claimed, uint64_t first, uint64_t count, uint64_t attempts)
{
	assert_true(claimed->has_arrived);
	assert_int_equal(claimed->answer.verdict, STREAM_LEASE_ANSWERED);
	assert_int_equal(claimed->answer.count, count);
	for (size_t n = 0; n < count; n++) {
		assert_int_equal(record_of(claimed, n).offset, first + n);
		assert_int_equal(record_of(claimed, n).attempts, attempts);
	}
	return claimed;
}

static void expect_nothing(struct stage *stage)
{
	expect_claim(claim(stage, 100), 0, 0, 0);
}

/* Sends the first `count` leases of a claim. */
static struct reply *send_leases(struct stage *stage, struct stream_lease_request sent, const struct reply *claimed,
	size_t count)
{
	struct buffer leases = {0};

	for (size_t n = 0; n < count; n++)
		stream_lease_put(&leases,
			&(struct stream_lease){claimed->answer.run, claimed->answer.epoch, record_of(claimed, n).offset,
				claimed->request.claim.holder});
	sent.leases = buffer_bytes(&leases);
	struct reply *reply = request(stage, sent);

	buffer_fini(&leases);
	return reply;
}

/* Returns the outcome of the first lease of a claim. */
static enum stream_lease_outcome report(struct stage *stage, enum stream_lease_kind kind, const struct reply *claimed)
{
	struct reply *reply = send_leases(stage, (struct stream_lease_request){kind, .failure = WORK_FAILURE(3)}, claimed, 1);

	assert_true(reply->has_arrived);
	return reply->answer.verdict == STREAM_LEASE_NO_GROUP ? STREAM_LEASE_LOST : reply->answer.items.data[0];
}

static void operate(struct stage *stage, enum group_operation_kind kind)
{
	assert_true(leader_operate(stage->producer, stage->now, (uint64_t)stage->now + kind,
		&(struct group_operation){kind, group, .is_for_all = true}, &stage->out));
	run(stage, 0);
}

static void take_result(void *self, uint64_t request, const struct group_result *result)
{
	(void)request;
	*(struct group_result *)self = *result;
}

static struct group_result last_result(struct stage *stage)
{
	struct group_result result = {.verdict = OPERATION_NO_GROUP};

	leader_report_results(stage->producer, stage->now, take_result, &result);
	assert_int_equal(result.verdict, OPERATION_DONE);
	return result;
}

static uint64_t count_running(struct stage *stage)
{
	operate(stage, OPERATION_INSPECT);
	return last_result(stage).running;
}

static struct group_backlog backlog_of(const struct stage *stage)
{
	struct group_backlog backlog = {.crew = NULL};

	assert_true(producer_next_backlog(stage->producer, stage->now, &backlog));
	return backlog;
}

static void order_by_key(struct stage *stage)
{
	stage->claim.mode = (struct group_mode){ORDER_BY_KEY, .field = "k"};
}

/* ---- tests ---- */

static void answers_follow_a_commit_that_requests_share(void **state)
{
	struct stage *stage = *state;

	append(stage, 300);
	struct reply *first = expect_claim(claim(stage, 100), 0, 100, 0);
	uint64_t commits = stage->commits;

	assert_int_equal(record_of(first, 0).content.size, RECORD_SIZE);
	assert_int_equal(record_of(first, 0).produced, 9);
	stage->is_log_stalled = true;
	struct reply *replies[] = {send_leases(stage, (struct stream_lease_request){.kind = STREAM_LEASE_RENEW}, first, 1),
		send_leases(stage, (struct stream_lease_request){.kind = STREAM_LEASE_ACK}, first, 100), claim(stage, 100),
		claim(stage, 100)};

	for (size_t i = 0; i < 4; i++)
		assert_false(replies[i]->has_arrived);
	stage->is_log_stalled = false;
	run(stage, 0);
	assert_int_equal(stage->commits, commits + 2);
	expect_claim(replies[3], 200, 100, 0);
	assert_int_equal(backlog_of(stage).offset, 100);
	assert_int_equal(backlog_of(stage).members, 2);
}

static void expiry_counts_an_attempt_and_release_does_not(void **state)
{
	struct stage *stage = *state;

	append(stage, 1);
	assert_int_equal(report(stage, STREAM_LEASE_RELEASE, expect_claim(claim(stage, 1), 0, 1, 0)), STREAM_LEASE_APPLIED);
	struct reply *second = expect_claim(claim(stage, 1), 0, 1, 0);

	assert_true(record_of(second, 0).is_again);
	run(stage, TTL - 1);
	assert_int_equal(report(stage, STREAM_LEASE_RENEW, second), STREAM_LEASE_APPLIED);
	run(stage, TTL - 1);
	assert_int_equal(backlog_of(stage).in_flight, 1);
	run(stage, 1);
	expect_nothing(stage);
	run(stage, 1250); /* with jitter */
	struct reply *third = expect_claim(claim(stage, 1), 0, 1, 1);

	assert_int_equal(report(stage, STREAM_LEASE_ACK, second), STREAM_LEASE_LOST);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, third), STREAM_LEASE_APPLIED);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, third), STREAM_LEASE_FINISHED);
}

static void a_claim_waits_as_a_member_and_writes_nothing_when_it_ends(void **state)
{
	struct stage *stage = *state;

	stage->claim.wait = 3000;
	struct reply *first = claim(stage, 5), *second = claim(stage, 5);

	assert_int_equal(backlog_of(stage).members, 2);
	stage->is_log_stalled = true;
	run(stage, 2999);
	assert_false(first->has_arrived);
	run(stage, 1);
	expect_claim(first, 0, 0, 0);
	expect_claim(second, 0, 0, 0);
}

static size_t count_woken(struct reply *const *waiting, size_t count)
{
	size_t woken = 0;

	for (size_t i = 0; i < count; i++)
		woken += waiting[i]->has_arrived && waiting[i]->answer.verdict == STREAM_LEASE_REPEATED;
	return woken;
}

static void records_wake_a_few_claims_and_all_if_none_returns(void **state)
{
	struct stage *stage = *state;
	struct reply *waiting[9];

	stage->claim.wait = 3000;
	for (size_t i = 0; i < 9; i++)
		waiting[i] = claim(stage, 1);
	append(stage, 2);
	assert_int_equal(count_woken(waiting, 9), 2);
	assert_int_equal(backlog_of(stage).in_flight, 0);
	expect_claim(claim(stage, 1), 0, 1, 0);
	assert_int_equal(count_woken(waiting, 9), 4);
	expect_claim(claim(stage, 1), 1, 1, 0);
	run(stage, 1000);
	assert_int_equal(count_woken(waiting, 9), 4);
	append(stage, 1);
	run(stage, 99);
	assert_int_equal(count_woken(waiting, 9), 6);
	run(stage, 1);
	assert_int_equal(count_woken(waiting, 9), 9);
	assert_false(record_of(expect_claim(claim(stage, 1), 2, 1, 0), 0).is_again);
}

static void a_claim_gets_the_records_that_are_read_for_it(void **state)
{
	struct stage *stage = *state;

	append(stage, 2);
	elect(stage);
	stage->is_disk_stalled = true;
	struct reply *reading = claim(stage, 5);

	run(stage, 700);
	stage->is_disk_stalled = false;
	run(stage, 0);
	assert_int_equal(expect_claim(reading, 0, 2, 0)->answer.waited, 700);
}

static void a_lease_survives_a_recovery(void **state)
{
	struct stage *stage = *state;

	append(stage, 1);
	struct reply *first = claim(stage, 1);

	stage->run++;
	elect(stage);
	assert_int_equal(report(stage, STREAM_LEASE_RENEW, first), STREAM_LEASE_APPLIED);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, first), STREAM_LEASE_APPLIED);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, first), STREAM_LEASE_LOST);
}

static void a_cancelled_claim_costs_no_attempt(void **state)
{
	struct stage *stage = *state;

	stage->claim.wait = 3000;
	struct reply *waiting = claim(stage, 5);

	request(stage, (struct stream_lease_request){STREAM_LEASE_CANCEL, .claim = stage->claim});
	expect_claim(waiting, 0, 0, 0);
	append(stage, 2);
	stage->is_log_stalled = true;
	struct reply *filled = claim(stage, 5);

	request(stage, (struct stream_lease_request){STREAM_LEASE_CANCEL, .claim = stage->claim});
	stage->is_log_stalled = false;
	assert_false(record_of(expect_claim(claim(stage, 5), 0, 2, 0), 0).is_again);
	assert_int_equal(filled->answer.count, 0);
}

static void a_resent_claim_leaves_its_records_until_it_is_replaced(void **state)
{
	struct stage *stage = *state;

	append(stage, 2);
	struct reply *lost = claim(stage, 5);

	elect(stage);
	assert_int_equal(resend(stage, lost)->answer.verdict, STREAM_LEASE_REPEATED);
	expect_nothing(stage);
	stage->claim.replaced = lost->request.claim.holder;
	expect_claim(claim(stage, 5), 0, 2, 0);
}

static void failures_halve_the_batch_and_only_one_lease_is_rejected(void **state)
{
	struct stage *stage = *state;
	struct stream_lease_request reject = {STREAM_LEASE_FAIL, .failure = {65, true, MSEC_NEVER, bytes_of_text("bad")}};
	struct group_checkpoint checkpoint;

	append(stage, 8);
	send_leases(stage, reject, expect_claim(claim(stage, 8), 0, 8, 0), 8);
	assert_int_equal(backlog_of(stage).failed, 0);
	send_leases(stage, reject, expect_claim(claim(stage, 8), 0, 4, 1), 1);
	assert_int_equal(checkpoint_decode(buffer_bytes(&stage->committed), &checkpoint), OK);
	assert_int_equal(checkpoint.records.record[0].state, CHECKPOINT_FAILED);
	assert_int_equal(checkpoint.records.record[0].status, 65);
	assert_true(bytes_equal(failure_texts_get(checkpoint.errors, 0).text, bytes_of_text("bad")));
	checkpoint_records_fini(&checkpoint.records);
	send_leases(stage, (struct stream_lease_request){STREAM_LEASE_FAIL, .failure = {.delay = 3000}}, claim(stage, 8), 4);
	run(stage, 2999);
	expect_nothing(stage);
	run(stage, 1);
	expect_claim(claim(stage, 8), 4, 2, 2);
}

static void a_record_that_always_expires_fails_alone(void **state)
{
	struct stage *stage = *state;

	append(stage, 1);
	for (uint64_t attempts = 0; attempts < 4; attempts++) {
		expect_claim(claim(stage, 100), 0, 1, attempts);
		run(stage, TTL);
		run(stage, 1250);
	}
	assert_int_equal(backlog_of(stage).failed, 1);
}

static void a_failed_batch_costs_no_attempt_after_an_election_whatever_the_checkpoint_can_store(void **state)
{
	struct stage *stage = *state;
	const struct stream_lease_request failure = {STREAM_LEASE_FAIL, .failure = {.delay = 0}};

	for (uint64_t stores_runs = 0; stores_runs < 2; stores_runs++) {
		leader_set_capabilities(stage->producer, SKILL_GATE | SKILL_V0_8 | (stores_runs ? SKILL_V0_9 : 0));
		append(stage, 2);
		send_leases(stage, failure, expect_claim(claim(stage, 2), 2 * stores_runs, 2, 0), 2);
		elect(stage);
		leader_set_capabilities(stage->producer, SKILL_GATE | SKILL_V0_8 | (stores_runs ? SKILL_V0_9 : 0));
		for (uint64_t runs = 0; runs < 8; runs++) {
			assert_int_equal(backlog_of(stage).failed, 2 * stores_runs + runs / 4);
			send_leases(stage, failure,
				expect_claim(claim(stage, 1), 2 * stores_runs + runs / 4, 1, stores_runs + runs % 4), 1);
		}
	}
	assert_int_equal(backlog_of(stage).failed, 4);
}

/* Returns the number of bytes that are proposed for them. */
static uint64_t claim_and_acknowledge(struct stage *stage)
{
	uint64_t before = stage->proposed_bytes;

	append(stage, 1);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, expect_claim(claim(stage, 1), stage->written - 1, 1, 0)),
		STREAM_LEASE_APPLIED);
	return stage->proposed_bytes - before;
}

static void waiting_records_are_logged_again_only_before_the_upgrade_or_in_a_resend(void **state)
{
	struct stage *stage = *state;
	struct stream_lease_request failure = {STREAM_LEASE_FAIL, .failure = WORK_FAILURE(3)};
	uint64_t alone = claim_and_acknowledge(stage);

	for (uint64_t n = 1; n <= 20; n++) {
		failure.failure.delay = 100000 * (msec)n;
		append(stage, 50);
		send_leases(stage, failure, expect_claim(claim(stage, 50), stage->written - 50, 50, 0), 50);
	}
	assert_true(claim_and_acknowledge(stage) > 3 * alone);
	leader_set_capabilities(stage->producer, SKILL_GATE | SKILL_V0_8 | SKILL_V0_9);
	(void)claim_and_acknowledge(stage);
	assert_true(claim_and_acknowledge(stage) <= 2 * alone);
	stage->is_log_stalled = true;
	append(stage, 1);
	(void)claim(stage, 1);
	stage->proposed_bytes = 0;
	run(stage, 1000);
	assert_int_equal(stage->proposed_bytes, stage->proposed.size);
	stage->is_log_stalled = false;
	run(stage, 0);
	elect(stage);
	assert_int_equal(backlog_of(stage).waiting, 1000);
	assert_int_equal(backlog_of(stage).in_flight, 1);
}

static void an_extension_survives_an_election_and_a_late_renewal(void **state)
{
	struct stage *stage = *state;

	append(stage, 1);
	struct reply *first = claim(stage, 1), extended = *first;

	extended.request.claim.holder = stream_holder_with_ttl(first->request.claim.holder, 3 * TTL);
	assert_int_equal(report(stage, STREAM_LEASE_RENEW, &extended), STREAM_LEASE_APPLIED);
	elect(stage);
	assert_int_equal(report(stage, STREAM_LEASE_RENEW, first), STREAM_LEASE_APPLIED);
	run(stage, 3 * TTL - 1);
	assert_int_equal(backlog_of(stage).in_flight, 1);
	run(stage, 1);
	assert_int_equal(stream_lease_answer_reason(&claim(stage, 1)->answer), IDLE_BACKOFF);
}

static void an_election_restarts_a_lease_which_holds_only_its_key(void **state)
{
	struct stage *stage = *state;

	order_by_key(stage);
	append(stage, 4);
	struct reply *first = expect_claim(claim(stage, 1), 0, 1, 0);

	run(stage, TTL - 1);
	elect(stage);
	expect_claim(claim(stage, 4), 1, 1, 0);
	run(stage, TTL - 1);
	expect_nothing(stage);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, first), STREAM_LEASE_APPLIED);
	expect_claim(claim(stage, 4), 2, 1, 0);
}

static void leases_end_before_a_new_leader_has_read_their_records(void **state)
{
	struct stage *stage = *state;

	stage->keys = 4;
	order_by_key(stage);
	append(stage, 4);
	struct reply *claims[] = {claim(stage, 1), claim(stage, 1), claim(stage, 1), claim(stage, 1)};

	stage->is_disk_stalled = true;
	elect(stage);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, claims[0]), STREAM_LEASE_APPLIED);
	assert_int_equal(report(stage, STREAM_LEASE_RELEASE, claims[1]), STREAM_LEASE_APPLIED);
	assert_int_equal(report(stage, STREAM_LEASE_FAIL, claims[2]), STREAM_LEASE_APPLIED);
	send_leases(stage, (struct stream_lease_request){STREAM_LEASE_FAIL, .failure.is_rejected = true}, claims[3], 1);
	struct reply *delayed = claim(stage, 4);

	assert_false(delayed->has_arrived);
	run(stage, STREAM_CLAIM_WAIT_MAX);
	assert_int_equal(delayed->answer.verdict, STREAM_LEASE_REPEATED);
	stage->is_disk_stalled = false;
	expect_claim(claim(stage, 4), 1, 1, 0);
	expect_claim(claim(stage, 4), 2, 1, 1);
	assert_int_equal(backlog_of(stage).blocked, 1);
}

static void an_ordered_rewind_waits_out_its_leases_across_an_election(void **state)
{
	struct stage *stage = *state;

	order_by_key(stage);
	append(stage, 2);
	struct reply *dropped = claim(stage, 1), *running = claim(stage, 1);

	operate(stage, OPERATION_REWIND);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, dropped), STREAM_LEASE_LOST);
	assert_int_equal(report(stage, STREAM_LEASE_RENEW, running), STREAM_LEASE_LOST);
	expect_nothing(stage);
	elect(stage);
	run(stage, TTL - 1);
	expect_nothing(stage);
	run(stage, 1);
	expect_claim(claim(stage, 2), 0, 2, 0);
}

static void an_ordered_rewind_waits_only_for_holders_without_a_result(void **state)
{
	struct stage *stage = *state;

	order_by_key(stage);
	append(stage, 2);
	struct reply *first = claim(stage, 1), *second = claim(stage, 1);

	operate(stage, OPERATION_REWIND);
	assert_int_equal(report(stage, STREAM_LEASE_RELEASE, second), STREAM_LEASE_LOST);
	expect_nothing(stage);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, first), STREAM_LEASE_LOST);
	assert_int_equal(count_running(stage), 0);
	elect(stage);
	expect_claim(claim(stage, 2), 0, 2, 0);
}

static void a_lost_member_counts_as_running_until_an_operator_assumes_it_dead(void **state)
{
	struct stage *stage = *state;

	checkpoint_encode(&(struct group_checkpoint){.epoch = 5, .lessees = bytes_of_text("a member")}, &stage->committed);
	stage->version = 1;
	for (int term = 0; term < 2; term++) {
		elect(stage);
		append(stage, 1);
		assert_int_equal(report(stage, STREAM_LEASE_ACK, claim(stage, 1)), STREAM_LEASE_APPLIED);
		run(stage, RETRY_DELAY_MAX);
		assert_int_equal(count_running(stage), 1);
	}
	assert_true(leader_operate(stage->producer, stage->now, 1,
		&(struct group_operation){OPERATION_PAUSE, group, .flags = OPERATION_ASSUMES_DEAD}, &stage->out));
	run(stage, 0);
	elect(stage);
	assert_int_equal(count_running(stage), 0);
}

static void a_filtered_group_scans_a_bounded_amount_in_each_turn(void **state)
{
	struct stage *stage = *state;
	struct buffer filter = {0};

	stage->record_size = FILTERED_PER_TURN / 4;
	leader_set_cache(stage->producer, 8 * FILTERED_PER_TURN);
	append(stage, 10);
	assert_int_equal(criteria_encode(&(struct criterion){CRITERION_PREFIX, .value = bytes_of_text("x")}, 1, &filter), OK);
	stage->claim.criteria = buffer_bytes(&filter);
	struct reply *reply = claim(stage, 1);

	for (uint64_t cursor = 4; cursor < 10; cursor += 4) {
		assert_int_equal(crew_find(stage->producer, &group)->account->cursor, cursor);
		assert_false(reply->has_arrived);
		run(stage, 1);
	}
	assert_true(reply->has_arrived && reply->answer.verdict == STREAM_LEASE_ANSWERED && reply->answer.count == 0);
	buffer_fini(&filter);
}

static void a_lease_that_a_rewind_drops_counts_as_running_but_delays_no_claim(void **state)
{
	struct stage *stage = *state;

	append(stage, 1);
	stage->claim.count = 1;
	stage->claim.holder = stream_holder_new(99, 60000);
	expect_claim(request(stage, (struct stream_lease_request){STREAM_LEASE_CLAIM, .claim = stage->claim}), 0, 1, 0);
	operate(stage, OPERATION_REWIND);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, expect_claim(claim(stage, 1), 0, 1, 0)), STREAM_LEASE_APPLIED);
	assert_int_equal(count_running(stage), 1);
	elect(stage);
	run(stage, 59999);
	assert_int_equal(count_running(stage), 1);
	run(stage, 1);
	assert_int_equal(count_running(stage), 0);
}

static void a_new_leader_waits_for_members_that_may_have_got_records_since_the_checkpoint(void **state)
{
	struct stage *stage = *state;

	checkpoint_encode(&(struct group_checkpoint){.epoch = 5, .members = 1}, &stage->committed);
	stage->version = 1;
	elect(stage);
	run(stage, MEMBER_LEASE_EXPIRY - 1);
	assert_int_equal(count_running(stage), 1);
	run(stage, 1);
	assert_int_equal(count_running(stage), 0);
}

static void a_rewind_reports_the_records_that_are_deleted_before_its_commit(void **state)
{
	struct stage *stage = *state;

	append(stage, 5);
	stage->claim.start = CLAIM_FROM_END;
	expect_nothing(stage);
	leader_trim(stage->producer, stage->now, 1, &stage->out);
	stage->is_log_stalled = true;
	operate(stage, OPERATION_REWIND);
	leader_trim(stage->producer, stage->now, 3, &stage->out);
	stage->is_log_stalled = false;
	run(stage, 0);
	assert_int_equal(last_result(stage).lost, 3);
	assert_int_equal(backlog_of(stage).lost, 0);
	leader_trim(stage->producer, stage->now, 4, &stage->out);
	assert_int_equal(backlog_of(stage).lost, 1);
}

static void a_new_leader_counts_only_the_unfinished_records_that_a_rewind_has_missed(void **state)
{
	struct stage *stage = *state;
	struct group_checkpoint checkpoint = {.cursor = 1, .rewound_from = 4, .epoch = 5};

	append(stage, 8);
	for (stage->first = 3; stage->first < 7; stage->first += 3) {
		uint64_t lost = stage->first == 3 ? 0 : 2;
		struct group_checkpoint next;

		assert_int_equal(checkpoint_summarize(&checkpoint, stage->first, 8).lost, lost);
		buffer_clear(&stage->committed);
		checkpoint_encode(&checkpoint, &stage->committed);
		stage->version = 1;
		elect(stage);
		assert_int_equal(checkpoint_decode(buffer_bytes(&stage->committed), &next), OK);
		assert_true(next.cursor == stage->first && next.lost == lost && next.rewound_from == 0);
	}
}

static void a_dismissal_of_the_count_spares_the_failed_records(void **state)
{
	struct stage *stage = *state;

	append(stage, 2);
	for (int i = 0; i < 2; i++)
		send_leases(stage, (struct stream_lease_request){STREAM_LEASE_FAIL, .failure.is_rejected = true},
			claim(stage, 1), 1);
	leader_trim(stage->producer, stage->now, 1, &stage->out);
	assert_true(leader_operate(stage->producer, stage->now, 1,
		&(struct group_operation){OPERATION_DISMISS, group, .is_for_all = true, .flags = OPERATION_SPARES_FAILED},
		&stage->out));
	run(stage, 0);
	assert_int_equal(last_result(stage).lost, 1);
	assert_true(backlog_of(stage).lost == 0 && backlog_of(stage).failed == 1);
}

static void a_new_group_waits_out_the_leases_of_a_deleted_one(void **state)
{
	struct stage *stage = *state;

	order_by_key(stage);
	append(stage, 1);
	stage->claim.count = 1;
	stage->claim.holder = stream_holder_new(99, 60000);
	expect_claim(request(stage, (struct stream_lease_request){STREAM_LEASE_CLAIM, .claim = stage->claim}), 0, 1, 0);
	stage->version = stage->proposed_version = 0;
	report_commit(stage);
	expect_nothing(stage);
	run(stage, 59999);
	expect_nothing(stage);
	run(stage, 1);
	expect_claim(claim(stage, 1), 0, 1, 0);
}

static void a_hold_stops_claims_but_no_results(void **state)
{
	struct stage *stage = *state;

	append(stage, 2);
	struct reply *first = claim(stage, 1);

	operate(stage, OPERATION_PAUSE);
	expect_nothing(stage);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, first), STREAM_LEASE_APPLIED);
	stage->claim.wait = 3000;
	struct reply *waiting = claim(stage, 1);

	operate(stage, OPERATION_RESUME);
	assert_int_equal(count_woken(&waiting, 1), 1);
	expect_claim(claim(stage, 1), 1, 1, 0);
}

static void the_first_claim_creates_the_group(void **state)
{
	struct stage *stage = *state;

	append(stage, 2);
	leader_require_groups(stage->producer, stage->now, true, &stage->out);
	assert_int_equal(claim(stage, 1)->answer.verdict, STREAM_LEASE_NO_GROUP);
	leader_require_groups(stage->producer, stage->now, false, &stage->out);
	stage->claim.start = CLAIM_FROM_END;
	stage->is_log_stalled = true;
	struct reply *first = claim(stage, 1);

	assert_false(first->has_arrived);
	stage->is_log_stalled = false;
	run(stage, 0);
	expect_claim(first, 0, 0, 0);
	append(stage, 1);
	elect(stage);
	expect_claim(claim(stage, 5), 2, 1, 0);
	order_by_key(stage);
	assert_int_equal(claim(stage, 1)->answer.verdict, STREAM_LEASE_CONFLICT);
}

static void an_answer_has_a_limited_size(void **state)
{
	struct stage *stage = *state;

	stage->record_size = 400 * KIB;
	append(stage, 3);
	expect_claim(claim(stage, 3), 0, 2, 0);
}

static void a_trim_ends_a_lease_only_if_the_leader_never_read_its_record(void **state)
{
	struct stage *stage = *state;

	append(stage, 2);
	struct reply *first = claim(stage, 1), *second = claim(stage, 1);

	leader_trim(stage->producer, stage->now, 1, &stage->out);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, first), STREAM_LEASE_APPLIED);
	elect(stage);
	leader_trim(stage->producer, stage->now, 2, &stage->out);
	assert_int_equal(report(stage, STREAM_LEASE_RENEW, second), STREAM_LEASE_LOST);
	assert_int_equal(backlog_of(stage).lost, 1);
}

/* As version 0.8 stores it: the group has the epoch 5, and offset 0 is leased to a holder with the ttl 5000. */
static void a_stored_lease_stays_readable(void **state)
{
	static const uint8_t stored[] = {0x8e, 3, 0x61, 'g', 0x40, 1, 1, 0, 5, 1, 0x48, 0, 3, 0x19, 0x13, 0x88, 0, 0, 4, 0x82,
		0x83, 0, 0x40, 0, 0x40, 0x82, 0, 0, 0xf4, 0x40, 0x40};
	struct stage *stage = *state;
	struct buffer leases = {0};

	append(stage, 1);
	buffer_append(&stage->committed, bytes_of(stored, sizeof stored));
	stage->version = 1;
	elect(stage);
	stream_lease_put(&leases, &(struct stream_lease){77, 5, 0, TTL});
	struct reply *reply = request(stage, (struct stream_lease_request){STREAM_LEASE_ACK, .leases = buffer_bytes(&leases)});

	assert_int_equal(reply->answer.count, 1);
	assert_int_equal(reply->answer.items.data[0], STREAM_LEASE_APPLIED);
	buffer_fini(&leases);
}

static void the_groups_of_a_stream_share_a_limit_of_waiting_claims(void **state)
{
	struct stage *stage = *state;
	struct stream_lease_request waiting = {STREAM_LEASE_CLAIM, .claim = {.count = 1, .wait = STREAM_CLAIM_WAIT_MAX}};

	for (uint64_t n = 0; n <= STREAM_CLAIMS_MAX; n++) {
		waiting.claim.group = (struct id){{(uint8_t)(1 + n % 3)}};
		waiting.claim.holder = stream_holder_new(n, TTL);
		assert_int_equal(leader_request_lease(stage->producer, stage->now, n, &waiting),
			n < STREAM_CLAIMS_MAX ? STREAM_LEASE_ANSWERED : STREAM_LEASE_NO_ROOM);
	}
	waiting.kind = STREAM_LEASE_CANCEL;
	assert_int_equal(leader_request_lease(stage->producer, stage->now, 0, &waiting), STREAM_LEASE_ANSWERED);
}

static void a_claim_that_lacks_memory_waits_or_is_refused(void **state)
{
	struct stage *stage = *state;

	append(stage, CREW_RECORDS_MIN);
	struct reply *first = expect_claim(claim(stage, CREW_RECORDS_MIN), 0, CREW_RECORDS_MIN, 0);

	crew_find(stage->producer, &group)->allowance = 0;
	expect_nothing(stage);
	append(stage, 1);
	assert_int_equal(claim(stage, 1)->answer.verdict, STREAM_LEASE_NO_ROOM);
	stage->claim.wait = STREAM_CLAIM_WAIT_MAX;
	struct reply *waiting = claim(stage, 1);

	assert_false(waiting->has_arrived);
	run(stage, STREAM_CLAIM_WAIT_MAX);
	assert_int_equal(waiting->answer.verdict, STREAM_LEASE_REPEATED);
	assert_int_equal(report(stage, STREAM_LEASE_ACK, first), STREAM_LEASE_APPLIED);
	expect_claim(claim(stage, 1), CREW_RECORDS_MIN, 1, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(answers_follow_a_commit_that_requests_share),
		TEST(expiry_counts_an_attempt_and_release_does_not),
		TEST(a_claim_waits_as_a_member_and_writes_nothing_when_it_ends),
		TEST(records_wake_a_few_claims_and_all_if_none_returns),
		TEST(a_claim_gets_the_records_that_are_read_for_it),
		TEST(a_lease_survives_a_recovery),
		TEST(a_cancelled_claim_costs_no_attempt),
		TEST(a_resent_claim_leaves_its_records_until_it_is_replaced),
		TEST(failures_halve_the_batch_and_only_one_lease_is_rejected),
		TEST(a_record_that_always_expires_fails_alone),
		TEST(a_failed_batch_costs_no_attempt_after_an_election_whatever_the_checkpoint_can_store),
		TEST(waiting_records_are_logged_again_only_before_the_upgrade_or_in_a_resend),
		TEST(an_extension_survives_an_election_and_a_late_renewal),
		TEST(an_election_restarts_a_lease_which_holds_only_its_key),
		TEST(leases_end_before_a_new_leader_has_read_their_records),
		TEST(an_ordered_rewind_waits_out_its_leases_across_an_election),
		TEST(an_ordered_rewind_waits_only_for_holders_without_a_result),
		TEST(a_lost_member_counts_as_running_until_an_operator_assumes_it_dead),
		TEST(a_filtered_group_scans_a_bounded_amount_in_each_turn),
		TEST(a_lease_that_a_rewind_drops_counts_as_running_but_delays_no_claim),
		TEST(a_new_leader_waits_for_members_that_may_have_got_records_since_the_checkpoint),
		TEST(a_rewind_reports_the_records_that_are_deleted_before_its_commit),
		TEST(a_new_leader_counts_only_the_unfinished_records_that_a_rewind_has_missed),
		TEST(a_dismissal_of_the_count_spares_the_failed_records),
		TEST(a_new_group_waits_out_the_leases_of_a_deleted_one),
		TEST(a_hold_stops_claims_but_no_results),
		TEST(the_first_claim_creates_the_group),
		TEST(an_answer_has_a_limited_size),
		TEST(a_trim_ends_a_lease_only_if_the_leader_never_read_its_record),
		TEST(a_stored_lease_stays_readable),
		TEST(the_groups_of_a_stream_share_a_limit_of_waiting_claims),
		TEST(a_claim_that_lacks_memory_waits_or_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
