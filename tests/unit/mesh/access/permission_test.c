/*
 * permission_test.c - the syntax of permissions, and what each grants.
 */
#include "mesh/access/permission.h"
#include "core/base/id.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* Returns the initials of the granted verbs: r(ead), w(rite), (wor)k, s(erve). */
static const char *granted(const char *permission, const char *kind, const char *name)
{
	static char initials[5];
	size_t count = 0;

	for (enum access_verb verb = ACCESS_READ; verb <= ACCESS_SERVE; verb++)
		if (permission_grants(bytes_of_text(permission), verb, &(struct access_target){kind, name}))
			initials[count++] = "rwks"[verb];
	initials[count] = '\0';
	return initials;
}

static void verbs_include_what_the_manual_says(void **state)
{
	(void)state;
	assert_string_equal(granted("read:stream/a", "stream", "a"), "r");
	assert_string_equal(granted("write:stream/a", "stream", "a"), "w");
	assert_string_equal(granted("work:stream/a", "stream", "a"), "rk");
	assert_string_equal(granted("read:map/a", "map", "a"), "r");
	assert_string_equal(granted("write:map/a", "map", "a"), "rw");
	assert_string_equal(granted("serve:map/a", "map", "a"), "rws");
	assert_string_equal(granted("serve:locks/all", "locks", "all"), "rws");
	assert_string_equal(granted("all", "group", "a"), "rwks");
}

static void any_kind_keeps_the_meaning_of_the_verb(void **state)
{
	(void)state;
	assert_string_equal(granted("read:*/*", "pqueue", "a"), "r");
	assert_string_equal(granted("write:*/*", "stream", "a"), "w");
	assert_null(strpbrk(granted("serve:*/*", "stream", "a"), "rwk"));
	assert_null(strpbrk(granted("work:*/*", "map", "a"), "rws"));
}

static void kinds_and_names_must_match(void **state)
{
	(void)state;
	assert_string_equal(granted("read:map/conf", "set", "conf"), "");
	assert_string_equal(granted("read:map/conf", "map", "conf2"), "");
	assert_string_equal(granted("read:map/conf", "map", "Conf"), "");
	assert_string_equal(granted("read:map/web/*", "map", "web/a"), "r");
	assert_string_equal(granted("read:map/web/*", "map", "web/"), "r");
	assert_string_equal(granted("read:map/web/*", "map", "web"), "");
	assert_string_equal(granted("read:map/a:b", "map", "a:b"), "r");
	assert_string_equal(granted("delete:map/conf", "map", "conf"), "");
}

static void a_stream_id_matches_its_name_but_no_prefix(void **state)
{
	struct id id = id_hash(bytes_of_text("conf"));
	char hex[ID_TEXT_SIZE], permission[PERMISSION_TEXT_SIZE];

	(void)state;
	id_format(&id, hex);
	assert_string_equal(granted("read:stream/conf", "stream", hex), "r");
	assert_string_equal(granted("read:stream/*", "stream", hex), "r");
	assert_string_equal(granted("read:map/conf", "map", hex), "");
	permission_format(ACCESS_READ, &(struct access_target){"stream", hex}, permission);
	assert_string_equal(granted(permission, "stream", "conf"), "r");
	(void)snprintf(permission, sizeof permission, "read:stream/%.1s*", hex);
	assert_string_equal(granted(permission, "stream", hex), "");
}

static void mistakes_are_named(void **state)
{
	static const char *const rows[][2] = {{"", "VERB:KIND/NAME"}, {"read", "VERB:KIND/NAME"},
		{"read:conf", "VERB:KIND/NAME"}, {"get:map/a", "the verb"}, {"read:store/a", "the kind"},
		{"work:pqueue/a", "needs write"}, {"read:map/", "missing"}, {"read:map/a,write:map/b", "list"},
		{"read:map/* write:map/b", "list"}, {"read:map/*a", "only end"}, {"write:locks/deploy", "locks/all"},
		{"read:map/a\r", "control"}, {"read:map/\xff", "UTF-8"}, {"read:map/a,", "comma"}};
	char long_name[PERMISSION_MAX + 2] = "read:map/";

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		const char *problem = permission_problem(bytes_of_text(rows[i][0]));

		assert_non_null(problem);
		assert_non_null(strstr(problem, rows[i][1]));
	}
	assert_true(permission_is_known(bytes_of_text("read:map/a,")));
	memset(long_name + 9, 'a', PERMISSION_MAX - 9);
	assert_null(permission_problem(bytes_of_text(long_name)));
	long_name[PERMISSION_MAX] = 'a';
	assert_non_null(permission_problem(bytes_of_text(long_name)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(verbs_include_what_the_manual_says),
		cmocka_unit_test(any_kind_keeps_the_meaning_of_the_verb),
		cmocka_unit_test(kinds_and_names_must_match),
		cmocka_unit_test(a_stream_id_matches_its_name_but_no_prefix),
		cmocka_unit_test(mistakes_are_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
