/* stream_state_test.c - the state machine of a replicated stream. */
#include "tests/unit/streams/replica/stream_bench.h"
#include "consensus/state/settings_wire.h"
#include "core/wire/skill.h"

#include "stores/collections/sequence.h"

static struct state copy_by_snapshot(const struct state *state)
{
	struct state copy = stream_state_new();
	void *frozen = state->ops->freeze(state->self);
	struct buffer items = {0};
	struct bytes item;

	for (uint64_t cursor = 0; state->ops->items(frozen, &cursor, 1000, &items);)
		continue;
	for (struct bytes rest = buffer_bytes(&items); sequence_next(&rest, &item);)
		assert_int_equal(copy.ops->restore(copy.self, item), OK);
	struct id hash = state->ops->hash(state->self), copied = copy.ops->hash(copy.self);

	assert_true(id_equal(&hash, &copied));
	state->ops->thaw(frozen);
	buffer_fini(&items);
	return copy;
}

static void only_the_next_numbers_of_a_publisher_are_stored(void **unused)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	struct stream_command after_loss = append_of(1, 9, 1);

	(void)unused;
	assert_int_equal(apply(&state, append_of(1, 1, 1)).kind, STREAM_OUT_OF_ORDER);
	assert_int_equal(apply(&state, append_of(1, 0, 3)).added, 3);
	assert_int_equal(apply(&state, append_of(1, 0, 2)).added, 0);
	assert_int_equal(apply(&state, append_of(1, 1, 4)).added, 2);
	assert_int_equal(apply(&state, append_of(2, 0, 1)).next, 6);
	assert_int_equal(apply(&state, after_loss).kind, STREAM_OUT_OF_ORDER);
	after_loss.confirmed = 9;
	struct stream_result result = apply(&state, after_loss);

	assert_true(result.added == 1 && result.number_before == 5 && result.number == 10);
	state.ops->free(state.self);
}

static void a_publisher_cannot_miscount_records_or_claim_a_certified_name(void **unused)
{
	static const char origin[] = "0123456789abcdef0123456789abcdefhost\0source";
	struct state state = started(1, STREAM_KEEP_ALL);
	struct stream_command miscounted = append_of(1, 0, 2), named = miscounted;

	(void)unused;
	miscounted.batch.count = 3;
	named.batch.origin = bytes_of(origin, sizeof origin - 1);
	assert_int_equal(apply(&state, miscounted).kind, STREAM_INVALID);
	assert_int_equal(apply(&state, named).kind, STREAM_INVALID);
	named.batch.origin = bytes_of_text(origin);
	assert_int_equal(apply(&state, named).next, 2);
	state.ops->free(state.self);
}

static void the_retry_of_an_evicted_publisher_is_refused(void **unused)
{
	struct state original = started(1, STREAM_KEEP_ALL);
	struct stream_command later = append_of(1, 1, 1);

	(void)unused;
	for (uint64_t publisher = 0; publisher < STREAM_PUBLISHERS_MAX; publisher++)
		apply(&original, append_of(publisher, 0, 1));
	apply(&original, append_of(0, 1, 1));
	struct state state = copy_by_snapshot(&original);

	assert_int_equal(apply(&state, append_of(STREAM_PUBLISHERS_MAX, 0, 1)).evicted, 2);
	assert_int_equal(apply(&state, append_of(0, 0, 1)).kind, STREAM_APPLIED);
	assert_int_equal(apply(&state, append_of(1, 0, 1)).kind, STREAM_EVICTED);
	later.confirmed = 1;
	later.offset = 2;
	assert_int_equal(apply(&state, later).added, 1);
	state.ops->free(state.self);
	original.ops->free(original.self);
}

