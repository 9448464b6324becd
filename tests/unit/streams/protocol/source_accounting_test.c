/*
 * A consumer and a scripted producer: INTRO, stamps, limits, restored data, oversized records, and the
 * dedup log of a group member.
 */
#include "alone.h"

#include "streams/protocol/stream_tally.h"
#include "streams/protocol/dedup_log.h"
#include "streams/protocol/member_lease.h"

#define RUN(n) (UINT64_C(n) << 32 | 77)

static const struct stream_session plain = {.limit = UINT64_MAX};
static const struct stream_session group = {.epoch = 9, .limit = UINT64_MAX};

static struct alone alone_with(struct consumer_options options)
{
	struct alone a = alone_new();

	consumer_free(a.streams, a.consumer, &a.out);
	options.stream = id_hash(bytes_of_text("logs"));
	options.record_max = 1000;
	a.consumer = consumer_new(a.streams, a.now, &options);
	found(&a, false);
	return a;
}

/* Returns the next message, without the members that borrow from it. */
static struct stream_message sent(struct alone *a, link_id link, enum stream_message_kind kind)
{
	struct effect effect = next_effect(a, EFFECT_SEND);
	struct stream_message message;

	assert_int_equal(effect.link, link);
	assert_int_equal(stream_wire_decode(blob_bytes(effect.payload), &message), OK);
	assert_int_equal(message.kind, kind);
	message.intro.label.data = NULL;
	effect_drop(&effect);
	return message;
}

static void nothing_sent(struct alone *a)
{
	while (has_effect(a))
		next_effect(a, EFFECT_CONSUMED);
	streams_ops.check(a->streams);
}

static void sent_done(struct alone *a, link_id link, uint64_t offset, enum task_outcome outcome)
{
	struct stream_message done = sent(a, link, STREAM_DONE);

	assert_int_equal(done.sequence, offset);
	assert_int_equal(done.outcome, outcome);
}

static link_id open_link(struct alone *a)
{
	link_id link = next_connect(a);

	streams_ops.linked(a->streams, a->now, &(struct link){.id = link, .peer = a->peer}, &a->out);
	return link;
}

struct start {
	link_id link;
	struct stream_intro intro;
	struct streams_fact fact;
};

static struct start start(struct alone *a, const struct stream_session *session, uint64_t run, uint64_t next)
{
	struct start result = {.link = open_link(a)};

	result.intro = sent(a, result.link, STREAM_INTRO).intro;
	discard_effects(a);
	assert_int_equal(give(a, result.link, stream_wire_session(session)), OK);
	assert_int_equal(give(a, result.link, stream_wire_placed(next, run, 0)), OK);
	result.fact = next_fact(a, CONSUMER_SUBSCRIBED);
	return result;
}

/* The producer exits and leaves the catalog. Call found() for its restart. */
static void stop_producer(struct alone *a, link_id link)
{
	discard_effects(a);
	lose(a, link, ERROR_GRACEFUL);
	next_fact(a, CONSUMER_LOST);
	gone(a);
}

static link_id restart(struct alone *a, link_id link, const struct stream_session *session)
{
	stop_producer(a, link);
	found(a, true);
	return start(a, session, RUN(2), 0).link;
}

static void assign(struct alone *a, link_id link, struct range offsets, uint64_t tries)
{
	uint64_t count = offsets.end - offsets.first;
	struct blob *records = mesh_batch(offsets.first, count, 10);

	assert_int_equal(give(a, link, stream_wire_given(offsets.first, count, tries, blob_bytes(records))), OK);
	blob_drop(records);
}

/* Takes the next batch and returns its `again`. */
static uint64_t again_of_batch(struct alone *a)
{
	struct streams_fact fact = next_fact(a, CONSUMER_BATCH);

	blob_drop(fact.message);
	return fact.again;
}

