/*
 * policy_test.c - the digest of a group's rules, and the admission of a peer under them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/mesh/tickets/ticket_office.h"
#include "mesh/tickets/policy.h"

static const struct id peer = {{7}};

static struct jwt_rule key_of(uint8_t office)
{
	return (struct jwt_rule){.algorithm = JWT_EDDSA, .key = ticket_office(office).public_key};
}

static struct ticket_rule *rule_of(uint8_t office, const char *issuer, const char *audience, const char *name)
{
	struct jwt_rule jwt = key_of(office);
	struct ticket_rule *rule;

	jwt.issuer = issuer;
	jwt.audience = audience;
	rule = ticket_rule_new(&jwt);
	if (name)
		ticket_rule_set_name(rule, name);
	return rule;
}

/* Frees the rules. second may be NULL. */
static struct id digest_of(struct ticket_rule *first, struct ticket_rule *second)
{
	struct ticket_policy policy = {{first, second}, second ? 2 : 1};
	struct id digest = ticket_policy_digest(&policy);

	ticket_policy_fini(&policy);
	return digest;
}

static void present(struct admission *admission, uint8_t office, uint64_t until)
{
	struct keypair issuer = ticket_office(office);
	struct buffer token = {0};
	struct card card = {0};

	ticket_office_issue(&token, &issuer, &peer, 0, until);
	assert_true(ticket_add(&card, buffer_bytes(&token)));
	ticket_set_assign(&admission->tickets, card.ticket, card.ticket_count);
	card_fini(&card);
	buffer_fini(&token);
}

static void the_digest_ignores_the_order_and_a_named_key(void **state)
{
	struct id both = digest_of(rule_of(1, NULL, "a", NULL), rule_of(2, NULL, NULL, NULL));
	struct id reordered = digest_of(rule_of(2, NULL, NULL, NULL), rule_of(1, NULL, "a", NULL));
	struct id named = digest_of(rule_of(1, "i", "a", "n"), NULL), rekeyed = digest_of(rule_of(2, "i", "a", "n"), NULL);
	struct id none = ticket_policy_digest(&(struct ticket_policy){0});

	(void)state;
	assert_true(id_equal(&both, &reordered));
	assert_true(id_equal(&named, &rekeyed));
	assert_true(id_is_zero(&none));
}

/* Data directories are named by group ids, so these values must never change. */
static void each_part_of_a_rule_gives_a_fixed_digest(void **state)
{
	const struct id digest[] = {digest_of(rule_of(1, NULL, NULL, NULL), NULL),
		digest_of(rule_of(2, NULL, NULL, NULL), NULL), digest_of(rule_of(1, "x", NULL, NULL), NULL),
		digest_of(rule_of(1, NULL, "x", NULL), NULL), digest_of(rule_of(1, NULL, NULL, "x"), NULL)};
	char all[sizeof digest / sizeof *digest * ID_SHORT_SIZE];

	(void)state;
	for (size_t i = 0; i < sizeof digest / sizeof *digest; i++) {
		if (i > 0)
			all[i * ID_SHORT_SIZE - 1] = ' ';
		id_format_short(&digest[i], all + i * ID_SHORT_SIZE);
	}
	assert_string_equal(all, "69cc8dc73e 9d09551c07 4754233d66 939320ac54 56cb2e3000");
}

static void any_listed_key_admits_until_it_is_removed(void **state)
{
	const struct jwt_rule keys[] = {key_of(1), key_of(2)};
	struct ticket_policy policy = {{rule_of(1, NULL, NULL, "office")}, 1};
	struct admission admission = {0};
	char words[POLICY_WORDS_SIZE];

	(void)state;
	present(&admission, 2, 10);
	assert_int_equal(admission_review(&admission, &policy, &peer, 0), ADMISSION_REFUSED);
	ticket_rule_set_keys(policy.rule[0], keys, 2);
	assert_int_equal(admission_review(&admission, &policy, &peer, 0), ADMISSION_GRANTED);
	assert_int_equal(admission.until, 10000);
	ticket_rule_set_keys(policy.rule[0], keys, 1);
	assert_int_equal(admission_review(&admission, &policy, &peer, 0), ADMISSION_REFUSED);
	admission_words(&admission, &policy, "its", words);
	assert_string_equal(words,
		"a ticket under rule 'office' is required, and its ticket is not signed by the issuer's key");
	admission_fini(&admission);
	ticket_policy_fini(&policy);
}

static struct ticket_verdict replay(void *self, const struct id *whom, const struct card_ticket *ticket, msec wall)
{
	(void)whom, (void)ticket, (void)wall;
	return *(struct ticket_verdict *)self;
}

static void a_pending_verdict_admits_no_peer_and_extends_no_expiry(void **state)
{
	const struct ticket_verdict pending = {.until = MSEC_NEVER, .is_pending = true};
	struct ticket_verdict verdict = pending;
	struct ticket_policy policy = {{ticket_rule_new_validator(&(struct ticket_validator){replay, &verdict}, "v")}, 1};
	struct admission admission = {0};

	(void)state;
	present(&admission, 1, 10);
	assert_int_equal(admission_review(&admission, &policy, &peer, 0), ADMISSION_PENDING);
	verdict = (struct ticket_verdict){.fault = JWT_FINE, .until = 5000};
	assert_int_equal(admission_review(&admission, &policy, &peer, 0), ADMISSION_GRANTED);
	verdict = pending;
	assert_int_equal(admission_review(&admission, &policy, &peer, 4999), ADMISSION_GRANTED);
	assert_int_equal(admission.until, 5000);
	assert_int_equal(admission_review(&admission, &policy, &peer, 5000), ADMISSION_PENDING);
	admission_fini(&admission);
	ticket_policy_fini(&policy);
}

static void every_prefix_of_a_token_is_cut_off(void **state)
{
	struct keypair issuer = ticket_office(1);
	struct buffer token = {0};

	(void)state;
	ticket_office_issue(&token, &issuer, &peer, 0, 10);
	for (size_t size = 0; size <= token.size; size++)
		assert_int_equal(jwt_is_cut_off(bytes_of(token.data, size)), size < token.size);
	buffer_fini(&token);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_digest_ignores_the_order_and_a_named_key),
		cmocka_unit_test(each_part_of_a_rule_gives_a_fixed_digest),
		cmocka_unit_test(any_listed_key_admits_until_it_is_removed),
		cmocka_unit_test(a_pending_verdict_admits_no_peer_and_extends_no_expiry),
		cmocka_unit_test(every_prefix_of_a_token_is_cut_off),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
