/*
 * token_list_test.c - the syntax of a token file, and what each token allows.
 */
#include "mesh/access/token_list.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ONE "abcdefg1111111111111111111111111"
#define TWO "abcdefg222222222-._~222222222222"
#define THREE "abcdefg+/333333333333333333333=="

static void a_token_has_the_permissions_of_its_line(void **state)
{
	const struct access_target hooks = {"stream", "hooks"}, conf = {"map", "conf"};
	struct token_fault fault;
	struct token_list list;

	(void)state;
	assert_true(token_list_parse(bytes_of_text("# tokens\r\n\r\n " ONE " all # the operator\r" TWO
						   "\twrite:stream/hooks  read:map/*\r\n" THREE " metrics"),
		&list, &fault));
	const struct token_grant *one = token_list_find(&list, bytes_of_text(ONE));
	const struct token_grant *two = token_list_find(&list, bytes_of_text(TWO));
	const struct token_grant *three = token_list_find(&list, bytes_of_text(THREE));

	assert_true(token_grants(one, ACCESS_SERVE, &conf) && token_grants_report(one, TOKEN_STATUS));
	assert_true(token_grants(two, ACCESS_WRITE, &hooks) && token_grants(two, ACCESS_READ, &conf));
	assert_false(token_grants(two, ACCESS_READ, &hooks) || token_grants(two, ACCESS_WRITE, &conf));
	assert_false(token_grants_report(two, TOKEN_METRICS));
	assert_true(token_grants_report(three, TOKEN_METRICS));
	assert_false(token_grants_report(three, TOKEN_STATUS) || token_grants(three, ACCESS_READ, &conf));
	assert_null(token_list_find(&list, bytes_of_text("")));
	token_list_fini(&list);
}

static void add_allows_neither_reads_nor_writes(void **state)
{
	const struct access_target hooks = {"stream", "hooks"}, jobs = {"pqueue", "hooks"};
	struct token_fault fault;
	struct token_list list;

	(void)state;
	assert_true(token_list_parse(bytes_of_text(ONE " add:stream/h* name=ci\n" TWO " name=ci all"), &list, &fault));
	const struct token_grant *one = token_list_find(&list, bytes_of_text(ONE));

	assert_string_equal(one->name, "ci");
	assert_true(token_grants_add(one, &hooks));
	assert_false(token_grants_add(one, &jobs));
	assert_false(token_grants(one, ACCESS_WRITE, &hooks) || token_grants(one, ACCESS_READ, &hooks));
	token_list_fini(&list);
}

static void a_secret_is_no_bearer_token(void **state)
{
	const struct id hash = id_hash(bytes_of_text(ONE));
	struct token_fault fault;
	struct token_list list;

	(void)state;
	assert_true(token_list_parse(bytes_of_text(ONE " hmac=X-Signature add:pqueue/jobs"), &list, &fault));
	assert_null(token_list_find(&list, bytes_of_text(ONE)));
	assert_string_equal(token_list_find_hash(&list, &hash)->header, "X-Signature");
	token_list_fini(&list);
}

/* The example in GitHub's "Validating webhook deliveries". */
static void the_signature_of_github_is_accepted(void **state)
{
#define DIGITS "757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e1"
	static const char *const wrong[] = {"", "sha256=", "sha256=" DIGITS, "sha256=" DIGITS "6", "sha256=" DIGITS "700",
		"sha1=" DIGITS "7", DIGITS "x"};
	const struct bytes body = bytes_of_text("Hello, World!");
	struct token_grant grant = {.header = "X-Hub-Signature-256"};

	(void)state;
	buffer_append(&grant.secret, bytes_of_text("It's a Secret to Everybody"));
	assert_true(token_has_signed(&grant, body, bytes_of_text("sha256=" DIGITS "7")));
	assert_true(token_has_signed(&grant, body, bytes_of_text(DIGITS "7 ")));
	assert_false(token_has_signed(&grant, bytes_of_text("Hello, World?"), bytes_of_text(DIGITS "7")));
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
		assert_false(token_has_signed(&grant, body, bytes_of_text(wrong[i])));
	buffer_fini(&grant.secret);
}

