/* registry_test.c - the conditions of the registry's writes, its snapshots, and the choice of hosts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/cbor.h"
#include "core/wire/skill.h"
#include "stores/pool/pool_files.h"
#include "stores/pool/pool_moves.h"
#include "stores/pool/pool_request.h"

static struct pool_record record_of(uint64_t generation)
{
	return (struct pool_record){.generation = generation,
		.spec = {"set", "members", "str", .replicas = 1},
		.hosts = 1,
		.host = {{.peer = {{1}}, .name = "a"}}};
}

static uint64_t apply(const struct state *state, struct registry_changes *changes)
{
	struct buffer command = {0}, result = {0};

	registry_command(changes, &command);
	state->ops->apply(state->self, &(struct state_moment){0}, buffer_bytes(&command), &result, NULL);
	uint64_t applied = registry_applied(buffer_bytes(&result));

	buffer_fini(&command);
	buffer_fini(&result);
	return applied;
}

static void a_write_fails_if_the_registry_has_changed_since_it_was_planned(void **unused)
{
	struct registry_changes first = {0}, second = {0}, stale = {0}, late = {0};
	struct pool_record one = record_of(1), two = record_of(2);
	struct state state = registry_new();
	const struct registry *registry = registry_of(&state);

	(void)unused;
	registry_put(&first, registry, &one, IF_NONE_ADDED);
	registry_put(&second, registry, &two, IF_NONE_ADDED);
	registry_put(&stale, registry, &one, IF_UNCHANGED);
	assert_int_equal(apply(&state, &first), 1);
	assert_int_equal(apply(&state, &second), 0);
	assert_int_equal(apply(&state, &stale), 0);
	registry_bury(&first, (struct tombstone){.generation = 1, .time = 1000});
	assert_int_equal(apply(&state, &first), 1);
	registry_put(&late, registry, &one, IF_UNCHANGED);
	assert_int_equal(apply(&state, &late), 0);
	assert_int_equal(registry_count(registry), 0);
	state.ops->free(state.self);
}

static void a_snapshot_restores_records_and_tombstones(void **unused)
{
	struct state state = registry_new(), copy = registry_new();
	struct pool_record record = record_of(7);
	struct registry_changes changes = {0};
	struct buffer items = {0};
	uint64_t cursor = 0;
	struct cbor in;

	(void)unused;
	registry_put(&changes, registry_of(&state), &record, IF_NONE_ADDED);
	registry_bury(&changes, (struct tombstone){.generation = 8, .time = 1000});
	assert_int_equal(apply(&state, &changes), 2);
	void *frozen = state.ops->freeze(state.self);

	for (; state.ops->items(frozen, &cursor, 1, &items); buffer_clear(&items)) {
		cbor_init(&in, buffer_bytes(&items));
		assert_int_equal(copy.ops->restore(copy.self, cbor_bytes(&in)), OK);
	}
	struct id before = state.ops->hash(state.self), after = copy.ops->hash(copy.self);

	assert_true(id_equal(&before, &after));
	assert_true(registry_get(registry_of(&copy), 7, &record) && tombstones_have(&registry_of(&copy)->tombstones, 8));
	state.ops->thaw(frozen);
	state.ops->free(state.self);
	copy.ops->free(copy.self);
	buffer_fini(&items);
}

static void only_the_newest_tombstones_are_kept(void **unused)
{
	struct tombstones set = {0};

	(void)unused;
	for (uint64_t n = 1; n <= TOMBSTONES_MAX + 1; n++)
		assert_true(tombstones_add(&set, (struct tombstone){.generation = n, .time = tombstones_next_time(&set, 5)}));
	assert_int_equal(tombstones_count(&set), TOMBSTONES_MAX);
	assert_false(tombstones_have(&set, 1));
	assert_false(tombstones_add(&set, (struct tombstone){.generation = 1, .time = 5}));
	tombstones_fini(&set);
}

static void the_plan_prefers_a_new_zone_and_uses_a_host_name_once(void **unused)
{
	const struct pool_candidate pool[] = {{.peer = {{1}}, "a", "x", 1, 900, OBSTACLE_NONE},
		{.peer = {{2}}, "a", "y", 1, 800, OBSTACLE_NONE}, {.peer = {{3}}, "b", "x", 1, 700, OBSTACLE_NONE},
		{.peer = {{4}}, "c", "z", 1, 100, OBSTACLE_NONE}, {.peer = {{5}}, "d", "w", 1, 999, OBSTACLE_DRAIN}};
	struct pool_record record = record_of(1);
	const struct registry empty = {0};
	struct pool_census census;

	(void)unused;
	record.spec.replicas = 3;
	assert_true(pool_plan(&empty, pool, 5, &record, &census));
	assert_int_equal(record.host[0].peer.byte[0], 1);
	assert_string_equal(record.host[1].name, "c");
	assert_string_equal(record.host[2].name, "b");
	record.spec.replicas = 5;
	assert_false(pool_plan(&empty, pool, 5, &record, &census));
	assert_true(census.daemons[OBSTACLE_NAME] == 1 && census.daemons[OBSTACLE_DRAIN] == 1);
	assert_string_equal(census.names[OBSTACLE_NAME], "a");
	assert_string_equal(census.names[OBSTACLE_DRAIN], "d");
	assert_int_equal(pool_plan_default_replicas(pool, 3, 0), 1);
	assert_int_equal(pool_plan_default_replicas(pool, 1, 3), 3);
}

static void a_census_marks_the_names_that_it_omits(void **unused)
{
	struct pool_census census = {0};
	const char *names = census.names[OBSTACLE_DOWN];

	(void)unused;
	for (size_t n = 0; n < 1000; n++)
		pool_plan_count(&census, &(struct pool_candidate){.name = "host"}, OBSTACLE_DOWN);
	assert_int_equal(census.daemons[OBSTACLE_DOWN], 1000);
	assert_memory_equal(names, "host, host", strlen("host, host"));
	assert_string_equal(names + strlen(names) - strlen("host, ..."), "host, ...");
}

static void the_stored_form_of_a_released_host_stays_readable(void **unused)
{
	static const char stored[] = "85078b63736574676d656d6265727363737472000000000000016000008187582001000000000000"
				     "00000000000000000000000000000000000000000000000000616100000000a10101";
	struct pool_record record;
	uint8_t bytes[sizeof stored / 2];

	(void)unused;
	assert_true(bytes_get_hex(bytes_of_text(stored), bytes));
	assert_int_equal(pool_record_decode(bytes_of(bytes, sizeof bytes), &record), OK);
	assert_true(record.hosts == 1 && record.host[0].state == POOL_HOST_LISTED && record.host[0].is_released);
}

static void look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	(void)spec;
	(void)purpose;
	*out = (struct pool_view){.candidate = self, .count = 3};
}

static void a_full_target_is_exchanged_for_another(void **unused)
{
	struct pool_candidate pool[] = {{.peer = {{1}}, "a", "", 1, 0, OBSTACLE_DRAIN},
		{.peer = {{2}}, "b", "", 1, 0, OBSTACLE_ROOM}, {.peer = {{3}}, "c", "", 1, 0, OBSTACLE_ROOM}};
	const struct pool_planner source = {.look = look, .self = pool};
	const struct registry registry = {.planner = &source};
	struct pool_record record = record_of(1);
	struct move_planner planner;

	(void)unused;
	record.phase = POOL_LIVE;
	record.host[0].state = POOL_HOST_LEAVING;
	record.host[record.hosts++] = (struct pool_host){.peer = {{2}}, .name = "b", .state = POOL_HOST_JOINING};
	move_planner_init(&planner, &registry);
	assert_int_equal(move_plan_repair(&planner, &record), MOVE_LACKS_HOST);
	pool[2].obstacle = OBSTACLE_NONE;
	assert_int_equal(move_plan_repair(&planner, &record), MOVE_PLANNED);
	assert_true(record.host[1].state == POOL_HOST_LEAVING && record.host[2].state == POOL_HOST_JOINING);
	move_planner_fini(&planner);
}

static void a_tombstone_covers_only_the_archives_of_its_store(void **unused)
{
	struct tombstones destroyed = {0};

	(void)unused;
	assert_true(tombstones_add(&destroyed, (struct tombstone){.generation = 0x0123456789abcdef, .time = 1}));
	assert_true(pool_file_is_remnant("archive-0123456789-1", &destroyed));
	assert_true(pool_file_is_remnant("damaged-0123456789-1", &destroyed));
	assert_false(pool_file_is_remnant("archive-0123456788-1", &destroyed));
	assert_false(pool_file_is_remnant("archive-01234", &destroyed));
	assert_false(pool_file_is_remnant("backup-0123456789-1", &destroyed));
	assert_false(pool_file_is_remnant("0123456789abcdef", &destroyed));
	tombstones_fini(&destroyed);
}

static void the_name_of_an_archive_identifies_its_group(void **unused)
{
	const struct id group = {{0x01, 0x23, 0x45, 0x67, 0x89, 0xab}};
	uint64_t owner = 0;

	(void)unused;
	assert_true(pool_file_find_owner("records-0123456789-1", &owner));
	assert_int_equal(owner, pool_file_owner_of(&group));
	assert_true(pool_file_find_owner("archive-0123456788-0123456789.snapshot", &owner));
	assert_int_not_equal(owner, pool_file_owner_of(&group));
	assert_false(pool_file_find_owner("damaged-0123456789-1", &owner));
	assert_false(pool_file_find_owner("archive-01234", &owner));
}

#define COMMIT "6fcf9dfbd479ed82697fee719b9f8c610a11ff2a"

static void look_at_no_host(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	(void)self;
	(void)spec;
	(void)purpose;
	*out = (struct pool_view){0};
}

static bool is_gated(uint64_t capabilities, enum pool_verb verb, struct pool_spec spec)
{
	const struct pool_planner planner = {.look = look_at_no_host};
	struct buffer request = {0}, out = {0};
	struct state state = registry_new();

	registry_set_planner(&state, &planner);
	registry_set_capabilities(&state, capabilities);
	pool_request_encode(&(struct pool_request){.verb = verb, .spec = spec}, &request);
	enum error queried = state.ops->query(state.self, buffer_bytes(&request), &out);
	enum error prepared = state.ops->prepare(state.self, NULL, buffer_bytes(&request), &out);

	assert_true(queried == OK || queried == ERROR_OLDER_MEMBER);
	assert_int_equal(prepared, queried == OK ? ERROR_BUSY : queried);
	buffer_fini(&request);
	buffer_fini(&out);
	state.ops->free(state.self);
	return queried != OK;
}

static void a_long_hex_name_of_a_stream_or_tag_waits_for_the_end_of_the_upgrade(void **unused)
{
	const struct pool_spec stream = {"stream", COMMIT, .keep_bytes = 1, .keep_age = 1, .attempts = 1};
	const struct pool_spec tagged = {"set", "members", "str", .replicas = 1, .tag = COMMIT};

	(void)unused;
	assert_true(is_gated(SKILL_V0_8, POOL_CREATE, stream));
	assert_true(is_gated(SKILL_V0_8, POOL_ADOPT, stream));
	assert_true(is_gated(SKILL_V0_8, POOL_CREATE, tagged));
	assert_true(is_gated(SKILL_V0_8, POOL_SCALE, tagged));
	assert_false(is_gated(SKILL_V0_8, POOL_CREATE, (struct pool_spec){"set", COMMIT, "str", .replicas = 1}));
	assert_false(is_gated(SKILL_V0_8 | SKILL_V0_9, POOL_CREATE, stream));
	assert_false(is_gated(SKILL_V0_8 | SKILL_V0_9, POOL_SCALE, tagged));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_write_fails_if_the_registry_has_changed_since_it_was_planned),
		cmocka_unit_test(a_snapshot_restores_records_and_tombstones),
		cmocka_unit_test(a_census_marks_the_names_that_it_omits),
		cmocka_unit_test(the_stored_form_of_a_released_host_stays_readable),
		cmocka_unit_test(a_full_target_is_exchanged_for_another),
		cmocka_unit_test(a_tombstone_covers_only_the_archives_of_its_store),
		cmocka_unit_test(the_name_of_an_archive_identifies_its_group),
		cmocka_unit_test(a_long_hex_name_of_a_stream_or_tag_waits_for_the_end_of_the_upgrade),
		cmocka_unit_test(only_the_newest_tombstones_are_kept),
		cmocka_unit_test(the_plan_prefers_a_new_zone_and_uses_a_host_name_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
