/*
 * framing_limits_test.c - what a record reader refuses, and how large its records and batches are.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "tests/unit/program/formats/records.h"

struct bad {
	enum framing framing;
	const char *text;
	size_t size;
	size_t good;          /* records before the mistake */
	enum error error;
	const char *where;    /* how the explanation begins */
};

#define BAD(framing, literal, ...) {framing, literal, sizeof(literal) - 1, __VA_ARGS__}

static const struct bad mistakes[] = {
	BAD(FRAMING_U32, "\0\0\0\1a\0\0\0\2b", 1, ERROR_MALFORMED, "record 2, byte 5: the input ends inside a record"),
	BAD(FRAMING_U32, "\0\0", 0, ERROR_MALFORMED, "record 1, byte 0: the input ends inside the length"),
	BAD(FRAMING_U32, "\xFF\xFF\xFF\xFFx", 0, ERROR_FRAME_TOO_LARGE,
		"record 1, byte 0: a record of 4294967295 bytes is over"),
	BAD(FRAMING_CBOR, "\x41\x61\x61\x62", 1, ERROR_MALFORMED, "record 2, byte 2: 0x61 does not begin"),
	BAD(FRAMING_CBOR, "\x5F\x41\x61\xFF", 0, ERROR_MALFORMED, "record 1, byte 0: 0x5f does not begin"),
	BAD(FRAMING_CBOR, "\x5C", 0, ERROR_MALFORMED, "record 1, byte 0: 0x5c does not begin"),
	BAD(FRAMING_CBOR, "\x42\x61", 0, ERROR_MALFORMED, "record 1, byte 0: the input ends inside a record"),
	BAD(FRAMING_CBOR, "\x59\x01", 0, ERROR_MALFORMED, "record 1, byte 0: the input ends inside the length"),
	BAD(FRAMING_CBOR, "\x5B\x80\0\0\0\0\0\0\0", 0, ERROR_FRAME_TOO_LARGE,
		"record 1, byte 0: a record of 9223372036854775808 bytes"),
	BAD(FRAMING_JSON, "{\"data\":\"a\"}\n42\n", 1, ERROR_MALFORMED, "record 2, line 2: not a JSON object"),
	BAD(FRAMING_JSON, "\n{\"data\":1}\n", 0, ERROR_MALFORMED, "record 1, line 2: \"data\" is not a string"),
	BAD(FRAMING_JSON, "{\"dat\":\"a\"}\n", 0, ERROR_MALFORMED, "record 1, line 1: needs one of the members"),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"data_b64\":\"YQ==\"}\n", 0, ERROR_MALFORMED,
		"record 1, line 1: needs one of"),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"data\":\"b\"}\n", 0, ERROR_MALFORMED,
		"record 1, line 1: not JSON: an object has two members with the same name (column 23)"),
	BAD(FRAMING_JSON, "{\"data\":\"a\"}\n{\"data\":\"a\",\"id\":7}\n", 1, ERROR_MALFORMED, "record 2, line 2: the member \"id\" would be"),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"\":7}\n", 0, ERROR_MALFORMED, "record 1, line 1: the member \"\" would be dropped"),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"host\":\"h\",\"ts\":1}\n", 0, ERROR_MALFORMED, "record 1, line 1: the member \"ts\""),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"seq\":1}\n", 0, ERROR_MALFORMED, "record 1, line 1: the member \"seq\""),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"from\":\"f\",\"id\":7,\"seq\":1}\n", 0, ERROR_MALFORMED, "record 1, line 1: the member \"id\""),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"index\":1,\"status\":1,\"term\":1}\n", 0, ERROR_MALFORMED,
		"record 1, line 1: the member \"status\""),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"from\":1,\"seq\":1,\"seq\":2}\n", 0, ERROR_MALFORMED, "record 1, line 1: not JSON: an object has two"),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"d\\u0061ta\":\"b\"}\n", 0, ERROR_MALFORMED, "record 1, line 1: not JSON: an object has two"),
	BAD(FRAMING_JSON, "{\"data\":\"a\",\"from\":1,\"seq\":01}\n", 0, ERROR_MALFORMED, "record 1, line 1: not JSON"),
	BAD(FRAMING_JSON, "{\"data\":\"\\ud800\"}\n", 0, ERROR_MALFORMED, "record 1, line 1: not JSON: a string has an invalid escape (column "),
	BAD(FRAMING_JSON, "{\"data\":\"a\"", 0, ERROR_MALFORMED, "record 1, line 1: the JSON value that begins here is incomplete"),
	BAD(FRAMING_JSON, "{\"data\":\"a\"}\n{\"data\":\"b\"} x\n", 1, ERROR_MALFORMED, "record 2, line 2: not JSON"),
	BAD(FRAMING_JSON, "{\"data\":\"\xE9\"}\n", 0, ERROR_MALFORMED, "record 1, line 1: it is not UTF-8 (column 9)"),
	BAD(FRAMING_JSON, "{\"data_b64\":\"YQ=\"}\n", 0, ERROR_MALFORMED,
		"record 1, line 1: \"data_b64\" is not base64"),
	BAD(FRAMING_JSON, "{\"data_b64\":\"YR==\"}\n", 0, ERROR_MALFORMED,
		"record 1, line 1: \"data_b64\" is not base64"),
	BAD(FRAMING_JSON, "{\"data_b64\":\"Y===\"}\n", 0, ERROR_MALFORMED,
		"record 1, line 1: \"data_b64\" is not base64"),
	BAD(FRAMING_JSON, "[{\"data\":\"a\"},\n{\"data\":\"b\"}", 2, ERROR_MALFORMED, "record 3, line 2: the JSON array is not closed"),
};

