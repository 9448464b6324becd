/* pool_room_test.c - the room of a host, and the copy that does not fit into it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/pool/pool_room.h"
#include "stores/pool/pool_step.h"

#define GIGA UINT64_C(1000000000)

static const struct pool_room empty = {
	.disk_free = 10 * GIGA, .disk_size = 10 * GIGA, .memory_budget = GIGA, .memory_spare = GIGA, .stores_left = 1};

static void a_filling_host_refuses_moves_first_and_new_stores_last(void **unused)
{
	struct pool_daemon daemon = {.standing = STANDING_TIGHT};
	struct pool_room room = empty;

	(void)unused;
	assert_int_equal(pool_room_standing(&room, STANDING_OPEN), STANDING_OPEN);
	room.disk_free = 2 * GIGA - 1;
	assert_int_equal(pool_room_standing(&room, STANDING_OPEN), STANDING_TIGHT);
	assert_int_equal(pool_room_obstacle(&daemon, &(struct pool_spec){0}, FOR_MOVE), OBSTACLE_ROOM);
	assert_int_equal(pool_room_obstacle(&daemon, &(struct pool_spec){0}, FOR_REQUEST), OBSTACLE_NONE);
	room.disk_free = POOL_DISK_NEEDED - 1;
	assert_int_equal(pool_room_standing(&room, STANDING_OPEN), STANDING_FULL);
	assert_int_equal(pool_room_standing(&room, STANDING_DRAINED), STANDING_DRAINED);
}

static void copies_leave_a_tenth_to_the_other_stores(void **unused)
{
	const struct pool_size offered = pool_room_for_copies(&empty);
	struct pool_room room = empty;

	(void)unused;
	room.disk_free -= offered.disk + POOL_DISK_NEEDED;
	room.memory_used += offered.memory;
	assert_true(room.disk_free == GIGA && room.memory_used == GIGA / 10 * 9 && !pool_room_is_exhausted(&room));
	room.memory_used++;
	assert_true(pool_room_is_exhausted(&room));
	room.memory_used = 0;
	room.disk_free--;
	assert_true(pool_room_is_exhausted(&room));
}

static void a_large_disk_keeps_a_fixed_amount(void **unused)
{
	struct pool_room room = empty;

	(void)unused;
	room.disk_size = 4000 * GIGA;
	room.disk_free = 11 * GIGA;
	assert_int_equal(pool_room_standing(&room, STANDING_OPEN), STANDING_OPEN);
	assert_true(pool_room_for_copies(&room).disk > 5 * GIGA && !pool_room_is_exhausted(&room));
	room.disk_free = 10 * GIGA;
	assert_int_equal(pool_room_standing(&room, STANDING_OPEN), STANDING_TIGHT);
	room.disk_free = 5 * GIGA;
	assert_true(pool_room_is_exhausted(&room));
}

static void a_target_gives_up_only_a_copy_that_its_store_does_not_need(void **unused)
{
	const struct pool_self self = {.peer = {{1}}, .name = "a", .run = 1};
	const struct pool_record record = {.spec.replicas = 3,
		.phase = POOL_LIVE,
		.hosts = 1,
		.host = {{.peer = {{1}}, .name = "a", .state = POOL_HOST_JOINING}}};
	struct step_input input = {.self = &self,
		.record = &record,
		.copy = STEP_HAS_COPY,
		.status = {.has_history = true, .progress = REPLICA_IS_COMPLETE, .has_no_vote = true},
		.predecessor = POOL_HOSTS_MAX,
		.lacks_room = true};
	struct pool_record next;

	(void)unused;
	assert_int_equal(pool_step(&input, &next), ACTION_KEEP);
	input.is_led = true;
	assert_int_equal(pool_step(&input, &next), ACTION_GIVE_UP);
	input.status.has_no_vote = false;
	assert_int_equal(pool_step(&input, &next), ACTION_WRITE);
	assert_int_equal(next.host[0].state, POOL_HOST_LISTED);
	input.status = (struct replica_status){0};
	input.copy = STEP_NO_COPY;
	assert_int_equal(pool_step(&input, &next), ACTION_GIVE_UP);
	input.lacks_room = false;
	assert_int_equal(pool_step(&input, &next), ACTION_JOIN);
	input.copy = STEP_REFUSED_COPY;
	assert_int_equal(pool_step(&input, &next), ACTION_KEEP);
}

static void a_new_copy_is_given_up_whatever_the_record_says(void **unused)
{
	const struct pool_self self = {.peer = {{1}}, .name = "a", .run = 1};
	struct pool_record next, record = {.spec.replicas = 3, .phase = POOL_LIVE, .hosts = 1, .host = {{{{1}}, .name = "a"}}};
	struct step_input input = {.self = &self,
		.record = &record,
		.copy = STEP_HAS_COPY,
		.status.has_no_vote = true,
		.predecessor = POOL_HOSTS_MAX,
		.lacks_room = true,
		.is_led = true};

	(void)unused;
	input.maturity = pool_step_maturity(COPY_IS_UNINSPECTED, &input);
	input.status.has_history = true;
	input.status.progress = REPLICA_IS_COMPLETE;
	assert_int_equal(pool_step_maturity(input.maturity, &input), COPY_IS_NEW);
	assert_int_equal(pool_step(&input, &next), ACTION_GIVE_UP);
	record.host[0].state = POOL_HOST_LEAVING;
	assert_int_equal(pool_step(&input, &next), ACTION_GIVE_UP);
	record.host[0].state = POOL_HOST_LISTED;
	input.maturity = pool_step_maturity(COPY_IS_UNINSPECTED, &input); /* it had data when it was opened */
	assert_int_equal(pool_step(&input, &next), ACTION_KEEP);
	input.lacks_room = false;
	assert_int_equal(pool_step_maturity(COPY_IS_NEW, &input), COPY_IS_ESTABLISHED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_filling_host_refuses_moves_first_and_new_stores_last),
		cmocka_unit_test(copies_leave_a_tenth_to_the_other_stores),
		cmocka_unit_test(a_large_disk_keeps_a_fixed_amount),
		cmocka_unit_test(a_target_gives_up_only_a_copy_that_its_store_does_not_need),
		cmocka_unit_test(a_new_copy_is_given_up_whatever_the_record_says),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
