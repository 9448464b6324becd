/* One object, strictly. What must be refused is a table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/wire/json.h"

/* Reads a copy of its own size, so that a sanitizer sees a byte too far. */
static bool reads(struct bytes text, struct json_object *out, uint8_t **copy)
{
	*copy = memory_copy(text.data, text.size);
	return json_read(*copy, text.size, out);
}

static bool is_object(const char *text)
{
	struct json_object object;
	uint8_t *copy;
	bool good = reads(bytes_of_text(text), &object, &copy);

	memory_free(copy);
	return good;
}

static void what_is_written_is_read(void **state)
{
	static const char text[] = " { \"a\" : \"x\\u00e9\\n\" ,\"b\":12,\"\\u0063\":[1,\"y\",{\"k\":\"y\"}, \"z\\u002F\"],\"d\":{\"d\":{}},\"e\":null}\r\n";
	struct json_object object;
	uint8_t *copy;

	(void)state;
	assert_true(reads(bytes_of_text(text), &object, &copy));
	assert_int_equal(object.count, 5);
	assert_true(json_is_text(json_find(&object, "a"), bytes_of_text("x\xC3\xA9\n")));
	assert_false(json_is_text(json_find(&object, "a"), bytes_of_text("x\xC3\xA9")));
	assert_int_equal(json_find(&object, "b")->kind, JSON_NUMBER);
	assert_true(bytes_equal(json_find(&object, "b")->text, bytes_of_text("12")));
	assert_true(json_array_has(json_find(&object, "c"), bytes_of_text("y")));
	assert_true(json_array_has(json_find(&object, "c"), bytes_of_text("z/")));
	assert_false(json_array_has(json_find(&object, "c"), bytes_of_text("k")));
	assert_false(json_array_has(json_find(&object, "c"), bytes_of_text("z")));
	assert_int_equal(json_find(&object, "d")->kind, JSON_OBJECT);
	assert_int_equal(json_find(&object, "e")->kind, JSON_LITERAL);
	assert_null(json_find(&object, "f"));
	assert_false(json_is_text(NULL, bytes_of_text("")) || json_array_has(NULL, bytes_of_text("")));
	memory_free(copy);
}

static void what_is_no_such_object_is_refused(void **state)
{
	static const char *const texts[] = {
		"", " ", "[]", "null", "1", "\"a\"", "{", "}", "{}x", "{} {}", "{,}", "{\"a\"}", "{\"a\":}", "{\"a\":1,}", "{\"a\" 1}",
		"{a:1}", "{'a':1}", "{\"a\":1 \"b\":2}", "{\"a\":01}", "{\"a\":+1}", "{\"a\":1.}", "{\"a\":.5}", "{\"a\":1e}", "{\"a\":-}",
		"{\"a\":0x1}", "{\"a\":NaN}", "{\"a\":nul}", "{\"a\":True}", "{\"a\":truex}", "{\"a\":[1,]}", "{\"a\":[1 2]}", "{\"a\":[1}", "{\"a\":{\"b\"}}",
		"{\"a\":\"x}", "{\"a\":\"\n\"}", "{\"a\":\"\\x\"}", "{\"a\":\"\\u12\"}", "{\"a\":\"\\ud800\"}", "{\"a\":\"\\udc00\"}",
		"{\"a\":\"\\ud800\\u0041\"}", "{\"a\":\"\xFF\"}", "{\"a\":\"\xED\xA0\x80\"}", "\xEF\xBB\xBF{}", "{\"a\":1/**/}",
		/* a name twice, however it is written */
		"{\"a\":1,\"a\":1}", "{\"a\":1,\"b\":2,\"\\u0061\":3}", "{\"\":1,\"\":2}",
		"{\"a\":[{\"b\":[1}]]}", "{\"a\":[[],]}", "{\"a\":{\"b\":{},2}}",
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		if (is_object(texts[i]))
			fail_msg("read: %s", texts[i]);
	assert_true(is_object("{\"a\":[[[[[[[1]]]]]]]}"));
	assert_true(is_object("{\"a\":-0.5e+7,\"b\":0,\"c\":1E2,\"\\ud83d\\ude00\":true}"));
}

static void a_nul_is_refused_and_an_escaped_one_is_a_byte(void **state)
{
	struct json_object object;
	uint8_t *copy;

	(void)state;
	assert_false(reads(bytes_of("{\"a\":\"x\0\"}", 10), &object, &copy));
	memory_free(copy);
	assert_true(reads(bytes_of_text("{\"a\":\"x\\u0000y\"}"), &object, &copy));
	assert_false(json_is_text(json_find(&object, "a"), bytes_of_text("x")));
	assert_true(json_is_text(json_find(&object, "a"), bytes_of("x\0y", 3)));
	memory_free(copy);
}

static void members_are_bounded(void **state)
{
	char text[JSON_MEMBERS_MAX * 16] = "{";
	size_t at = 1;

	(void)state;
	for (int i = 0; i < JSON_MEMBERS_MAX; i++)
		at += (size_t)snprintf(text + at, sizeof text - at, "%s\"m%d\":1", i > 0 ? "," : "", i);
	snprintf(text + at, sizeof text - at, "}");
	assert_true(is_object(text));
	snprintf(text + at, sizeof text - at, ",\"x\":1}");
	assert_false(is_object(text));
}

static void depth_is_bounded(void **state)
{
	(void)state;
	for (size_t depth = JSON_DEPTH_MAX; depth <= JSON_DEPTH_MAX + 1; depth++) {
		char text[2 * JSON_DEPTH_MAX + 16] = "{\"a\":";

		memset(text + 5, '[', depth);
		memset(text + 5 + depth, ']', depth);
		text[5 + 2 * depth] = '}';
		assert_int_equal(is_object(text), depth == JSON_DEPTH_MAX);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_written_is_read),
		cmocka_unit_test(what_is_no_such_object_is_refused),
		cmocka_unit_test(a_nul_is_refused_and_an_escaped_one_is_a_byte),
		cmocka_unit_test(members_are_bounded),
		cmocka_unit_test(depth_is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
