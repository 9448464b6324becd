/* The sets that the ledger derives from its accounts, and its stored formats. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/rng.h"
#include "streams/ledger/ledger.h"
#include "core/wire/cbor.h"
#include "core/wire/limits.h"

static const struct bytes none = {0};

static struct account *group_at(struct ledger *ledger, const char *name, uint64_t first, uint64_t cursor)
{
	struct account *group = ledger_open_account(ledger, first, NULL);

	group->is_group = true;
	group->name = id_hash(bytes_of_text(name));
	group->cursor = cursor;
	account_set_label(group, bytes_of_text(name));
	return group;
}

static void give_prefix(struct account *account, const char *text)
{
	struct criterion prefix = {.kind = CRITERION_PREFIX, .value = bytes_of_text(text)};
	struct buffer encoded = {0};

	assert_int_equal(criteria_encode(&prefix, 1, &encoded), OK);
	assert_int_equal(criteria_new(buffer_bytes(&encoded), &account->criteria), OK);
	buffer_fini(&encoded);
}

static void give_filter(struct account *account)
{
	give_prefix(account, "a");
}

static uint64_t unfinished(const struct ledger *ledger)
{
	struct ranges set = {.range = NULL};
	uint64_t size;

	ledger_check(ledger);
	ledger_unfinished(ledger, &set);
	size = ranges_size(&set);
	ranges_fini(&set);
	return size;
}

static uint64_t only_copies(const struct ledger *ledger)
{
	struct ranges set = {.range = NULL};
	uint64_t size;

	ledger_only_copies(ledger, PRESENCE_CONNECTED, &set);
	size = ranges_size(&set);
	ranges_fini(&set);
	return size;
}

static void an_open_record_is_unfinished_until_any_reader_finishes_it(void **state)
{
	struct account *group, *plain;
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 100);
	group = group_at(&ledger, "crew", 0, 60);
	account_open(group, 7, none);
	assert_true(unfinished(&ledger) == 41 && ledger_first_unfinished(&ledger) == 7 && only_copies(&ledger) == 41);
	plain = ledger_open_account(&ledger, 5, NULL);
	plain->cursor = 70;
	ledger_close_account(&ledger, plain);
	assert_true(unfinished(&ledger) == 30 && only_copies(&ledger) == 30);
	assert_true(account_offset(group) == 7 && account_backlog(group, ledger.next) == 41);
	group->cursor = 71;
	account_open(group, 70, bytes_of("\x41x", 2)); /* the group's copy outlives the retention */
	ledger_expire(&ledger, 80);
	assert_true(ledger.expired == 9 && unfinished(&ledger) == 20);
	ledger_fini(&ledger);
}

static void a_filtered_reader_does_not_cover_a_group_with_another_filter(void **state)
{
	struct account *absent;
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 100);
	give_filter(group_at(&ledger, "errors", 0, 100));
	absent = group_at(&ledger, "archive", 0, 10);
	assert_true(unfinished(&ledger) == 0 && only_copies(&ledger) == 90);
	give_filter(absent);
	assert_true(only_copies(&ledger) == 0);
	ledger_fini(&ledger);
}

static bool is_open(const struct account *account, uint64_t offset)
{
	LIST_EACH (node, &account->open)
		if (open_record_of(node)->offset == offset)
			return true;
	return false;
}

/* The definition, for one record and one group. */
static bool is_only_copy(const struct ledger *ledger, const struct account *group, uint64_t offset)
{
	if (offset < ledger->first || ranges_skip(&ledger->acknowledged, offset) != offset)
		return false;
	LIST_EACH (node, &ledger->accounts) {
		const struct account *other = account_of(node);

		if (!other->has_gaps && (other->criteria == NULL || criteria_equal(other->criteria, group->criteria)) &&
			offset >= other->first && offset < other->cursor && !is_open(other, offset))
			return false;
	}
	return offset >= group->cursor || is_open(group, offset);
}