static void intro_comes_first_and_describes_the_consumer(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 2,
		.label = "crew",
		.wants_stamps = true,
		.runs_commands = true,
		.from = {ORIGIN_OLDEST, 0}});
	struct stream_intro intro;
	link_id link;

	(void)state;
	a.now += 700;
	link = open_link(&a);
	intro = sent(&a, link, STREAM_INTRO).intro;
	assert_true(intro.uptime == 700 && intro.record_max == 1000 && intro.wants_stamps && intro.runs_commands);
	assert_true(intro.label.size == 4 && intro.run == 0 && intro.next == 0);
	sent(&a, link, STREAM_SINCE);
	sent(&a, link, STREAM_WORK);
	sent(&a, link, STREAM_JOIN);
	assert_int_equal(give(&a, link, stream_wire_placed(0, RUN(1), 0)), ERROR_MALFORMED); /* SESSION is missing */
	alone_free(&a);
}

static void acknowledgements_without_a_link_reach_the_restarted_producer(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 0});
	link_id link = start(&a, &plain, RUN(1), 10).link;
	struct start second;

	(void)state;
	assert_int_equal(give(&a, link, batch(10, 8, 10)), OK);
	expect_batch(&a, 10, 8);
	stop_producer(&a, link);
	consumer_taken(a.streams, link, 13, &a.out);
	found(&a, true);
	second = start(&a, &plain, RUN(2), 18);
	assert_true(second.intro.run == RUN(1) && second.intro.first == 10);
	assert_true(second.intro.acknowledged == 13 && second.intro.next == 18 && second.fact.resumes);
	assert_int_equal(sent(&a, second.link, STREAM_TAKEN).sequence, 13);
	consumer_taken(a.streams, link, 15, &a.out);
	assert_int_equal(sent(&a, second.link, STREAM_TAKEN).sequence, 15);
	/* The owner leaves before it has seen the second link. */
	consumer_part(a.streams, link, &(struct parting){.next = 16, .exposed = 17}, &a.out);
	consumer_leave(a.streams, a.consumer, &(struct parting){.content = true, .stopped = true}, &a.out);
	assert_int_equal(sent(&a, second.link, STREAM_EXPOSED).position, 17);
	assert_int_equal(sent(&a, second.link, STREAM_PARTED).sequence, 16);
	alone_free(&a);
}

static void end_without_records(struct alone *a, link_id link)
{
	struct stream_sum sum = empty_sum();

	assert_int_equal(give(a, link, stream_wire_end(&sum)), OK);
	next_fact(a, CONSUMER_ENDED);
}

static void an_end_that_was_acknowledged_too_late_is_reported_in_intro(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 0});
	link_id link = start(&a, &plain, RUN(1), 0).link;

	(void)state;
	assert_int_equal(give(&a, link, batch(0, 3, 10)), OK);
	expect_batch(&a, 0, 3);
	end_without_records(&a, link);
	discard_effects(&a);
	lose(&a, link, ERROR_GRACEFUL);
	gone(&a);
	consumer_acknowledge(a.streams, link, &a.out);
	found(&a, true);
	assert_int_equal(start(&a, &plain, RUN(2), 3).intro.acknowledged, 3);
	alone_free(&a);
}

static void a_stamp_applies_until_the_next_one(void **state)
{
	struct alone a = alone_with((struct consumer_options){.wants_stamps = true});
	link_id link = start(&a, &plain, RUN(1), 0).link;
	struct stamp stamp = {.produced = 1234, .origin = stamp_origin_new(&a.peer, "web1"), .again = true};

	(void)state;
	assert_int_equal(give(&a, link, stream_wire_stamp(&stamp, false)), OK);
	assert_int_equal(give(&a, link, batch(0, 1, 10)), OK);
	assert_int_equal(give(&a, link, batch(1, 1, 10)), OK);
	assert_int_equal(give(&a, link, stream_wire_stamp(&(struct stamp){.produced = 5678}, false)), OK);
	assert_int_equal(give(&a, link, batch(2, 1, 10)), OK);
	assert_int_equal(give(&a, link, batch(3, 1, 10)), OK); /* freed with the machine */
	for (int i = 0; i < 3; i++) {
		struct streams_fact fact = next_fact(&a, CONSUMER_BATCH);

		assert_true(stamp_equal(&fact.stamp, i < 2 ? &stamp : &(struct stamp){.produced = 5678}));
		assert_true((fact.sequence < fact.again) == (i < 2));
		blob_drop(fact.message);
	}
	stamp_drop(&stamp);
	alone_free(&a);
}

