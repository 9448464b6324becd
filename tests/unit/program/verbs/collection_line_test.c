/*
 * Lines of stdin as verbs: how they are split, and what is refused.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "program/verbs/collection_line.h"

static bool take(enum collection_kind kind, const char *text, struct collection_line *line)
{
	struct line_words words = {.shape = &(struct collection_shape){.kind = kind}};
	bool taken = collection_line_read(&words, bytes_of_text(text), line);

	assert_true(taken == (words.problem[0] == '\0'));
	return taken;
}

static void refuses(enum collection_kind kind, struct bytes record)
{
	struct collection_line line;
	struct line_words words = {.shape = &(struct collection_shape){.kind = kind}};

	assert_false(collection_line_read(&words, record, &line));
	assert_string_not_equal(words.problem, "");
	collection_line_fini(&line);
}

static void refuses_text(enum collection_kind kind, const char *text)
{
	refuses(kind, bytes_of_text(text));
}

static void words_stand_between_blanks(void **unused)
{
	struct collection_line line;

	(void)unused;
	assert_true(take(COLLECTION_MAP, "  put  alice   17 ", &line));
	assert_string_equal(line.verb->row.name, "put");
	assert_int_equal(line.count, 2);
	assert_string_equal(line.operand[0], "alice");
	assert_string_equal(line.operand[1], "17");
	collection_line_fini(&line);
}

static void in_a_line_with_a_tab_blanks_belong_to_words(void **unused)
{
	struct collection_line line;

	(void)unused;
	assert_true(take(COLLECTION_MAP, "put\ttwo words\t\\ta\\nb\\\\", &line));
	assert_int_equal(line.count, 2);
	assert_string_equal(line.operand[0], "two words");
	assert_string_equal(line.operand[1], "\ta\nb\\");
	collection_line_fini(&line);
	assert_true(take(COLLECTION_MAP, "put\tempty\t", &line));
	assert_int_equal(line.count, 2);
	assert_string_equal(line.operand[1], "");
	collection_line_fini(&line);
}

static void options_are_taken_off(void **unused)
{
	struct collection_line line;

	(void)unused;
	assert_true(take(COLLECTION_MAP, "cas alice --from 17 --to 18", &line));
	assert_int_equal(line.count, 1);
	assert_string_equal(line.options.from, "17");
	assert_string_equal(line.options.to, "18");
	collection_line_fini(&line);
	assert_true(take(COLLECTION_MAP, "cas alice --absent --to 18", &line));
	assert_null(line.options.from);
	collection_line_fini(&line);
	assert_true(take(COLLECTION_PQUEUE, "take --max", &line));
	assert_true(line.options.highest);
	collection_line_fini(&line);
	/* A dash is no option as long as it is none of these. */
	assert_true(take(COLLECTION_MAP, "put -1 --x", &line));
	assert_string_equal(line.operand[1], "--x");
	collection_line_fini(&line);
}

static void what_is_no_verb_is_refused(void **unused)
{
	struct buffer many = {0};

	(void)unused;
	refuses_text(COLLECTION_MAP, "");
	refuses_text(COLLECTION_MAP, "   ");
	refuses_text(COLLECTION_MAP, "push x");
	refuses_text(COLLECTION_MAP, "put alice");
	refuses_text(COLLECTION_MAP, "put alice 17 18");
	refuses_text(COLLECTION_MAP, "cas alice");
	refuses_text(COLLECTION_MAP, "cas alice --from");
	refuses_text(COLLECTION_MAP, "put a \\");
	refuses_text(COLLECTION_MAP, "put a \\x");
	refuses(COLLECTION_MAP, bytes_of("put a b\0c", 9));
	refuses(COLLECTION_MAP, bytes_of("put a \\\0", 8));
	buffer_append(&many, bytes_of_text("get"));
	for (size_t i = 0; i < LINE_WORDS_MAX; i++)
		buffer_append(&many, bytes_of_text(" k"));
	refuses(COLLECTION_MAP, buffer_bytes(&many));
	buffer_fini(&many);
}

