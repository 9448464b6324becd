/* pool_moves_test.c - the planner's use of room, sizes, quorums, tags and zones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "core/base/memory.h"
#include "stores/pool/pool_moves.h"

#define HOSTS 6
#define REPAIR_AFTER 5000 /* msec */
#define STORE 7 /* its generation */

/* Hosts 0 to 2 have the store, and host 0 leads it. */
struct world {
	struct pool_candidate host[HOSTS];
	struct pool_reports reports[HOSTS];
	size_t hosts;
	struct pool_planner planner;
	struct state registry;
	struct pool_absences absences;
	struct move_waits waits;
	struct pool_record record;
	enum pool_remark remark; /* before the last plan */
	msec now, due;
};

static void look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	const struct world *world = self;

	(void)spec;
	(void)purpose;
	*out = (struct pool_view){.candidate = world->host, .count = world->hosts, .random = 1};
}

static void commit(struct world *world, const struct pool_record *record)
{
	struct buffer command = {0}, result = {0};
	struct registry_changes changes = {0};

	registry_put(&changes, registry_of(&world->registry), record, IF_UNCHANGED);
	registry_command(&changes, &command);
	world->registry.ops->apply(world->registry.self, &(struct state_moment){0}, buffer_bytes(&command), &result, NULL);
	assert_int_equal(registry_applied(buffer_bytes(&result)), 1);
	buffer_fini(&command);
	buffer_fini(&result);
}

static void report(struct world *world, size_t host, enum pool_role role)
{
	pool_reports_put(&world->reports[host], STORE, (struct pool_report){role, {100, 10}});
}

/* zones: one letter for each host. */
static struct world *world_new(const char *zones, uint8_t replicas)
{
	struct world *world = memory_new(sizeof *world);

	world->hosts = strlen(zones);
	world->planner = (struct pool_planner){.look = look, .self = world};
	world->registry = registry_new();
	registry_set_planner(&world->registry, &world->planner);
	world->record = (struct pool_record){.generation = STORE,
		.spec = {"set", "members", "str", .replicas = replicas},
		.phase = POOL_LIVE,
		.hosts = replicas};
	for (size_t i = 0; i < HOSTS; i++) {
		world->reports[i].room = (struct pool_size){150, 15};
		world->host[i] = (struct pool_candidate){.peer = {{[31] = (uint8_t)(i + 1)}},
			.name = {(char)('a' + i)},
			.zone = {i < world->hosts ? zones[i] : 'x'},
			.reports = &world->reports[i]};
		world->record.host[i] = (struct pool_host){.peer = world->host[i].peer, .name = {(char)('a' + i)}};
	}
	report(world, 0, ROLE_LEADS);
	return world;
}

static void world_free(struct world *world)
{
	for (size_t i = 0; i < HOSTS; i++)
		pool_reports_fini(&world->reports[i]);
	pool_absences_fini(&world->absences);
	move_waits_fini(&world->waits);
	world->registry.ops->free(world->registry.self);
	memory_free(world);
}

static enum move_verdict plan_with(struct world *world, msec span,
	enum move_verdict (*plan_one)(struct move_planner *, struct pool_record *))
{
	struct move_planner planner;

	world->now += span;
	commit(world, &world->record);
	move_planner_init(&planner, registry_of(&world->registry));
	move_planner_watch(&planner, &world->waits, world->now, REPAIR_AFTER);
	(void)move_planner_time(&planner, &world->absences, world->now, REPAIR_AFTER);
	world->remark = move_find_remark(&planner, &world->record);
	enum move_verdict verdict = plan_one(&planner, &world->record);

	world->due = planner.due;
	move_planner_fini(&planner);
	return verdict;
}

static enum move_verdict plan(struct world *world, msec span)
{
	return plan_with(world, span, move_plan_repair);
}

/* expected: the names of the hosts, each followed by + if it joins, and by - if it leaves. */
static void assert_hosts(const struct world *world, const char *expected)
{
	char text[2 * POOL_HOSTS_MAX + 1] = "", *at = text;

	for (const struct pool_host *host = world->record.host; host < world->record.host + world->record.hosts; host++) {
		*at++ = host->name[0];
		if (host->state == POOL_HOST_JOINING || host->state == POOL_HOST_LEAVING)
			*at++ = host->state == POOL_HOST_JOINING ? '+' : '-';
	}
	assert_string_equal(text, expected);
}

