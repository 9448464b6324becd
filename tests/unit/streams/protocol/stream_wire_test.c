/* The five messages: each to bytes and back, and everything that is not one of them refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "streams/records/criteria.h"
#include "streams/protocol/stream_wire.h"
#include "core/wire/cbor.h"

static struct stream_message decode(const struct blob *blob)
{
	struct stream_message message;

	assert_int_equal(stream_wire_decode(blob_bytes(blob), &message), OK);
	return message;
}

static void control_messages_come_back(void **state)
{
	struct id stream = id_hash(bytes_of_text("logs"));
	struct stream_sum sum = {UINT64_MAX, 1234, id_hash(bytes_of_text("x"))};
	struct blob *subscribe = stream_wire_subscribe(&stream, bytes_of_text("only"));
	struct blob *started = stream_wire_started(70000);
	struct blob *end = stream_wire_end(&sum);
	struct blob *yes = stream_wire_end_ack(true), *no = stream_wire_end_ack(false);
	struct blob *left = stream_wire_left(70001, true), *failed = stream_wire_left(0, false);

	(void)state;
	assert_int_equal(decode(subscribe).kind, STREAM_SUBSCRIBE);
	assert_memory_equal(decode(subscribe).stream.byte, stream.byte, ID_SIZE);
	assert_true(bytes_equal(decode(subscribe).criteria, bytes_of_text("only")));
	assert_int_equal(decode(started).kind, STREAM_STARTED);
	assert_int_equal(decode(started).sequence, 70000);
	assert_int_equal(decode(end).kind, STREAM_END);
	assert_true(decode(end).sum.count == UINT64_MAX && decode(end).sum.bytes == 1234);
	assert_memory_equal(decode(end).sum.hash.byte, sum.hash.byte, ID_SIZE);
	assert_true(decode(yes).verified && !decode(no).verified);
	assert_true(decode(left).kind == STREAM_LEFT && decode(left).sequence == 70001 && decode(left).content);
	assert_true(decode(failed).sequence == 0 && !decode(failed).content);
	blob_drop(subscribe);
	blob_drop(started);
	blob_drop(end);
	blob_drop(yes);
	blob_drop(no);
	blob_drop(left);
	blob_drop(failed);
}

static void what_readers_that_remember_say_comes_back(void **state)
{
	struct id stream = id_hash(bytes_of_text("logs"));
	struct blob *attach = stream_wire_attach(&stream, bytes_of_text("only"), &(struct reader_claim){UINT64_MAX, 8, 70000});
	struct blob *placed = stream_wire_placed(70000, 8, 70005), *taken = stream_wire_taken(70001);
	struct blob *parted = stream_wire_parted(70002, true, true);
	struct stream_message message = decode(attach);

	(void)state;
	assert_true(message.kind == STREAM_ATTACH && id_equal(&message.stream, &stream));
	assert_true(bytes_equal(message.criteria, bytes_of_text("only")));
	assert_true(message.reader.key == UINT64_MAX && message.reader.run == 8 && message.reader.next == 70000);
	message = decode(placed);
	assert_true(message.kind == STREAM_PLACED && message.sequence == 70000 && message.run == 8 && message.again == 70005);
	assert_true(decode(taken).kind == STREAM_TAKEN && decode(taken).sequence == 70001);
	message = decode(parted);
	assert_true(message.kind == STREAM_PARTED && message.sequence == 70002 && message.content && message.stopped);
	blob_drop(attach);
	blob_drop(placed);
	blob_drop(taken);
	blob_drop(parted);
}

static void what_a_crew_says_comes_back(void **state)
{
	struct stream_message join = {.stream = id_hash(bytes_of_text("jobs")), .criteria = bytes_of_text("only"),
		.name = id_hash(bytes_of_text("crew")), .reader.key = 7, .room = 4}, message;
	struct blob *blob = stream_wire_join(&join);

	(void)state;
	message = decode(blob);
	assert_true(message.kind == STREAM_JOIN && id_equal(&message.stream, &join.stream) && id_equal(&message.name, &join.name));
	assert_true(bytes_equal(message.criteria, join.criteria) && message.reader.key == 7 && message.room == 4);
	blob_drop(blob);
	blob = stream_wire_given(300, 2, 1, bytes_of("\x41x\x41y", 4));
	message = decode(blob);
	assert_true(message.kind == STREAM_GIVEN && message.sequence == 300 && message.count == 2 && message.tries == 1);
	assert_int_equal(message.records.size, 4);
	blob_drop(blob);
	blob = stream_wire_done(300, TASK_NOT_STARTED);
	assert_true(decode(blob).kind == STREAM_DONE && decode(blob).sequence == 300 && decode(blob).outcome == TASK_NOT_STARTED);
	blob_drop(blob);
	blob = stream_wire_done(300, (enum task_outcome)(TASK_INTERRUPTED + 1));
	assert_int_equal(stream_wire_decode(blob_bytes(blob), &message), ERROR_MALFORMED);
	blob_drop(blob);
	blob = stream_wire_answer(300, 7, bytes_of_text("part"));
	message = decode(blob);
	assert_true(message.kind == STREAM_ANSWER && message.sequence == 300 && message.offset == 7);
	assert_true(bytes_equal(message.records, bytes_of_text("part")));
	blob_drop(blob);
	blob = stream_wire_ask();
	assert_int_equal(decode(blob).kind, STREAM_ASK);
	blob_drop(blob);
}

static void intro_is_decoded_and_checked(void **state)
{
	struct stream_intro intro = {.uptime = 700, .record_max = 1000, .wants_stamps = true, .label = bytes_of_text("crew"),
		.to = {LIMIT_OFFSET, 90}, .run = 8, .first = 10, .acknowledged = 20, .next = 30};
	const struct stream_intro invalid[] = {
		{.record_max = 1, .first = 1, .next = 1},
		{.record_max = 1, .acknowledged = 1},
		{.record_max = 1, .to = {(enum stream_limit_kind)(LIMIT_OFFSET + 1), 0}},
		{.record_max = 1, .to = {LIMIT_OFFSET, UINT64_MAX}},
		{.record_max = 1, .label = bytes_of_text("two\nlines")},
	};
	struct blob *blob = stream_wire_intro(&intro);
	struct stream_message message = decode(blob);

	(void)state;
	intro = message.intro;
	assert_true(message.kind == STREAM_INTRO && intro.uptime == 700 && intro.record_max == 1000);
	assert_true(intro.wants_stamps && !intro.runs_commands && bytes_equal(intro.label, bytes_of_text("crew")));
	assert_true(intro.to.kind == LIMIT_OFFSET && intro.to.offset == 90);
	assert_true(intro.run == 8 && intro.first == 10 && intro.acknowledged == 20 && intro.next == 30);
	blob_drop(blob);
	for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
		blob = stream_wire_intro(&invalid[i]);
		assert_int_equal(stream_wire_decode(blob_bytes(blob), &message), ERROR_MALFORMED);
		blob_drop(blob);
	}
}

static void the_other_accounting_messages_are_decoded(void **state)
{
	struct id peer = id_hash(bytes_of_text("peer"));
	struct stamp stamp = {.produced = 1234, .origin = stamp_origin_new(&peer, "web1"), .again = true};
	struct blob *blobs[] = {stream_wire_session(&(struct stream_session){9, UINT64_MAX, true}), stream_wire_stamp(&stamp, false),
		stream_wire_oversized(300, 70000), stream_wire_exposed(301), stream_wire_done(302, TASK_INTERRUPTED), NULL};
	struct stream_message message = decode(blobs[0]);

	(void)state;
	assert_true(message.kind == STREAM_SESSION && message.session.epoch == 9);
	assert_true(message.session.limit == UINT64_MAX && message.session.is_restored);
	message = decode(blobs[1]);
	assert_true(message.kind == STREAM_STAMP && message.produced == 1234 && message.is_marked);
	assert_true(bytes_equal(message.origin, blob_bytes(stamp.origin)));
	message = decode(blobs[2]);
	assert_true(message.kind == STREAM_OVERSIZED && message.sequence == 300 && message.size == 70000);
	assert_true(decode(blobs[3]).kind == STREAM_EXPOSED && decode(blobs[3]).position == 301);
	assert_int_equal(decode(blobs[4]).outcome, TASK_INTERRUPTED);
	stamp.origin->end = ID_SIZE - 1;
	blobs[5] = stream_wire_stamp(&stamp, false);
	assert_int_equal(stream_wire_decode(blob_bytes(blobs[5]), &message), ERROR_MALFORMED);
	for (size_t i = 0; i < sizeof blobs / sizeof blobs[0]; i++)
		blob_drop(blobs[i]);
	stamp_drop(&stamp);
}

static void a_refusal_comes_back(void **state)
{
	struct peer_lack lack = {.kind = PEER_HAS_TICKET, .fault = JWT_EXPIRED, .issuer = bytes_of_text("office")};
	struct blob *refused = stream_wire_refused(&lack);

	(void)state;
	assert_int_equal(decode(refused).kind, STREAM_REFUSED);
	assert_int_equal(decode(refused).lack.kind, PEER_HAS_TICKET);
	assert_int_equal(decode(refused).lack.fault, JWT_EXPIRED);
	assert_true(bytes_equal(decode(refused).lack.issuer, lack.issuer));
	assert_int_equal(decode(refused).lack.audience.size, 0);
	blob_drop(refused);
	refused = stream_wire_refused(&(struct peer_lack){.kind = PEER_RTT_WITHIN, .rtt_us = 5000});
	assert_int_equal(decode(refused).lack.kind, PEER_RTT_WITHIN);
	assert_int_equal(decode(refused).lack.rtt_us, 5000);
	blob_drop(refused);
}

static struct blob *batch_of(size_t size, uint64_t sequence, uint64_t count)
{
	struct blob *blob = blob_new(64, size);

	memset(blob->data + blob->end, 0x40, size);
	blob->end += size;
	stream_wire_batch(blob, sequence, count);
	return blob;
}

/* The head stands before the records, which do not move, and fits what the header promises. */
static void batch_is_built_in_place(void **state)
{
	static const uint64_t numbers[] = {0, 23, 24, 255, 256, 65536, UINT64_C(1) << 32, UINT64_MAX - 70000};
	static const size_t sizes[] = {1, 23, 24, 256, 65536, 100000};

	(void)state;
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		for (size_t j = 0; j < sizeof(sizes) / sizeof(sizes[0]); j++) {
			struct blob *blob = batch_of(sizes[j], numbers[i], sizes[j] < 70000 ? sizes[j] : 70000);
			struct stream_message message = decode(blob);

			assert_true(64 - blob->start <= STREAM_BATCH_HEAD_MAX);
			assert_int_equal(message.kind, STREAM_BATCH);
			assert_true(message.sequence == numbers[i]);
			assert_ptr_equal(message.records.data, blob->data + 64);
			assert_int_equal(message.records.size, sizes[j]);
			blob_drop(blob);
		}
	}
}