static void a_checkpoint_needs_its_term_and_the_expected_version(void **unused)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	struct stream_command put = {STREAM_PUT_GROUP, id_of(0), TERM - 1, .version = 7, .bytes = bytes_of_text("x")};
	struct stream_checkpoint stored;

	(void)unused;
	assert_int_equal(apply(&state, put).kind, STREAM_REJECTED);
	put.term = TERM;
	assert_int_equal(apply(&state, put).kind, STREAM_APPLIED);
	assert_int_equal(apply(&state, put).kind, STREAM_REJECTED);
	for (uint64_t name = 1; name <= STREAM_NAMES_MAX; name++) {
		put.id = id_of(name);
		assert_int_equal(apply(&state, put).kind, name < STREAM_NAMES_MAX ? STREAM_APPLIED : STREAM_OVER_LIMIT);
	}
	apply(&state, (struct stream_command){STREAM_PUT_GROUP, id_of(0), .expected = 7});
	struct state copy = copy_by_snapshot(&state);

	assert_true(stream_state_group_at(&copy, 0, &stored));
	assert_true(bytes_get_be64(stored.name.byte + 1) == 1 && stored.version == 7 && bytes_equal(stored.bytes, put.bytes));
	copy.ops->free(copy.self);
	state.ops->free(state.self);
}

static uint64_t expire(const struct state *state, msec earliest, msec latest)
{
	return apply(state, (struct stream_command){STREAM_EXPIRE, .offset = UINT64_MAX, .time = {earliest, latest}}).first;
}

static void retention_keeps_its_limit_and_little_more(void **unused)
{
	struct state state = started(1, (struct stream_retention){UINT64_MAX, 5000, false});

	(void)unused;
	for (uint64_t n = 0; n < 10000; n++) {
		struct stream_command command = append_of(1, n, 1);

		command.batch.written = (msec)n;
		apply(&state, command);
	}
	assert_int_equal(expire(&state, 5000, 99999), 0);
	assert_in_range(expire(&state, 10000, 10000), 4900, 5000);
	apply(&state, (struct stream_command){STREAM_KEEP, .retention = {59 * 2000, MSEC_NEVER, false}});
	assert_in_range(expire(&state, 99999, 99999), 7900, 8000);
	assert_int_equal(apply(&state, (struct stream_command){STREAM_TRIM, .offset = 10001}).kind, STREAM_REJECTED);
	apply(&state, (struct stream_command){STREAM_TRIM, .offset = 9999});
	assert_int_equal(stream_state_summary(&state)->extents.bytes, 59);
	state.ops->free(state.self);
}

static void a_new_run_keeps_the_retention(void **unused)
{
	struct state state = started(1, STREAM_KEEP_ALL);

	(void)unused;
	apply(&state, append_of(1, 0, 4));
	struct stream_result result = apply(&state,
		(struct stream_command){STREAM_START_RUN, id_of(2), .retention = {1, 1, false}});

	assert_true(result.run >> 32 == 2 && result.run_first == 4);
	assert_int_equal(expire(&state, 99999, 99999), 0);
	state.ops->free(state.self);
}

static void a_declared_form_lasts_until_another_publisher_appends(void **unused)
{
	static const uint8_t logged[] = {0x83, 11, 0x58, 32, 7, [36] = 2},
			     item[] = {3, 0x82, 0x58, 32, 7, [36] = 0x83, 3, 1, 4},
			     with_input[] = {3, 0x82, 0x58, 32, 7, [36] = 0x85, 2, 1, 4, 2, 4};
	struct state state = started(1, STREAM_KEEP_ALL);
	struct stream_command declare, raw = append_of(1, 0, 3);

	(void)unused;
	assert_int_equal(stream_command_decode(bytes_of(logged, sizeof logged), &declare), OK);
	assert_int_not_equal(stream_command_capabilities(NULL, bytes_of(logged, sizeof logged)), 0);
	raw.id = declare.id;
	apply(&state, append_of(2, 0, 2));
	apply(&state, declare);
	struct state copy = copy_by_snapshot(&state);

	apply(&copy, raw);
	apply(&copy, append_of(2, 2, 1));
	assert_int_equal(record_form_at(stream_state_forms(&copy), 0, 2), RECORD_FORM_UNKNOWN);
	assert_int_equal(record_form_at(stream_state_forms(&copy), 2, 5), RECORD_FORM_RAW);
	assert_int_equal(record_form_at(stream_state_forms(&copy), 2, 6), RECORD_FORM_MIXED);
	assert_int_equal(copy.ops->restore(copy.self, bytes_of(item, sizeof item)), OK);
	assert_int_equal(record_form_at(stream_state_forms(&copy), 1, 4), RECORD_FORM_WHOLE);
	assert_int_equal(copy.ops->restore(copy.self, bytes_of(with_input, sizeof with_input)), OK);
	assert_true(record_form_equal(stream_state_forms(&copy), (struct form_span){RECORD_FORM_RAW, 1, 4, 2, 4}));
	copy.ops->free(copy.self);
	state.ops->free(state.self);
}