static void add_random_account(struct ledger *ledger, struct rng *rng)
{
	uint64_t first = rng_below(rng, ledger->next), filter = rng_below(rng, 3);
	struct account *account = ledger_open_account(ledger, first, NULL);

	account->cursor += rng_below(rng, ledger->next - first + 1);
	account->is_group = rng_below(rng, 4) > 0;
	account->has_gaps = !account->is_group && rng_below(rng, 3) == 0;
	account->presence = (enum presence)rng_below(rng, account->is_group ? 3 : 2);
	if (filter > 0)
		give_prefix(account, filter == 1 ? "a" : "b");
	for (uint64_t offset = first; account->is_group && offset < account->cursor; offset++)
		if (rng_below(rng, 4) == 0)
			account_open(account, offset, none);
	if (rng_below(rng, 8) == 0)
		ledger_close_account(ledger, account);
}

static void only_copies_are_those_of_each_group_in_random_ledgers(void **state)
{
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	for (int round = 0; round < 2000; round++) {
		enum presence presence = (enum presence)rng_below(&rng, 3);
		struct ranges set = {.range = NULL};
		struct ledger ledger;

		ledger_init(&ledger, rng_below(&rng, 5), 30);
		for (uint64_t n = rng_below(&rng, 8); n > 0; n--)
			add_random_account(&ledger, &rng);
		ledger_only_copies(&ledger, presence, &set);
		for (uint64_t offset = 0; offset < ledger.next; offset++) {
			bool expected = false;

			LIST_EACH (node, &ledger.accounts)
				expected |= account_of(node)->is_group && account_of(node)->presence >= presence &&
					is_only_copy(&ledger, account_of(node), offset);
			assert_int_equal(ranges_skip(&set, offset) != offset, expected);
		}
		ranges_fini(&set);
		ledger_fini(&ledger);
	}
}

/* A crash can leave awaited groups in addition to as many connected and absent ones as a producer allows. */
static void more_groups_than_can_be_connected_and_absent_are_read(void **state)
{
	struct ledger ledger, read;
	struct buffer stored = {0};
	struct id last;

	(void)state;
	ledger_init(&ledger, 0, 100);
	for (uint64_t n = 0; n <= STREAM_SUBSCRIBERS_MAX + STREAM_NAMES_MAX; n++)
		last = group_at(&ledger, "group", 0, 7)->name = id_hash(bytes_of(&n, sizeof n));
	ledger_encode(&ledger, &stored);
	ledger_init(&read, 0, 100);
	assert_true(ledger_decode(&read, buffer_bytes(&stored)));
	assert_int_equal(ledger_find_group(&read, &last)->cursor, 7);
	ledger_fini(&read);
	ledger_fini(&ledger);
	buffer_fini(&stored);
}

static void a_rewound_group_owes_its_records_again_and_they_are_marked(void **state)
{
	struct account *group;
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 100);
	group = group_at(&ledger, "crew", 0, 60);
	ledger_rewind(&ledger, group, 20);
	assert_true(only_copies(&ledger) == 80);
	group->cursor = 61;
	assert_true(account_open(group, 59, none)->is_marked);
	assert_false(account_open(group, 60, none)->is_marked);
	ledger_rewind(&ledger, group, 100);
	assert_true(unfinished(&ledger) == 0 && account_backlog(group, ledger.next) == 0);
	ledger_fini(&ledger);
}

static void the_stored_form_keeps_attempts_marks_and_filters(void **state)
{
	struct buffer stored = {0}, again = {0};
	const struct open_record *record;
	struct ledger ledger, copy;
	struct account *group;

	(void)state;
	ledger_init(&ledger, 0, 1000000);
	ledger_open_account(&ledger, 3, NULL)->cursor = 9;
	group = group_at(&ledger, "crew", 0, 900000);
	give_filter(group);
	account_open(group, 1, none)->attempts = 4;
	for (uint64_t offset = 800000; offset < 804096; offset++)
		account_open(group, offset, none)->is_marked = true;
	ledger_encode(&ledger, &stored);
	assert_true(stored.size < 200);
	ledger_init(&copy, 0, 1000000);
	assert_true(ledger_decode(&copy, buffer_bytes(&stored)));
	group = ledger_find_group(&copy, &group->name);
	record = LIST_OF(group->open.next, struct open_record, place);
	assert_true(record->offset == 1 && record->attempts == 4 && !record->is_marked);
	assert_true(LIST_OF(group->open.prev, struct open_record, place)->is_marked);
	assert_true(group->open_count == 4097 && group->criteria != NULL && unfinished(&copy) == unfinished(&ledger));
	assert_string_equal(group->label, "crew");
	ledger_encode(&copy, &again);
	assert_true(bytes_equal(buffer_bytes(&stored), buffer_bytes(&again)));
	ledger_fini(&copy);
	/* Every truncation is noticed, and a shorter journal lowers the offsets. */
	for (size_t size = 1; size <= stored.size; size++) {
		ledger_init(&copy, 0, 500);
		assert_int_equal(ledger_decode(&copy, bytes_of(stored.data, size)), size == stored.size);
		ledger_check(&copy);
		ledger_fini(&copy);
	}
	ledger_fini(&ledger);
	buffer_fini(&stored);
	buffer_fini(&again);
}

