/* stream_ids_test.c - the ids of a replicated stream: their fields, commands, ages, snapshots, limits and cost. */
#include <stdio.h>

#include "core/wire/cbor.h"
#include "core/wire/skill.h"
#include "streams/replica/stream_state_internal.h"
#include "tests/unit/streams/replica/stream_bench.h"

#define WINDOW 16000 /* msec */

/* Cheaper than a hash, and as evenly spread. */
static struct record_id numbered_id(uint64_t number)
{
	struct record_id id;
	uint64_t mixed = (number + 1) * UINT64_C(0x9e3779b97f4a7c15);

	mixed = (mixed ^ mixed >> 32) * UINT64_C(0xd6e8feb86659fd93);
	bytes_put_be64(id.byte, mixed ^ mixed >> 32);
	bytes_put_be64(id.byte + 8, number);
	return id;
}

/* Each letter is the id of one record. The result's mask is invalid. */
static struct stream_result publish(const struct state *state, uint64_t first, const char *letters, const char *mask)
{
	struct stream_command command = append_of(1, first, strlen(letters));
	struct buffer ids = {}, room = {};

	for (const char *letter = letters; *letter; letter++)
		record_id_append(&ids, numbered_id((uint8_t)*letter));
	stream_command_add_ids(&command, buffer_bytes(&ids), bytes_of_text(mask), &room);
	struct stream_result result = apply(state, command);

	buffer_fini(&ids);
	buffer_fini(&room);
	return result;
}

static enum stream_result_kind age(const struct state *state, uint64_t clock, uint64_t elapsed)
{
	return apply(state,
		(struct stream_command){STREAM_AGE_IDS, .term = TERM, .expected = clock, .offset = elapsed, .version = WINDOW})
		.kind;
}

static size_t count_of(const struct state *state)
{
	return record_id_set_count(&stream_state_ids(state)->set);
}

static struct record_id id_in(const char *record, enum record_id_fault fault)
{
	struct record_id_reader reader = {.field = bytes_of_text("a.id")};
	struct buffer records = {}, list = {};

	cbor_put_bytes(&records, bytes_of_text(record));
	size_t size = record_id_read(&reader, buffer_bytes(&records), &list).size;
	struct record_id id = list.size > 0 ? record_id_at(buffer_bytes(&list), 0) : (struct record_id){};

	assert_int_equal(reader.fault, fault);
	assert_int_equal(size, fault == RECORD_ID_OK ? records.size : 0);
	buffer_fini(&records);
	buffer_fini(&list);
	return id;
}

static void an_id_is_the_text_of_a_number_or_a_string(void **)
{
	const char *const same[] = {"{\"a\":{\"id\":7}}", "{\"a.id\":\"7\"}", " {\"a\":{\"id\":\"\\u0037\"},\"b\":1}\r"};
	const char *const bad[] = {"null", "true", "\"\"", "[7]", "{}", "\"\\ud800\""};
	char record[64];

	for (size_t i = 0; i < sizeof same / sizeof same[0]; i++)
		assert_memory_equal(id_in(same[i], RECORD_ID_OK).byte, record_id_of(bytes_of_text("7")).byte, RECORD_ID_SIZE);
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
		snprintf(record, sizeof record, "{\"a\":{\"id\":%s}}", bad[i]);
		(void)id_in(record, RECORD_ID_BAD_VALUE);
	}
	(void)id_in("{\"id\":7}", RECORD_ID_NO_FIELD);
	(void)id_in("{\"a\":{\"id\":7},\"b\":\"cut", RECORD_ID_NO_OBJECT);
}

