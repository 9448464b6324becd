/* Tickets of a card against a rule: which counts, how long, and how often it is looked at. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "core/base/memory.h"
#include "mesh/tickets/ticket.h"
#include "tests/unit/mesh/discovery/fake.h"
#include "tests/unit/mesh/tickets/ticket_office.h"

static struct ticket_rule *rule_of(const struct keypair *issuer)
{
	return ticket_rule_new(&(struct jwt_rule){.algorithm = JWT_EDDSA, .key = issuer->public_key});
}

static void present(struct card *card, const struct keypair *issuer, uint64_t from, uint64_t until)
{
	struct buffer token = {0};

	ticket_office_issue(&token, issuer, &card->peer, from, until);
	assert_true(ticket_add(card, buffer_bytes(&token)));
	buffer_fini(&token);
}

static void an_id_is_of_its_class_and_data(void **state)
{
	struct id one = ticket_id("a", bytes_of_text("data")), class = id_hash(bytes_of_text("a"));
	struct id same = id_derive(&class, bytes_of_text("data")), other = ticket_id("b", bytes_of_text("data"));

	(void)state;
	assert_true(id_equal(&one, &same));
	assert_false(id_equal(&one, &other));
}

static void the_ticket_that_is_good_for_longest_counts(void **state)
{
	struct keypair issuer = ticket_office(1);
	struct ticket_rule *rule = rule_of(&issuer);
	struct card card = fake_card(1, 1, 1);
	struct ticket_verdict verdict = ticket_rule_judge(rule, &card, 5000);

	(void)state;
	assert_int_equal(verdict.fault, JWT_ABSENT);
	assert_true(verdict.until == MSEC_NEVER);
	present(&card, &issuer, 0, 10);
	present(&card, &issuer, 0, 30);
	present(&card, &issuer, 40, 50);
	verdict = ticket_rule_judge(rule, &card, 5000);
	assert_true(verdict.fault == JWT_FINE && verdict.until == 30000);
	/* Between two of them there is a time without; then it is known when the next begins. */
	verdict = ticket_rule_judge(rule, &card, 30000);
	assert_true(verdict.fault == JWT_EXPIRED && verdict.until == 40000);
	verdict = ticket_rule_judge(rule, &card, 40000);
	assert_true(verdict.fault == JWT_FINE && verdict.until == 50000);
	verdict = ticket_rule_judge(rule, &card, 50000);
	assert_true(verdict.fault == JWT_EXPIRED && verdict.until == MSEC_NEVER);
	ticket_rule_free(rule);
	card_fini(&card);
}

static void an_early_renewal_leaves_the_previous_ticket_in_force(void **state)
{
	struct keypair issuer = ticket_office(1);
	struct jwt_rule other = {.algorithm = JWT_EDDSA, .key = ticket_office(2).public_key};
	struct jwt_rule both[] = {other, {.algorithm = JWT_EDDSA, .key = issuer.public_key}};
	struct keypair next = ticket_office(2);
	struct ticket_rule *rule = rule_of(&issuer);
	struct card old = fake_card(1, 1, 1), renewed = fake_card(1, 1, 2), none = fake_card(1, 1, 3);

	(void)state;
	ticket_rule_set_name(rule, "office");
	ticket_rule_set_keys(rule, both, 2);
	present(&old, &issuer, 0, 30);
	present(&renewed, &next, 40, 50);
	assert_int_equal(ticket_rule_judge(rule, &renewed, 5000).fault, JWT_EARLY);
	assert_int_equal(ticket_rule_judge(rule, &old, 5000).fault, JWT_FINE);
	assert_int_equal(ticket_rule_judge(rule, &renewed, 5000).fault, JWT_FINE);
	assert_int_equal(ticket_rule_judge(rule, &renewed, 5000).until, 30000);
	assert_int_equal(ticket_rule_judge(rule, &renewed, 30000).fault, JWT_EARLY);
	assert_int_equal(ticket_rule_judge(rule, &none, 5000).fault, JWT_ABSENT);
	assert_int_equal(ticket_rule_judge(rule, &renewed, 5000).fault, JWT_EARLY); /* the old ticket was withdrawn */
	assert_int_equal(ticket_rule_judge(rule, &old, 5000).fault, JWT_FINE);
	ticket_rule_set_keys(rule, &other, 1);
	assert_int_equal(ticket_rule_judge(rule, &renewed, 5000).fault, JWT_EARLY);
	ticket_rule_free(rule);
	card_fini(&old);
	card_fini(&renewed);
	card_fini(&none);
}

