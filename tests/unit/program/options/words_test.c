/*
 * words_test.c - splitting the value of --serve and the file of --config into words.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "program/options/words.h"

static void expect(const struct word_list *words, const char *joined)
{
	char all[512] = "";

	for (int i = 1; i < words->count; i++)
		snprintf(all + strlen(all), sizeof all - strlen(all), "%s|", words->word[i]);
	assert_string_equal(all, joined);
	assert_null(words->word[words->count]);
}

static void lines_are_split_as_a_shell_does(void **state)
{
	static const struct {
		const char *line, *joined;
		bool is_closed;
	} cases[] = {
		{"map conf -T str:json", "map|conf|-T|str:json|", true},
		{"  map\tconf \r\n", "map|conf|", true},
		{"", "", true},
		{"map 'my conf' \"it's\" a\\ b ''", "map|my conf|it's|a b||", true},
		{"map 'a\\b' \"a\\\"b\" \\", "map|a\\b|a\"b|\\|", true},
		{"map 'conf", "map|conf|", false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct word_list words;

		words_begin(&words, "program");
		assert_int_equal(words_split(&words, cases[i].line), cases[i].is_closed);
		expect(&words, cases[i].joined);
		words_fini(&words);
	}
}

static void a_file_has_an_option_a_line(void **state)
{
	static const struct {
		const char *text, *joined;
		unsigned wrong;
	} cases[] = {
		{"\xEF\xBB\xBFnetwork abc\r\n\r\n# comment\r\nserve map conf -T str:json  \r\nno-local",
			"--network=abc|--serve=map conf -T str:json|--no-local|", 0},
		{"--bind = *:6677\npeer=a:1\n", "--bind=*:6677|--peer=a:1|", 0},
		{"bind *:6677\nnetwork: abc\n", "--bind=*:6677|", 2},
		{"# old Mac\rname a\rno-local", "--name=a|--no-local|", 0},
		{"name a\r\r\n\xEF\xBB\xBFtag b\n?", "--name=a|--tag=b|", 3},
		{"-n abc\n", "", 1},
		{"Network abc\n", "", 1},
		{"\n\n= x", "", 3},
		{"", "", 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct word_list words;

		words_begin(&words, "program");
		assert_int_equal(words_of_file(&words, bytes_of_text(cases[i].text)), cases[i].wrong);
		expect(&words, cases[i].joined);
		words_fini(&words);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lines_are_split_as_a_shell_does),
		cmocka_unit_test(a_file_has_an_option_a_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
