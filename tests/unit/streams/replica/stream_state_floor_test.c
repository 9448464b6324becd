/* stream_state_floor_test.c - the retention that deletes what every consumer group has finished. */
#include "tests/unit/streams/replica/stream_bench.h"

#include "consensus/state/settings_wire.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"
#include "streams/ledger/checkpoint.h"

#define NONE UINT64_MAX

static const struct stream_retention unfinished = {UINT64_MAX, MSEC_NEVER, true};

static struct state with_records(struct stream_retention retention)
{
	struct state state = started(1, retention);

	apply(&state, append_of(1, 0, 10));
	return state;
}

static struct stream_result put_record(const struct state *state, uint64_t group, uint64_t cursor,
	struct checkpoint_record record)
{
	const struct group_checkpoint checkpoint = {.cursor = cursor, .records = {&record, record.offset != NONE, 1}};
	struct buffer encoded = {0};

	checkpoint_encode(&checkpoint, &encoded);
	struct stream_result result = apply(state,
		(struct stream_command){STREAM_PUT_GROUP, id_of(group), .expected = STREAM_ANY_VERSION, .version = 1,
			.bytes = buffer_bytes(&encoded)});

	buffer_fini(&encoded);
	return result;
}

static struct stream_result put(const struct state *state, uint64_t group, uint64_t cursor)
{
	return put_record(state, group, cursor, (struct checkpoint_record){.offset = NONE});
}

static uint64_t delete_group(const struct state *state, uint64_t group)
{
	return apply(state, (struct stream_command){STREAM_PUT_GROUP, id_of(group), .expected = STREAM_ANY_VERSION}).first;
}

static uint64_t expire(const struct state *state)
{
	return apply(state, (struct stream_command){.kind = STREAM_EXPIRE}).first;
}

static void the_slowest_group_holds_the_records_and_the_last_one_leaves_them(void **unused)
{
	struct state state = with_records(unfinished);

	(void)unused;
	assert_int_equal(expire(&state), 0);
	put(&state, 1, 0);
	put(&state, 2, 0);
	assert_int_equal(put(&state, 1, 7).first, 0);
	assert_int_equal(put(&state, 2, 3).first, 3);
	assert_int_equal(put(&state, 1, 1).first, 3); /* a late rewind */
	assert_int_equal(put(&state, 2, 5).first, 3);
	assert_int_equal(delete_group(&state, 1), 5);
	assert_int_equal(delete_group(&state, 2), 5);
	assert_int_equal(expire(&state), 5);
	state.ops->free(state.self);
}

static void a_record_in_any_state_is_held_until_another_deletion_passes_it(void **unused)
{
	static const uint8_t states[] = {CHECKPOINT_OPEN, CHECKPOINT_SUSPECT, CHECKPOINT_FAILED, CHECKPOINT_WAITING};

	(void)unused;
	for (size_t i = 0; i < sizeof states; i++) {
		struct state state = with_records(unfinished);

		put(&state, 1, 0);
		assert_int_equal(put_record(&state, 1, 8, (struct checkpoint_record){.offset = 2, .state = states[i]}).first,
			2);
		assert_int_equal(apply(&state, (struct stream_command){STREAM_TRIM, .offset = 3}).first, 8);
		assert_int_equal(put(&state, 1, 99).first, 10);
		state.ops->free(state.self);
	}
}

static void only_a_client_creates_a_group_and_the_first_starts_at_the_oldest_record(void **unused)
{
	struct stream_command raw = {STREAM_PUT_GROUP, id_of(3), .version = 1, .bytes = bytes_of_text("x")};
	struct state state = with_records(unfinished);
	struct buffer valid = {0};

	(void)unused;
	apply(&state, (struct stream_command){STREAM_TRIM, .offset = 4});
	assert_int_equal(put(&state, 1, 5).kind, STREAM_REJECTED);
	assert_int_equal(put(&state, 1, 4).kind, STREAM_APPLIED);
	assert_int_equal(put(&state, 2, 3).kind, STREAM_REJECTED);
	assert_int_equal(put(&state, 2, 11).kind, STREAM_REJECTED);
	assert_int_equal(put(&state, 2, 10).kind, STREAM_APPLIED);
	assert_int_equal(apply(&state, raw).kind, STREAM_REJECTED);
	checkpoint_encode(&(struct group_checkpoint){.cursor = 4}, &valid);
	raw.bytes = buffer_bytes(&valid);
	raw.term = TERM;
	assert_int_equal(apply(&state, raw).kind, STREAM_REJECTED);
	buffer_fini(&valid);
	state.ops->free(state.self);
}