/* Accepts the ticket "old" for 30 s, and fails on any other, with a retry after 1 s. *self: the result is pending. */
static struct ticket_verdict fail_on_new(void *self, const struct id *peer, const struct card_ticket *ticket, msec wall)
{
	(void)peer;
	if (*(bool *)self && !bytes_equal(blob_bytes(ticket->data), bytes_of_text("old")))
		return (struct ticket_verdict){.fault = JWT_UNVALIDATED, .until = MSEC_NEVER, .is_pending = true};
	if (!bytes_equal(blob_bytes(ticket->data), bytes_of_text("old")))
		return (struct ticket_verdict){.fault = JWT_UNVALIDATED, .until = wall + 1000};
	return wall < 30000 ? (struct ticket_verdict){.fault = JWT_FINE, .until = 30000}
			    : (struct ticket_verdict){.fault = JWT_EXPIRED, .until = MSEC_NEVER};
}

static void a_failing_validator_leaves_the_previous_ticket_in_force(void **state)
{
	bool is_running = true;
	struct ticket_rule *rule = ticket_rule_new_validator(&(struct ticket_validator){fail_on_new, &is_running}, "v");
	struct card card = fake_card(1, 1, 1);

	(void)state;
	assert_true(ticket_add(&card, bytes_of_text("old")));
	assert_int_equal(ticket_rule_judge(rule, &card, 0).fault, JWT_FINE);
	ticket_remove(&card, bytes_of_text("old"));
	assert_true(ticket_add(&card, bytes_of_text("new")));
	assert_true(ticket_rule_judge(rule, &card, 4000).is_pending);
	is_running = false;
	assert_int_equal(ticket_rule_judge(rule, &card, 5000).fault, JWT_FINE);
	assert_int_equal(ticket_rule_judge(rule, &card, 5000).until, 6000);
	is_running = true;
	assert_int_equal(ticket_rule_judge(rule, &card, 6000).fault, JWT_FINE);
	assert_int_equal(ticket_rule_judge(rule, &card, 30000).fault, JWT_UNVALIDATED);
	ticket_rule_free(rule);
	card_fini(&card);
}

/* The issuer's ticket for one peer does not let in another who copies it from the catalog. */
static void a_ticket_is_nobody_elses(void **state)
{
	struct keypair issuer = ticket_office(1), thief = ticket_office(2);
	struct ticket_rule *rule = rule_of(&issuer);
	struct card mine = fake_card(1, 1, 1), theirs = fake_card(2, 1, 1);
	struct ticket_verdict verdict;

	(void)state;
	present(&mine, &issuer, 0, 10);
	assert_true(ticket_add(&theirs, blob_bytes(mine.ticket[0].data)));
	verdict = ticket_rule_judge(rule, &theirs, 5000);
	assert_int_equal(verdict.fault, JWT_OTHER_SUBJECT);
	present(&theirs, &thief, 0, 10);
	verdict = ticket_rule_judge(rule, &theirs, 5000);
	assert_int_equal(verdict.fault, JWT_OTHER_SUBJECT);   /* that one came closer than a bad signature */
	verdict = ticket_rule_judge(rule, &mine, 5000);
	assert_int_equal(verdict.fault, JWT_FINE);
	ticket_rule_free(rule);
	card_fini(&mine);
	card_fini(&theirs);
}