static void a_batch_is_stored_only_if_it_omits_exactly_the_known_ids(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL);

	assert_int_equal(publish(&state, 0, "ab", "").added, 2);
	assert_int_equal(publish(&state, 2, "cadd", "").kind, STREAM_OTHER_IDS);
	assert_int_equal(publish(&state, 2, "cadd", "\x02").kind, STREAM_OTHER_IDS);
	assert_int_equal(publish(&state, 2, "cadd", "\x0b").kind, STREAM_OTHER_IDS);
	assert_int_equal(publish(&state, 6, "e", "").kind, STREAM_OUT_OF_ORDER);
	assert_int_equal(count_of(&state), 2);
	assert_int_equal(publish(&state, 2, "cadd", "\x0a").added, 2);
	assert_int_equal(publish(&state, 2, "cadd", "").kind, STREAM_APPLIED);
	assert_int_equal(publish(&state, 5, "xy", "").kind, STREAM_INVALID);
	struct stream_result repeated = publish(&state, 6, "dcb", "");

	assert_true(repeated.kind == STREAM_APPLIED && repeated.number == 9 && repeated.next == 4);
	assert_int_equal(count_of(&state), 4);
	state.ops->free(state.self);
}

static void one_id_covers_a_batch_and_other_counts_are_invalid(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	struct stream_command command = append_of(1, 0, 3);
	const uint8_t ids[2 * RECORD_ID_SIZE] = {1};
	struct buffer encoded = {};

	command.kind = STREAM_APPEND_ONCE;
	for (size_t size = 0; size <= sizeof ids; size++) {
		command.ids = bytes_of(ids, size);
		assert_int_equal(apply(&state, command).kind, size == RECORD_ID_SIZE ? STREAM_APPLIED : STREAM_INVALID);
	}
	command.id = id_of(2);
	command.ids.size = RECORD_ID_SIZE;
	assert_int_equal(apply(&state, command).next, 3);
	stream_command_encode(&command, &encoded);
	assert_true(stream_command_capabilities(NULL, buffer_bytes(&encoded)) == SKILL_V0_9);
	assert_false(stream_command_needs_serve(buffer_bytes(&encoded)));
	buffer_fini(&encoded);
	state.ops->free(state.self);
}

static void an_id_lasts_a_window_from_the_command_that_seals_it(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL);

	(void)publish(&state, 0, "a", "");
	assert_int_equal(age(&state, 0, 99000), STREAM_APPLIED);
	assert_int_equal(age(&state, 0, 99000), STREAM_REJECTED);
	(void)publish(&state, 1, "b", "");
	assert_int_equal(age(&state, 99000, WINDOW - 1), STREAM_APPLIED);
	assert_int_equal(count_of(&state), 2);
	assert_int_equal(age(&state, 99000 + WINDOW - 1, 1), STREAM_APPLIED);
	assert_int_equal(publish(&state, 2, "b", "").added, 0);
	assert_int_equal(publish(&state, 3, "a", "").added, 1);
	state.ops->free(state.self);
}

static void add_numbers(struct stream_ids *ids, uint64_t first, uint64_t count, enum stream_ids_match expected)
{
	struct buffer list = {}, known = {};

	for (uint64_t n = first; n < first + count; n++)
		record_id_append(&list, numbered_id(n));
	assert_int_equal(stream_ids_add(ids, buffer_bytes(&list), (struct bytes){}, &known), expected);
	buffer_fini(&list);
	buffer_fini(&known);
}

static void a_snapshot_has_the_ids_of_its_moment(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL), copy = stream_state_new();
	struct stream_ids *ids = &((struct stream_state *)state.self)->ids;
	struct buffer items = {};
	struct bytes item;

	for (uint64_t round = 0; round < 4; round++) {
		stream_ids_age(ids, WINDOW / 2, WINDOW);
		add_numbers(ids, round * 1500, 1500, STREAM_IDS_MATCH);
	}
	struct id hash = state.ops->hash(state.self);
	void *frozen = state.ops->freeze(state.self);

	add_numbers(ids, 5999, 100, STREAM_IDS_DIFFER);
	add_numbers(ids, 6000, 100, STREAM_IDS_MATCH);
	stream_ids_age(ids, WINDOW, WINDOW);
	state.ops->free(state.self);
	for (uint64_t cursor = 0; copy.ops->items(frozen, &cursor, 1, &items);)
		continue;
	copy.ops->thaw(frozen);
	for (struct bytes rest = buffer_bytes(&items); cbor_bytes_next(&rest, &item);)
		assert_int_equal(copy.ops->restore(copy.self, item), OK);
	assert_memory_equal(copy.ops->hash(copy.self).byte, hash.byte, ID_SIZE);
	for (uint64_t n = 0; n < 6100; n++)
		assert_int_equal(record_id_set_has(&stream_state_ids(&copy)->set, numbered_id(n)), n >= 1500 && n < 6000);
	buffer_fini(&items);
	copy.ops->free(copy.self);
}

