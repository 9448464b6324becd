/*
 * tag_list_test.c - tag files as editors save them, and the limits of a node.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "program/options/tag_list.h"
#include "node/node.h"

#define LITERAL(text) bytes_of(text, sizeof(text) - 1)

/* Returns the number of tags. problem: the start of the expected one; NULL: none. */
static int parse(struct bytes text, const char *problem)
{
	char found[TAG_LIST_PROBLEM_SIZE] = "";
	struct word_list tags = {0};

	assert_int_equal(tag_list_parse(text, &tags, found), !problem);
	if (problem)
		assert_memory_equal(found, problem, strlen(problem));
	int count = tags.count;

	words_fini(&tags);
	return count;
}

static void every_form_has_the_same_tags(void **unused)
{
	const struct bytes forms[] = {
		LITERAL("a\nb=1\n"),
		LITERAL("a\nb=1"),
		LITERAL("a\rb=1"),
		LITERAL("a  # why\n #\nb=1\t#c # d\n"),
		LITERAL("\u00a0 a\u00a0\n\u00a0\nb=1\u00a0# why\n"),
		LITERAL("\xEF\xBB\xBF# comment\r\n\r\n  a\t\r\nb=1 \r\n"),
		LITERAL("a\n\xEF\xBB\xBF\x62=1\n"),
		LITERAL("\xFF\xFE\x61\0\r\0\n\0b\0=\0\x31\0"),
	};
	char problem[TAG_LIST_PROBLEM_SIZE];

	(void)unused;
	for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
		struct word_list tags = {0};

		assert_true(tag_list_parse(forms[i], &tags, problem));
		assert_int_equal(tags.count, 2);
		assert_string_equal(tags.word[0], "a");
		assert_string_equal(tags.word[1], "b=1");
		words_fini(&tags);
	}
	assert_int_equal(parse(LITERAL(""), NULL), 0);
	assert_int_equal(parse(LITERAL("\xEF\xBB\xBF"), NULL), 0);
	assert_int_equal(parse(LITERAL("\xFF\xFE"), NULL), 0);
}

static void blanks_and_number_signs_inside_a_tag_stay(void **unused)
{
	char problem[TAG_LIST_PROBLEM_SIZE];
	struct word_list tags = {0};

	(void)unused;
	assert_true(tag_list_parse(LITERAL("colour=#fff # white\nrack 7\u00a0b\nvoil\u00e0\n"), &tags, problem));
	assert_int_equal(tags.count, 3);
	assert_string_equal(tags.word[0], "colour=#fff");
	assert_string_equal(tags.word[1], "rack 7\u00a0b");
	assert_string_equal(tags.word[2], "voil\u00e0");
	words_fini(&tags);
}

static void a_problem_names_its_line(void **unused)
{
	(void)unused;
	parse(LITERAL("a\r\n\r\nb\tc\r\n"), "line 3: a tag must be UTF-8");
	parse(LITERAL("a\0\n\0"), "line 1: a tag must be UTF-8");
	parse(LITERAL("a\n\ncaf\xE9\n"), "line 3: a tag must be UTF-8");
	parse(LITERAL("a\n0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcd\n"), "line 2: 60 to 68 hex digits");
	parse(LITERAL("\xFF\xFE\x61\0\n\0web1\n"), "the text ends inside a character");
}

static void the_limits_are_those_of_a_node(void **unused)
{
	char text[2 * NODE_LISTED_MAX];

	(void)unused;
	memset(text, 'x', sizeof text);
	assert_int_equal(parse(bytes_of(text, ENTRY_NAME_MAX), NULL), 1);
	parse(bytes_of(text, ENTRY_NAME_MAX + 1), "line 1: a tag has at most");
	for (size_t i = 1; i < sizeof text; i += 2)
		text[i] = '\n';
	assert_int_equal(parse(bytes_of(text, sizeof text - 2), NULL), NODE_LISTED_MAX - 1);
	parse(bytes_of(text, sizeof text), "line 1024: a node can have");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_form_has_the_same_tags),
		cmocka_unit_test(blanks_and_number_signs_inside_a_tag_stay),
		cmocka_unit_test(a_problem_names_its_line),
		cmocka_unit_test(the_limits_are_those_of_a_node),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
