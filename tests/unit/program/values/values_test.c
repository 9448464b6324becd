/*
 * values_test.c - typed values as texts, fields, members and entries; what is written reads back.
 */
#include "program/values/values.h"
#include "program/values/values_line.h"

#include "core/base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct bytes T(const char *text)
{
	return bytes_of_text(text);
}

static void assert_bytes(struct bytes have, const char *want)
{
	if (!bytes_equal(have, T(want)))
		print_error("have '%.*s', want '%s'\n", (int)have.size, (const char *)have.data, want);
	assert_true(bytes_equal(have, T(want)));
}

static void assert_json(const char *text, const char *want)
{
	struct buffer out = {0};

	assert_int_equal(values_parse(TYPE_JSON, T(text), &out), OK);
	assert_bytes(buffer_bytes(&out), want);
	buffer_fini(&out);
}

static void json_is_made_canonical(void **state)
{
	static const char *const wrong[] = {"", " ", "{", "nul", "{\"a\":1,\"a\":2}", "1 2", "\xFF"};
	struct buffer out = {0};

	(void)state;
	assert_json(" { \"b\" : [1, 2.5 ,null],\n \"a\":{\"y\":true,\"x\":\"\\u00e9\"} } ",
		"{\"a\":{\"x\":\"\xC3\xA9\",\"y\":true},\"b\":[1,2.5,null]}");
	assert_json("17", "17");
	assert_json("19.99", "19.99");
	assert_json("123456789012345678901234", "123456789012345678901234");
	assert_json("\"text\"", "\"text\"");
	assert_json("null", "null");
	assert_json("\"\\u0000\"", "\"\\u0000\"");
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(values_parse(TYPE_JSON, T(wrong[i]), &out), ERROR_BAD_TEXT);
	assert_int_equal(out.size, 0);
	assert_int_equal(values_parse(TYPE_U64, T("12"), &out), OK);
	assert_int_equal(out.size, 8);
	assert_int_equal(values_parse(TYPE_U64, T("x"), &out), ERROR_BAD_TEXT);
	assert_int_equal(out.size, 8);
	buffer_fini(&out);
}

static void fields_keep_to_their_line_and_column(void **state)
{
	struct buffer out = {0};

	(void)state;
	values_field(TYPE_BYTES, bytes_of("a\tb\\c\nd\re\0f\xFF", 12), &out);
	assert_bytes(buffer_bytes(&out), "a\\tb\\\\c\\nd\\re\\0f\xFF");
	buffer_fini(&out);
}

static void assert_member(enum type type, const char *text, const char *want)
{
	struct buffer stored = {0}, out = {0};

	assert_int_equal(values_parse(type, T(text), &stored), OK);
	values_member("v", type, buffer_bytes(&stored), &out);
	assert_bytes(buffer_bytes(&out), want);
	buffer_fini(&stored);
	buffer_fini(&out);
}

static void members_of_every_type(void **state)
{
	(void)state;
	assert_member(TYPE_STR, "a\"b\n", "\"v\":\"a\\\"b\\n\"");
	assert_member(TYPE_BYTES, "text", "\"v\":\"text\"");
	assert_member(TYPE_BYTES, "\xFF\xFE", "\"v_b64\":\"//4=\"");
	assert_member(TYPE_U64, "9007199254740992", "\"v\":9007199254740992");
	assert_member(TYPE_U64, "9007199254740993", "\"v\":\"9007199254740993\"");
	assert_member(TYPE_I64, "-5", "\"v\":-5");
	assert_member(TYPE_I64, "-9007199254740993", "\"v\":\"-9007199254740993\"");
	assert_member(TYPE_F64, "0.5", "\"v\":0.5");
	assert_member(TYPE_F64, "-inf", "\"v\":\"-inf\"");
	assert_member(TYPE_BOOL, "true", "\"v\":true");
	assert_member(TYPE_JSON, "{\"a\": 1}", "\"v\":{\"a\":1}");
}

