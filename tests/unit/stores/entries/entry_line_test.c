/* entry_line_test.c - the lines that a store refuses to read or to list. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/text.h"
#include "stores/entries/entry_line.h"
#include "stores/entries/entry_members.h"

#define TEXT(literal) bytes_of(literal, sizeof(literal) - 1)

static enum line_flaw flaw_of_key(enum collection_kind kind, enum type type, const char *line)
{
	const struct collection_shape store = {.kind = kind, .type = {[PART_KEY] = type}};

	return entry_line_check(&store, LINE_OF_KEY, bytes_of_text(line));
}

static void no_line_has_a_nul(void **state)
{
	const struct collection_shape store = {.kind = COLLECTION_SET};

	(void)state;
	assert_int_equal(entry_line_check(&store, LINE_OF_KEY, TEXT("a\0b\0")), LINE_HAS_NUL);
	assert_int_equal(entry_line_check(&store, LINE_OF_ENTRY, TEXT("a\0")), LINE_HAS_NUL);
	assert_int_equal(entry_line_check(&store, LINE_OF_ENTRY, TEXT("")), LINE_IS_CLEAR);
}

static void a_key_does_not_have_the_form_of_an_entry(void **state)
{
	(void)state;
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_STR, "a\t1"), LINE_IS_ENTRY);
	assert_int_equal(flaw_of_key(COLLECTION_SET, TYPE_STR, "a\t1"), LINE_IS_CLEAR);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_BYTES, "{\"key_b64\":\"/w==\"}"), LINE_IS_ENTRY);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_BYTES, "{\"key\":\"a\",\"other\":1}"), LINE_IS_CLEAR);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_STR, "{\"value\":1}"), LINE_IS_ENTRY);
	assert_int_equal(flaw_of_key(COLLECTION_SET, TYPE_STR, "{\"index\":0,\"value\":1}"), LINE_IS_CLEAR);
	assert_int_equal(flaw_of_key(COLLECTION_SET, TYPE_STR, "{\"unit\":0,\"value\":1}"), LINE_IS_CLEAR);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_STR, "{\"id\":1}"), LINE_IS_CLEAR);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_STR, "{\"key\":"), LINE_IS_CLEAR);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_JSON, "{\"key\":[1]}"), LINE_IS_ENTRY);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_JSON, "{\"key\":1,\"value\":2,\"revision\":3}"), LINE_IS_ENTRY);
	assert_int_equal(flaw_of_key(COLLECTION_MAP, TYPE_JSON, "{\"key\":1,\"bucket\":2}"), LINE_IS_CLEAR);
}

static void a_line_of_dump_is_text_only_on_request(void **state)
{
	const struct collection_shape store = {.kind = COLLECTION_SET};
	const struct bytes line = TEXT("{\"key\":1,\"mosaik\":{}}");

	(void)state;
	assert_int_equal(entry_line_check(&store, LINE_OF_KEY, line), LINE_IS_ENTRY);
	assert_int_equal(entry_line_check(&store, LINE_OF_ENTRY, line), LINE_IS_ENTRY);
	assert_int_equal(entry_line_check(&store, LINE_OF_DECLARED_ENTRY, line), LINE_IS_CLEAR);
}

static void a_list_refuses_only_an_entry_of_its_own_store(void **state)
{
	static const struct {
		const char *text;
		bool is_dump;
	} rows[] = {{"{\"value\":1,\"mosaik\":{}}", true}, {" { \"mosaik\": {}, \"value\": 1 } ", true},
		{"[{\"value\":1,\"mosaik\":{}}]", true}, {"{\"value\":1,\"mosaik\":{}}{}", true},
		{"{\"key\":1,\"mosaik\":{}}", false}, {"{\"value\":1}", false}, {"{\"value\":1,\"mosaik\":null}", false},
		{"{\"mosaik\":{}}", false}, {"{\"value\":{\"mosaik\":{}}}", false},
		{"{\"value\":1,\"mosaik\":{},\"own\":2}", false}, {"{\"value\":x,\"mosaik\":{}}", false},
		{"{\"value\":1,\"mosaik\":{}} done", false}, {"[12:00] unit \"mosaik\" started", false},
		{"{main} \"mosaik\"", false}};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct bytes text = bytes_of_text(rows[i].text);

		assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_STR, text, '\n') == LINE_IS_ENTRY,
			rows[i].is_dump);
		assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_STR, text, '\0'), LINE_IS_CLEAR);
		assert_int_equal(entry_line_check_listed(COLLECTION_MAP, TYPE_STR, text, '\n'), LINE_IS_CLEAR);
	}
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_JSON, TEXT("{\"mosaik\":{},\"value\":1}"), '\n'),
		LINE_IS_ENTRY);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_JSON, TEXT("[{\"mosaik\":{},\"value\":1}]"), '\n'),
		LINE_IS_CLEAR);
}

static void only_sorted_lines_may_be_the_list_of_a_set(void **state)
{
	(void)state;
	assert_true(entry_line_may_be_listed(COLLECTION_SET, TEXT("[\"a\"]\n")));
	assert_true(entry_line_may_be_listed(COLLECTION_SET, TEXT("[\"a\"\n]\n")));
	assert_false(entry_line_may_be_listed(COLLECTION_SET, TEXT("[\n\"a\"\n]\n")));
	assert_true(entry_line_may_be_listed(COLLECTION_VEC, TEXT("[\n\"a\"\n]\n")));
}

static void a_listed_field_is_read_back_whole(void **state)
{
	(void)state;
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_STR, TEXT("a\nb"), '\n'), LINE_HAS_BREAK);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_BYTES, TEXT("a\r"), '\n'), LINE_HAS_BREAK);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_STR, TEXT(TEXT_BOM "a"), '\n'), LINE_HAS_MARK);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_BYTES, TEXT("\xFF"), '\n'), LINE_IS_CLEAR);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_BYTES, TEXT("a\nb"), '\0'), LINE_IS_CLEAR);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_BYTES, TEXT("a\0b"), '\0'), LINE_HAS_NUL);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_U64, TEXT("\0\0\0\0\0\0\0\n"), '\0'), LINE_IS_CLEAR);
	assert_int_equal(entry_line_check_listed(COLLECTION_VEC, TYPE_U64, TEXT("\0\0\0\0\0\0\0\n"), '\n'), LINE_IS_CLEAR);
}

static void a_store_drops_no_member(void **state)
{
	struct entry_members members;

	(void)state;
	entry_members_find(TEXT("{\"key\":\"a\",\"revision\":3,\"value\":1}"), &members);
	assert_null(entry_members_dropped(COLLECTION_MAP, &members).data);
	assert_true(text_is(entry_members_dropped(COLLECTION_VEC, &members), "key"));
	entry_members_find(TEXT("{\"key\":\"a\",\"op\":\"remove\",\"ttl\":3}"), &members);
	assert_true(text_is(entry_members_dropped(COLLECTION_SET, &members), "ttl"));
	assert_string_equal(entry_members_required_op(COLLECTION_SET, &members), "put");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_line_has_a_nul),
		cmocka_unit_test(a_key_does_not_have_the_form_of_an_entry),
		cmocka_unit_test(a_line_of_dump_is_text_only_on_request),
		cmocka_unit_test(a_list_refuses_only_an_entry_of_its_own_store),
		cmocka_unit_test(only_sorted_lines_may_be_the_list_of_a_set),
		cmocka_unit_test(a_listed_field_is_read_back_whole),
		cmocka_unit_test(a_store_drops_no_member),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