static void a_successor_skips_what_was_done_before_it_started_also_after_a_restart(void **state)
{
	struct ledger ledger, restored;
	struct buffer stored = {0};
	struct account *plain;

	(void)state;
	ledger_init(&ledger, 0, 100);
	plain = ledger_open_account(&ledger, 10, NULL);
	plain->has_successors = true;
	plain->cursor = 20;
	ledger_close_account(&ledger, plain);
	succession_begin(&ledger.succession, &ledger.succession, 7, NULL);
	plain = ledger_open_account(&ledger, 20, NULL);
	plain->has_successors = true;
	plain->cursor = 30;
	ledger_encode(&ledger, &stored);
	ledger_init(&restored, 0, 100);
	assert_true(ledger_decode(&restored, buffer_bytes(&stored)));
	assert_int_equal(succession_next_skip(&restored.succession, 7, 0).first, 10);
	assert_int_equal(succession_next_skip(&restored.succession, 7, 0).end, 20);
	assert_true(succession_next_skip(&restored.succession, 8, 0).first == UINT64_MAX);
	succession_begin(&restored.succession, &restored.succession, 8, NULL);
	assert_int_equal(succession_next_skip(&restored.succession, 8, 0).end, 30);
	plain = ledger_open_account(&restored, 0, NULL);
	give_filter(plain);
	succession_begin(&restored.succession, &restored.succession, 9, plain->criteria);
	assert_true(succession_next_skip(&restored.succession, 9, 0).first == UINT64_MAX);
	buffer_fini(&stored);
	ledger_fini(&ledger);
	ledger_fini(&restored);
}

static void a_stored_list_of_laggards_is_read(void **state)
{
	static const uint8_t stored[] = {0x88, 2, 0, 0, 0x40, 0x40, 0x80, 0x84, 0x40, 0x40, 0, 0x40, 0x86, 3, 0, 5, 9, 8, 0x1b,
		0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 100);
	assert_true(ledger_decode(&ledger, bytes_of(stored, sizeof stored)));
	assert_true(ledger.interrupted == 3 && ledger.absent.count == 2);
	const struct absent_reader *reader = ledger.absent.reader;
	assert_true(reader[0].key == 9 && reader[0].backlog.first == 5 && reader[0].backlog.end == 100 && reader[0].is_awaited);
	assert_true(reader[1].key == READER_KEY_STOPPED && reader[1].backlog.first == 8 && reader[1].is_awaited);
	ledger_fini(&ledger);
}

static void a_stored_succession_and_laggard_are_read(void **state)
{
	static const uint8_t stored[] = {0x88, 2, 0, 0, 0x40, 0x40, 0x80, 0x84, 0x40, 0x40, 7, 0x50, 0, 0, 0, 0, 0, 0, 0, 10, 0,
		0, 0, 0, 0, 0, 0, 20, 0x82, 5, 9};
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 100);
	assert_true(ledger_decode(&ledger, bytes_of(stored, sizeof stored)));
	assert_int_equal(succession_next_skip(&ledger.succession, 7, 0).end, 20);
	assert_true(ledger.absent.count == 1 && ledger.absent.reader[0].backlog.first == 5 && ledger.absent.reader[0].key == 9);
	ledger_fini(&ledger);
}