static void restored_data_marks_the_offsets_that_were_read(void **state)
{
	(void)state;
	for (uint64_t room = 0; room <= 10; room += 10) {
		struct alone a = alone_with((struct consumer_options){.room = room});
		struct stream_session session = room > 0 ? group : plain;
		link_id link = start(&a, &session, RUN(1), 0).link;
		struct start second;

		if (room > 0)
			assign(&a, link, (struct range){0, 6}, 0);
		else
			assert_int_equal(give(&a, link, batch(0, 6, 10)), OK);
		assert_int_equal(again_of_batch(&a), 0);
		consumer_taken(a.streams, link, 6, &a.out);
		stop_producer(&a, link);
		found(&a, true);
		session.is_restored = true;
		second = start(&a, &session, RUN(2), 2);
		assert_true(second.intro.next == 6 && second.fact.is_older && !second.fact.resumes);
		if (room > 0)
			assign(&a, second.link, (struct range){2, 9}, 0);
		else
			assert_int_equal(give(&a, second.link, batch(2, 7, 10)), OK);
		assert_int_equal(again_of_batch(&a), 6);
		consumer_taken(a.streams, link, 6, &a.out); /* these offsets now refer to different records */
		nothing_sent(&a);
		alone_free(&a);
	}
}

static void the_limit_is_fixed_by_the_first_connection(void **state)
{
	struct alone a = alone_with((struct consumer_options){.to = {LIMIT_END, 0}});
	struct stream_session session = {.limit = 40};
	struct start first = start(&a, &session, RUN(1), 40), second;

	(void)state;
	assert_int_equal(first.intro.to.kind, LIMIT_END);
	stop_producer(&a, first.link);
	found(&a, true);
	second = start(&a, &session, RUN(2), 40);
	assert_true(second.intro.to.kind == LIMIT_OFFSET && second.intro.to.offset == 40);
	end_without_records(&a, second.link);
	found(&a, true);
	consumer_acknowledge(a.streams, second.link, &a.out);
	assert_true(sent(&a, second.link, STREAM_END_ACK).verified);
	lose(&a, second.link, OK);
	gone(&a);
	found(&a, true);
	nothing_sent(&a);
	assert_int_equal(consumer_unsettled(a.consumer), 0);
	alone_free(&a);
}

static void a_producer_is_unread_until_its_end_arrives(void **state)
{
	struct alone a = alone_with((struct consumer_options){.to = {LIMIT_END, 0}});
	struct id peer = {{0}};

	(void)state;
	assert_true(member_lease_find_unread(a.consumer, a.now, &peer));
	assert_true(id_equal(&peer, &a.peer));
	link_id link = start(&a, &plain, RUN(1), 0).link;
	assert_true(member_lease_find_unread(a.consumer, a.now, &peer));
	end_without_records(&a, link);
	assert_false(member_lease_find_unread(a.consumer, a.now, &peer));
	alone_free(&a);
}

static void a_failed_producer_is_unread_unless_it_has_nothing_for_this_host(void **state)
{
	static const struct {
		enum error reason;
		bool is_unread;
	} cases[] = {{ERROR_IDLE, true}, {ERROR_NOT_ALLOWED, true}, {ERROR_NO_CAPACITY, true}, {ERROR_STREAM_NOT_FOUND, false},
		{ERROR_NO_PERMISSION, false}, {ERROR_PEER_REVOKED, false}};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct alone a = alone_with((struct consumer_options){.to = {LIMIT_END, 0}});
		struct id peer;

		lose(&a, next_connect(&a), cases[i].reason);
		next_fact(&a, CONSUMER_LOST);
		assert_int_equal(member_lease_find_unread(a.consumer, a.now, &peer), cases[i].is_unread);
		alone_free(&a);
	}
}

