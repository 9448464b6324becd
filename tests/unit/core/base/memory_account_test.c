/*
 * memory_account_test.c - the pool, the order of waiting claims, and the reserve.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/blob.h"
#include "core/base/memory.h"
#include "core/base/memory_account.h"
#include "core/base/rng.h"

#define MB (UINT64_C(1) << 20)
#define CLAIMS 12

static struct memory_account *account_with_pool(uint64_t pool)
{
	struct memory_account *account = memory_account_new();

	memory_account_set_limit(account, MEMORY_PROGRAM + 2 * pool);
	return account;
}

static void kept_memory_shrinks_the_pool_and_buffers_fill_it(void **unused)
{
	struct memory_account *account = account_with_pool(40 * MB);
	struct memory_claim state, records;

	(void)unused;
	memory_claim_init(&state, account, CLAIM_STATES, NULL);
	memory_claim_init(&records, account, CLAIM_RECORDS, NULL);
	memory_claim_set(&state, 20 * MB);
	memory_claim_set(&records, 5 * MB);
	assert_int_equal(memory_account_pool(account), 30 * MB);
	assert_int_equal(memory_account_room(account), 25 * MB);
	assert_int_equal(memory_account_total(account), 25 * MB);
	assert_int_equal(memory_account_excess(account), 0);
	memory_claim_set(&state, 81 * MB);
	assert_int_equal(memory_account_room(account), 0);
	assert_int_equal(memory_account_excess(account), MEMORY_HEADROOM + MB);
	memory_claim_fini(&state);
	assert_int_equal(memory_account_total(account), 5 * MB);
	memory_account_drop(account);
	memory_claim_fini(&records); /* it outlives the owner */
}

static void the_pool_is_at_most_half_of_the_address_space_for_buffers(void **unused)
{
	struct memory_account *account = account_with_pool(40 * MB);
	uint64_t connections = memory_account_connections_max(account);
	struct memory_claim records;

	(void)unused;
	memory_claim_init(&records, account, CLAIM_RECORDS, NULL);
	memory_claim_set(&records, 6 * MB);
	memory_account_set_address_space(account, 10 * MB);
	assert_int_equal(memory_account_pool(account), 8 * MB);
	assert_int_equal(memory_account_room(account), 2 * MB);
	assert_int_equal(memory_account_connections_max(account), connections);
	assert_int_equal(memory_account_excess(account), 0);
	memory_account_set_address_space(account, UINT64_MAX);
	assert_int_equal(memory_account_pool(account), 40 * MB);
	memory_claim_fini(&records);
	memory_account_drop(account);
}

static void each_connection_needs_room_for_a_small_message(void **unused)
{
	struct memory_account *account = account_with_pool(MEMORY_HEADROOM + 250 * (uint64_t)MEMORY_SMALL);
	struct memory_claim connections;

	(void)unused;
	memory_claim_init(&connections, account, CLAIM_CONNECTIONS, NULL);
	assert_int_equal(memory_account_connections_max(account), 500);
	memory_claim_set(&connections, 200 * (uint64_t)MEMORY_SMALL);
	assert_int_equal(memory_account_connections_max(account), 300);
	memory_claim_set(&connections, 600 * (uint64_t)MEMORY_SMALL);
	assert_int_equal(memory_account_connections_max(account), 0);
	memory_account_set_limit(account, UINT64_MAX);
	assert_int_equal(memory_account_connections_max(account), UINT64_MAX);
	memory_claim_fini(&connections);
	memory_account_drop(account);
}

static void a_shared_blob_counts_once_until_its_last_reference(void **unused)
{
	struct memory_account *account = account_with_pool(40 * MB);
	struct blob *blob = blob_keep(blob_grow(blob_new(0, 10), MB));

	(void)unused;
	memory_account_set_gauge(account, blob_live_bytes);
	assert_int_equal(memory_account_total(account), sizeof *blob + MB);
	blob_drop(blob);
	assert_int_equal(memory_account_room(account), 39 * MB - sizeof *blob);
	blob_drop(blob);
	assert_int_equal(memory_account_total(account), 0);
	memory_account_drop(account);
}