static void a_target_has_room_for_the_store(void **unused)
{
	struct world *world = world_new("xxxxxx", 3);
	struct pool_census census;

	(void)unused;
	world->host[2].obstacle = OBSTACLE_DRAIN;
	world->reports[3].room.disk = world->reports[5].room.disk = 99;
	world->reports[4].room.memory = 9;
	assert_int_equal(plan(world, 0), MOVE_LACKS_HOST);
	assert_int_equal(move_count_targets(registry_of(&world->registry), &world->record, &census), 0);
	assert_int_equal(census.daemons[OBSTACLE_ROOM], 3);
	world->reports[5].room.disk = 100;
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_hosts(world, "abc-f+");
	world_free(world);
}

static void copies_under_way_count_against_the_room(void **unused)
{
	struct world *world = world_new("xxxx", 3);
	struct pool_record other = world->record;

	(void)unused;
	other.generation++;
	other.host[other.hosts++].state = POOL_HOST_JOINING;
	commit(world, &other);
	pool_reports_put(&world->reports[1], other.generation, (struct pool_report){ROLE_LEADS, {51, 0}});
	world->host[2].obstacle = OBSTACLE_DRAIN;
	assert_int_equal(plan(world, 0), MOVE_WAITS);
	world->reports[3].room.disk++;
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	world_free(world);
}

static void a_move_that_cannot_end_is_cancelled_without_an_alternative(void **unused)
{
	struct world *world = world_new("xxxx", 3);

	(void)unused;
	world->host[2].obstacle = OBSTACLE_DRAIN;
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_int_equal(plan(world, 0), MOVE_WAITS);
	report(world, 3, ROLE_CANNOT_SERVE);
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_hosts(world, "abc-d-");
	assert_int_equal(plan(world, 0), MOVE_LACKS_HOST);
	world->host[2].obstacle = OBSTACLE_ROOM; /* the source is resumed, and its own copy has filled it */
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_hosts(world, "abc+d-");
	world_free(world);
}

static void a_host_that_cannot_serve_a_store_is_replaced_after_the_repair_time(void **unused)
{
	struct world *world = world_new("xxxx", 3);

	(void)unused;
	report(world, 1, ROLE_CANNOT_SERVE);
	assert_int_equal(plan(world, 0), MOVE_NONE);
	assert_int_equal(world->due, REPAIR_AFTER);
	report(world, 1, ROLE_IS_UNREPORTED);
	assert_int_equal(plan(world, REPAIR_AFTER - 1), MOVE_NONE);
	report(world, 1, ROLE_CANNOT_SERVE);
	assert_int_equal(plan(world, 1), MOVE_NONE);
	assert_int_equal(plan(world, REPAIR_AFTER), MOVE_PLANNED);
	assert_hosts(world, "ab-cd+");
	world_free(world);
}

static void only_the_leader_tells_that_a_store_has_a_quorum(void **unused)
{
	struct world *world = world_new("xxxxx", 3);

	(void)unused;
	world->host[2].obstacle = OBSTACLE_DRAIN;
	report(world, 0, ROLE_IS_UNREPORTED);
	assert_int_equal(plan(world, 0), MOVE_WAITS);
	world->record.hosts = 2;
	world->host[1].obstacle = OBSTACLE_DOWN;
	assert_int_equal(plan(world, 0), MOVE_LACKS_QUORUM);
	report(world, 1, ROLE_LEADS); /* the last card of a dead host */
	assert_int_equal(plan(world, 0), MOVE_LACKS_QUORUM);
	report(world, 0, ROLE_LEADS);
	assert_int_equal(plan(world, REPAIR_AFTER), MOVE_PLANNED);
	assert_hosts(world, "ab-d+");
	world_free(world);
}

static void a_store_whose_leader_may_be_too_old_to_report_still_moves(void **unused)
{
	struct world *world = world_new("xxxx", 3);

	(void)unused;
	world->host[2].obstacle = OBSTACLE_DRAIN;
	world->host[0].reports = world->host[3].reports = NULL;
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_hosts(world, "abc-d+");
	world_free(world);
}

static void a_successor_passes_the_filter_of_a_target(void **unused)
{
	struct world *world = world_new("xxxx", 3);
	const struct registry *registry = registry_of(&world->registry);
	struct pool_size admitted = {0};

	(void)unused;
	world->host[3].obstacle = OBSTACLE_TAG;
	assert_int_equal(move_admit(registry, &world->record, &world->host[3].peer, &admitted), OBSTACLE_TAG);
	world->host[3].obstacle = OBSTACLE_NONE;
	assert_int_equal(move_admit(registry, &world->record, &world->host[3].peer, &admitted), OBSTACLE_NONE);
	assert_int_equal(move_admit(registry, &world->record, &world->host[3].peer, &admitted), OBSTACLE_ROOM);
	assert_int_equal(admitted.disk, 100);
	world_free(world);
}