static void an_oversized_record_is_reported_with_its_size(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 0});
	link_id link = start(&a, &plain, RUN(1), 0).link;
	struct streams_fact fact;

	(void)state;
	assert_int_equal(give(&a, link, stream_wire_oversized(0, 2000)), OK);
	assert_int_equal(give(&a, link, batch(1, 1, 10)), OK);
	fact = next_fact(&a, CONSUMER_OVERSIZED);
	assert_true(fact.sequence == 0 && fact.size == 2000);
	assert_int_equal(next_fact(&a, CONSUMER_GAP).count, 1);
	expect_batch(&a, 1, 1);
	alone_free(&a);
}

static void a_member_runs_no_command_twice_after_a_restart(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 5});
	link_id old = start(&a, &group, RUN(1), 0).link, link;

	(void)state;
	assign(&a, old, (struct range){0, 5}, 0);
	expect_batch(&a, 0, 5);
	consumer_done(a.streams, old, 0, TASK_DONE, &a.out); /* lost with the producer */
	stop_producer(&a, old);
	consumer_done(a.streams, old, 1, TASK_DONE, &a.out);
	consumer_done(a.streams, old, 2, TASK_FAILED, &a.out);
	found(&a, true);
	link = start(&a, &group, RUN(2), 0).link;
	assign(&a, link, (struct range){0, 6}, 1);
	sent_done(&a, link, 0, TASK_DONE);
	sent_done(&a, link, 1, TASK_DONE);
	expect_batch(&a, 2, 1);
	expect_batch(&a, 5, 1);
	no_fact(&a);
	consumer_fail(a.streams, old, 4, &(struct member_failure){.failure = WORK_FAILURE(3)}, &a.out);
	consumer_done(a.streams, old, 3, TASK_NOT_STARTED, &a.out);
	consumer_ask(a.streams, old, &a.out);
	assert_int_equal(sent(&a, link, STREAM_FAILED).failed.failure.status, 3);
	sent_done(&a, link, 3, TASK_NOT_STARTED);
	sent(&a, link, STREAM_ASK);
	alone_free(&a);
}

static void a_result_is_not_sent_for_a_record_that_the_new_link_does_not_hold(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 5});
	link_id old = start(&a, &group, RUN(1), 0).link, link;

	(void)state;
	assign(&a, old, (struct range){0, 1}, 0);
	expect_batch(&a, 0, 1);
	link = restart(&a, old, &group);
	consumer_done(a.streams, old, 0, TASK_DONE, &a.out);
	nothing_sent(&a);
	assign(&a, link, (struct range){0, 1}, 1);
	sent_done(&a, link, 0, TASK_DONE);
	no_fact(&a);
	alone_free(&a);
}

static void counts_are_translated_between_links(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 100});
	link_id old = start(&a, &group, RUN(1), 0).link, link;

	(void)state;
	assign(&a, old, (struct range){10, 16}, 0);
	expect_batch(&a, 10, 6);
	consumer_taken(a.streams, old, 2, &a.out);
	link = restart(&a, old, &group);
	assign(&a, link, (struct range){11, 15}, 1); /* positions 0 to 3 */
	assign(&a, link, (struct range){30, 34}, 0); /* 4 to 7 */
	assign(&a, link, (struct range){15, 16}, 1); /* 8 */
	sent_done(&a, link, 11, TASK_DONE);
	expect_batch(&a, 30, 4);
	no_fact(&a);
	consumer_taken(a.streams, old, 6, &a.out);
	sent_done(&a, link, 15, TASK_DONE);
	assert_int_equal(sent(&a, link, STREAM_TAKEN).sequence, 4);
	consumer_part(a.streams, link, &(struct parting){.next = 1, .exposed = 3}, &a.out);
	assert_int_equal(sent(&a, link, STREAM_EXPOSED).position, 7);
	assert_int_equal(sent(&a, link, STREAM_PARTED).sequence, 5);
	alone_free(&a);
}