static void format_3_keeps_unreported_damage(void **state)
{
	static const uint8_t stored[] = {0x8b, 3, 0, 0, 0x40, 0x40, 0x80, 0x84, 0x40, 0x40, 0, 0x40, 0x80, 0x40, 0x80, 7};
	struct buffer again = {0};
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 0);
	assert_true(ledger_decode(&ledger, bytes_of(stored, sizeof stored)));
	assert_int_equal(ledger.unnumbered, 7);
	ledger_encode(&ledger, &again);
	assert_true(bytes_equal(buffer_bytes(&again), bytes_of(stored, sizeof stored)));
	buffer_fini(&again);
	ledger_fini(&ledger);
}

static void format_3_keeps_absent_readers_and_unclaimed_records(void **state)
{
	static const uint8_t stored[] = {0x8a, 3, 0, 0, 0x40, 0x40, 0x80, 0x84, 0x40, 0x40, 0, 0x40, 0x82, 3, 0, 0x50, 0, 0, 0,
		0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 20, 0x81, 0x86, 9, 0x40, 5, 20, 0x50, 0, 0, 0, 0, 0, 0, 0, 10, 0, 0, 0, 0,
		0, 0, 0, 20, 0xf4};
	struct buffer again = {0};
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 100);
	assert_true(ledger_decode(&ledger, bytes_of(stored, sizeof stored)));
	assert_int_equal(ledger_first_unclaimed(&ledger, NULL), 4);
	assert_int_equal(ledger_first_unserved(&ledger, NULL), 10);
	ledger_encode(&ledger, &again);
	assert_true(bytes_equal(buffer_bytes(&again), bytes_of(stored, sizeof stored)));
	buffer_fini(&again);
	ledger_fini(&ledger);
}

static void format_1_keeps_finished_records_after_an_unfinished_one(void **state)
{
	struct id name = id_hash(bytes_of_text("crew"));
	struct buffer stored = {0};
	struct account *group;
	struct ledger ledger;

	(void)state;
	cbor_put_array(&stored, 2);
	cbor_put_uint(&stored, 4);
	cbor_put_array(&stored, 1);
	cbor_put_array(&stored, 6);
	cbor_put_id(&stored, &name);
	cbor_put_uint(&stored, 0);
	cbor_put_uint(&stored, 10);
	cbor_put_uint(&stored, 0);
	cbor_put_uint(&stored, 12);
	cbor_put_bytes(&stored, bytes_of("\x16", 1)); /* 11, 12 and 14 are finished */
	ledger_init(&ledger, 0, 20);
	assert_true(ledger_decode(&ledger, buffer_bytes(&stored)));
	group = ledger_find_group(&ledger, &name);
	assert_true(group->cursor == 15 && group->open_count == 2 && account_offset(group) == 10 && unfinished(&ledger) == 7);
	assert_true(LIST_OF(group->open.next, struct open_record, place)->is_marked);
	assert_false(LIST_OF(group->open.prev, struct open_record, place)->is_marked);
	ledger_fini(&ledger);
	buffer_fini(&stored);
}

static void records_above_a_running_job_stay_unclaimed_after_the_filter_is_removed(void **state)
{
	struct buffer stored = {0};
	struct ledger ledger[2];

	(void)state;
	ledger_init(&ledger[0], 0, 20);
	ledger_init(&ledger[1], 0, 20);
	struct account *group = group_at(&ledger[0], "g", 0, 10);
	account_open(group, 0, none);
	/* Version 0.7 has removed the group's filter at offset 10. */
	ranges_add(&ledger[0].finished, 1, 10);
	ranges_add(&ledger[0].filtered, 1, 10);
	group->criteria_from = 10;
	ledger_encode(&ledger[0], &stored);
	assert_true(ledger_decode(&ledger[1], buffer_bytes(&stored)));
	for (size_t i = 0; i < 2; i++) {
		group = account_of(ledger[i].accounts.next);
		account_finish(group, open_record_of(group->open.next));
		group->cursor = 20;
		assert_int_equal(unfinished(&ledger[i]), 0);
		assert_int_equal(ledger_first_unclaimed(&ledger[i], NULL), 1);
		ledger_close_account(&ledger[i], group);
		assert_int_equal(ledger_first_unclaimed(&ledger[i], NULL), 1);
		ledger_expire(&ledger[i], 10);
		assert_int_equal(ledger_first_unclaimed(&ledger[i], NULL), 20);
		ledger_fini(&ledger[i]);
	}
	buffer_fini(&stored);
}

