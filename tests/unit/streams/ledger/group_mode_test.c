/* group_mode_test.c - the mode of a consumer group, as ledgers and checkpoints store it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/skill.h"
#include "streams/ledger/checkpoint.h"
#include "streams/ledger/ledger.h"
#include "streams/replica/stream_command.h"
#include "streams/replica/stream_state.h"

#define LESSEES "member-1member-2"

static bool is_same(const struct group_mode *a, const struct group_mode *b)
{
	return group_mode_has_same_order(a, b) && a->retry.attempts == b->retry.attempts;
}

/* The offset of each open record is also its enum record_block. */
static void store_ledger(const struct group_mode *mode, struct bytes lessees, struct ledger *read)
{
	struct buffer stored = {0};
	struct ledger ledger;

	ledger_init(&ledger, 0, 10);
	struct account *group = ledger_open_account(&ledger, 0, NULL);

	group->is_group = true;
	group->cursor = 5;
	group->lost = 7;
	group->mode = *mode;
	buffer_append(&group->lessees, lessees);
	for (enum record_block block = BLOCK_NONE; block <= BLOCK_DISMISSED; block++) {
		struct open_record *record = account_open(group, block, bytes_of(NULL, 0));

		record->attempts = 5;
		account_set_block(group, record, block);
	}
	ledger_encode(&ledger, &stored);
	ledger_init(read, 0, 10);
	assert_true(ledger_decode(read, buffer_bytes(&stored)));
	buffer_fini(&stored);
	ledger_fini(&ledger);
}

static void a_ledger_keeps_the_mode_and_the_blocks_with_a_field_of_any_length(void **state)
{
	struct group_mode mode = {ORDER_BY_KEY, .retry.attempts = RETRY_UNLIMITED};
	struct ledger ledger;

	(void)state;
	for (size_t i = 0; i < GROUP_FIELD_MAX; i++) {
		mode.field[i] = (char)('a' + i % 26);
		store_ledger(&mode, bytes_of_text(LESSEES), &ledger);
		const struct account *group = account_of(ledger.accounts.next);

		assert_true(is_same(&group->mode, &mode) && bytes_equal(buffer_bytes(&group->lessees), bytes_of_text(LESSEES)));
		assert_true(group->lost == 7 && group->blocked == 1 && group->open_count == 3);
		LIST_EACH (node, &group->open)
			assert_int_equal(open_record_of(node)->block, open_record_of(node)->offset);
		ledger_fini(&ledger);
	}
}

/* Version 0.7 ignores the block in a group without order, and drops a record that has used up its attempts. */
static void a_kept_record_is_stored_without_its_attempts(void **state)
{
	struct ledger ledger;

	(void)state;
	store_ledger(&(struct group_mode){.order = ORDER_NONE}, bytes_of(NULL, 0), &ledger);
	const struct account *group = account_of(ledger.accounts.next);

	assert_true(account_kept(group) == 1 && group->open_count == 3);
	LIST_EACH_OF (const struct open_record, record, place, &group->open) {
		assert_int_equal(record->block, record->offset);
		assert_int_equal(record->attempts, record->block == BLOCK_NONE ? 5 : 0);
	}
	ledger_fini(&ledger);
}

static void the_lessees_are_unknown_after_a_crash_or_if_there_are_too_many(void **state)
{
	static const uint8_t many[(GROUP_LESSEES_MAX + 1) * sizeof(uint64_t)] = {1};
	struct ledger ledger;

	(void)state;
	for (int has_crashed = 0; has_crashed < 2; has_crashed++) {
		store_ledger(&(struct group_mode){.order = ORDER_TOTAL}, bytes_of(many, has_crashed ? 0 : sizeof many),
			&ledger);
		if (has_crashed)
			ledger_mark_all(&ledger);
		assert_true(bytes_equal(buffer_bytes(&account_of(ledger.accounts.next)->lessees), group_lessees_unknown()));
		ledger_fini(&ledger);
	}
}

static void a_checkpoint_keeps_the_mode_and_needs_the_gate_unless_that_is_the_default(void **state)
{
	static const struct group_mode mode[] = {{.order = ORDER_NONE}, {.retry.attempts = 3}, {.order = ORDER_TOTAL},
		{ORDER_BY_KEY, {.attempts = 2}, "a.b"}};

	(void)state;
	for (size_t i = 0; i < sizeof mode / sizeof mode[0]; i++) {
		struct group_checkpoint checkpoint = {.mode = mode[i], .lessees = bytes_of_text(i > 1 ? LESSEES : "")}, read;
		struct buffer stored = {0}, put = {0};

		checkpoint_encode(&checkpoint, &stored);
		assert_int_equal(checkpoint_decode(buffer_bytes(&stored), &read), OK);
		assert_true(is_same(&read.mode, &mode[i]) && bytes_equal(read.lessees, checkpoint.lessees));
		stream_command_encode(&(struct stream_command){STREAM_PUT_GROUP, .version = 1, .bytes = buffer_bytes(&stored)},
			&put);
		assert_int_equal(stream_command_capabilities(NULL, buffer_bytes(&put)), i > 0 ? SKILL_GATE : 0);
		buffer_fini(&stored);
		buffer_fini(&put);
	}
}

static void a_checkpoint_with_an_impossible_mode_is_malformed(void **state)
{
	const struct group_checkpoint wrong[] = {{.mode = {.order = ORDER_BY_KEY}}, {.mode = {ORDER_TOTAL, .field = "k"}},
		{.mode = {.order = ORDER_TOTAL}, .lessees = bytes_of_text("short")}};

	(void)state;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		struct group_checkpoint read;
		struct buffer stored = {0};

		checkpoint_encode(&wrong[i], &stored);
		assert_int_equal(checkpoint_decode(buffer_bytes(&stored), &read), ERROR_MALFORMED);
		buffer_fini(&stored);
	}
}

static void a_byte_order_mark_does_not_change_the_key(void **state)
{
	const struct group_mode mode = {ORDER_BY_KEY, .field = "k"};

	(void)state;
	assert_int_equal(group_mode_key(&mode, bytes_of_text("\xef\xbb\xbf{\"k\":1}\r")),
		group_mode_key(&mode, bytes_of_text("{\"k\":1}")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_ledger_keeps_the_mode_and_the_blocks_with_a_field_of_any_length),
		cmocka_unit_test(a_kept_record_is_stored_without_its_attempts),
		cmocka_unit_test(the_lessees_are_unknown_after_a_crash_or_if_there_are_too_many),
		cmocka_unit_test(a_checkpoint_keeps_the_mode_and_needs_the_gate_unless_that_is_the_default),
		cmocka_unit_test(a_checkpoint_with_an_impossible_mode_is_malformed),
		cmocka_unit_test(a_byte_order_mark_does_not_change_the_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