static void refuses(const uint8_t *data, size_t size)
{
	struct stream_message message = {.kind = STREAM_END, .count = 77};

	assert_int_equal(stream_wire_decode(bytes_of(data, size), &message), ERROR_MALFORMED);
	assert_true(message.kind == STREAM_END && message.count == 77);   /* untouched */
}

static void refuses_other_shapes(void **state)
{
	static const struct {
		uint8_t data[24];
		size_t size;
	} bad[] = {
		{{0}, 0},                              /* nothing */
		{{0x80}, 1},                           /* an empty array */
		{{0x01}, 1},                           /* no array */
		{{0x82, 0x00, 0x00}, 3},               /* kind 0 */
		{{0x82, 0x06, 0x00}, 3},               /* kind 6 */
		{{0x82, 0x18, 0xFF, 0x00}, 4},         /* kind 255 */
		{{0x82, 0x20, 0x00}, 3},               /* kind -1 */
		{{0x83, 0x02, 0x00, 0x00}, 4},         /* STARTED with one item too many */
		{{0x81, 0x02}, 2},                     /* and too few */
		{{0x82, 0x02, 0x00, 0x00}, 4},         /* bytes behind it */
		{{0x82, 0x02, 0x40}, 3},               /* of the wrong type */
		{{0x82, 0x05, 0x01}, 3},               /* END_ACK 1 instead of true */
		{{0x84, 0x03, 0x00, 0x00, 0x40}, 5},   /* a batch of no records */
		{{0x84, 0x03, 0x20, 0x01, 0x41, 0x40}, 6},   /* a negative sequence */
		/* sequence + count wraps */
		{{0x84, 0x03, 0x1B, 255, 255, 255, 255, 255, 255, 255, 255, 0x01, 0x41, 0x40}, 14},
		{{0x83, 0x01, 0x43, 1, 2, 3, 0x40}, 7},   /* SUBSCRIBE to a short id */
		{{0x85, 0x09, 0x03, JWT_FINE, 0x60, 0x60}, 6},  /* REFUSED although all is fine */
		{{0x85, 0x09, 0x04, 0x00, 0x60, 0x60}, 6},         /* for what no condition asks for */
		{{0x85, 0x09, 0x03, 0x00, 0x61, 0x1B, 0x60}, 7},   /* by an issuer who paints on terminals */
		{{0x85, 0x09, 0x03, 0x00, 0x60, 0x41, 'a'}, 7},    /* and an audience that is no text */
	};

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		refuses(bad[i].data, bad[i].size);
}