static void format_3_keeps_the_offset_of_a_filter_change(void **state)
{
	static const uint8_t stored[] = {0x8a, 3, 0, 0, 0x40, 0x40, 0x81, 0x8b, 0x58, 32, [42] = 0x60, 0x40, 0, 20, 0, 0, 0, 0,
		0x40, 10, 0x84, 0x40, 0x40, 0, 0x40, 0x80, 0x50, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 10, 0x80};
	struct ledger ledger;

	(void)state;
	ledger_init(&ledger, 0, 20);
	assert_true(ledger_decode(&ledger, bytes_of(stored, sizeof stored)));
	assert_int_equal(ledger_first_unclaimed(&ledger, NULL), 1);
	ledger_fini(&ledger);
}

static void an_ordered_group_is_admitted_only_if_its_mode_and_first_member_fit(void **state)
{
	const struct group_mode mode = {.order = ORDER_BY_KEY, .field = "customer.billing.account.number"};
	struct buffer stored = {0};
	struct ledger ledger;
	size_t limit = 0;

	(void)state;
	ledger_init(&ledger, 0, 20);
	while (limit < KIB && !ledger_fits_new_group(&ledger, "db", NULL, &mode, limit))
		limit++;
	struct account *group = group_at(&ledger, "db", 0, 1);

	group->mode = mode;
	buffer_append(&group->lessees, group_lessees_unknown());
	account_open(group, 0, none);
	ledger_encode(&ledger, &stored);
	assert_in_range(limit, stored.size, KIB - 1);
	ledger_fini(&ledger);
	buffer_fini(&stored);
}

/* A walk over millions of records would starve their delivery. The wrong offset shows whether one takes place. */
static void periodic_passes_do_not_visit_consecutive_open_records(void **state)
{
	struct ledger ledger;
	struct open_record *record[10];

	(void)state;
	ledger_init(&ledger, 0, 10);
	struct account *group = group_at(&ledger, "g", 0, 10);
	struct ranges done = {.range = NULL};

	for (uint64_t offset = 0; offset < 10; offset++)
		record[offset] = account_open(group, offset, none);
	account_finish(group, record[1]);
	record[5]->offset = 6;
	account_add_done(group, &done);
	assert_int_equal(ranges_size(&done), 1);
	ranges_fini(&done);
	ledger_fini(&ledger);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_open_record_is_unfinished_until_any_reader_finishes_it),
		cmocka_unit_test(periodic_passes_do_not_visit_consecutive_open_records),
		cmocka_unit_test(a_filtered_reader_does_not_cover_a_group_with_another_filter),
		cmocka_unit_test(only_copies_are_those_of_each_group_in_random_ledgers),
		cmocka_unit_test(more_groups_than_can_be_connected_and_absent_are_read),
		cmocka_unit_test(a_rewound_group_owes_its_records_again_and_they_are_marked),
		cmocka_unit_test(the_stored_form_keeps_attempts_marks_and_filters),
		cmocka_unit_test(a_successor_skips_what_was_done_before_it_started_also_after_a_restart),
		cmocka_unit_test(a_stored_list_of_laggards_is_read),
		cmocka_unit_test(a_stored_succession_and_laggard_are_read),
		cmocka_unit_test(format_3_keeps_unreported_damage),
		cmocka_unit_test(format_3_keeps_absent_readers_and_unclaimed_records),
		cmocka_unit_test(format_1_keeps_finished_records_after_an_unfinished_one),
		cmocka_unit_test(records_above_a_running_job_stay_unclaimed_after_the_filter_is_removed),
		cmocka_unit_test(format_3_keeps_the_offset_of_a_filter_change),
		cmocka_unit_test(an_ordered_group_is_admitted_only_if_its_mode_and_first_member_fit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