/* What is good in front of a mistake comes out, then the mistake, again and again, with its place. */
static void test_mistakes(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++) {
		const struct bad *bad = &mistakes[i];
		struct record_reader *reader = record_reader_new(bad->framing, LARGE);
		struct list_of list = {.count = 0};

		feed(reader, bytes_of(bad->text, bad->size));
		record_reader_end(reader);
		assert_int_equal(drain(reader, &list), bad->error);
		assert_int_equal(drain(reader, &list), bad->error);
		assert_int_equal(list.count, bad->good);
		assert_int_equal(strncmp(record_reader_where(reader), bad->where, strlen(bad->where)), 0);
		list_fini(&list);
		record_reader_free(reader);
	}
}

static void test_every_printed_object_is_read(void **state)
{
	const struct record_origin origin = {.stream = "s", .host = "h", .again = 1, .status = &(unsigned){0},
		.origin = &(struct id){{1}}, .origin_host = "o", .certified_host = "c", .certified_source = "d", .run = 1,
		.has_cursor = true, .produced = 1};
	struct record_reader *reader = record_reader_new(FRAMING_JSON, LARGE);
	struct list_of list = {.count = 0};
	struct buffer text = {0};

	(void)state;
	assert_int_equal(record_frame(FRAMING_JSON, TEXT("\xff"), &origin, &text), OK);
	buffer_append(&text, TEXT("{\"index\":1,\"term\":1,\"proposer\":null,\"session\":2,\"data\":\"a\"}\n"));
	buffer_append(&text, TEXT("{\"run\":1,\"produced\":1,\"cursor\":\"1@a\",\"seq\":0,\"data\":\"a\"}\n{\"stream\":\"s\",\"data\":\"a\"}\n"));
	assert_int_equal(read_all(reader, buffer_bytes(&text), 0, &list), OK);
	assert_int_equal(list.count, 4);
	list_fini(&list);
	buffer_fini(&text);
	record_reader_free(reader);
}

/* A mistake, and not a crash: the limit is 2,048 levels. */
static void test_deep_nesting(void **state)
{
	struct record_reader *reader = record_reader_new(FRAMING_JSON, LARGE);
	struct list_of list = {.count = 0};
	struct buffer text = {0};

	(void)state;
	buffer_append(&text, TEXT("{\"data\":\"a\",\"x\":"));
	memset(buffer_extend(&text, 100000), '[', 100000);
	memset(buffer_extend(&text, 100000), ']', 100000);
	buffer_append(&text, TEXT("}\n"));
	assert_int_equal(read_all(reader, buffer_bytes(&text), 0, &list), ERROR_MALFORMED);
	assert_non_null(strstr(record_reader_where(reader), "nested more than 2048 deep"));
	record_reader_free(reader);
	buffer_fini(&text);
}

/* One byte more than allowed is refused as soon as it is here, whether or not a separator will ever come. */
static void test_record_max(void **state)
{
	static const enum framing kinds[] = {FRAMING_LINES, FRAMING_NULL, FRAMING_WHOLE};

	(void)state;
	for (size_t k = 0; k < 3; k++) {
		struct record_reader *reader = record_reader_new(kinds[k], 10);
		struct list_of list = {.count = 0};

		feed(reader, TEXT("0123456789"));
		assert_int_equal(drain(reader, &list), OK);
		assert_int_equal(list.count, 0);
		feed(reader, TEXT("0"));
		assert_int_equal(drain(reader, &list), ERROR_FRAME_TOO_LARGE);
		assert_non_null(
			strstr(record_reader_where(reader), "a record of at least 11 bytes is over the maximum of 10"));
		record_reader_free(reader);
		list_fini(&list);
	}
}

