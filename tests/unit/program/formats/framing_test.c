/*
 * framing_test.c - the laws of framing.h: what is written can be read back, byte for byte, however the input is cut.
 *
 * The expected CBOR is encoded here, by other code than what is tested; the output is the real one, over a memory file.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/memory.h"
#include "core/base/rng.h"
#include "program/formats/framing.h"
#include "node/node.h"
#include "io/os/stdio.h"
#include "tests/unit/program/formats/records.h"

/* ---- writing ---- */

static void put_cbor_bytes(struct buffer *out, struct bytes record)
{
	if (record.size < 24) {
		buffer_append(out, bytes_of(&(uint8_t){(uint8_t)(0x40 | record.size)}, 1));
	} else if (record.size < 256) {
		buffer_append(out, bytes_of((uint8_t[]){0x58, (uint8_t)record.size}, 2));
	} else if (record.size < 65536) {
		buffer_append(out, bytes_of((uint8_t[]){0x59, (uint8_t)(record.size >> 8), (uint8_t)record.size}, 3));
	} else {
		uint8_t head[5] = {0x5A};

		bytes_put_be32(head + 1, (uint32_t)record.size);
		buffer_append(out, bytes_of(head, 5));
	}
	buffer_append(out, record);
}

static struct blob *message_of(const struct list_of *list)
{
	struct buffer cbor = {0};
	struct blob *blob;

	for (size_t i = 0; i < list->count; i++)
		put_cbor_bytes(&cbor, list_get(list, i));
	blob = blob_copy(buffer_bytes(&cbor));
	buffer_fini(&cbor);
	return blob;
}

static void never_called(void *self)
{
	(void)self;
	fail();
}

/* What record_write makes of a message, and what it returned. */
static enum error write_message(enum framing framing, struct blob *message, const struct record_origin *origin,
	uint64_t most, struct buffer *text)
{
	uv_loop_t loop;
	int fd = memfd_create("output", MFD_CLOEXEC);
	struct output *output;
	enum error error;
	ssize_t got;

	assert_true(fd >= 0);
	assert_int_equal(uv_loop_init(&loop), 0);
	output = output_open(&loop, fd, never_called, NULL);
	error = record_write(framing, output, &(struct record_batch){message, blob_bytes(message), most}, origin);
	assert_int_equal(output_flush(output), STDIO_OK);
	output_close(output);
	uv_run(&loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&loop), 0);
	assert_int_equal(lseek(fd, 0, SEEK_SET), 0);
	do {
		uint8_t *at = buffer_extend(text, 65536);

		got = read(fd, at, 65536);
		assert_true(got >= 0);
		text->size -= 65536 - (size_t)got;
	} while (got > 0);
	close(fd);
	return error;
}

static struct record_origin some_origin(void)
{
	struct record_origin origin = {.stream = "logs", .sequence = 17, .wall = 1700000000123};

	memset(origin.from.byte, 0xAB, sizeof origin.from.byte);
	return origin;
}

static struct buffer written(enum framing framing, const struct list_of *list)
{
	struct blob *message = message_of(list);
	struct record_origin origin = some_origin();
	struct buffer text = {0};

	assert_int_equal(write_message(framing, message, &origin, UINT64_MAX, &text), OK);
	blob_drop(message);
	return text;
}

/* ---- reading ---- */

/* The list that a text is read as, cut at `cut`. */
static void read_cut(enum framing framing, struct bytes text, size_t cut, struct list_of *list)
{
	struct record_reader *reader = record_reader_new(framing, LARGE);

	feed(reader, (struct bytes){text.data, cut});
	assert_int_equal(drain(reader, list), OK);
	feed(reader, (struct bytes){text.data + cut, text.size - cut});
	assert_int_equal(drain(reader, list), OK);
	record_reader_end(reader);
	assert_int_equal(drain(reader, list), OK);
	assert_int_equal(drain(reader, list), OK);   /* and nothing more */
	record_reader_free(reader);
}

/* ---- random records ---- */

static void add_random(struct list_of *list, struct rng *rng, size_t size, int never)
{
	uint8_t *record = memory_new(size + 1);

	for (size_t i = 0; i < size; i++) {
		do {
			record[i] = (uint8_t)rng_next(rng);
		} while (record[i] == never);
	}
	list_add(list, bytes_of(record, size));
	memory_free(record);
}

static int never_in(enum framing framing)
{
	return framing == FRAMING_LINES ? '\n' : framing == FRAMING_NULL ? '\0' : -1;
}

static const enum framing separated[] = {FRAMING_LINES, FRAMING_NULL, FRAMING_U32, FRAMING_JSON, FRAMING_CBOR};
#define SEPARATED (sizeof separated / sizeof separated[0])

