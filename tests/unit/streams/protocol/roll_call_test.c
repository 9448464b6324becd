/* How long a new producer waits for the consumers that another one has listed. */
#include "streams/protocol/roll_call.h"

#include "mesh.h"

static void the_wait_depends_on_who_is_listed(void **state)
{
	static const struct {
		size_t listed;
		uint8_t group, is_selective, answers;
		msec latest, until;
		size_t missing;
	} row[] = {
		{0, 0, 0, 0, MSEC_NEVER, 0, 0}, /* a sole consumer */
		{1, 7, 0, 0, MSEC_NEVER, 0, 0}, /* a member of the same group */
		{1, 0, 0, 1, MSEC_NEVER, 0, 0},
		{1, 0, 0, 0, MSEC_NEVER, 100 + ROLL_CALL_WAIT, 1},
		{1, 8, 0, 0, 600, 600, 1},
		{1, 0, 1, 0, MSEC_NEVER, 100 + ROLL_CALL_WAIT_SELECTIVE, 0},
	};
	const struct id stream = {{1}}, self = {{2}}, first = {{3}}, second = {{4}}, group = {{7}};
	struct catalog catalog;

	(void)state;
	catalog_init(&catalog, &stream, &self, &(struct crypto){0}, NULL);
	for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
		uint8_t item[ROLL_CALL_ITEM_SIZE] = {4, [ID_SIZE] = row[i].group, [ID_SIZE + 7] = row[i].is_selective};
		struct roll_call call = {0};

		roll_call_expect(&call, bytes_of(item, row[i].listed * sizeof item));
		roll_call_open(&call, 100);
		roll_call_answer(&call, &first, &group);
		if (row[i].answers)
			roll_call_answer(&call, &second, NULL);
		assert_int_equal(roll_call_update(&call, 100, &catalog, &stream, row[i].latest), 0);
		assert_int_equal(call.until, row[i].until);
		assert_int_equal(roll_call_update(&call, row[i].until, &catalog, &stream, row[i].latest), row[i].missing);
		assert_int_equal(call.until, 0);
		roll_call_fini(&call);
	}
	catalog_fini(&catalog);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_wait_depends_on_who_is_listed)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
