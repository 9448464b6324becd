/* pool_adoption_test.c - the record of an adopted store, and the steps that its serve lines and its recurring id forbid. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/pool/pool_adoption.h"
#include "stores/pool/pool_step.h"

static const struct pool_self self = {.peer = {{1}}, .name = "a", .run = 1};
static const struct pool_candidate pool[] = {{.peer = {{1}}}, {.peer = {{2}}}, {.peer = {{3}}, .obstacle = OBSTACLE_DOWN}};
static const struct pool_view view = {.candidate = pool, .count = 3};
static const struct pool_served on_two_hosts = {.state = SERVED_SOUNDLY,
	.spec = {"set", "members", "str"},
	.created = 1000,
	.hosts = 2,
	.host = {{.peer = {{1}}, .name = "a"}, {.peer = {{2}}, .name = "b"}}};

static struct pool_record adopt(const struct registry *registry, const struct pool_served *served)
{
	struct pool_record record, decoded;
	struct buffer encoded = {0};

	assert_int_equal(pool_adoption_plan(registry, &view, served, &record), POOL_NEEDS_CHANGE);
	pool_record_encode(&record, &encoded);
	assert_int_equal(pool_record_decode(buffer_bytes(&encoded), &decoded), OK);
	buffer_fini(&encoded);
	return decoded;
}

static void each_history_has_one_generation(void **unused)
{
	struct pool_served later = on_two_hosts;
	struct registry registry = {0};
	uint64_t generation = adopt(&registry, &on_two_hosts).generation;

	(void)unused;
	later.created++;
	assert_true(adopt(&registry, &on_two_hosts).generation == generation);
	assert_true(adopt(&registry, &later).generation != generation);
	assert_true(tombstones_add(&registry.tombstones, (struct tombstone){.generation = generation, .time = 1}));
	assert_true(adopt(&registry, &on_two_hosts).generation != generation);
	tombstones_fini(&registry.tombstones);
}

static void every_host_must_be_up_and_in_the_pool(void **unused)
{
	struct pool_served served = on_two_hosts;
	struct pool_record record = adopt(&(struct registry){0}, &served);

	(void)unused;
	assert_true(record.is_adopted && record.spec.replicas == 3 && pool_record_has_line(&record, LINE_IN_FORCE));
	served.host[served.hosts++].peer.byte[0] = 3;
	served.host[served.hosts++].peer.byte[0] = 4;
	assert_int_equal(pool_adoption_plan(&(struct registry){0}, &view, &served, &record), POOL_AWAITS_MEMBERS);
	assert_true(record.hosts == 2 && record.host[0].peer.byte[0] == 3 && record.host[1].peer.byte[0] == 4);
}

static void a_host_with_a_serve_line_keeps_its_copy(void **unused)
{
	struct pool_record record = adopt(&(struct registry){0}, &on_two_hosts), next;
	struct step_input input = {.self = &self,
		.record = &record,
		.copy = STEP_HAS_COPY,
		.status = {.has_history = true, .has_line = true},
		.member = {MEMBER_IS_SOUND, MEMBER_IS_SOUND},
		.predecessor = POOL_HOSTS_MAX};

	(void)unused;
	record.spec.replicas = 1;
	record.host[0].state = POOL_HOST_LEAVING;
	assert_int_equal(pool_step(&input, &next), ACTION_WRITE);
	assert_int_equal(next.host[0].line, LINE_IGNORED);
	record = next;
	assert_int_equal(pool_step(&input, &next), ACTION_REPORT);
	input.status.has_line = false;
	assert_int_equal(pool_step(&input, &next), ACTION_WRITE);
	record = next;
	assert_int_equal(pool_step(&input, &next), ACTION_HAND_OVER);
}

static void an_empty_copy_withdraws_the_line_of_its_lost_disk(void **unused)
{
	struct pool_record record = adopt(&(struct registry){0}, &on_two_hosts), next;
	struct step_input input = {.self = &self, .record = &record, .copy = STEP_HAS_COPY, .predecessor = POOL_HOSTS_MAX};

	(void)unused;
	assert_int_equal(pool_step(&input, &next), ACTION_KEEP); /* it is not open yet */
	input.status.has_no_vote = true;
	assert_int_equal(pool_step(&input, &next), ACTION_WRITE);
	assert_int_equal(next.host[0].line, LINE_NONE);
}

static void a_host_that_must_leave_still_completes_its_adoption(void **unused)
{
	struct pool_record record = adopt(&(struct registry){0}, &on_two_hosts), next;
	const struct step_input input = {.self = &self, .record = &record, .predecessor = POOL_HOSTS_MAX};

	(void)unused;
	record.host[0].state = POOL_HOST_LEAVING;
	assert_int_equal(pool_step(&input, &next), ACTION_JOIN);
	record.host[0].line = LINE_NONE;
	assert_int_equal(pool_step(&input, &next), ACTION_KEEP);
}

static void a_tombstone_spares_a_directory_without_its_record(void **unused)
{
	struct pool_record record = adopt(&(struct registry){0}, &on_two_hosts), next;
	struct step_input input = {.self = &self, .record = &record, .has_tombstone = true, .predecessor = POOL_HOSTS_MAX};

	(void)unused;
	record.phase = POOL_DESTROYING;
	assert_int_equal(pool_step(&input, &next), ACTION_WRITE);
	assert_int_equal(next.host[0].state, POOL_HOST_DELETED);
	input.copy = STEP_HAS_COPY;
	assert_int_equal(pool_step(&input, &next), ACTION_DELETE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_history_has_one_generation),
		cmocka_unit_test(every_host_must_be_up_and_in_the_pool),
		cmocka_unit_test(a_host_with_a_serve_line_keeps_its_copy),
		cmocka_unit_test(an_empty_copy_withdraws_the_line_of_its_lost_disk),
		cmocka_unit_test(a_host_that_must_leave_still_completes_its_adoption),
		cmocka_unit_test(a_tombstone_spares_a_directory_without_its_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