static void test_names(void **state)
{
	static const char *const names[] = {"lines", "null", "u32", "raw", "whole", "json", "cbor"};
	enum framing framing;

	(void)state;
	for (size_t i = 0; i < 7; i++) {
		assert_int_equal(framing_from_name(names[i], &framing), OK);
		assert_string_equal(framing_name(framing), names[i]);
	}
	assert_int_equal(framing_from_name("line", &framing), ERROR_BAD_TEXT);
	assert_int_equal(framing_from_name("", &framing), ERROR_BAD_TEXT);
}

/* Sizes around every length of a head, empty ones between, and one that needs the array to grow. */
static void test_identity_of_sizes(void **state)
{
	static const size_t sizes[] = {0, 1, 0, 0, 23, 24, 25, 255, 256, 257, 4095, 16383, 16384, 16385, 65535, 65536,
		65537, 0, MIB_SIZE, 3, 0};
	struct rng rng;

	(void)state;
	rng_init(&rng, 7);
	for (size_t k = 0; k < SEPARATED; k++) {
		static const size_t pieces[] = {0, 4096, 65536};
		struct list_of list = {.count = 0};
		struct buffer text;

		for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
			add_random(&list, &rng, sizes[i], never_in(separated[k]));
		text = written(separated[k], &list);
		for (size_t p = 0; p < 3; p++) {
			struct list_of again = {.count = 0};

			assert_int_equal(read_pieces(separated[k], buffer_bytes(&text), pieces[p], &again), OK);
			assert_lists_equal(&list, &again);
			list_fini(&again);
		}
		buffer_fini(&text);
		list_fini(&list);
	}
}

static void test_every_cut(void **state)
{
	struct rng rng;

	(void)state;
	rng_init(&rng, 8);
	for (size_t k = 0; k < SEPARATED; k++) {
		struct list_of list = {.count = 0}, again = {.count = 0};
		struct buffer text;

		for (size_t i = 0; i < 12; i++)
			add_random(&list, &rng, rng_below(&rng, 40), never_in(separated[k]));
		text = written(separated[k], &list);
		for (size_t cut = 0; cut <= text.size; cut++) {
			read_cut(separated[k], buffer_bytes(&text), cut, &again);
			assert_lists_equal(&list, &again);
			list_fini(&again);
		}
		assert_int_equal(read_pieces(separated[k], buffer_bytes(&text), 1, &again), OK);
		assert_lists_equal(&list, &again);
		list_fini(&again);
		buffer_fini(&text);
		list_fini(&list);
	}
}

/* raw and whole promise the bytes, not the cuts. */
static void test_identity_of_bytes(void **state)
{
	struct rng rng;

	(void)state;
	rng_init(&rng, 9);
	for (int whole = 0; whole < 2; whole++) {
		enum framing framing = whole ? FRAMING_WHOLE : FRAMING_RAW;
		static const size_t pieces[] = {0, 1000, 16383, 16384, 40000};

		for (size_t p = 0; p < sizeof pieces / sizeof pieces[0]; p++) {
			struct list_of list = {.count = 0}, again = {.count = 0};
			struct buffer text;

			add_random(&list, &rng, 300000, -1);
			text = written(framing, &list);
			assert_true(bytes_equal(buffer_bytes(&text), list_get(&list, 0)));
			assert_int_equal(read_pieces(framing, buffer_bytes(&text), pieces[p], &again), OK);
			assert_true(bytes_equal(buffer_bytes(&again.bytes), buffer_bytes(&text)));
			assert_int_equal(again.count == 1, whole);
			buffer_fini(&text);
			list_fini(&list);
			list_fini(&again);
		}
	}
}

static void expect(enum framing framing, struct bytes text, const char *const *records)
{
	struct list_of list = {.count = 0};
	size_t count = 0;

	assert_int_equal(read_pieces(framing, text, 0, &list), OK);
	for (; records[count]; count++) {
		assert_true(count < list.count);
		assert_true(bytes_equal(list_get(&list, count), bytes_of_text(records[count])));
	}
	assert_int_equal(list.count, count);
	list_fini(&list);
}

