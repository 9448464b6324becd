/* map_revision_test.c - the revisions of a map's keys. */
#include "tests/unit/stores/collections/replicas.h"

#include "stores/collections/export.h"
#include "stores/collections/lease.h"
#include "stores/collections/staging.h"

#define WALL INT64_C(1800000000000)
#define BASE ((uint64_t)WALL * 1000)

static void stamp(struct replicas *r, msec wall)
{
	struct buffer prepared = {0};

	assert_int_equal(r->state.ops->prepare(r->state.self, &(struct state_proposer){.wall = wall}, buffer_bytes(&r->command),
				 &prepared),
		OK);
	if (prepared.size == 0)
		return;
	assert_true(r->state.ops->needs(r->state.self, buffer_bytes(&prepared)) & SKILL_GATE);
	buffer_fini(&r->command);
	r->command = prepared;
}

static enum outcome propose(struct replicas *r, msec wall)
{
	stamp(r, wall);
	return replicas_do(r);
}

static uint64_t revision(struct replicas *r, const char *key)
{
	struct buffer query = {0};

	map_get_revision(&query, T(key));
	r->state.ops->prerequisite(r->state.self, buffer_bytes(&query), &r->command);
	if (r->command.size > 0)
		assert_int_equal(propose(r, WALL), OUTCOME_DONE);
	buffer_fini(&r->command);
	r->command = query;
	replicas_ask(r);
	return r->result.revision;
}

static void put_if(struct buffer *steps, const char *key, uint64_t required)
{
	uint8_t stored[TYPE_NUMBER_SIZE];

	type_put_u64(required, stored);
	map_step_put(steps, &(struct map_step){MAP_STEP_REVISION, T(key), bytes_of(stored, sizeof stored)});
	map_step_put(steps, &(struct map_step){MAP_STEP_PUT, T(key), T("v")});
}

static void assert_hex(const struct buffer *have, const char *want)
{
	char text[256] = "";

	assert_true(have->size < sizeof text / 2);
	for (size_t i = 0; i < have->size; i++)
		snprintf(text + 2 * i, 3, "%02x", have->data[i]);
	assert_string_equal(text, want);
}

static int setup(void **state)
{
	struct replicas *r = *state = memory_new(sizeof *r);

	replicas_open(r, &(struct collection_shape){.kind = COLLECTION_MAP});
	r->holds = true; /* the follower has no revisions, so its hash differs */
	map_put_many(&r->command, words("a v b v"));
	assert_int_equal(propose(r, WALL), OUTCOME_DONE);
	return 0;
}

static int teardown(void **state)
{
	replicas_check(*state);
	replicas_close(*state);
	memory_free(*state);
	return 0;
}

/* Logs, snapshots and clients have these bytes, so they must not change. */
static void formats_are_stable(void **state)
{
	struct replicas *r = *state;
	struct map_txn txn = {0};
	struct buffer out = {0};

	put_if(&txn.steps, "a", BASE);
	map_transaction(&r->command, buffer_bytes(&txn.steps));
	assert_int_equal(propose(r, WALL), OUTCOME_MALFORMED); /* as in version 0.4 */
	map_txn_encode(&txn, &r->command);
	stamp(r, WALL);
	assert_hex(&r->command,
		"8318401b000001a3185c500056"
		"8318410051"
		"4205614800066517289880004203614176");
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	assert_hex(&r->answer, "840000801b0006651728988001");
	assert_hex(&r->changes, "8400416141761b0006651728988001");
	r->state.ops->older_change(buffer_bytes(&r->changes), &out);
	assert_hex(&out, "830041614176");
	buffer_clear(&out);
	replicas_dump(&r->state, SIZE_MAX, &out);
	assert_hex(&out,
		"4e83416141761b0006651728988001458241624176"
		"5483f61b00066517289880011b0006651728988000");
	buffer_fini(&out);
	buffer_fini(&txn.steps);
}