static void shell_quotes_and_options_of_other_verbs_are_refused(void **unused)
{
	(void)unused;
	refuses_text(COLLECTION_MAP, "del \"a\"");
	refuses_text(COLLECTION_MAP, "del b 'a'");
	refuses_text(COLLECTION_MAP, "get \u201ca\u201d");
	refuses_text(COLLECTION_MAP, "ls --prefix \"a\"");
	refuses_text(COLLECTION_VEC, "push \"two words\"");
	refuses_text(COLLECTION_MAP, "clear --prefix a");
	refuses_text(COLLECTION_VEC, "ls --prefix a");
	refuses_text(COLLECTION_VEC, "push a --max");
	refuses_text(COLLECTION_MAP, "cas a --from 1 --to 2 --delete");
	refuses_text(COLLECTION_MAP, "put a\tb");
	refuses_text(COLLECTION_MAP, "del a # old");
}

static void a_word_is_read_as_intended_or_has_a_doubt(void **unused)
{
	static const struct {
		const char *text, *last;
		unsigned doubts;
		enum type type;
		bool is_foreign;
	} cases[] = {
		{"put a \"b\"", "\"b\"", FIELD_QUOTES, TYPE_STR, false},
		{"del\t\"a\"", "\"a\"", FIELD_QUOTES, TYPE_STR, false},
		{"put \"a\" \"b\"", "\"b\"", 0, TYPE_JSON, false},
		{"put\t1\t\"b\"", "\"b\"", 0, TYPE_JSON, true},
		{"put\t1\t\"[\"\"b\"\"]\"", "[\"b\"]", 0, TYPE_JSON, true},
		{"put\ta\t\"b\tc\\n\"", "b\tc\\n", 0, TYPE_STR, true},
		{"\"del\"\t\"a\"\t\"\"", "a", 0, TYPE_STR, false},
		{"put\ta\t\"b", "\"b", FIELD_OPEN_QUOTE, TYPE_STR, true},
		{"put a dir\\new", "dir\new", FIELD_ESCAPE, TYPE_STR, true},
		{"put a \\\\host", "\\host", 0, TYPE_STR, false},
		{"put a dir\\\\new", "dir\\new", 0, TYPE_STR, false},
		{"put a #", "#", 0, TYPE_STR, false},
		{"del\ta\t", "", FIELD_PADDING | FIELD_EMPTY_KEY, TYPE_STR, false},
		{"del\ta\t", "a", 0, TYPE_STR, true},
		{"del\ta ", "a ", FIELD_BLANKS, TYPE_STR, false},
		{"\tput a it's\t", "it's", 0, TYPE_STR, false},
		{"cas\ta\t--to\t\t", "a", 0, TYPE_STR, true},
		{"del \xfc", "\xfc", FIELD_ENCODING, TYPE_BYTES, false},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct collection_shape shape = {.kind = COLLECTION_MAP, .type = {TYPE_U64, cases[i].type, cases[i].type}};
		struct line_words words = {.shape = &shape, .is_foreign = cases[i].is_foreign};
		struct collection_line line;

		assert_true(collection_line_read(&words, bytes_of_text(cases[i].text), &line));
		assert_string_equal(line.operand[line.count - 1], cases[i].last);
		assert_int_equal(words.doubts, cases[i].doubts);
		collection_line_fini(&line);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(words_stand_between_blanks),
		cmocka_unit_test(in_a_line_with_a_tab_blanks_belong_to_words),
		cmocka_unit_test(options_are_taken_off),
		cmocka_unit_test(what_is_no_verb_is_refused),
		cmocka_unit_test(shell_quotes_and_options_of_other_verbs_are_refused),
		cmocka_unit_test(a_word_is_read_as_intended_or_has_a_doubt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
