/* spool_holders_test.c - when the disk of a spool counts as stalled. tests/sim/losses_test.c covers its counts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/publish/spool_holders.h"

static struct spool_journal_state state_of(void *writes)
{
	return (struct spool_journal_state){.writes = *(const struct spool_writes *)writes};
}

static struct report_backlog update(struct spool_holders *holders, size_t times, msec interval)
{
	struct report_backlog row;

	while (times-- > 0)
		spool_holders_update(holders, holders->journal.updated_at + interval, &(struct spool_observation){.wall = 1});
	assert_true(holders_find(holders->table, 0, &holders->spool_id, &row));
	return row;
}

static void only_one_long_write_of_a_running_process_is_a_stall(void **state)
{
	static const struct spool_journal_ops ops = {.state = state_of};
	struct spool_writes writes = {.started = 1, .last_time = 5000};
	struct spool spool = {.ops = &ops, .journal = &writes};
	struct holder_table table = {0};
	struct spool_losses losses = {0};
	struct spool_holders holders = {&table, &spool, &losses, .spool_id = {{1}}};

	(void)state;
	for (; writes.finished < 10; writes.started++, writes.finished++) /* slow, and never idle */
		assert_int_equal(update(&holders, 5, 1000).stall, STALL_NONE);
	assert_int_equal(update(&holders, 2, 60000).stall, STALL_NONE); /* the process was paused */
	assert_int_equal(update(&holders, 4, 1000).stall, STALL_NONE);
	assert_int_equal(update(&holders, 1, 1000).stall, STALL_DISK);
	writes.finished++;
	assert_int_equal(update(&holders, 1, 1000).stall, STALL_NONE);
	assert_int_equal(update(&holders, 59, 1000).sync_time, 5000);
	assert_int_equal(update(&holders, 1, 1000).sync_time, 0);
	assert_false(write_watch_is_stalled(&holders.journal));
	holders_fini(&table);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_one_long_write_of_a_running_process_is_a_stall)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
