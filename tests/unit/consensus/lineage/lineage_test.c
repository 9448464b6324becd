/*
 * Two histories that met: when the weaker one freezes, thaws, dissolves; and that not both do.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/lineage/lineage.h"

static struct surrender history(uint8_t id, uint64_t position)
{
	return (struct surrender){{{id}}, position};
}

static struct replica at(uint8_t id, uint64_t position)
{
	return (struct replica){.lineage = {{id}}, .position = position};
}

/* Our history is in memory with one voter, unless a test puts it on disk. */
static enum lineage_step next_of(struct lineage *lineage, msec now, const struct replica *replica, bool on_disk, struct surrender *to)
{
	struct lineage_self ours = {replica,
		{.lineage = replica->lineage, .position = replica->position, .voters = 1, .on_disk = on_disk}};

	return lineage_next(lineage, now, &ours, to);
}

static enum lineage_step next(struct lineage *lineage, msec now, const struct replica *replica)
{
	struct surrender to;

	return next_of(lineage, now, replica, false, &to);
}

static struct profile confirmed(struct surrender history)
{
	return (struct profile){.lineage = history.lineage, .position = history.position, .voters = 1, .on_disk = true,
		.has_leader = true, .confirmed = true};
}

static void hear_statement(struct lineage *lineage, msec now, struct surrender history)
{
	struct profile profile = confirmed(history);

	assert_non_null(lineage_heard(lineage, now, &profile, 0));
}

static void the_stronger_one_stays(void **unused)
{
	struct lineage lineage;
	struct replica stronger = at(1, 11), longer_id = at(3, 10), weaker = at(1, 10), empty = at(1, 0);

	(void)unused;
	lineage_init(&lineage, true);
	assert_int_equal(next(&lineage, 0, &weaker), LINEAGE_STAY);
	hear_statement(&lineage, 2, history(2, 10));
	assert_int_equal(next(&lineage, 3, &stronger), LINEAGE_STAY);
	assert_int_equal(next(&lineage, 3, &longer_id), LINEAGE_STAY);
	assert_int_equal(next(&lineage, 3, &weaker), LINEAGE_FREEZE);
	assert_int_equal(next(&lineage, 3, &empty), LINEAGE_DISSOLVE);
	assert_int_equal(next(&lineage, 2 + LINEAGE_STATEMENT_TTL, &weaker), LINEAGE_STAY);
}

static void frozen_it_waits_for_one_more_word(void **unused)
{
	struct lineage lineage;
	struct replica replica = at(1, 5);

	(void)unused;
	lineage_init(&lineage, true);
	hear_statement(&lineage, 1, history(2, 10));
	replica.frozen = true;
	replica.to = history(2, 10);
	assert_int_equal(next(&lineage, 2, &replica), LINEAGE_STAY);
	assert_int_equal(lineage_deadline(&lineage), 2 + LINEAGE_STATEMENT_TTL);
	hear_statement(&lineage, 3, history(2, 12));
	assert_int_equal(next(&lineage, 3, &replica), LINEAGE_DISSOLVE);
	replica.position = 13;   /* commands that came before the freeze */
	assert_int_equal(next(&lineage, 3, &replica), LINEAGE_THAW);
	replica.position = 5;
	lineage_forget(&lineage, &replica.to.lineage);
	hear_statement(&lineage, 4, history(3, 99));
	assert_int_equal(next(&lineage, 4, &replica), LINEAGE_STAY);
	assert_int_equal(next(&lineage, 2 + LINEAGE_STATEMENT_TTL, &replica), LINEAGE_THAW);
	replica.frozen = false;
	assert_int_equal(next(&lineage, 3 + LINEAGE_STATEMENT_TTL, &replica), LINEAGE_FREEZE);
	assert_int_equal(lineage_deadline(&lineage), MSEC_NEVER);
}

static void a_weaker_third_does_not_hide_the_strongest(void **unused)
{
	struct lineage lineage;
	struct replica replica = at(1, 5);
	struct surrender to;

	(void)unused;
	lineage_init(&lineage, true);
	hear_statement(&lineage, 1, history(2, 10));
	for (uint8_t id = 3; id < 3 + LINEAGE_RIVALS_MAX; id++)
		hear_statement(&lineage, 2, history(id, 6));
	assert_int_equal(next_of(&lineage, 2, &replica, false, &to), LINEAGE_FREEZE);
	assert_int_equal(to.lineage.byte[0], 2);
	/* But it counts when the strong one is silent. */
	assert_int_equal(next_of(&lineage, 1 + LINEAGE_STATEMENT_TTL, &replica, false, &to), LINEAGE_FREEZE);
	assert_int_equal(to.position, 6);
}

