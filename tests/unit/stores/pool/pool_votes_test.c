/* pool_votes_test.c - when a replaced daemon loses its vote. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/pool/pool_votes.h"

static void only_a_replaced_voter_goes_and_only_if_three_remain(void **unused)
{
	const struct id other = {{1}}, replaced = {{2}};
	struct pool_votes votes = {0}, without;

	(void)unused;
	pool_votes_count(&votes, &other, VOTER_IS_UP);
	pool_votes_count(&votes, &other, VOTER_IS_UP);
	pool_votes_count(&votes, &other, VOTER_IS_DOWN);
	without = votes;
	pool_votes_count(&without, &other, VOTER_IS_UP);
	assert_null(pool_votes_to_retire(&without));
	pool_votes_count(&votes, &replaced, VOTER_IS_REPLACED);
	assert_null(pool_votes_to_retire(&votes));
	pool_votes_count(&votes, &other, VOTER_IS_UP);
	assert_true(id_equal(pool_votes_to_retire(&votes), &replaced));
}

static void a_reluctant_standby_counts_only_beside_a_reluctant_voter(void **unused)
{
	struct pool_votes votes = {0}, beside;

	(void)unused;
	pool_votes_count(&votes, &(struct id){{1}}, VOTER_IS_REPLACED);
	pool_votes_count(&votes, &(struct id){{2}}, VOTER_IS_UP);
	pool_votes_count(&votes, &(struct id){{3}}, VOTER_IS_RELUCTANT_STANDBY);
	beside = votes;
	pool_votes_count(&votes, &(struct id){{4}}, VOTER_IS_UP);
	assert_null(pool_votes_to_retire(&votes));
	pool_votes_count(&beside, &(struct id){{4}}, VOTER_IS_RELUCTANT);
	assert_non_null(pool_votes_to_retire(&beside));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_replaced_voter_goes_and_only_if_three_remain),
		cmocka_unit_test(a_reluctant_standby_counts_only_beside_a_reluctant_voter),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