#define RECORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static void test_ends(void **state)
{
	(void)state;
	expect(FRAMING_LINES, TEXT(""), RECORDS(NULL));
	expect(FRAMING_LINES, TEXT("a\nb"), RECORDS("a", "b"));
	expect(FRAMING_LINES, TEXT("a\nb\n"), RECORDS("a", "b"));
	expect(FRAMING_LINES, TEXT("\n\nb\r\n"), RECORDS("", "", "b\r"));
	expect(FRAMING_NULL, TEXT("a\nb\0c"), RECORDS("a\nb", "c"));
	expect(FRAMING_NULL, TEXT(""), RECORDS(NULL));
	expect(FRAMING_U32, TEXT("\0\0\0\2ab\0\0\0\0\0\0\0\1c"), RECORDS("ab", "", "c"));
	expect(FRAMING_WHOLE, TEXT(""), RECORDS(""));
	expect(FRAMING_WHOLE, TEXT("a\nb\n"), RECORDS("a\nb\n"));
	expect(FRAMING_RAW, TEXT(""), RECORDS(NULL));
	expect(FRAMING_CBOR, TEXT("\x40\x41" "a"), RECORDS("", "a"));
	/* Heads that are longer than they need be are fine from other writers. */
	expect(FRAMING_CBOR, TEXT("\x58\x01\x61\x59\x00\x01\x62\x5A\0\0\0\1c\x5B\0\0\0\0\0\0\0\1d"),
		RECORDS("a", "b", "c", "d"));
}

static void test_json_in(void **state)
{
	(void)state;
	expect(FRAMING_JSON, TEXT("{\"data\":\"a\\u00e9\\n\"}\n{\"data_b64\":\"AQL/\",\"stream\":[1,{}]}"),
		RECORDS("a\xC3\xA9\n", "\x01\x02\xFF"));
	expect(FRAMING_JSON, TEXT("\n  \n\t{\"stream\":1, \"data\" : \"\"}\r\n\n"), RECORDS(""));
	expect(FRAMING_JSON, TEXT(""), RECORDS(NULL));
	expect(FRAMING_JSON, TEXT("{\"data_b64\":\"\"}\n{\"data_b64\":\"YQ==\"}\n{\"data_b64\":\"YWI=\"}"),
		RECORDS("", "a", "ab"));
}

/* What other tools make of the same two records. */
static void test_json_of_others(void **state)
{
	static const struct bytes texts[] = {
#define SAME(literal) {(const uint8_t *)(literal), sizeof(literal) - 1}
		SAME("\xEF\xBB\xBF{\"data\":\"\xC3\xA9\"}\r\n{\"data\":\"b\"}\r\n\r\n"),
		SAME("[{\"data\":\"\\u00e9\"},{\"data\":\"b\"}]"),
		SAME("[\n  {\n    \"data\": \"\xC3\xA9\"\n  },\n  {\n    \"data\": \"b\"\n  }\n]\n"),
		SAME("{\n  \"data\": \"\xC3\xA9\"\n}\n{\n  \"data\": \"b\"\n}\n"),
		SAME("{\"data\":\"\xC3\xA9\"} {\"data\":\"b\"}"),
		SAME("{\"data\":\"\xC3\xA9\",\"seq\":123456789012345678901234567890,\"from\":-0.0}\n{\"data\":\"b\"}"),
		SAME("\xFF\xFE{\0\"\0d\0a\0t\0a\0\"\0:\0\"\0\xE9\0\"\0}\0\r\0\n\0{\0\"\0d\0a\0t\0a\0\"\0:\0\"\0b\0\"\0}\0\r\0\n\0"),
		SAME("\xFE\xFF\0{\0\"\0d\0a\0t\0a\0\"\0:\0\"\0\xE9\0\"\0}\0\n\0{\0\"\0d\0a\0t\0a\0\"\0:\0\"\0b\0\"\0}"),
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		expect(FRAMING_JSON, texts[i], RECORDS("\xC3\xA9", "b"));
		for (size_t cut = 0; cut <= texts[i].size; cut++) {
			struct list_of list = {.count = 0};

			read_cut(FRAMING_JSON, texts[i], cut, &list);
			assert_int_equal(list.count, 2);
			list_fini(&list);
		}
	}
}

static void test_json_out(void **state)
{
	struct list_of list = {.count = 0};
	struct buffer text;

	(void)state;
	list_add(&list, TEXT("h\xC3\xA9 \"\\\n\x01"));
	list_add(&list, TEXT("\xFF\x00\x01"));
	text = written(FRAMING_JSON, &list);
#define FROM "abababababababababababababababababababababababababababababababab"
	static const char expected[] =
		"{\"stream\":\"logs\",\"from\":\"" FROM
		"\",\"seq\":17,\"ts\":1700000000123,\"data\":\"h\xC3\xA9 \\\"\\\\\\n\\u0001\"}\n"
		"{\"stream\":\"logs\",\"from\":\"" FROM "\",\"seq\":18,\"ts\":1700000000123,\"data_b64\":\"/wAB\"}\n";
	assert_true(bytes_equal(buffer_bytes(&text), TEXT(expected)));
	buffer_fini(&text);
	list_fini(&list);
}