static void an_empty_history_on_disk_thaws_if_a_command_preceded_the_freeze(void **unused)
{
	struct profile other = confirmed(history(2, 10));
	struct replica replica = at(1, 0);
	struct lineage lineage;
	struct surrender to;

	(void)unused;
	lineage_init(&lineage, false);
	other.echo = 7;
	lineage_heard(&lineage, 1, &other, 0);
	assert_int_equal(next_of(&lineage, 1, &replica, true, &replica.to), LINEAGE_FREEZE);
	replica.frozen = true;
	replica.frozen_index = 7;
	replica.position = 1;   /* refused, because it came after the freeze */
	assert_int_equal(next_of(&lineage, 2, &replica, true, &to), LINEAGE_DISSOLVE);
	replica.live_position = 1;
	assert_int_equal(next_of(&lineage, 2, &replica, true, &to), LINEAGE_THAW);
	replica.frozen = false;
	assert_int_equal(next_of(&lineage, 3, &replica, true, &to), LINEAGE_STAY);
}

static void a_discarded_history_needs_a_confirmation_from_after_its_freeze(void **unused)
{
	struct profile other = confirmed(history(2, 1));
	struct replica replica = at(1, 50);
	struct lineage lineage;
	struct surrender to;

	(void)unused;
	lineage_init(&lineage, false);
	lineage_discard(&lineage, 1);
	lineage_heard(&lineage, 2, &other, 0);
	assert_int_equal(next_of(&lineage, 2, &replica, true, &replica.to), LINEAGE_FREEZE);
	replica.frozen = true;
	replica.frozen_index = 7;
	replica.live_position = 50;
	other.echo = 6;
	lineage_heard(&lineage, 3, &other, 0);
	hear_statement(&lineage, 4, history(2, 1));
	assert_int_equal(next_of(&lineage, 4, &replica, true, &to), LINEAGE_STAY);
	other.echo = 7;
	other.frozen = true;
	lineage_heard(&lineage, 5, &other, 0);
	assert_int_equal(next_of(&lineage, 5, &replica, true, &to), LINEAGE_THAW);
	other.frozen = false;
	lineage_heard(&lineage, 6, &other, 0);
	assert_int_equal(next_of(&lineage, 6, &replica, true, &to), LINEAGE_DISSOLVE);
	assert_true(to.position > replica.position);
	assert_int_equal(next_of(&lineage, 1 + LINEAGE_STATEMENT_TTL, &replica, true, &to), LINEAGE_THAW);   /* the order lapsed */
}

static void remembers_which_are_over(void **unused)
{
	struct lineage lineage;
	struct surrender to = history(99, 7);

	(void)unused;
	lineage_init(&lineage, false);
	for (uint8_t i = 1; i <= LINEAGE_DISSOLVED_MAX + 1; i++) {
		struct surrender which = history(i, 0);

		assert_null(lineage_dissolved(&lineage, &which.lineage));
		lineage_note_dissolved(&lineage, &which.lineage, &to);
		assert_int_equal(lineage_dissolved(&lineage, &which.lineage)->position, 7);
	}
	to = history(1, 0);
	assert_null(lineage_dissolved(&lineage, &to.lineage));   /* the oldest gave way */
	to = history(0, 0);
	assert_null(lineage_dissolved(&lineage, &to.lineage));
}

static void a_failed_archive_is_forgotten_when_no_member_reports_it(void **unused)
{
	struct profile other = {.lineage = {{2}}, .position = 5, .ending = true};
	struct lineage lineage;

	(void)unused;
	lineage_init(&lineage, false);
	assert_true(lineage_heard(&lineage, 1000, &other, 0)->is_ending);
	other.ending = false;
	assert_true(lineage_heard(&lineage, 1500, &other, 0)->is_ending);
	assert_false(lineage_heard(&lineage, 1000 + LINEAGE_STATEMENT_TTL, &other, 0)->is_ending);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_stronger_one_stays),
		cmocka_unit_test(frozen_it_waits_for_one_more_word),
		cmocka_unit_test(a_weaker_third_does_not_hide_the_strongest),
		cmocka_unit_test(an_empty_history_on_disk_thaws_if_a_command_preceded_the_freeze),
		cmocka_unit_test(a_discarded_history_needs_a_confirmation_from_after_its_freeze),
		cmocka_unit_test(a_failed_archive_is_forgotten_when_no_member_reports_it),
		cmocka_unit_test(remembers_which_are_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