static void every_write_raises_the_revision_whatever_the_clock(void **state)
{
	struct replicas *r = *state;

	assert_int_equal(revision(r, "a"), BASE);
	map_put(&r->command, T("a"), T("v"));
	propose(r, 0);
	assert_int_equal(revision(r, "a"), BASE + 1);
	lease_put_ttl(&r->command, T("a"), T("v"), 1000);
	propose(r, WALL + 1);
	assert_int_equal(revision(r, "a"), BASE + 1000);
	assert_int_equal(revision(r, "b"), BASE);
	replicas_check(r);
	map_clear(&r->command);
	propose(r, WALL);
	assert_int_equal(revision(r, "a"), 0);
	replicas_check(r);
	map_put_many(&r->command, words("a v b v"));
	replicas_do(r); /* without a stamp */
	assert_int_equal(revision(r, "a"), BASE + 1001);
	assert_int_equal(revision(r, "b"), BASE + 1001);
	map_put(&r->command, T("a"), T("v"));
	propose(r, INT64_MAX);
	assert_in_range(revision(r, "a"), BASE + 1002, UINT64_C(1) << 53);
}

static void the_hash_covers_the_revision_of_each_key(void **state)
{
	struct replicas *r[2] = {*state};
	struct id hash[2];
	void *other;

	setup(&other);
	r[1] = other;
	for (size_t i = 0; i < 2; i++) {
		revision(r[i], "a");
		for (size_t n = 0; n < 2; n++) {
			map_put(&r[i]->command, T(n == i ? "a" : "b"), T("v"));
			propose(r[i], WALL);
		}
		hash[i] = r[i]->state.ops->hash(r[i]->state.self);
	}
	assert_false(id_equal(&hash[0], &hash[1]));
	teardown(&other);
}

static void a_backup_has_no_revisions_and_a_restore_assigns_new_ones(void **state)
{
	struct replicas *r = *state;
	struct staging_upload upload = {.id = {{1}}}, tagged = {.id = {{2}}};
	struct buffer answer = {0};
	struct result saved;
	void *view = NULL;

	revision(r, "a");
	map_put(&r->command, T("a"), T("v"));
	propose(r, WALL);
	export_items(&r->command, 0);
	assert_int_equal(export_read(&r->state, &view, buffer_bytes(&r->command), &answer), OK);
	assert_hex(&answer, "830000814c458241614176458241624176");
	assert_int_equal(result_decode(buffer_bytes(&answer), &saved), OK);
	buffer_clear(&r->command);
	staging_begin(&r->command, &tagged);
	propose(r, WALL);
	staging_part(&r->command, &tagged, T("\x46\x83\x41\x61\x41\x76\x01"));
	assert_int_equal(propose(r, WALL), OUTCOME_TYPE);
	staging_begin(&r->command, &upload);
	propose(r, WALL);
	staging_part(&r->command, &upload, saved.value[0]);
	propose(r, WALL);
	replicas_check(r);
	staging_commit(&r->command, &upload);
	r->state.ops->apply(r->state.self, &(struct state_moment){0}, buffer_bytes(&r->command), &answer, NULL);
	buffer_clear(&r->command);
	assert_int_equal(revision(r, "a"), BASE + 2);
	assert_int_equal(revision(r, "b"), BASE + 2);
	buffer_fini(&answer);
}

static void the_largest_entry_fits_with_its_revision(void **state)
{
	struct replicas *r = *state;
	void *large = memory_new(COLLECTION_ENTRY_MAX);

	revision(r, "a");
	map_put(&r->command, T("a"), bytes_of(large, COLLECTION_ENTRY_MAX - 1));
	assert_int_equal(propose(r, WALL), OUTCOME_DONE);
	assert_int_equal(revision(r, "a"), BASE + 1);
	assert_int_equal(r->result.values, 1);
	map_list(&r->command, &(struct map_list){.parts = MAP_REVISED_PAIRS});
	replicas_ask(r);
	assert_int_equal(r->result.values, 1);
	assert_int_equal(r->result.count, 1);
	memory_free(large);
}

