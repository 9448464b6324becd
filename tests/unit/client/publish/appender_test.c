/* appender_test.c - an appender and the real state machine of a stream, with requests that are refused, lost and repeated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/rng.h"
#include "core/wire/cbor.h"
#include "client/publish/appender.h"
#include "streams/replica/stream_state.h"

#define RECORDS 120

struct sent_request {
	uint64_t ticket;
	struct blob *bytes;
	bool is_query;
};

static struct {
	struct state stream;
	struct appender appender;
	struct queue sent;
	uint64_t ticket;
	msec now;
	struct buffer log; /* each record is one byte */
} rig;

static void apply(struct bytes encoded, struct buffer *answer)
{
	struct stream_command command;
	struct stream_result result;

	rig.stream.ops->apply(rig.stream.self, &(struct state_moment){1, 1}, encoded, answer, NULL);
	assert_int_equal(stream_command_decode(encoded, &command), OK);
	assert_int_equal(stream_result_decode(buffer_bytes(answer), &result), OK);
	for (uint64_t n = command.batch.count - result.added; n < command.batch.count; n++)
		buffer_append(&rig.log, bytes_of(command.batch.records.data + 2 * n + 1, 1));
}

static void commit(struct stream_command command)
{
	struct buffer encoded = {0}, answer = {0};

	stream_command_encode(&command, &encoded);
	apply(buffer_bytes(&encoded), &answer);
	buffer_fini(&encoded);
	buffer_fini(&answer);
}

static void add(uint8_t publisher, uint8_t number)
{
	const uint8_t record[] = {0x41, number};

	appender_add(&rig.appender, rig.now, &(struct id){{publisher}},
		(struct stream_batch){.first = number, .count = 1, .records = bytes_of(record, sizeof record)}, NULL);
}

static void send_all(void)
{
	struct client_request request;

	for (rig.now += 250; appender_next(&rig.appender, rig.now, &request);) {
		*(struct sent_request *)queue_put(&rig.sent, sizeof(struct sent_request)) = (struct sent_request){++rig.ticket,
			blob_copy(request.bytes), request.kind == REQUEST_QUERY};
		appender_sent(&rig.appender, rig.now, rig.ticket);
	}
}

/* Ends the oldest request. ERROR_CANCELLED: it gets no result. */
static void answer_one(bool is_applied, enum error reason)
{
	struct sent_request request;
	struct buffer answer = {0};

	if (!queue_take(&rig.sent, &request, sizeof request))
		return;
	if (request.is_query)
		assert_int_equal(rig.stream.ops->query(rig.stream.self, blob_bytes(request.bytes), &answer), OK);
	else if (is_applied)
		apply(blob_bytes(request.bytes), &answer);
	if (reason != ERROR_CANCELLED)
		(void)appender_on_fact(&rig.appender, rig.now,
			&(struct client_fact){.kind = CLIENT_RESULT,
				.ticket = request.ticket,
				.reason = reason,
				.bytes = buffer_bytes(&answer)});
	buffer_fini(&answer);
	blob_drop(request.bytes);
}

static void settle(void)
{
	for (int step = 0; step < 4 * RECORDS; step++) {
		send_all();
		answer_one(true, OK);
	}
}

static int set_up(void **state)
{
	(void)state;
	memset(&rig, 0, sizeof rig);
	rig.stream = stream_state_new();
	commit((struct stream_command){.kind = STREAM_START_RUN, .id = {{1}}, .retention = STREAM_KEEP_ALL});
	appender_init(&rig.appender, 0);
	settle();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	assert_true(queue_is_empty(&rig.sent));
	rig.stream.ops->free(rig.stream.self);
	appender_fini(&rig.appender);
	queue_fini(&rig.sent);
	buffer_fini(&rig.log);
	return 0;
}

static void random_step(struct rng *rng)
{
	static const enum error reasons[] = {OK, OK, OK, OK, OK, ERROR_NOT_LEADER, ERROR_NO_CAPACITY, ERROR_INDETERMINATE};
	enum error reason = reasons[rng_below(rng, sizeof reasons / sizeof reasons[0])];

	send_all();
	answer_one(reason == OK || (reason == ERROR_INDETERMINATE && rng_below(rng, 2)), reason);
	if (rng_below(rng, 15) == 0) {
		while (!queue_is_empty(&rig.sent))
			answer_one(rng_below(rng, 4) > 0, ERROR_CANCELLED);
		(void)appender_on_fact(&rig.appender, rig.now, &(struct client_fact){.kind = CLIENT_UP});
	}
	assert_in_range(rig.log.size, rig.appender.confirmed, rig.appender.confirmed + appender_backlog(&rig.appender).unknown);
}