/* Under an id that is not that of its class and data it is a ticket of some other class. */
static void a_ticket_of_another_class_is_none(void **state)
{
	struct keypair issuer = ticket_office(1);
	struct ticket_rule *rule = rule_of(&issuer);
	struct card card = fake_card(1, 1, 1);
	struct buffer token = {0};
	struct blob *data;
	struct id id;

	(void)state;
	ticket_office_issue(&token, &issuer, &card.peer, 0, 10);
	data = blob_copy(buffer_bytes(&token));
	id = ticket_id("another class", buffer_bytes(&token));
	assert_true(card_set_ticket(&card, &id, data));
	assert_int_equal(ticket_rule_judge(rule, &card, 5000).fault, JWT_ABSENT);
	assert_int_equal(ticket_rule_verified(rule), 0);
	blob_drop(data);
	buffer_fini(&token);
	ticket_rule_free(rule);
	card_fini(&card);
}

static void a_signature_is_verified_once(void **state)
{
	struct keypair issuer = ticket_office(1);
	struct ticket_rule *rule = rule_of(&issuer);
	struct card card = fake_card(1, 1, 1);

	(void)state;
	present(&card, &issuer, 0, 10);
	present(&card, &issuer, 0, 20);
	for (msec wall = 0; wall < 25000; wall += 1000) {
		card.version.update++;
		ticket_rule_judge(rule, &card, wall);
	}
	assert_int_equal(ticket_rule_verified(rule), 2);
	ticket_rule_free(rule);
	card_fini(&card);
}

static void what_is_remembered_is_bounded(void **state)
{
	struct keypair issuer = ticket_office(1);
	struct ticket_rule *rule = rule_of(&issuer);
	struct card first = fake_card(1, 1, 1);

	(void)state;
	assert_true(ticket_add(&first, bytes_of_text("x")));
	for (uint32_t i = 0; i < TICKETS_REMEMBERED + 10; i++) {
		struct card card = fake_card(1, 1, 1);

		bytes_put_be32(card.peer.byte, i);
		assert_true(ticket_add(&card, bytes_of_text("x")));
		assert_int_equal(ticket_rule_judge(rule, &card, 0).fault, JWT_MALFORMED);
		card_fini(&card);
	}
	assert_int_equal(ticket_rule_judge(rule, &first, 0).fault, JWT_MALFORMED);
	ticket_rule_free(rule);
	card_fini(&first);
}

static void a_card_takes_four_and_gives_them_back(void **state)
{
	struct card card = fake_card(1, 1, 1);

	(void)state;
	assert_true(ticket_add(&card, bytes_of_text("a")) && ticket_add(&card, bytes_of_text("b")));
	assert_true(ticket_add(&card, bytes_of_text("c")) && ticket_add(&card, bytes_of_text("d")));
	assert_true(ticket_add(&card, bytes_of_text("d")));
	assert_false(ticket_add(&card, bytes_of_text("e")) || ticket_add(&card, bytes_of_text("")));
	ticket_remove(&card, bytes_of_text("a"));
	ticket_remove(&card, bytes_of_text("a"));
	assert_int_equal(card.ticket_count, 3);
	assert_true(ticket_add(&card, bytes_of_text("e")));
	card_check(&card);
	card_fini(&card);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_id_is_of_its_class_and_data),
		cmocka_unit_test(the_ticket_that_is_good_for_longest_counts),
		cmocka_unit_test(an_early_renewal_leaves_the_previous_ticket_in_force),
		cmocka_unit_test(a_failing_validator_leaves_the_previous_ticket_in_force),
		cmocka_unit_test(a_ticket_is_nobody_elses),
		cmocka_unit_test(a_ticket_of_another_class_is_none),
		cmocka_unit_test(a_signature_is_verified_once),
		cmocka_unit_test(what_is_remembered_is_bounded),
		cmocka_unit_test(a_card_takes_four_and_gives_them_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