/* A length is held against the maximum before its bytes are waited for. */
static void test_record_max_sized(void **state)
{
	static const struct {
		enum framing framing;
		struct bytes fits, exceeds;
	} rows[] = {
		{FRAMING_U32, {(const uint8_t *)"\0\0\0\012", 4}, {(const uint8_t *)"\0\0\0\013", 4}},
		{FRAMING_CBOR, {(const uint8_t *)"\x4A", 1}, {(const uint8_t *)"\x4B", 1}},
		{FRAMING_CBOR, {(const uint8_t *)"\x59\0\x0A", 3}, {(const uint8_t *)"\x59\0\x0B", 3}},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		struct record_reader *reader = record_reader_new(rows[i].framing, 10);
		struct list_of list = {.count = 0};

		feed(reader, rows[i].fits);
		feed(reader, TEXT("0123456789"));
		feed(reader, rows[i].exceeds);
		assert_int_equal(drain(reader, &list), ERROR_FRAME_TOO_LARGE);
		assert_int_equal(list.count, 1);
		record_reader_free(reader);
		list_fini(&list);
	}
}

static void test_record_max_json(void **state)
{
	struct record_reader *reader = record_reader_new(FRAMING_JSON, 4);
	struct list_of list = {.count = 0};

	(void)state;
	/* Escapes count as what they stand for. */
	feed(reader, TEXT("{\"data\":\"\\u0001\\u0001\\u0001\\u0001\"}\n{\"data_b64\":\"YWJjZGU=\"}\n"));
	assert_int_equal(drain(reader, &list), ERROR_FRAME_TOO_LARGE);
	assert_int_equal(list.count, 1);
	record_reader_free(reader);
	list_fini(&list);
}

/* raw makes no record larger than asked for, and takes a chunk as it came. */
static void test_raw_chunks(void **state)
{
	struct record_reader *reader = record_reader_new(FRAMING_RAW, 1000);
	struct list_of list = {.count = 0};
	size_t room;

	(void)state;
	(void)record_reader_space(reader, &room);
	assert_int_equal(room, 1000);
	feed(reader, TEXT("abc"));
	assert_int_equal(drain(reader, &list), OK);
	feed(reader, TEXT("d"));
	assert_int_equal(drain(reader, &list), OK);
	assert_int_equal(list.count, 2);
	assert_true(bytes_equal(list_get(&list, 0), TEXT("abc")));
	record_reader_free(reader);
	list_fini(&list);
}

/* A batch is as large as what is here: thousands of small ones may be under way at once. */
static void test_batches_are_small(void **state)
{
	static const enum framing kinds[] = {FRAMING_LINES, FRAMING_RAW};

	(void)state;
	for (size_t k = 0; k < 2; k++) {
		struct record_reader *reader = record_reader_new(kinds[k], LARGE);
		struct blob *batch;
		uint64_t count;

		feed(reader, TEXT("hello\n"));
		assert_int_equal(record_reader_batch(reader, &batch, &count), OK);
		assert_non_null(batch);
		assert_true(batch->capacity < 200);
		blob_drop(batch);
		record_reader_free(reader);
	}
}

/* A read of many lines becomes batches of about 64 KiB, none of them much larger. */
static void test_batches_are_full(void **state)
{
	struct record_reader *reader = record_reader_new(FRAMING_LINES, LARGE);
	uint64_t records = 0;
	size_t room, fed;

	(void)state;
	memset(record_reader_space(reader, &room), '\n', 100000);
	fed = 100000;
	record_reader_filled(reader, fed);
	for (int batches = 0; batches < 2; batches++) {
		struct blob *batch;
		uint64_t count;

		assert_int_equal(record_reader_batch(reader, &batch, &count), OK);
		assert_non_null(batch);
		assert_true(blob_size(batch) <= 72 * 1024);
		records += count;
		blob_drop(batch);
	}
	assert_int_equal(records, fed);
	record_reader_free(reader);
}

/* The same for json, whose input has left the reader's array when its records are found. */
static void test_json_shares_batches(void **state)
{
	static const char line[] = "{\"data\":\"hello\"}\n";
	struct record_reader *reader = record_reader_new(FRAMING_JSON, LARGE);
	struct blob *batch;
	uint64_t count;
	size_t room;
	uint8_t *space = record_reader_space(reader, &room);

	(void)state;
	for (int i = 0; i < 1000; i++)
		memcpy(space + (size_t)i * (sizeof line - 1), line, sizeof line - 1);
	record_reader_filled(reader, 1000 * (sizeof line - 1));
	assert_int_equal(record_reader_batch(reader, &batch, &count), OK);
	assert_int_equal(count, 1000);
	blob_drop(batch);
	feed(reader, TEXT(line));
	assert_int_equal(record_reader_batch(reader, &batch, &count), OK);
	assert_int_equal(count, 1);
	assert_true(batch->capacity < 200);
	blob_drop(batch);
	record_reader_free(reader);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_mistakes),
		cmocka_unit_test(test_deep_nesting),
		cmocka_unit_test(test_every_printed_object_is_read),
		cmocka_unit_test(test_record_max),
		cmocka_unit_test(test_record_max_sized),
		cmocka_unit_test(test_record_max_json),
		cmocka_unit_test(test_raw_chunks),
		cmocka_unit_test(test_batches_are_small),
		cmocka_unit_test(test_batches_are_full),
		cmocka_unit_test(test_json_shares_batches),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