static void every_record_is_stored_once_and_in_order_across_publishers(void **state)
{
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct rng rng;

		rng_init(&rng, seed);
		set_up(state);
		for (uint8_t number = 0; number < RECORDS; number++) {
			add(1 + number / 10, number);
			while (rng_below(&rng, 4) > 0)
				random_step(&rng);
		}
		settle();
		assert_true(appender_is_done(&rig.appender));
		assert_int_equal(rig.log.size, RECORDS);
		for (size_t i = 0; i < RECORDS; i++)
			assert_int_equal(rig.log.data[i], i);
		tear_down(state);
	}
}

static void evict_all(void)
{
	for (uint32_t n = 0; n <= STREAM_PUBLISHERS_MAX; n++)
		commit((struct stream_command){.kind = STREAM_APPEND,
			.id = {{0xff, (uint8_t)(n >> 8), (uint8_t)n}},
			.offset = rig.log.size,
			.batch = {.count = 1, .records = bytes_of("Ax", 2)}});
}

static void eviction_stops_only_a_batch_with_an_unknown_outcome(void **state)
{
	(void)state;
	struct stream_position before = rig.appender.position;
	evict_all();
	add(1, 0);
	settle();
	assert_int_equal(rig.appender.confirmed, 1);
	appender_add(&rig.appender, rig.now, &(struct id){{2}},
		(struct stream_batch){.first = 1, .count = 1, .records = bytes_of("Ax", 2)}, &before);
	settle();
	assert_int_equal(rig.appender.phase, APPENDER_EVICTED);
	assert_int_equal(appender_backlog(&rig.appender).unknown, 1);
}

static void a_new_run_is_no_loss_if_it_has_every_confirmed_record(void **state)
{
	(void)state;
	add(1, 0);
	settle();
	commit((struct stream_command){.kind = STREAM_START_RUN, .id = {{2}}, .retention = STREAM_KEEP_ALL});
	add(1, 1);
	settle();
	assert_int_equal(rig.appender.confirmed, 2);
	assert_int_equal(rig.appender.losses, 0);
}

static void an_idle_appender_finds_its_loss_at_the_end(void **state)
{
	(void)state;
	add(1, 0);
	settle();
	rig.stream.ops->free(rig.stream.self);
	rig.stream = stream_state_new();
	commit((struct stream_command){.kind = STREAM_START_RUN, .id = {{2}}, .retention = STREAM_KEEP_ALL});
	assert_false(appender_finish(&rig.appender, rig.now));
	send_all();
	answer_one(true, OK);
	assert_true(appender_finish(&rig.appender, rig.now));
	assert_int_equal(rig.appender.losses, 1);
}

static void a_raw_input_is_declared_complete_only_at_its_end(void **state)
{
	(void)state;
	for (uint8_t publisher = 1; publisher <= 2; publisher++) {
		appender_declare(&rig.appender, (struct form_declaration){{{publisher}}, RECORD_FORM_RAW});
		add(publisher, 0);
		settle();
		assert_int_equal(stream_state_forms(&rig.stream).start, publisher - 1);
		assert_int_not_equal(stream_state_forms(&rig.stream).done, publisher);
		appender_declare(&rig.appender, (struct form_declaration){{{publisher}}, RECORD_FORM_END});
		assert_false(appender_finish(&rig.appender, rig.now));
		send_all();
		answer_one(false, ERROR_NOT_LEADER);
		for (int request = 0; request < 2; request++) {
			send_all();
			answer_one(true, OK);
		}
		assert_true(appender_finish(&rig.appender, rig.now));
		assert_int_equal(stream_state_forms(&rig.stream).done, publisher);
	}
	assert_int_equal(record_form_at(stream_state_forms(&rig.stream), 0, 2), RECORD_FORM_RAW);
}

static void start_run(uint8_t history)
{
	commit((struct stream_command){.kind = STREAM_START_RUN, .id = {{history}}, .retention = STREAM_KEEP_ALL});
}

static void replace_stream(uint8_t history)
{
	rig.stream.ops->free(rig.stream.self);
	rig.stream = stream_state_new();
	start_run(history);
}

static void reconnect(void)
{
	(void)appender_on_fact(&rig.appender, rig.now, &(struct client_fact){.kind = CLIENT_UP});
	settle();
}

