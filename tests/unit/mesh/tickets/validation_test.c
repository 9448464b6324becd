/*
 * validation_test.c - the cache, the backoff and the limits of external validators.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "mesh/tickets/validation.h"

#define WALL 1000000

static struct validation validation;

static struct ticket_verdict judge(uint32_t peer, const char *ticket, msec wall)
{
	struct validation_request request = {.ticket = blob_copy(bytes_of_text(ticket))};
	struct ticket_verdict verdict;

	bytes_put_be32(request.peer.byte, peer);
	verdict = validation_judge(&validation, &request, wall);
	blob_drop(request.ticket);
	return verdict;
}

static enum validation_outcome answer(msec wall, int status, const char *output)
{
	struct validation_request request;

	assert_true(validation_take(&validation, &request));
	return validation_finish(&validation, wall, &request, status, bytes_of_text(output));
}

static int teardown(void **state)
{
	(void)state;
	validation_fini(&validation);
	return 0;
}

static void runs_once_for_each_peer_and_ticket(void **state)
{
	(void)state;
	assert_true(judge(1, "a", WALL).is_pending);
	assert_int_equal(judge(1, "a", WALL).fault, JWT_UNVALIDATED);
	assert_int_equal(answer(WALL, 0, " 2000.5\r\n"), VALIDATION_ACCEPTED);
	assert_int_equal(judge(1, "a", WALL).fault, JWT_FINE);
	assert_int_equal(judge(1, "a", WALL).until, 2000000);
	assert_int_equal(judge(1, "a", 2000000).fault, JWT_EXPIRED);
	assert_true(judge(2, "a", WALL).is_pending);
	assert_int_equal(answer(WALL, 1, "2000"), VALIDATION_REJECTED);
	assert_int_equal(judge(2, "a", 2000000).fault, JWT_REJECTED);
	assert_int_equal(validation.queued, 0);
	assert_true(judge(1, "b", WALL).is_pending);
}

static void retries_other_results_with_backoff(void **state)
{
	static const char *const garbage[] = {"", "yes", "-5", "2000 3000", "1e9", "1800000000000", "99999999999999999999999"};
	msec wall = WALL, delay = VALIDATION_RETRY_MIN;

	(void)state;
	for (size_t i = 0; i < 9; i++) {
		assert_true(judge(1, "a", wall).is_pending);
		assert_int_equal(i < 7 ? answer(wall, 0, garbage[i]) : answer(wall, i == 7 ? 139 : -1, "9000"),
			VALIDATION_FAILED);
		wall += delay;
		assert_int_equal(judge(1, "a", wall - 1).fault, JWT_UNVALIDATED);
		assert_int_equal(judge(1, "a", wall - 1).until, wall);
		assert_int_equal(validation.queued, 0);
		delay = msec_min(2 * delay, VALIDATION_RETRY_MAX);
	}
}

static void a_flood_is_bounded_and_evicts_no_admitted_peer(void **state)
{
	(void)state;
	judge(0, "a", WALL);
	answer(WALL, 0, "2000");
	for (uint32_t peer = 1; peer < TICKETS_REMEMBERED + 3 * VALIDATION_QUEUE_MAX; peer++) {
		assert_true(judge(peer, "a", WALL).is_pending);
		assert_true(validation.queued <= VALIDATION_QUEUE_MAX && validation.results.count <= TICKETS_REMEMBERED);
		if (peer > 2 * VALIDATION_QUEUE_MAX)
			answer(WALL, 1, "");
	}
	assert_int_equal(judge(0, "a", WALL).fault, JWT_FINE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(runs_once_for_each_peer_and_ticket, teardown),
		cmocka_unit_test_teardown(retries_other_results_with_backoff, teardown),
		cmocka_unit_test_teardown(a_flood_is_bounded_and_evicts_no_admitted_peer, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