static void the_audit_allows_8_mib_and_a_tenth(void **unused)
{
	struct memory_account *account = memory_account_new();
	struct memory_claim state;

	(void)unused;
	memory_claim_init(&state, account, CLAIM_STATES, NULL);
	memory_claim_set(&state, 10 * MB);
	memory_count_live();
	void *data = memory_resize(memory_new(MB), 18 * MB);

	assert_true(memory_account_covers(account, memory_live_bytes()));
	data = memory_resize(data, 20 * MB);
	assert_false(memory_account_covers(account, memory_live_bytes()));
	memory_free(data);
	assert_int_equal(memory_live_bytes(), 0);
	memory_claim_fini(&state);
	memory_account_drop(account);
}

static void a_full_pool_serves_each_queue_in_turns(void **unused)
{
	struct memory_account *account = account_with_pool(0);
	struct memory_claim claim[3], other;

	(void)unused;
	for (size_t i = 0; i < 3; i++) {
		memory_claim_init(&claim[i], account, CLAIM_APPENDS, &(struct id){{1}});
		assert_int_equal(memory_claim_request(&claim[i], MB, UINT64_MAX), i == 0);
	}
	memory_claim_init(&other, account, CLAIM_APPENDS, &(struct id){{2}});
	assert_true(memory_claim_request(&other, MB, UINT64_MAX));
	assert_false(memory_claim_is_due(&claim[1]));
	memory_claim_set(&claim[0], 0);
	assert_false(memory_claim_request(&claim[0], MB, UINT64_MAX));
	assert_false(memory_claim_is_due(&claim[2]));
	assert_true(memory_claim_is_due(&claim[1]));
	memory_claim_cancel(&claim[1]);
	assert_true(memory_claim_request(&claim[1], MEMORY_SMALL, 0));
	assert_true(memory_claim_request(&claim[2], MB, UINT64_MAX));
	for (size_t i = 0; i < 3; i++)
		memory_claim_fini(&claim[i]);
	memory_claim_fini(&other);
	memory_account_drop(account);
}

/* Whatever users do, a queue exceeds its bound only with one claim, and holders that finish let every user proceed. */
static void random_users_stay_bounded_and_all_finish(void **unused)
{
	(void)unused;
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct rng rng;
		struct memory_claim claim[CLAIMS];
		size_t left[CLAIMS], unfinished = CLAIMS;

		rng_init(&rng, seed);
		uint64_t pool = rng_below(&rng, 10) * MB, most = rng_below(&rng, 10) * MB;
		struct memory_account *account = account_with_pool(pool);

		for (size_t i = 0; i < CLAIMS; i++) {
			memory_claim_init(&claim[i], account, CLAIM_READS, NULL);
			left[i] = 1 + rng_below(&rng, 5);
		}
		for (size_t step = 0; unfinished > 0; step++) {
			size_t i = rng_below(&rng, CLAIMS);
			uint64_t total = memory_account_total(account);

			assert_true(step < 100000);
			assert_true(total <= 3 * MB || (total <= pool && total <= most));
			if (claim[i].bytes > 0) {
				memory_claim_set(&claim[i], 0);
				unfinished -= --left[i] == 0;
			} else if (memory_claim_is_due(&claim[i])) {
				assert_true(memory_claim_request(&claim[i], claim[i].wanted, most));
			} else if (claim[i].wanted == 0 && left[i] > 0) {
				(void)memory_claim_request(&claim[i], (1 + rng_below(&rng, 3)) * MB, most);
			}
		}
		for (size_t i = 0; i < CLAIMS; i++)
			memory_claim_fini(&claim[i]);
		memory_account_drop(account);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(kept_memory_shrinks_the_pool_and_buffers_fill_it),
		cmocka_unit_test(the_pool_is_at_most_half_of_the_address_space_for_buffers),
		cmocka_unit_test(each_connection_needs_room_for_a_small_message),
		cmocka_unit_test(a_shared_blob_counts_once_until_its_last_reference),
		cmocka_unit_test(the_audit_allows_8_mib_and_a_tenth),
		cmocka_unit_test(a_full_pool_serves_each_queue_in_turns),
		cmocka_unit_test(random_users_stay_bounded_and_all_finish),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