static void a_spool_sends_nothing_to_a_replaced_stream_until_its_restore_has_ended(void **state)
{
	(void)state;
	rig.appender.awaits_restore = true;
	replace_stream(2);
	add(1, 0);
	reconnect();
	assert_int_equal(rig.appender.check, APPENDER_REPLACED);
	assert_true(stream_state_take_held_spool(&rig.stream));
	commit((struct stream_command){.kind = STREAM_RESTORE_BEGIN, .id = {{9}}});
	settle();
	assert_true(rig.appender.is_closed);
	assert_int_equal(rig.log.size, 0);
	commit((struct stream_command){.kind = STREAM_RESTORE_END, .id = {{9}}});
	settle();
	assert_int_equal(rig.log.size, 1);
	assert_true(appender_is_done(&rig.appender));
}

static void a_spool_keeps_a_batch_that_has_reached_a_replaced_stream_without_a_reconnection(void **state)
{
	(void)state;
	rig.appender.awaits_restore = true;
	replace_stream(2);
	add(1, 0);
	settle();
	assert_int_equal(rig.appender.check, APPENDER_REPLACED);
	assert_int_equal(rig.appender.confirmed, 0);
	start_run(3);
	settle();
	assert_int_equal(rig.appender.confirmed, 1);
	assert_int_equal(rig.log.size, 1);
}

static void a_return_to_the_first_run_is_no_replacement(void **state)
{
	(void)state;
	rig.appender.awaits_restore = true;
	start_run(2);
	reconnect();
	replace_stream(1);
	add(1, 0);
	reconnect();
	assert_int_equal(rig.appender.confirmed, 1);
}

static void two_new_runs_are_no_loss_if_they_have_every_confirmed_record(void **state)
{
	(void)state;
	add(1, 0);
	settle();
	start_run(2);
	start_run(1);
	add(1, 1);
	add(1, 2);
	settle();
	assert_int_equal(rig.log.size, 3);
	assert_int_equal(rig.appender.confirmed, 3);
	assert_int_equal(rig.appender.losses, 0);
}

static void a_new_name_stops_when_the_stream_has_no_room_for_its_mark(void **state)
{
	(void)state;
	for (uint32_t name = 0; name < STREAM_MARKS_MAX; name++)
		commit((struct stream_command){STREAM_SET_MARK, .mark = {bytes_of(&name, sizeof name), 1}});
	rig.appender.mark.name = bytes_of_text("outbox");
	rig.appender.number_field = bytes_of_text("id");
	appender_add(&rig.appender, rig.now, &(struct id){{1}},
		(struct stream_batch){.count = 1, .records = bytes_of_text("\x48{\"id\":1}")}, NULL);
	settle();
	assert_int_equal(rig.appender.phase, APPENDER_MARKS_FULL);
	assert_int_equal(rig.log.size, 0);
}

/* ---- compression ---- */

static void add_text(uint64_t number, msec produced)
{
	struct buffer record = {0};

	cbor_put_bytes(&record, bytes_of((uint8_t[300]){0}, 300));
	appender_add(&rig.appender, rig.now, &(struct id){{1}},
		(struct stream_batch){number, 1, .produced = produced, .records = buffer_bytes(&record)}, NULL);
	appender_check_invariants(&rig.appender);
	buffer_fini(&record);
}

/* Returns the batch that is sent now, which is borrowed until the next call. Its count is 0 if there is none. */
static struct stream_batch send_one(void)
{
	struct stream_command command = {0};
	struct client_request request;

	if (appender_next(&rig.appender, rig.now, &request)) {
		assert_int_equal(stream_command_decode(request.bytes, &command), OK);
		appender_sent(&rig.appender, rig.now, ++rig.ticket);
	}
	return command.batch;
}

static void answer(uint64_t ticket, enum error reason, enum stream_result_kind kind)
{
	struct buffer result = {0};

	stream_result_encode(&(struct stream_result){.kind = kind}, &result);
	(void)appender_on_fact(&rig.appender, rig.now,
		&(struct client_fact){.kind = CLIENT_RESULT,
			.ticket = ticket,
			.reason = reason,
			.bytes = buffer_bytes(&result)});
	buffer_fini(&result);
}

static void small_batches_merge_behind_one_in_flight_for_a_limited_time(void **state)
{
	(void)state;
	rig.appender.batching = APPENDER_COMPRESSED;
	add_text(0, 0);
	assert_int_equal(send_one().count, 1);
	add_text(1, 0);
	add_text(2, 50);
	assert_int_equal(send_one().count, 0);
	assert_int_equal(appender_deadline(&rig.appender, rig.now), rig.now + 25);
	answer(rig.ticket, OK, STREAM_APPLIED);
	struct stream_batch merged = send_one();

	assert_true(merged.count == 2 && merged.produced == 0 && compression_is_used(merged.records));
	add_text(3, 100);
	add_text(4, 151);
	assert_int_equal(send_one().count, 1);
	assert_int_equal(send_one().count, 0);
	rig.now += 25;
	assert_int_equal(send_one().first, 4);
}