static void an_edit_takes_effect_with_the_next_expiry_and_a_malformed_checkpoint_holds_everything(void **unused)
{
	const struct store_settings edit = {SETTING_BIT(SETTING_KEEP), .keep = unfinished};
	struct state state = with_records(STREAM_KEEP_ALL);

	(void)unused;
	assert_int_equal(put(&state, 1, 6).first, 0);
	assert_int_equal(stream_state_floor(&state), 0);
	assert_true(state.ops->configure(state.self, &edit));
	assert_int_equal(stream_state_floor(&state), 6);
	assert_int_equal(expire(&state), 6);
	put(&state, 2, 6);
	apply(&state,
		(struct stream_command){STREAM_PUT_GROUP, id_of(2), .expected = 1, .version = 2, .bytes = bytes_of_text("x")});
	assert_int_equal(put(&state, 1, 10).first, 6);
	state.ops->free(state.self);
}

static void the_encoding_is_stable_and_needs_the_gate(void **unused)
{
	static const char stored[] = "\x83\x18\x64\x19\x03\xe8\xf5";
	const struct stream_retention retention = {100, 1000, true};
	struct buffer encoded = {0}, command = {0};
	struct cbor in;

	(void)unused;
	stream_retention_put(&encoded, retention);
	assert_true(bytes_equal(buffer_bytes(&encoded), bytes_of_text(stored)));
	cbor_init(&in, buffer_bytes(&encoded));
	assert_true(stream_retention_equal(stream_retention_get(&in), retention) && cbor_end(&in) == OK);
	for (int kind = 0; kind < 2; kind++) {
		stream_command_encode(&(struct stream_command){kind ? STREAM_KEEP : STREAM_START_RUN, .retention = retention},
			&command);
		assert_int_equal(stream_command_capabilities(NULL, buffer_bytes(&command)), SKILL_V0_8);
		buffer_fini(&command);
	}
	buffer_fini(&encoded);
}

static void a_snapshot_has_the_retention_and_the_answer_to_info_only_its_limits(void **unused)
{
	struct state state = with_records(unfinished);
	void *frozen = state.ops->freeze(state.self);
	struct buffer items = {0}, query = {0}, answer = {0};
	struct stream_info info;
	uint64_t cursor = 0;

	(void)unused;
	assert_true(state.ops->items(frozen, &cursor, 1, &items));
	assert_int_equal(stream_state_items_needs(buffer_bytes(&items)), SKILL_V0_8);
	stream_query_encode(&(struct stream_query){.kind = STREAM_QUERY_INFO}, &query);
	assert_int_equal(state.ops->query(state.self, buffer_bytes(&query), &answer), OK);
	assert_int_equal(stream_info_decode(buffer_bytes(&answer), &info), OK);
	assert_false(info.retention.deletes_finished);
	buffer_fini(&items);
	buffer_fini(&query);
	buffer_fini(&answer);
	state.ops->thaw(frozen);
	state.ops->free(state.self);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_slowest_group_holds_the_records_and_the_last_one_leaves_them),
		cmocka_unit_test(a_record_in_any_state_is_held_until_another_deletion_passes_it),
		cmocka_unit_test(only_a_client_creates_a_group_and_the_first_starts_at_the_oldest_record),
		cmocka_unit_test(an_edit_takes_effect_with_the_next_expiry_and_a_malformed_checkpoint_holds_everything),
		cmocka_unit_test(the_encoding_is_stable_and_needs_the_gate),
		cmocka_unit_test(a_snapshot_has_the_retention_and_the_answer_to_info_only_its_limits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