static void a_single_copy_grows_only_by_default_and_when_three_hosts_fit(void **unused)
{
	struct world *world = world_new("xxx", 1);

	(void)unused;
	assert_int_equal(plan(world, 0), MOVE_NONE);
	assert_int_equal(world->remark, REMARK_SINGLE_COPY);
	world->record.has_default_replicas = true;
	world->hosts = 2;
	assert_int_equal(plan(world, 0), MOVE_NONE);
	assert_int_equal(world->remark, POOL_REMARKS);
	world->hosts = 3;
	world->reports[2].room.disk = 0;
	assert_int_equal(plan(world, 0), MOVE_NONE);
	world->reports[2].room.disk = 100;
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_int_equal(world->record.spec.replicas, 3);
	world->record.host[1].state = POOL_HOST_LISTED;
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_hosts(world, "abc+");
	world_free(world);
}

static void a_replica_without_the_tag_is_noted_at_once_and_moved_later(void **unused)
{
	struct world *world = world_new("xxxx", 3);

	(void)unused;
	world->host[1].obstacle = world->host[3].obstacle = OBSTACLE_TAG;
	assert_int_equal(plan(world, 0), MOVE_NONE);
	assert_int_equal(world->remark, REMARK_LACKS_TAG);
	world->host[3].obstacle = OBSTACLE_NONE;
	assert_int_equal(plan(world, REPAIR_AFTER - 1), MOVE_NONE);
	world->host[2].obstacle = OBSTACLE_DOWN;
	assert_int_equal(plan(world, 1), MOVE_NONE);
	world->host[2].obstacle = OBSTACLE_NONE;
	assert_int_equal(plan(world, 0), MOVE_PLANNED);
	assert_hosts(world, "ab-cd+");
	world_free(world);
}

static void a_balance_moves_a_replica_without_the_tag_at_once(void **unused)
{
	struct world *world = world_new("xyzx", 3);

	(void)unused;
	assert_int_equal(plan_with(world, 0, move_plan_balance), MOVE_NONE);
	world->host[1].obstacle = OBSTACLE_TAG;
	assert_int_equal(plan_with(world, 0, move_plan_balance), MOVE_PLANNED);
	assert_hosts(world, "ab-cd+");
	world_free(world);
}

static void a_quorum_leaves_its_zone_only_if_that_spreads_the_store(void **unused)
{
	static const struct {
		const char *zones, *hosts; /* hosts: NULL if nothing moves */
		uint8_t replicas;
	} cases[] = {{"xyxz", "a-bcd+", 3}, {"yxxz", "ab-cd+", 3}, {"xxxy", "a-bcd+", 3}, {"xyxy", NULL, 3}, {"xyzw", NULL, 3},
		{"xxxx", NULL, 3}, {"xxyyzw", NULL, 5}, {"xxxyyy", NULL, 5}, {"xxxyyz", "a-bcdef+", 5}};

	(void)unused;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct world *world = world_new(cases[i].zones, cases[i].replicas);

		assert_int_equal(plan(world, 0), MOVE_NONE);
		assert_int_equal(world->remark, cases[i].hosts ? REMARK_ZONE_HAS_QUORUM : POOL_REMARKS);
		assert_int_equal(plan(world, REPAIR_AFTER), cases[i].hosts ? MOVE_PLANNED : MOVE_NONE);
		if (cases[i].hosts)
			assert_hosts(world, cases[i].hosts);
		world_free(world);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_target_has_room_for_the_store),
		cmocka_unit_test(copies_under_way_count_against_the_room),
		cmocka_unit_test(a_move_that_cannot_end_is_cancelled_without_an_alternative),
		cmocka_unit_test(a_host_that_cannot_serve_a_store_is_replaced_after_the_repair_time),
		cmocka_unit_test(only_the_leader_tells_that_a_store_has_a_quorum),
		cmocka_unit_test(a_store_whose_leader_may_be_too_old_to_report_still_moves),
		cmocka_unit_test(a_successor_passes_the_filter_of_a_target),
		cmocka_unit_test(a_single_copy_grows_only_by_default_and_when_three_hosts_fit),
		cmocka_unit_test(a_replica_without_the_tag_is_noted_at_once_and_moved_later),
		cmocka_unit_test(a_balance_moves_a_replica_without_the_tag_at_once),
		cmocka_unit_test(a_quorum_leaves_its_zone_only_if_that_spreads_the_store),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