static void a_paced_batch_also_waits_after_a_quick_result(void **state)
{
	(void)state;
	rig.appender.batching = APPENDER_PACED;
	add_text(0, 0);
	assert_int_equal(send_one().count, 1);
	answer(rig.ticket, OK, STREAM_APPLIED);
	add_text(1, 0);
	assert_int_equal(send_one().count, 0);
	rig.now = appender_deadline(&rig.appender, rig.now);
	assert_int_equal(send_one().count, 1);
}

static void a_refused_compressed_batch_is_resent_plain_and_without_later_records(void **state)
{
	static const enum error reasons[] = {OK, ERROR_OLDER_MEMBER, ERROR_MALFORMED};

	(void)state;
	rig.appender.batching = APPENDER_COMPRESSED;
	for (uint64_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
		add_text(3 * i, 0);
		add_text(3 * i + 1, 0);
		assert_true(compression_is_used(send_one().records));
		answer(rig.ticket, reasons[i], STREAM_INVALID);
		assert_int_equal(appender_backlog(&rig.appender).unknown, 0);
		add_text(3 * i + 2, 0);
		rig.now += 100;
		struct stream_batch again = send_one();

		assert_true(again.count == 2 && !compression_is_used(again.records));
		answer(rig.ticket, OK, STREAM_APPLIED);
		assert_int_equal(send_one().count, 1);
		answer(rig.ticket, OK, STREAM_APPLIED);
	}
	assert_int_equal(rig.appender.confirmed, 9);
}

/* Sends and confirms one large record. Returns whether it was compressed. */
static bool publish_large(struct rng *noise)
{
	uint8_t content[20000] = {0};
	struct buffer record = {0};

	for (size_t i = 0; noise && i < sizeof content; i++)
		content[i] = (uint8_t)rng_next(noise);
	cbor_put_bytes(&record, bytes_of(content, sizeof content));
	appender_add(&rig.appender, rig.now, &(struct id){{1}},
		(struct stream_batch){rig.appender.confirmed, 1, .records = buffer_bytes(&record)}, NULL);
	buffer_fini(&record);
	bool is_compressed = compression_is_used(send_one().records);

	answer(rig.ticket, OK, STREAM_APPLIED);
	return is_compressed;
}

static void compression_pauses_only_after_a_series_of_incompressible_batches(void **state)
{
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	rig.appender.batching = APPENDER_COMPRESSED;
	for (int i = 0; i < 20; i++)
		assert_int_equal(publish_large(i % 2 == 0 ? &rng : NULL), i % 2 != 0);
	for (int i = 0; i < 9; i++)
		assert_false(publish_large(&rng));
	for (int i = 0; i < 10; i++)
		assert_int_equal(publish_large(NULL), i >= 7);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(compression_pauses_only_after_a_series_of_incompressible_batches, set_up,
			tear_down),
		cmocka_unit_test_setup_teardown(small_batches_merge_behind_one_in_flight_for_a_limited_time, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_paced_batch_also_waits_after_a_quick_result, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_refused_compressed_batch_is_resent_plain_and_without_later_records, set_up,
			tear_down),
		cmocka_unit_test(every_record_is_stored_once_and_in_order_across_publishers),
		cmocka_unit_test_setup_teardown(eviction_stops_only_a_batch_with_an_unknown_outcome, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_raw_input_is_declared_complete_only_at_its_end, set_up, tear_down),
		cmocka_unit_test_setup_teardown(an_idle_appender_finds_its_loss_at_the_end, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_new_run_is_no_loss_if_it_has_every_confirmed_record, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_spool_sends_nothing_to_a_replaced_stream_until_its_restore_has_ended, set_up,
			tear_down),
		cmocka_unit_test_setup_teardown(a_spool_keeps_a_batch_that_has_reached_a_replaced_stream_without_a_reconnection,
			set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_new_name_stops_when_the_stream_has_no_room_for_its_mark, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_return_to_the_first_run_is_no_replacement, set_up, tear_down),
		cmocka_unit_test_setup_teardown(two_new_runs_are_no_loss_if_they_have_every_confirmed_record, set_up,
			tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