static enum stream_result_kind append_numbered(const struct state *state, uint64_t name, uint64_t expected, uint64_t number)
{
	const struct stream_command command = {STREAM_APPEND_NUMBERED, .expected = expected,
		.mark = {bytes_of(&name, sizeof name), number}, .batch = batch_of(5, 2)};
	struct stream_result result = apply(state, command);

	assert_int_equal(result.added, result.kind == STREAM_APPLIED ? 2 : 0);
	return result.kind;
}

static void a_numbered_batch_needs_its_mark_and_room_for_its_name(void **unused)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	const uint64_t first = 0;

	(void)unused;
	for (uint64_t name = 0; name < STREAM_MARKS_MAX; name++)
		assert_int_equal(append_numbered(&state, name, 0, 10), STREAM_APPLIED);
	struct state copy = copy_by_snapshot(&state);

	assert_int_equal(append_numbered(&copy, first, 0, 20), STREAM_OUT_OF_ORDER);
	assert_int_equal(append_numbered(&copy, first, 15, 20), STREAM_OUT_OF_ORDER);
	assert_int_equal(append_numbered(&copy, first, 10, 10), STREAM_INVALID);
	assert_int_equal(append_numbered(&copy, first, 10, NUMBERING_MAX + 1), STREAM_INVALID);
	assert_int_equal(append_numbered(&copy, first, 10, NUMBERING_MAX), STREAM_APPLIED);
	assert_int_equal(append_numbered(&copy, STREAM_MARKS_MAX, 0, 10), STREAM_OVER_LIMIT);
	apply(&copy, (struct stream_command){STREAM_SET_MARK, .mark.name = bytes_of(&first, sizeof first)});
	assert_int_equal(append_numbered(&copy, STREAM_MARKS_MAX, 0, 10), STREAM_APPLIED);
	copy.ops->free(copy.self);
	state.ops->free(state.self);
}

static enum stream_result_kind append_staged(const struct state *state, struct stream_mark expected, struct stream_mark mark,
	uint64_t count)
{
	const uint64_t name = 0;

	mark.name = bytes_of(&name, sizeof name);
	return apply(state,
		(struct stream_command){STREAM_APPEND_STAGED, .expected = expected.number,
			.expected_history = stream_mark_history(expected), .mark = mark, .batch = batch_of(0, count)})
		.kind;
}

static void a_staged_batch_needs_the_number_and_the_history_of_its_mark(void **unused)
{
	const struct stream_mark none = {}, first = {.number = 5, .run = 7, .checksum = 1}, second = {.number = 9, .run = 8};
	struct state state = started(1, STREAM_KEEP_ALL);

	(void)unused;
	assert_int_equal(append_staged(&state, none, (struct stream_mark){.number = 5}, 1), STREAM_INVALID);
	assert_int_equal(append_staged(&state, none, first, 0), STREAM_APPLIED);
	struct state copy = copy_by_snapshot(&state);

	assert_int_equal(append_staged(&copy, none, second, 1), STREAM_OUT_OF_ORDER);
	assert_int_equal(append_staged(&copy, (struct stream_mark){.number = 5, .run = 8, .checksum = 1}, second, 1),
		STREAM_OUT_OF_ORDER);
	assert_int_equal(append_staged(&copy, (struct stream_mark){.number = 5, .run = 7, .checksum = 2}, second, 1),
		STREAM_OUT_OF_ORDER);
	assert_int_equal(append_staged(&copy, first, first, 1), STREAM_INVALID);
	assert_int_equal(append_numbered(&copy, 0, 5, 6), STREAM_INVALID);
	assert_int_equal(append_staged(&copy, first, second, 3), STREAM_APPLIED);
	assert_int_equal(append_staged(&copy, first, second, 3), STREAM_OUT_OF_ORDER);
	assert_int_equal(stream_state_summary(&copy)->extents.next, 3);
	copy.ops->free(copy.self);
	state.ops->free(state.self);
}