static enum error admit(const struct state *state, uint64_t number)
{
	struct stream_command command = append_of(1, 0, 1);
	const struct record_id id = numbered_id(number);
	struct buffer encoded = {}, prepared = {};

	if (number != 0)
		stream_command_add_ids(&command, bytes_of(id.byte, RECORD_ID_SIZE), (struct bytes){}, NULL);
	stream_command_encode(&command, &encoded);
	enum error error = state->ops->prepare(state->self, &(struct state_proposer){}, buffer_bytes(&encoded), &prepared);

	buffer_fini(&encoded);
	buffer_fini(&prepared);
	return error;
}

static void without_memory_only_new_ids_are_refused(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	uint64_t before = stream_state_memory(&state);

	(void)publish(&state, 0, "a", "");
	assert_true(stream_state_memory(&state) > before + stream_ids_memory(stream_state_ids(&state)));
	stream_state_set_gate(&state, (struct stream_gate){.intake = STREAM_IS_OPEN, .lacks_id_memory = true});
	assert_int_equal(admit(&state, 'b'), ERROR_NO_CAPACITY);
	assert_int_equal(admit(&state, 'a'), OK);
	assert_int_equal(admit(&state, 0), OK);
	state.ops->free(state.self);
}

/* No batch of 1,000 ids may do more work than a constant, so there is no pause for a rehash either. */
static void ten_times_the_ids_take_ten_times_the_memory_and_no_more_work_each(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	struct stream_ids *ids = &((struct stream_state *)state.self)->ids;
	uint64_t memory = 0;

	stream_state_set_gate(&state, (struct stream_gate){.intake = STREAM_IS_OPEN});
	for (uint64_t count = 0, mark = 4000; count < STREAM_IDS_ADMITTED; count += 1000) {
		uint64_t steps = ids->set.steps;

		assert_int_equal(admit(&state, UINT64_MAX), OK);
		add_numbers(ids, count, 1000, STREAM_IDS_MATCH);
		assert_in_range(ids->set.steps - steps, 0, 4000);
		if (count + 1000 == mark) {
			assert_true(memory == 0 || stream_ids_memory(ids) <= 10 * memory);
			memory = stream_ids_memory(ids);
			assert_in_range(memory, 28 * mark, 29 * mark);
			mark *= 10;
		}
	}
	assert_int_equal(admit(&state, UINT64_MAX), ERROR_NO_CAPACITY);
	add_numbers(ids, STREAM_IDS_ADMITTED, STREAM_IDS_MAX - STREAM_IDS_ADMITTED, STREAM_IDS_MATCH);
	add_numbers(ids, STREAM_IDS_MAX, 1, STREAM_IDS_ARE_FULL);
	add_numbers(ids, 0, 1000, STREAM_IDS_ARE_KNOWN);
	state.ops->free(state.self);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(an_id_is_the_text_of_a_number_or_a_string),
		cmocka_unit_test(a_batch_is_stored_only_if_it_omits_exactly_the_known_ids),
		cmocka_unit_test(one_id_covers_a_batch_and_other_counts_are_invalid),
		cmocka_unit_test(an_id_lasts_a_window_from_the_command_that_seals_it),
		cmocka_unit_test(a_snapshot_has_the_ids_of_its_moment),
		cmocka_unit_test(without_memory_only_new_ids_are_refused),
		cmocka_unit_test(ten_times_the_ids_take_ten_times_the_memory_and_no_more_work_each)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
