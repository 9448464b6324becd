/* stream_state_patch_test.c - a patch of a consumer group has the same effect as its whole checkpoint. */
#include "tests/unit/streams/replica/stream_bench.h"

#include "core/base/rng.h"
#include "core/wire/cbor.h"
#include "streams/ledger/checkpoint_patch.h"

#define RECORDS 600

static const struct stream_retention unfinished = {UINT64_MAX, MSEC_NEVER, true};

static struct stream_result put(const struct state *state, const struct group_checkpoint *checkpoint, uint64_t version)
{
	struct buffer encoded = {};

	checkpoint_encode(checkpoint, &encoded);
	struct stream_result result = apply(state,
		(struct stream_command){STREAM_PUT_GROUP, id_of(1), .expected = version - 1, .version = version,
			.bytes = buffer_bytes(&encoded)});

	buffer_fini(&encoded);
	return result;
}

static struct stream_command patch_of(struct bytes encoded, uint64_t version)
{
	return (struct stream_command){STREAM_PATCH_GROUP, id_of(1), TERM, .expected = version - 1, .version = version,
		.bytes = encoded};
}

/* Moves the image on to `later`. */
static struct stream_result patch(const struct state *state, struct checkpoint_image *image,
	const struct group_checkpoint *later, uint64_t version)
{
	struct range all = {0, UINT64_MAX};
	const struct ranges everything = {&all, 1, 1};
	struct checkpoint_patch found = checkpoint_patch_find(image, later, &everything);
	struct buffer encoded = {};

	checkpoint_patch_encode(&found, &encoded);
	checkpoint_patch_apply(&found, image);
	assert_true(checkpoint_is_patch(buffer_bytes(&encoded)));
	struct stream_result result = apply(state, patch_of(buffer_bytes(&encoded), version));

	checkpoint_patch_fini(&found);
	buffer_fini(&encoded);
	return result;
}

static void load_own_snapshot(const struct state *state)
{
	void *frozen = state->ops->freeze(state->self);
	struct buffer items = {};
	struct bytes item;

	(void)state->ops->items(frozen, &(uint64_t){0}, SIZE_MAX, &items);
	state->ops->thaw(frozen);
	state->ops->clear(state->self);
	for (struct bytes rest = buffer_bytes(&items); cbor_bytes_next(&rest, &item);)
		assert_int_equal(state->ops->restore(state->self, item), OK);
	buffer_fini(&items);
}

static void expect_equal(const struct state *a, const struct state *b)
{
	struct id first = a->ops->hash(a->self), second = b->ops->hash(b->self);

	assert_true(id_equal(&first, &second));
}

/* Moves the cursor, and changes, removes or adds about one in `rarity` of the records from `first` on. */
static void change_randomly(struct rng *rng, struct group_checkpoint *group, struct buffer *errors, uint64_t first)
{
	struct checkpoint_records old = group->records;
	uint64_t rarity = 1 + rng_below(rng, 60);

	group->records = (struct checkpoint_records){};
	group->cursor = rng_below(rng, 20) == 0 ? first + rng_below(rng, RECORDS - first + 1) : RECORDS;
	group->is_on_hold = rng_below(rng, 2) == 0;
	for (uint64_t offset = first; offset < group->cursor; offset++) {
		const struct checkpoint_record *same = checkpoint_records_find(&old, offset);
		struct checkpoint_record record = {offset, {rng_below(rng, 3)}, .attempts = 1,
			.state = (uint8_t)rng_below(rng, 5)};

		if (rng_below(rng, rarity) > 0 && same != NULL)
			checkpoint_records_add(&group->records, *same);
		else if (rng_below(rng, same != NULL ? 2 : rarity) == 0)
			checkpoint_records_add(&group->records, record);
		if (rng_below(rng, rarity) == 0)
			failure_texts_set(errors, offset,
				(struct failure_cause){bytes_of("text", rng_below(rng, 5)), 1, .is_retried = offset % 3 > 0});
	}
	checkpoint_records_fini(&old);
	group->errors = buffer_bytes(errors);
}