static void a_copy_of_a_mark_needs_the_original_and_the_expected_mark(void **unused)
{
	const struct stream_mark none = {}, first = {bytes_of_text("g@b"), 5, 7, 1, 7}, second = {.number = 9, .run = 7};
	struct stream_command copy = {STREAM_COPY_MARK, .mark = first};
	struct state state = started(1, STREAM_KEEP_ALL);

	(void)unused;
	assert_int_equal(apply(&state, copy).kind, STREAM_OUT_OF_ORDER);
	assert_int_equal(append_staged(&state, none, first, 1), STREAM_APPLIED);
	assert_int_equal(apply(&state, copy).kind, STREAM_APPLIED);
	assert_int_equal(append_staged(&state, first, second, 1), STREAM_APPLIED);
	copy.mark.number = second.number;
	copy.mark.checksum = 0;
	assert_int_equal(apply(&state, copy).kind, STREAM_OUT_OF_ORDER);
	copy.expected = first.number;
	copy.expected_history = stream_mark_history(first);
	assert_int_equal(apply(&state, copy).kind, STREAM_APPLIED);
	assert_int_equal(stream_state_mark_count(&state), 2);
	assert_true(bytes_equal(stream_mark_source_of(first.name, bytes_of_text("g")), bytes_of_text("b")));
	assert_int_equal(stream_mark_source_of(bytes_of_text("g2@b"), bytes_of_text("g")).size, 0);
	state.ops->free(state.self);
}

static void the_mark_of_a_stage_is_gated_and_has_a_valid_name(void **unused)
{
	static const uint8_t items[] = {0x46, 4, 0x83, 0x41, 'a', 7, 1};
	char room[STREAM_MARK_NAME_MAX], other[STREAM_MARK_NAME_MAX];
	struct buffer group = {0};

	(void)unused;
	assert_int_equal(stream_state_items_needs(bytes_of(items, sizeof items)), SKILL_V0_9);
	assert_true(bytes_equal(stream_mark_name_of_stage(bytes_of_text("logs"), bytes_of_text("g"), room),
		bytes_of_text("g@logs")));
	while (group.size < STREAM_MARK_NAME_MAX)
		buffer_append(&group, bytes_of_text("\u20ac"));
	struct bytes name = stream_mark_name_of_stage(bytes_of_text("a"), buffer_bytes(&group), room);

	assert_true(stream_mark_is_name(name));
	assert_false(bytes_equal(name, stream_mark_name_of_stage(bytes_of_text("b"), buffer_bytes(&group), other)));
	buffer_fini(&group);
}

static enum error prepare_edit(const struct state *state, struct store_settings edit)
{
	struct buffer encoded = {0}, prepared = {0};

	settings_edit_encode(&edit, &encoded);
	enum error error = state->ops->prepare(state->self, &(struct state_proposer){0}, buffer_bytes(&encoded), &prepared);

	buffer_fini(&encoded);
	buffer_fini(&prepared);
	return error;
}

static void a_new_retention_waits_for_the_end_of_a_restore(void **unused)
{
	const struct store_settings keep = {SETTING_BIT(SETTING_KEEP), .keep = {1024, MSEC_NEVER, false}};
	struct state state = started(1, STREAM_KEEP_ALL);

	(void)unused;
	apply(&state, (struct stream_command){STREAM_RESTORE_BEGIN, .id = id_of(9)});
	assert_int_equal(prepare_edit(&state, keep), ERROR_BUSY);
	assert_int_equal(prepare_edit(&state, (struct store_settings){SETTING_BIT(SETTING_ATTEMPTS), .attempts = 2}), OK);
	apply(&state, (struct stream_command){STREAM_RESTORE_END, .id = id_of(9)});
	assert_int_equal(prepare_edit(&state, keep), OK);
	state.ops->free(state.self);
}