static void refuses_every_prefix(void **state)
{
	struct stream_sum sum = {300, 70000, id_hash(bytes_of_text("x"))};
	struct blob *blobs[] = {stream_wire_end(&sum), batch_of(300, 70000, 300), stream_wire_started(5)};

	(void)state;
	for (size_t i = 0; i < sizeof(blobs) / sizeof(blobs[0]); i++) {
		struct bytes whole = blob_bytes(blobs[i]);

		for (size_t size = 0; size < whole.size; size++)
			refuses(whole.data, size);
		blob_drop(blobs[i]);
	}
}

/* A producer takes nothing larger from who reads. */
static void the_longest_wish_fits(void **state)
{
	static const uint8_t criteria[CRITERIA_SIZE_MAX];
	struct id stream = id_hash(bytes_of_text("stream"));
	struct blob *subscribe = stream_wire_subscribe(&stream, bytes_of(criteria, sizeof(criteria)));

	(void)state;
	assert_true(blob_size(subscribe) <= FRAME_SUBSCRIBE_MAX);
	blob_drop(subscribe);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(control_messages_come_back),
		cmocka_unit_test(what_readers_that_remember_say_comes_back),
		cmocka_unit_test(what_a_crew_says_comes_back),
		cmocka_unit_test(intro_is_decoded_and_checked),
		cmocka_unit_test(the_other_accounting_messages_are_decoded),
		cmocka_unit_test(a_refusal_comes_back),
		cmocka_unit_test(batch_is_built_in_place),
		cmocka_unit_test(refuses_other_shapes),
		cmocka_unit_test(refuses_every_prefix),
		cmocka_unit_test(the_longest_wish_fits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