static void patches_and_snapshots_give_the_state_of_whole_checkpoints(void **)
{
	struct state whole = started(1, unfinished), patched = started(1, unfinished);
	struct group_checkpoint group = {.cursor = 0};
	struct checkpoint_image image = {};
	struct buffer errors = {};
	uint64_t first = 0;
	struct rng rng;

	rng_init(&rng, 1);
	for (uint64_t offset = 0; offset < RECORDS; offset += 10) {
		apply(&whole, append_of(1, offset, 10));
		apply(&patched, append_of(1, offset, 10));
	}
	put(&whole, &group, 1);
	put(&patched, &group, 1);
	for (uint64_t version = 2; version < 400; version++) {
		change_randomly(&rng, &group, &errors, first);
		struct stream_result result = patch(&patched, &image, &group, version);

		assert_int_equal(result.kind, STREAM_APPLIED);
		assert_int_equal(first = put(&whole, &group, version).first, result.first);
		buffer_clear(&errors);
		buffer_append(&errors, buffer_bytes(&image.errors));
		if (rng_below(&rng, 8) == 0)
			load_own_snapshot(&patched);
		if (rng_below(&rng, 4) == 0)
			expect_equal(&whole, &patched);
	}
	assert_true(first > 0);
	expect_equal(&whole, &patched);
	checkpoint_records_fini(&group.records);
	checkpoint_image_fini(&image);
	buffer_fini(&errors);
	whole.ops->free(whole.self);
	patched.ops->free(patched.self);
}

/* Written by version 0.9: the cursor is 9, the records 2 to 4 are removed, and record 8 is added. */
static const uint8_t sample[] = {0x83, 0x58, 0x25, 0x89, 0x01, 0x60, 0x40, 0x09, 0x00, 0x00, 0x00, 0x00, 0x58, 0x1a, 0, 0, 0, 0,
	0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0x42, 0x02, 0x03, 0x40};

static void a_patch_needs_its_version_its_term_and_a_valid_checkpoint(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	struct checkpoint_record records[] = {{.offset = 1}, {.offset = 2}, {.offset = 4}, {.offset = 9}};
	struct stream_command command = patch_of(bytes_of(sample, sizeof sample), 2), stale = command;
	struct group_checkpoint result;
	struct stream_checkpoint stored;

	stale.term = TERM - 1;
	assert_int_equal(apply(&state, patch_of(command.bytes, 1)).kind, STREAM_REJECTED);
	put(&state, &(struct group_checkpoint){.cursor = 10, .records = {records, 4, 4}}, 1);
	assert_int_equal(apply(&state, stale).kind, STREAM_REJECTED);
	assert_int_equal(apply(&state, patch_of(command.bytes, 3)).kind, STREAM_REJECTED);
	assert_int_equal(apply(&state, patch_of(bytes_of(sample, sizeof sample - 1), 2)).kind, STREAM_INVALID);
	uint64_t memory = stream_state_memory(&state);

	assert_int_equal(apply(&state, command).kind, STREAM_APPLIED);
	assert_true(stream_state_memory(&state) > memory);
	assert_int_equal(apply(&state, command).kind, STREAM_REJECTED);
	assert_true(stream_state_find_group(&state, &command.id, &stored));
	assert_int_equal(checkpoint_decode(stored.bytes, &result), OK);
	assert_true(stored.version == 2 && result.cursor == 9 && result.records.count == 2);
	assert_true(result.records.record[0].offset == 1 && result.records.record[1].offset == 8);
	apply(&state, (struct stream_command){STREAM_PUT_GROUP, id_of(1), .expected = 2, .version = 1, .bytes = command.bytes});
	assert_int_equal(apply(&state, command).kind, STREAM_REJECTED);
	checkpoint_records_fini(&result.records);
	state.ops->free(state.self);
}

static void a_patch_cannot_exceed_the_limit_of_records(void **)
{
	struct state state = started(1, STREAM_KEEP_ALL);
	struct group_checkpoint group = {.cursor = CHECKPOINT_RECORDS_MAX + 2};
	struct checkpoint_image image = {};

	for (uint64_t offset = 0; offset < CHECKPOINT_RECORDS_MAX; offset++)
		checkpoint_records_add(&group.records, (struct checkpoint_record){.offset = offset});
	put(&state, &(struct group_checkpoint){.cursor = 0}, 1);
	assert_int_equal(patch(&state, &image, &group, 2).kind, STREAM_APPLIED);
	assert_int_equal(checkpoint_records_expire(&group.records, 1), 1);
	checkpoint_records_add(&group.records, (struct checkpoint_record){.offset = CHECKPOINT_RECORDS_MAX});
	assert_int_equal(patch(&state, &image, &group, 3).kind, STREAM_APPLIED);
	checkpoint_records_add(&group.records, (struct checkpoint_record){.offset = CHECKPOINT_RECORDS_MAX + 1});
	assert_int_equal(patch(&state, &image, &group, 4).kind, STREAM_REJECTED);
	checkpoint_records_fini(&group.records);
	checkpoint_image_fini(&image);
	state.ops->free(state.self);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(patches_and_snapshots_give_the_state_of_whole_checkpoints),
		cmocka_unit_test(a_patch_needs_its_version_its_term_and_a_valid_checkpoint),
		cmocka_unit_test(a_patch_cannot_exceed_the_limit_of_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
