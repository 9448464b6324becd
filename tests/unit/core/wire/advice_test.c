/* An advised command keeps each name as one word, whatever the name contains. */
#include "core/wire/advice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "core/wire/limits.h"

static void plain_words_stay_as_they_are(void **state)
{
	(void)state;
	assert_string_equal(ADVICE("mosaik status"), "'mosaik status'");
	assert_string_equal(ADVICE("mosaik %s edit %s --on %s", "map", "eu/caf\xC3\xA9", "zone=a"),
		"'mosaik map edit eu/caf\xC3\xA9 --on zone=a'");
}

static void the_shell_interprets_no_argument(void **state)
{
	(void)state;
	assert_string_equal(ADVICE("rm %s", "a b;$(c)'!*"), "'rm a\\ b\\;\\$\\(c\\)\\'\\!\\*'");
	assert_string_equal(ADVICE("rm %s", ""), "'rm \"\"'");
	assert_string_equal(ADVICE("rm %s", "a\nb"), "'rm NAME'");
}

static void an_operand_is_never_read_as_an_option(void **state)
{
	(void)state;
	assert_string_equal(ADVICE("mosaik map destroy %s --force", "-x"), "'mosaik map destroy --force -- -x'");
	assert_string_equal(ADVICE("mosaik map edit %s --on %s", "a", "-x"), "'mosaik map edit a --on -x'");
	assert_string_equal(ADVICE("mosaik pqueue del %s KEY", "-x"), "'mosaik pqueue del -- -x KEY'");
	assert_string_equal(ADVICE("retry %s %s --now --id %s", "-s", "g", "1"), "'retry --now --id 1 -- -s g'");
	assert_string_equal(ADVICE("retry %s %s --now", "s", "-g"), "'retry s --now -- -g'");
}

static void a_command_is_never_cut_off(void **state)
{
	char name[ENTRY_NAME_MAX + 1] = "";

	(void)state;
	memset(name, '$', ENTRY_NAME_MAX);
	const char *text = ADVICE("rm %s %s --force", name, name);

	assert_int_equal(strlen(text), 2 * ENTRY_NAME_MAX + strlen("'rm  NAME --force'"));
	assert_non_null(strstr(text, "\\$ NAME --force'"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(plain_words_stay_as_they_are),
		cmocka_unit_test(the_shell_interprets_no_argument),
		cmocka_unit_test(an_operand_is_never_read_as_an_option),
		cmocka_unit_test(a_command_is_never_cut_off),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
