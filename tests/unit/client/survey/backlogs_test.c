/*
 * backlogs_test.c - backlog rows from several producers are labelled, sorted and summed.
 */
#include "client/survey/backlogs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Every number of the row is `number`. */
static void add(struct backlogs *backlogs, uint8_t producer, const char *group, const char *label, uint64_t number)
{
	backlogs_add(backlogs, &(struct id){{producer}},
		&(struct report_backlog){.stream = {{9}},
			.group = group ? id_hash(bytes_of_text(group)) : (struct id){{0}},
			.label = bytes_of_text(label),
			.members = number,
			.records = number,
			.bytes = number,
			.in_flight = number,
			.failed = number,
			.oldest_age = (msec)number});
}

static void a_label_that_does_not_name_the_group_is_dropped(void **state)
{
	struct backlogs backlogs = {.count = 0};

	(void)state;
	add(&backlogs, 1, "workers", "archive", 1);
	assert_string_equal(backlogs.row[0].label, "");
	backlogs_fini(&backlogs);
}

static void sorting_shares_a_label_within_its_group_only(void **state)
{
	struct backlogs backlogs = {.count = 0};

	(void)state;
	add(&backlogs, 3, "workers", "", 1);
	add(&backlogs, 2, "workers", "workers", 1);
	add(&backlogs, 4, NULL, "", 1);
	add(&backlogs, 1, "workers", "", 1);
	backlogs_sort(&backlogs);
	assert_string_equal(backlogs.row[0].label, "");
	for (size_t i = 1; i <= 3; i++) {
		assert_int_equal(backlogs.row[i].producer.byte[0], i);
		assert_string_equal(backlogs.row[i].label, "workers");
	}
	backlogs_fini(&backlogs);
}

static void summing_adds_counts_and_keeps_the_largest_age_and_membership(void **state)
{
	struct backlogs backlogs = {.count = 0};
	const struct backlog_row *sum;

	(void)state;
	backlogs_sum(&backlogs);
	add(&backlogs, 1, "workers", "", 2);
	add(&backlogs, 4, NULL, "", 100);
	add(&backlogs, 2, "workers", "workers", 7);
	add(&backlogs, 3, "workers", "", 1);
	backlogs_sum(&backlogs);
	assert_int_equal(backlogs.count, 2);
	assert_int_equal(backlogs.row[0].records, 100);
	sum = &backlogs.row[1];
	assert_string_equal(sum->label, "workers");
	assert_true(sum->records == 10 && sum->bytes == 10 && sum->in_flight == 10 && sum->failed == 10);
	assert_true(sum->members == 7 && sum->oldest_age == 7);
	backlogs_fini(&backlogs);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_label_that_does_not_name_the_group_is_dropped),
		cmocka_unit_test(sorting_shares_a_label_within_its_group_only),
		cmocka_unit_test(summing_adds_counts_and_keeps_the_largest_age_and_membership),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