static void only_equal_numbers_are_respelled(void **state)
{
	static const struct {
		const char *stored, *expected;
		bool respells;
	} rows[] = {
		{"{\"a\":[1.0,true,0.10000000000000001]}", "{\"a\":[1,true,0.1]}", true},
		{"1000", "1E+3", true},
		{"-0.0", "0", true},
		{"1.2345678901234567e+19", "12345678901234567000", true},
		{"9007199254740993", "9007199254740992", false},
		{"9007199254740993", "9007199254740992.0", false},
		{"1", "1", false},
		{"1.0", "10", false},
		{"1.0", "-1", false},
		{"\"1.0\"", "\"1\"", false},
		{"[1.0]", "[1,1]", false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct result result = {.outcome = OUTCOME_MISMATCH, .value = {T(rows[i].stored)}, .values = 1};

		assert_int_equal(result_respells(&result, TYPE_JSON, T(rows[i].expected)), rows[i].respells);
		assert_false(result_respells(&result, TYPE_STR, T(rows[i].expected)));
	}
}

static void an_increment_assigns_a_revision_and_is_gated_under_its_stamp(void **state)
{
	struct replicas *r = *state;

	assert_int_equal(revision(r, "a"), BASE);
	map_increment(&r->command, T("n"), T("1"));
	stamp(r, WALL + 1);
	assert_true(r->state.ops->needs(r->state.self, buffer_bytes(&r->command)) & SKILL_V0_8);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	assert_int_equal(revision(r, "n"), BASE + 1000);
}

/* Prepares an increment of n at a member that has these capabilities. Returns those that the result needs. */
static uint64_t prepare_increment(const struct state *map, uint64_t capabilities, struct buffer *out)
{
	struct buffer sent = {0};

	buffer_clear(out);
	map_increment(&sent, T("n"), T("1"));
	const struct state_proposer member = {.wall = WALL, .capabilities = capabilities};

	assert_int_equal(map->ops->prepare(map->self, &member, buffer_bytes(&sent), out), OK);
	if (out->size == 0)
		buffer_append(out, buffer_bytes(&sent));
	buffer_fini(&sent);
	return map->ops->needs(map->self, buffer_bytes(out));
}

static enum outcome outcome_of(const struct state *map, const struct buffer *command)
{
	struct buffer encoded = {0}, changes = {0};
	struct result result;

	map->ops->apply(map->self, &(struct state_moment){0}, buffer_bytes(command), &encoded, &changes);
	assert_int_equal(result_decode(buffer_bytes(&encoded), &result), OK);
	buffer_fini(&encoded);
	buffer_fini(&changes);
	return result.outcome;
}

static void an_increment_of_a_large_json_integer_is_refused_at_every_level(void **unused)
{
	struct state map = collection_new(
		&(struct collection_shape){COLLECTION_MAP, .type = {[PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_JSON}});
	struct buffer put = {0}, exact = {0}, older = {0}, refusal = {0};

	(void)unused;
	assert_true(prepare_increment(&map, SKILL_V0_9, &exact) & SKILL_V0_9);
	assert_hex(&exact, "831843416e4131");
	assert_false(prepare_increment(&map, SKILL_V0_8, &older) & SKILL_V0_9);
	assert_int_equal(outcome_of(&map, &exact), OUTCOME_DONE);
	map_put(&put, T("n"), T("10000000000000000001"));
	assert_int_equal(outcome_of(&map, &put), OUTCOME_DONE);
	assert_int_equal(outcome_of(&map, &exact), OUTCOME_MISMATCH);
	assert_false(prepare_increment(&map, SKILL_V0_8, &refusal) & SKILL_V0_9);
	assert_int_equal(outcome_of(&map, &refusal), OUTCOME_MISMATCH);
	assert_int_equal(outcome_of(&map, &older), OUTCOME_DONE); /* as on a replica of 0.8 */
	buffer_fini(&put);
	buffer_fini(&exact);
	buffer_fini(&older);
	buffer_fini(&refusal);
	map.ops->free(map.self);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(formats_are_stable),
		TEST(every_write_raises_the_revision_whatever_the_clock),
		TEST(the_hash_covers_the_revision_of_each_key),
		TEST(a_backup_has_no_revisions_and_a_restore_assigns_new_ones),
		TEST(the_largest_entry_fits_with_its_revision),
		TEST(an_increment_assigns_a_revision_and_is_gated_under_its_stamp),
		cmocka_unit_test(an_increment_of_a_large_json_integer_is_refused_at_every_level),
		cmocka_unit_test(only_equal_numbers_are_respelled),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
