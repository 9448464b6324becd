/* When one key counts as holding an ordered group. consumer_group_test.c has the other delays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/ledger/ledger.h"

static void add_record(struct account *account, char key)
{
	char encoded[] = "\x47{\"k\":?}";

	encoded[6] = key;
	(void)account_open(account, account->cursor, bytes_of_text(encoded));
	account->cursor++;
}

static uint64_t judge(const struct account *account, msec now, bool is_full)
{
	return group_delay_judge(account, now, &(struct group_load){.waiting = 1, .is_full = is_full}).kind;
}

static void a_key_holds_a_full_group_only_while_it_does_not_advance(void **state)
{
	const msec limit = GROUP_DELAY_KEY_AFTER;
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 10);
	struct account *account = ledger_open_account(&ledger, 0, NULL);

	account->is_group = true;
	account->mode = (struct group_mode){.order = ORDER_BY_KEY, .field = "k"};
	add_record(account, '1');
	add_record(account, '1');
	group_delay_update(&account->delay, 0, true);
	assert_int_equal(judge(account, limit - 1, true), DELAY_NONE);
	assert_int_equal(judge(account, limit, false), DELAY_NONE);
	assert_int_equal(judge(account, limit, true), DELAY_KEY_LIMIT);
	group_delay_acknowledge(&account->delay, 0);
	group_delay_update(&account->delay, limit, true);
	assert_int_equal(judge(account, 3 * limit - 1, true), DELAY_NONE);
	assert_int_equal(judge(account, 3 * limit, true), DELAY_KEY_LIMIT);
	add_record(account, '2');
	assert_int_equal(judge(account, 3 * limit, true), DELAY_NONE);
	ledger_fini(&ledger);
}

static void kept_records_are_a_delay_only_if_they_fill_the_group(void **state)
{
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 10);
	struct account *account = ledger_open_account(&ledger, 0, NULL);

	account->is_group = true;
	add_record(account, '1');
	account_set_block(account, open_record_of(account->open.next), BLOCK_ACTIVE);
	assert_int_equal(judge(account, 0, false), DELAY_NONE);
	assert_int_equal(judge(account, 0, true), DELAY_FAILED_LIMIT);
	add_record(account, '2');
	assert_int_equal(judge(account, 0, true), DELAY_NONE);
	ledger_fini(&ledger);
}

static void waiting_records_are_a_delay_only_if_they_fill_the_group(void **state)
{
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 10);
	struct account *account = ledger_open_account(&ledger, 0, NULL);

	account->is_group = true;
	add_record(account, '1');
	account_delay(account, open_record_of(account->open.next), 1000);
	assert_int_equal(judge(account, 0, false), DELAY_NONE);
	assert_int_equal(judge(account, 0, true), DELAY_WAITING_LIMIT);
	add_record(account, '2');
	assert_int_equal(judge(account, 0, true), DELAY_NONE);
	ledger_fini(&ledger);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_key_holds_a_full_group_only_while_it_does_not_advance),
		cmocka_unit_test(waiting_records_are_a_delay_only_if_they_fill_the_group),
		cmocka_unit_test(kept_records_are_a_delay_only_if_they_fill_the_group)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