static void a_fault_names_its_line_and_word(void **state)
{
	static const struct {
		const char *text, *cause;
		size_t line, word;
	} cases[] = {
		{"", "no token", 0, 0},
		{"################################\n", "no token", 0, 0},
		{ONE "\nshort\n", "32 to 4096", 2, 1},
		{ONE "\n" ONE " metrics", "same token", 2, 1},
		{ONE " metrics " TWO, "VERB:KIND/NAME", 1, 3},
		{ONE "\n----------------------------------------\n", "8 different", 2, 1},
		{"abcdefgabcdefgabcdefgabcdefgabcdefg", "8 different", 1, 1},
		{ONE ",read:map/conf", "comma", 1, 1},
		{"\"" ONE "\"", "quote", 1, 1},
		{"'" ONE "' metrics", "quote", 1, 1},
		{ONE ":read:map/conf", "colon", 1, 1},
		{"${GATEWAY_ADMIN_TOKEN_FROM_THE_VAULT}", "only letters", 1, 1},
		{ONE "\n;" TWO, "only letters", 2, 1},
		{"TOKEN=" ONE, "NAME=", 1, 1},
		{"TOKEN=" THREE, "NAME=", 1, 1},
		{ONE " read:map/a, read:map/b", "comma", 1, 2},
		{"the-tokens-of-the-production-webhooks\n" ONE " metrics\n", "needs a permission", 1, 2},
		{ONE " metrics\n\n" TWO " # read:map/conf\n# end\n", "needs a permission", 3, 2},
		{ONE " read:map/conf" TWO " all\n", "line feed", 1, 3},
		{ONE " work:pqueue/jobs", "only to streams", 1, 2},
		{ONE "\n\twrite:stream/a-name-that-is-long-enough\n", "same line", 2, 1},
		{"//" ONE " all", "first two", 1, 1},
		{ONE " metrics\n--" TWO " all", "first two", 2, 1},
		{ONE " # read:map/conf", "needs a permission", 1, 2},
		{ONE " name=ops", "needs a permission", 1, 3},
		{ONE " all name=" TWO, "one name", 1, 3},
		{ONE " all name=a name=b", "one name", 1, 4},
		{ONE " all name=", "one name", 1, 3},
		{ONE " add:map/conf", "only to the kinds", 1, 2},
		{ONE " add:stream/s" TWO " all", "line feed", 1, 3},
		{ONE " hmac=X: add:stream/s", "one header", 1, 2},
		{ONE " hmac=X", "exactly one", 1, 3},
		{ONE " hmac=X write:stream/s", "exactly one", 1, 4},
		{ONE " hmac=X add:stream/s*", "exactly one", 1, 4},
		{ONE " hmac=X add:vec/s", "exactly one", 1, 4},
		{ONE " hmac=X add:stream/s add:stream/t", "exactly one", 1, 5},
		{ONE " hmac=X add:stream/s metrics", "exactly one", 1, 5},
		{ONE " hmac=X add:stream/s\n" ONE " all", "same token", 2, 1},
	};
	struct token_fault fault;
	struct token_list list;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		assert_false(token_list_parse(bytes_of_text(cases[i].text), &list, &fault));
		assert_non_null(strstr(fault.text, cases[i].cause));
		assert_int_equal(fault.line, cases[i].line);
		assert_int_equal(fault.word, cases[i].word);
		token_list_fini(&list);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_token_has_the_permissions_of_its_line),
		cmocka_unit_test(add_allows_neither_reads_nor_writes),
		cmocka_unit_test(a_secret_is_no_bearer_token),
		cmocka_unit_test(the_signature_of_github_is_accepted),
		cmocka_unit_test(a_fault_names_its_line_and_word),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