/* Cut into slices on the way out; no cut may show, in neither form. */
static void test_json_long(void **state)
{
	(void)state;
	for (int binary = 0; binary < 2; binary++) {
		struct list_of list = {.count = 0}, again = {.count = 0};
		struct buffer record = {0}, text;

		for (size_t i = 0; i < 30000; i++)
			buffer_append(&record, binary ? TEXT("\xFF\xE9z\n") : TEXT("\xC3\xA9\n\""));
		list_add(&list, buffer_bytes(&record));
		text = written(FRAMING_JSON, &list);
		assert_int_equal(read_pieces(FRAMING_JSON, buffer_bytes(&text), 0, &again), OK);
		assert_lists_equal(&list, &again);
		buffer_fini(&record);
		buffer_fini(&text);
		list_fini(&list);
		list_fini(&again);
	}
}

static void test_most(void **state)
{
	static const struct {
		enum framing framing;
		struct bytes two;
	} rows[] = {
		{FRAMING_LINES, {(const uint8_t *)"a\nbc\n", 5}},
		{FRAMING_NULL, {(const uint8_t *)"a\0bc\0", 5}},
		{FRAMING_U32, {(const uint8_t *)"\0\0\0\1a\0\0\0\2bc", 11}},
		{FRAMING_RAW, {(const uint8_t *)"abc", 3}},
		{FRAMING_CBOR, {(const uint8_t *)"\x41" "a\x42" "bc", 5}},
	};
	struct list_of list = {.count = 0};
	struct blob *message;

	(void)state;
	list_add(&list, TEXT("a"));
	list_add(&list, TEXT("bc"));
	list_add(&list, TEXT("def"));
	message = message_of(&list);
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		struct buffer text = {0};

		assert_int_equal(write_message(rows[i].framing, message, NULL, 2, &text), OK);
		assert_true(bytes_equal(buffer_bytes(&text), rows[i].two));
		buffer_clear(&text);
		assert_int_equal(write_message(rows[i].framing, message, NULL, 0, &text), OK);
		assert_int_equal(text.size, 0);
		buffer_fini(&text);
	}
	blob_drop(message);
	list_fini(&list);
}

static void test_null_refuses_nul(void **state)
{
	struct list_of list = {.count = 0};
	struct buffer text = {0};
	struct blob *message;

	(void)state;
	list_add(&list, TEXT("fine"));
	list_add(&list, TEXT("a\0b"));
	message = message_of(&list);
	assert_int_equal(write_message(FRAMING_NULL, message, NULL, UINT64_MAX, &text), ERROR_BAD_TEXT);
	assert_true(bytes_equal(buffer_bytes(&text), TEXT("fine\0")));
	blob_drop(message);
	buffer_fini(&text);
	list_fini(&list);
}

/* One record by itself reads the same as in a stream of records. */
static void test_frame(void **state)
{
	static const enum framing kinds[] = {FRAMING_LINES, FRAMING_NULL, FRAMING_U32, FRAMING_RAW, FRAMING_WHOLE, FRAMING_JSON, FRAMING_CBOR};
	static const size_t sizes[] = {0, 1, 23, 24, 255, 256, 12287, 12288, 12289, 70000};
	struct record_origin origin = some_origin();
	struct buffer one = {0};
	struct rng rng;

	(void)state;
	rng_init(&rng, 10);
	for (size_t k = 0; k < sizeof kinds / sizeof kinds[0]; k++) {
		for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
			struct list_of list = {.count = 0};
			struct buffer text;

			add_random(&list, &rng, sizes[i], never_in(kinds[k]));
			text = written(kinds[k], &list);
			buffer_clear(&one);
			assert_int_equal(record_frame(kinds[k], list_get(&list, 0), &origin, &one), OK);
			assert_true(bytes_equal(buffer_bytes(&one), buffer_bytes(&text)));
			buffer_fini(&text);
			list_fini(&list);
		}
	}
	buffer_clear(&one);
	assert_int_equal(record_frame(FRAMING_JSON, TEXT("\x01\"\xC3\xA9"), &origin, &one), OK);
	assert_non_null(memmem(one.data, one.size, "\"data\":\"\\u0001\\\"\xC3\xA9\"}\n", 21));
	assert_int_equal(record_frame(FRAMING_NULL, TEXT("a\0b"), &origin, &one), ERROR_BAD_TEXT);
	buffer_fini(&one);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_identity_of_sizes),
		cmocka_unit_test(test_every_cut),
		cmocka_unit_test(test_identity_of_bytes),
		cmocka_unit_test(test_ends),
		cmocka_unit_test(test_json_in),
		cmocka_unit_test(test_json_of_others),
		cmocka_unit_test(test_json_out),
		cmocka_unit_test(test_json_long),
		cmocka_unit_test(test_most),
		cmocka_unit_test(test_null_refuses_nul),
		cmocka_unit_test(test_frame),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