static struct collection_shape queue(enum type priority, enum type key, enum type value)
{
	return (struct collection_shape){.kind = COLLECTION_PQUEUE, .type = {priority, key, value}};
}

static void release(struct buffer part[PARTS])
{
	for (size_t i = 0; i < PARTS; i++)
		buffer_fini(&part[i]);
}

static enum error read_line(const struct collection_shape *shape, const char *line)
{
	char problem[VALUES_PROBLEM_SIZE];
	struct buffer part[PARTS] = {{0}};
	enum error status = values_read_entry(shape, T(line), part, problem);

	release(part);
	return status;
}

static void entries_that_are_none_are_refused(void **state)
{
	struct collection_shape map = {.kind = COLLECTION_MAP, .type = {[PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_U64}};
	struct collection_shape flags = {.kind = COLLECTION_VEC, .type = {[PART_VALUE] = TYPE_BOOL}};

	(void)state;
	assert_int_equal(read_line(&map, "{\"key\":\"a\",\"value\":1,\"version\":7}"), OK);
	assert_int_equal(read_line(&map, "{\"key\":\"a\",\"value\":\"18446744073709551615\"}"), OK);
	assert_int_equal(read_line(&map, ""), ERROR_MALFORMED);
	assert_int_equal(read_line(&map, "[]"), ERROR_MALFORMED);
	assert_int_equal(read_line(&map, "{\"key\":\"a\"}"), ERROR_MALFORMED);
	assert_int_equal(read_line(&map, "{\"key\":\"a\",\"value\":1,\"value_b64\":\"\"}"), ERROR_MALFORMED);
	assert_int_equal(read_line(&map, "{\"key\":\"a\",\"value\":1} x"), ERROR_MALFORMED);
	assert_int_equal(read_line(&map, "{\"key\":\"a\",\"value\":-1}"), ERROR_BAD_TEXT);
	assert_int_equal(read_line(&map, "{\"key\":\"a\",\"value\":1.5}"), ERROR_BAD_TEXT);
	assert_int_equal(read_line(&map, "{\"key\":7,\"value\":1}"), ERROR_BAD_TEXT);
	assert_int_equal(read_line(&map, "{\"key_b64\":\"YQ==\",\"value\":1}"), ERROR_BAD_TEXT);
	assert_int_equal(read_line(&flags, "{\"value\":true}"), OK);
	assert_int_equal(read_line(&flags, "{\"value\":\"true\"}"), ERROR_BAD_TEXT);
	assert_int_equal(read_line(&flags, "{\"value\":1}"), ERROR_BAD_TEXT);
}

/* A value of the type, from everything that it can be. */
static void random_value(struct rng *rng, enum part part, enum type type, struct buffer *out)
{
	static const char *const documents[] = {"null", "[]", "{\"a\":[1,{\"b\":\"\\u0000\\n\"}]}", "-1.5e-7", "\"\\\\\"", "0"};
	uint8_t stored[TYPE_NUMBER_SIZE];

	buffer_clear(out);
	if (type == TYPE_JSON) {
		assert_int_equal(values_parse_part(part, type, T(documents[rng_below(rng, 6)]), out), OK);
		return;
	}
	do {
		size_t size = type_size(type) > 0 ? type_size(type) : (size_t)rng_below(rng, 7);

		type_put_u64(rng_next(rng) >> (rng_below(rng, 3) * 24), stored);
		if (type == TYPE_BOOL)
			stored[0] &= 1;
		buffer_clear(out);
		buffer_append(out, bytes_of(stored, size));
	} while (!type_holds(type, buffer_bytes(out)));
}

static void entries_read_back_as_they_were(void **state)
{
	struct buffer part[PARTS] = {{0}}, again[PARTS] = {{0}}, line = {0};
	char problem[VALUES_PROBLEM_SIZE];
	struct rng rng;

	(void)state;
	rng_init(&rng, 7);
	for (unsigned i = 0; i < 3000; i++) {
		struct collection_shape shape = queue((enum type)(i % TYPES), (enum type)(i / TYPES % TYPES),
			(enum type)(i / TYPES / TYPES % TYPES));
		struct bytes written[PARTS];

		for (size_t p = 0; p < PARTS; p++) {
			random_value(&rng, (enum part)p, shape.type[p], &part[p]);
			written[p] = buffer_bytes(&part[p]);
		}
		buffer_clear(&line);
		values_entry_open(&shape, written, &line);
		buffer_append(&line, bytes_of_text("}"));
		assert_true(bytes_are_utf8(buffer_bytes(&line)));
		assert_null(memchr(line.data, '\n', line.size));
		assert_int_equal(values_read_entry(&shape, buffer_bytes(&line), again, problem), OK);
		for (size_t p = 0; p < PARTS; p++)
			assert_true(bytes_equal(buffer_bytes(&again[p]), written[p]));
	}
	release(part);
	release(again);
	buffer_fini(&line);
}

/* The same line with a blank in front goes another way, through a JSON parser: both ways say the same. */
static void assert_both_ways(const struct collection_shape *shape, const char *line, bool is_simple)
{
	struct buffer fast[PARTS] = {{0}}, slow[PARTS] = {{0}}, blank = {0};
	char problem[VALUES_PROBLEM_SIZE];
	enum error status;

	buffer_append(&blank, bytes_of_text(" "));
	buffer_append(&blank, bytes_of_text(line));
	assert_int_equal(values_line_read(shape, bytes_of_text(line), fast), is_simple);
	assert_false(values_line_read(shape, buffer_bytes(&blank), slow));
	status = values_read_entry(shape, buffer_bytes(&blank), slow, problem);
	assert_int_equal(values_read_entry(shape, bytes_of_text(line), fast, problem), status);
	for (unsigned i = 0; i < PARTS && status == OK; i++)
		assert_true(bytes_equal(buffer_bytes(&fast[i]), buffer_bytes(&slow[i])));
	release(fast);
	release(slow);
	buffer_fini(&blank);
}

static void simple_lines_are_read_as_all_others(void **state)
{
	static const struct {
		const char *line;
		bool is_simple;
	} lines[] = {
		{"{\"key\":\"a\",\"value\":17}", true},
		{"{\"key\":\"\",\"value\":0}", true},
		{"{\"key\":\"a\",\"value\":1,\"mosaik\":{}}", true},
		{"{\"key\":\"\xc3\xa4\",\"value\":999999999999999}", true},
		{"{\"key\":\"\xc3\",\"value\":1}", false},
		{"{\"key\":\"a\tb\",\"value\":1}", false},
		{"{\"key\":\"a\\u0041\",\"value\":1}", false},
		{"{\"key\":\"a\\\"\",\"value\":1}", false},
		{"{\"key\":\"a\",\"value\":017}", false},
		{"{\"key\":\"a\",\"value\":-1}", false},
		{"{\"key\":\"a\",\"value\":1.5}", false},
		{"{\"key\":\"a\",\"value\":1e3}", false},
		{"{\"key\":\"a\",\"value\":9999999999999999}", false},
		{"{\"key\":\"a\",\"value\":\"18446744073709551615\"}", false},
		{"{\"value\":1,\"key\":\"a\"}", false},
		{"{\"key\":\"a\",\"value\":1,\"more\":2}", false},
		{"{\"key\":\"a\",\"value\":1,\"value\":2}", false},
		{"{\"key\":\"a\",\"value\":1", false},
		{"{\"key\":\"a\",\"value\":", false},
		{"{\"key\":\"a", false},
		{"{\"key\":", false},
		{"{", false},
		{"", false},
	};
	struct collection_shape shape = {.kind = COLLECTION_MAP};

	(void)state;
	assert_int_equal(collection_types_from_text(bytes_of_text("str:u64"), &shape), OK);
	for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
		assert_both_ways(&shape, lines[i].line, lines[i].is_simple);
}

static void refusals_name_their_cause(void **state)
{
	static const struct {
		const char *line, *problem;
	} rows[] = {
		{"{\"key\":\"a\"}", "it has no member \"value\""},
		{"{\"key\":\"a\",\"value\":1,\"value_b64\":\"\"}", "it has two members for \"value\""},
		{"{\"key\":\"a\",\"value\":-1}", "the value -1 is not of type u64"},
		{"{\"key\":7,\"value\":1}", "the key 7 is not of type str"},
		{"{\"key_b64\":\"YQ==\",\"value\":1}", "the key \"YQ==\" is not of type str, the only type that accepts base64"},
		{"{\"key\":\"a\",\"value\":1} x", "it is not a JSON object: unexpected text follows the JSON value"},
		{"[]", "it is not a JSON object"},
	};
	struct collection_shape map = {.kind = COLLECTION_MAP, .type = {[PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_U64}};
	struct buffer part[PARTS] = {{0}};
	char problem[VALUES_PROBLEM_SIZE];

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		assert_int_not_equal(values_read_entry(&map, T(rows[i].line), part, problem), OK);
		assert_string_equal(problem, rows[i].problem);
	}
	release(part);
}

static void texts_are_quoted_for_people(void **state)
{
	char shown[VALUES_SHOWN_SIZE], long_text[300];

	(void)state;
	values_quote(bytes_of("a\r\n\t\0\x1b\xC3\xA4\xFF\x7f", 10), shown);
	assert_string_equal(shown, "a\\r\\n\\t\\0\\x1b\xC3\xA4\\xff\\x7f");
	memset(long_text, 'x', sizeof long_text);
	values_quote(bytes_of(long_text, sizeof long_text), shown);
	assert_string_equal(shown + strlen(shown) - 4, "x...");
}

/* The parts of a line of a map, with | between them, or why it is none. */
static void assert_columns(const char *types, enum values_quotes quotes, const char *line, const char *want)
{
	struct collection_shape shape = {.kind = COLLECTION_MAP};
	struct buffer part[PARTS] = {{0}}, out = {0};
	char problem[VALUES_PROBLEM_SIZE];

	assert_int_equal(collection_types_from_text(T(types), &shape), OK);
	if (values_read_columns(&shape, quotes, T(line), part, problem) == OK) {
		type_print(shape.type[PART_KEY], buffer_bytes(&part[PART_KEY]), &out);
		buffer_append(&out, T("|"));
		type_print(shape.type[PART_VALUE], buffer_bytes(&part[PART_VALUE]), &out);
	} else {
		buffer_append(&out, T(problem));
	}
	assert_bytes(buffer_bytes(&out), want);
	buffer_fini(&out);
	release(part);
}

static void columns_of_our_own(void **state)
{
	const enum values_quotes stay = VALUES_QUOTES_STAY;

	(void)state;
	assert_columns("str:str", stay, "a\\tb\tc d", "a\tb|c d");
	assert_columns("str:str", stay, "\"a\"\t\"b\"\"c\"", "\"a\"|\"b\"\"c\"");
	assert_columns("str:str", stay, "a\t", "a|");
	assert_columns("str:str", stay, "a\tb\t\t", "a|b");
	assert_columns("str:u64", stay, " a\t 17 ", " a|17");
	assert_columns("str:json", stay, "a\t{\"b\": 1.50}", "a|{\"b\":1.50}");
	assert_columns("json:json", stay, "1.50\t1.50", "1.5|1.50");
	assert_columns("str:str", stay, "a", "it has 1 TAB-separated column, not 2");
	assert_columns("str:str", stay, "a\tb\tc", "it has 3 TAB-separated columns, not 2");
	assert_columns("str:u64", stay, "a\t17x\r", "the value '17x\\r' is not of type u64");
	assert_columns("str:str", stay, "a\tC:\\Users",
		"'C:\\Users' has an invalid escape: \\\\ is a backslash, and \\t \\n \\r \\0 are TAB, LF, CR, NUL");
	assert_columns("str:json", stay, "a\t{b}", "the value '{b}' is not of type json: a member of an object has no name in quotes");
}

static void columns_of_spreadsheets(void **state)
{
	const enum values_quotes go = VALUES_QUOTES_GO;

	(void)state;
	assert_columns("str:str", go, "\"a\tb\"\t\"Hello, \"\"World\"\"\"", "a\tb|Hello, \"World\"");
	assert_columns("str:str", go, "a\t\"C:\\temp, old\"", "a|C:\\temp, old");
	assert_columns("str:str", go, "5\" disk\t\"", "5\" disk|\"");
	assert_columns("str:u64", go, "\"a\"\t\"17\"", "a|17");
	assert_columns("str:json", go, "a\t\"{\"\"b\"\": 1}\"", "a|{\"b\":1}");
	assert_columns("str:json", go, "a\t\"b\"", "a|\"b\"");
	assert_columns("str:str", go, "a\tC:\\temp", "'C:\\temp' has a backslash, which is ambiguous "
		"in a file from Windows or a spreadsheet: --separator tab reads it literally");
}

static void entry_has_the_parts_of_its_kind(void **state)
{
	struct collection_shape shape = {.kind = COLLECTION_SET, .type = {[PART_KEY] = TYPE_STR}};
	struct buffer line = {0};

	(void)state;
	values_entry_open(&shape, (struct bytes[PARTS]){[PART_KEY] = T("a")}, &line);
	buffer_append(&line, bytes_of_text("}"));
	assert_bytes(buffer_bytes(&line), "{\"key\":\"a\"}");
	buffer_fini(&line);
}

static void assert_listed(const struct collection_shape *shape, const char *name, const char *want)
{
	struct collection_shape read;
	struct buffer out = {0};
	struct bytes read_name;

	values_listed(shape, T(name), &out);
	assert_bytes(buffer_bytes(&out), want);
	assert_int_equal(values_read_listed(buffer_bytes(&out), &read, &read_name), OK);
	assert_int_equal(read.kind, shape->kind);
	assert_int_equal(read.capacity, shape->capacity);
	for (unsigned part = 0; part < PARTS; part++) {
		if (collection_has(read.kind, (enum part)part))
			assert_int_equal(read.type[part], shape->type[part]);
	}
	assert_bytes(read_name, name);
	buffer_fini(&out);
}

static void listed_names(void **state)
{
	static const char *const wrong[] = {
		"", "map", "map ", "map users", "map users str", "map users str:u64:u64", "map users str:u64 7", "users str:u64",
		"group users", "map  str:u64", "set users str:u64", "pqueue jobs 1000", "pqueue 7", "map str:u64"};
	struct collection_shape shape = queue(TYPE_U64, TYPE_STR, TYPE_BYTES), read;
	struct bytes name;

	(void)state;
	assert_listed(&shape, "jobs", "pqueue jobs u64:str:bytes");
	assert_listed(&shape, "7", "pqueue 7 u64:str:bytes");
	shape.capacity = 1000;
	assert_listed(&shape, "all the jobs", "pqueue all the jobs u64:str:bytes 1000");
	shape = (struct collection_shape){.kind = COLLECTION_MAP, .type = {[PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_U64}};
	assert_listed(&shape, "users", "map users str:u64");
	shape = (struct collection_shape){.kind = COLLECTION_ONCE, .type = {[PART_VALUE] = TYPE_JSON}};
	assert_listed(&shape, "boot", "once boot json");
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(values_read_listed(T(wrong[i]), &read, &name), ERROR_BAD_TEXT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(json_is_made_canonical),
		cmocka_unit_test(fields_keep_to_their_line_and_column),
		cmocka_unit_test(members_of_every_type),
		cmocka_unit_test(entries_that_are_none_are_refused),
		cmocka_unit_test(entries_read_back_as_they_were),
		cmocka_unit_test(simple_lines_are_read_as_all_others),
		cmocka_unit_test(refusals_name_their_cause),
		cmocka_unit_test(texts_are_quoted_for_people),
		cmocka_unit_test(columns_of_our_own),
		cmocka_unit_test(columns_of_spreadsheets),
		cmocka_unit_test(entry_has_the_parts_of_its_kind),
		cmocka_unit_test(listed_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