static void a_restore_replaces_the_marks_and_hides_them_until_its_end(void **unused)
{
	static const uint8_t items[] = {0x45, 4, 0x82, 0x41, 'a', 7}, listed[] = {0x82, 0, 0x45, 0x44, 0x82, 0x41, 'a', 7};
	const struct stream_command restore = {STREAM_RESTORE_ITEMS, id_of(9), .bytes = bytes_of(items, sizeof items)};
	struct state state = started(1, STREAM_KEEP_ALL);
	struct buffer encoded = {0}, query = {0}, answer = {0};

	(void)unused;
	stream_command_encode(&restore, &encoded);
	assert_int_equal(stream_command_capabilities(NULL, buffer_bytes(&encoded)), SKILL_V0_6);
	stream_query_encode(&(struct stream_query){.kind = STREAM_QUERY_MARKS}, &query);
	apply(&state, (struct stream_command){STREAM_SET_MARK, .mark = {bytes_of_text("earlier"), 3}});
	apply(&state, (struct stream_command){STREAM_RESTORE_BEGIN, .id = id_of(9)});
	assert_int_equal(append_numbered(&state, 1, 0, 10), STREAM_REJECTED);
	assert_int_equal(state.ops->query(state.self, buffer_bytes(&query), &answer), ERROR_BUSY);
	apply(&state, restore);
	apply(&state, (struct stream_command){STREAM_RESTORE_END, .id = id_of(9)});
	assert_int_equal(state.ops->query(state.self, buffer_bytes(&query), &answer), OK);
	assert_true(bytes_equal(buffer_bytes(&answer), bytes_of(listed, sizeof listed)));
	buffer_fini(&encoded);
	buffer_fini(&query);
	buffer_fini(&answer);
	state.ops->free(state.self);
}

static void a_future_date_does_not_draw_later_records_into_the_oldest_extent(void **unused)
{
	const struct stream_retention retention = {UINT64_MAX, 86400000, false};
	struct stream_extents *extents = memory_new(sizeof *extents);

	(void)unused;
	stream_extents_append(extents, &(struct stream_batch){.count = 1, .written = 30 * retention.age}, retention);
	for (msec wall = 0; wall < retention.age; wall += 1000) {
		msec date = stream_extents_date(extents, retention, wall);

		assert_in_range(date, wall, wall + wall / 64);
		stream_extents_append(extents, &(struct stream_batch){.count = 1, .written = date}, retention);
	}
	assert_in_range(extents->extent[0].end, 1, 4);
	stream_extents_fini(extents);
	memory_free(extents);
}

static void a_new_state_is_small(void **unused)
{
	struct state state = stream_state_new();

	(void)unused;
	assert_in_range(stream_state_memory(&state), 1, 4096);
	state.ops->free(state.self);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_future_date_does_not_draw_later_records_into_the_oldest_extent),
		cmocka_unit_test(a_new_state_is_small), cmocka_unit_test(only_the_next_numbers_of_a_publisher_are_stored),
		cmocka_unit_test(a_publisher_cannot_miscount_records_or_claim_a_certified_name),
		cmocka_unit_test(a_declared_form_lasts_until_another_publisher_appends),
		cmocka_unit_test(a_numbered_batch_needs_its_mark_and_room_for_its_name),
		cmocka_unit_test(a_staged_batch_needs_the_number_and_the_history_of_its_mark),
		cmocka_unit_test(a_copy_of_a_mark_needs_the_original_and_the_expected_mark),
		cmocka_unit_test(the_mark_of_a_stage_is_gated_and_has_a_valid_name),
		cmocka_unit_test(a_new_retention_waits_for_the_end_of_a_restore),
		cmocka_unit_test(a_restore_replaces_the_marks_and_hides_them_until_its_end),
		cmocka_unit_test(the_retry_of_an_evicted_publisher_is_refused),
		cmocka_unit_test(a_checkpoint_needs_its_term_and_the_expected_version),
		cmocka_unit_test(retention_keeps_its_limit_and_little_more), cmocka_unit_test(a_new_run_keeps_the_retention)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