static void finished_records_are_processed_again_when_the_log_does_not_apply(void **state)
{
	static const struct stream_session rewound = {.epoch = 10, .limit = UINT64_MAX};
	static const struct stream_session restored = {.epoch = 9, .limit = UINT64_MAX, .is_restored = true};
	const struct stream_session *sessions[] = {&rewound, &restored, &group};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		struct alone a = alone_with((struct consumer_options){.room = 5, .answers = sessions[i] == &group});
		link_id old = start(&a, &group, RUN(1), 0).link, link;

		assign(&a, old, (struct range){0, 2}, 0);
		expect_batch(&a, 0, 2);
		consumer_done(a.streams, old, 0, TASK_DONE, &a.out);
		link = restart(&a, old, sessions[i]);
		assign(&a, link, (struct range){0, 2}, 1);
		expect_batch(&a, 0, 2);
		consumer_answer(a.streams, old, 1, bytes_of_text("late"), &a.out);
		consumer_done(a.streams, old, 1, TASK_DONE, &a.out);
		nothing_sent(&a);
		alone_free(&a);
	}
}

static void the_log_forgets_the_oldest_results(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 5});
	link_id link = start(&a, &group, RUN(1), 0).link;

	(void)state;
	for (uint64_t n = 0; n <= DEDUP_LOG_RANGES_MAX; n++) {
		assign(&a, link, (struct range){2 * n, 2 * n + 1}, 0);
		expect_batch(&a, 2 * n, 1);
		consumer_taken(a.streams, link, n + 1, &a.out);
		discard_effects(&a);
	}
	link = restart(&a, link, &group);
	assign(&a, link, (struct range){0, 3}, 1);
	sent_done(&a, link, 2, TASK_DONE);
	expect_batch(&a, 0, 2);
	alone_free(&a);
}

static void a_member_parts_before_its_join_is_answered(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 5});
	link_id link = open_link(&a);

	(void)state;
	discard_effects(&a);
	consumer_leave(a.streams, a.consumer, &(struct parting){.content = true}, &a.out);
	consumer_free(a.streams, a.consumer, &a.out);
	assert_int_equal(sent(&a, link, STREAM_PARTED).sequence, 0);
	assert_int_equal(next_effect(&a, EFFECT_CLOSE).reason, OK);
	alone_free(&a);
}

/* A producer closes the unused connection of a paused consumer that it has disconnected. */
static void a_graceful_close_by_a_listed_producer_is_followed_by_a_reconnect(void **state)
{
	struct alone a = alone_with((struct consumer_options){.room = 0});
	link_id link = start(&a, &plain, RUN(1), 5).link;
	struct start again;

	(void)state;
	discard_effects(&a);
	lose(&a, link, ERROR_GRACEFUL);
	next_fact(&a, CONSUMER_LOST);
	a.now = streams_ops.deadline(a.streams);
	assert_true(a.now != MSEC_NEVER);
	streams_ops.tick(a.streams, a.now, &a.out);
	again = start(&a, &plain, RUN(1), 9);
	assert_true(again.fact.resumes);
	assert_int_equal(next_fact(&a, CONSUMER_GAP).count, 4);
	alone_free(&a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(intro_comes_first_and_describes_the_consumer),
		cmocka_unit_test(a_graceful_close_by_a_listed_producer_is_followed_by_a_reconnect),
		cmocka_unit_test(acknowledgements_without_a_link_reach_the_restarted_producer),
		cmocka_unit_test(an_end_that_was_acknowledged_too_late_is_reported_in_intro),
		cmocka_unit_test(a_stamp_applies_until_the_next_one),
		cmocka_unit_test(restored_data_marks_the_offsets_that_were_read),
		cmocka_unit_test(the_limit_is_fixed_by_the_first_connection),
		cmocka_unit_test(a_producer_is_unread_until_its_end_arrives),
		cmocka_unit_test(a_failed_producer_is_unread_unless_it_has_nothing_for_this_host),
		cmocka_unit_test(an_oversized_record_is_reported_with_its_size),
		cmocka_unit_test(a_member_runs_no_command_twice_after_a_restart),
		cmocka_unit_test(a_result_is_not_sent_for_a_record_that_the_new_link_does_not_hold),
		cmocka_unit_test(counts_are_translated_between_links),
		cmocka_unit_test(finished_records_are_processed_again_when_the_log_does_not_apply),
		cmocka_unit_test(the_log_forgets_the_oldest_results),
		cmocka_unit_test(a_member_parts_before_its_join_is_answered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
