/* stage_target_test.c - the form in which a copy sends a compressed batch. tests/sim/stage_test.c checks the protocol. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/stage/stage_internal.h"
#include "core/wire/cbor.h"
#include "streams/replica/stream_command.h"

static constexpr uint64_t RECORDS = 1000;

struct rig {
	struct stage stage;
	struct buffer plain, compressed;
	struct buffer sent; /* the last request to the target */
	uint64_t ticket;
};

static uint64_t send_request(void *self, enum stage_side side, const struct client_request *request)
{
	struct rig *rig = self;

	if (side == STAGE_SOURCE)
		return 0;
	buffer_assign(&rig->sent, request->bytes);
	return ++rig->ticket;
}

static void subscribe(void *, const struct consumer_options *options)
{
	assert_int_equal(options->forwarding, FORWARDS_BATCHES);
}

static void credit(void *, link_id, size_t, uint64_t)
{
}

static void turn(struct rig *rig)
{
	stage_turn(&rig->stage, rig->stage.now + 100);
	stage_check(&rig->stage);
}

static void answer(struct rig *rig, enum error reason, struct buffer *bytes)
{
	stage_on_fact(&rig->stage, rig->stage.now, STAGE_TARGET,
		&(struct client_fact){CLIENT_RESULT, .reason = reason, .ticket = rig->ticket, .bytes = buffer_bytes(bytes)});
	buffer_fini(bytes);
	turn(rig);
}

static void answer_without_mark(struct rig *rig)
{
	struct buffer marks = {};

	rig->ticket--; /* the query for the target's runs precedes that for its marks */
	stream_info_encode(&(struct stream_info){.retention = STREAM_KEEP_ALL}, &marks);
	answer(rig, OK, &marks);
	rig->ticket++;
	stream_marks_encode((struct stream_marks){}, &marks);
	answer(rig, OK, &marks);
}

/* The compressed form is in the headroom; see source_compressed.c. */
static void deliver(struct rig *rig)
{
	for (uint64_t i = 0; i < RECORDS; i++)
		cbor_put_bytes(&rig->plain, bytes_of((uint8_t[100]){(uint8_t)i}, 100));
	assert_true(compression_encode(buffer_bytes(&rig->plain), RECORDS, &rig->compressed));
	struct blob *message = blob_new(rig->compressed.size, rig->plain.size);

	memcpy(message->data, rig->compressed.data, rig->compressed.size);
	memcpy(message->data + message->start, rig->plain.data, rig->plain.size);
	message->end += rig->plain.size;
	stage_on_stream(&rig->stage, rig->stage.now,
		&(struct streams_fact){CONSUMER_BATCH, .replica = {{1}}, .run = 1, .count = RECORDS, .message = message,
			.records = blob_bytes(message)});
	turn(rig);
}

static void expect_append(const struct rig *rig, const struct buffer *records)
{
	struct stream_command command;

	assert_int_equal(stream_command_decode(buffer_bytes(&rig->sent), &command), OK);
	assert_int_equal(command.kind, STREAM_APPEND_STAGED);
	assert_int_equal(command.batch.count, RECORDS);
	assert_true(bytes_equal(command.batch.records, buffer_bytes(records)));
}

static void a_batch_that_the_target_cannot_decompress_is_sent_again_in_plain_form(void **)
{
	static const struct stage_driver driver = {.send = send_request, .subscribe = subscribe, .credit = credit};
	struct rig rig = {};
	struct buffer result = {};

	stage_init(&rig.stage, 0,
		&(struct stage_options){&driver, &rig, .target = bytes_of_text("out"), .mark_name = bytes_of_text("copy@in"),
			.idle = MSEC_NEVER, .run_for = MSEC_NEVER, .leader_wait = MSEC_NEVER, .deadline = MSEC_NEVER});
	turn(&rig);
	answer_without_mark(&rig);
	stage_start_flow(&rig.stage, &(struct stage_answer){.run = 1});
	deliver(&rig);
	expect_append(&rig, &rig.compressed);
	size_t cost = rig.stage.cost;

	assert_true(cost > rig.plain.size);
	answer(&rig, ERROR_MALFORMED, &result);
	answer_without_mark(&rig);
	expect_append(&rig, &rig.plain);
	assert_int_equal(rig.stage.cost, cost);
	stream_result_encode(&(struct stream_result){STREAM_APPLIED, .next = RECORDS, .added = RECORDS}, &result);
	answer(&rig, OK, &result);
	assert_int_equal(rig.stage.appended, RECORDS);
	assert_int_equal(rig.stage.cost, 0);
	stage_fini(&rig.stage);
	buffer_fini(&rig.plain);
	buffer_fini(&rig.compressed);
	buffer_fini(&rig.sent);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_batch_that_the_target_cannot_decompress_is_sent_again_in_plain_form),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
