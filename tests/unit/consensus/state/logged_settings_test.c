/* logged_settings_test.c - edits and added settings in a replica, in its snapshots, and on the wire. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/state/log_state.h"
#include "consensus/state/settings_wire.h"
#include "consensus/state/snapshot.h"
#include "core/wire/cbor.h"
#include "core/wire/level.h"
#include "stores/collections/collection.h"
#include "tests/unit/consensus/state/command_entry.h"

#define LITERAL(text) bytes_of(text, sizeof(text) - 1)
#define SESSION 1

static const struct store_settings capacity_2 = {SETTING_BIT(SETTING_CAPACITY), .capacity = 2};

static struct applied give(struct replica *replica, enum entry_kind kind, struct buffer *payload)
{
	const struct log_entry entry = {.head = {.index = replica->index + 1,
						.term = 1,
						.kind = kind,
						.commands = kind == ENTRY_COMMANDS,
						.position = replica->position},
		.payload = blob_from_buffer(payload)};
	struct applied applied;

	replica_apply(replica, &entry, NULL, &applied);
	blob_drop(entry.payload);
	return applied;
}

static struct state new_queue(void)
{
	return collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE, .capacity = 9});
}

static void open_replica(struct replica *replica, struct state state)
{
	replica_init(replica, &state);
	(void)give(replica, ENTRY_SESSION_OPEN, &(struct buffer){0});
}

/* Returns what settings_result_decode makes of the result. */
static enum error edit(struct replica *replica, struct store_settings settings)
{
	struct buffer command = {0}, commands = {0}, payload = {0};
	struct bytes result;
	uint64_t index = replica->index + 1;

	settings_edit_encode(&settings, &command);
	cbor_put_buffer(&commands, &command);
	session_command_encode(&(struct session_command){.session = SESSION,
				       .sequence = replica->position + 1,
				       .count = 1,
				       .commands = buffer_bytes(&commands)},
		&payload);
	buffer_fini(&commands);
	struct applied applied = give(replica, ENTRY_COMMANDS, &payload);

	assert_true(session_command_next(&applied.results, &result));
	enum error error = settings_result_decode(result, &index);

	assert_int_equal(index, replica->index);
	return error;
}

static void add(struct replica *replica, struct store_settings settings)
{
	struct buffer payload = {0};

	store_settings_put(&payload, &settings);
	(void)give(replica, ENTRY_SETTINGS, &payload);
}

static struct store_info info_of(const struct replica *replica)
{
	struct store_info info = {.settings = replica->settings.values};

	replica->state.ops->describe(replica->state.self, &info);
	return info;
}

static enum error copy_by_snapshot(const struct replica *from, struct replica *to)
{
	const struct snapshot_meta meta = {.index = from->index, .position = from->position};
	struct snapshot *snapshot = snapshot_freeze(from, &meta);
	struct blob *chunk = snapshot_next(snapshot);
	struct restore restore;

	restore_begin(&restore, to);
	enum error error = restore_chunk(&restore, blob_bytes(chunk));

	if (error == OK)
		error = restore_end(&restore, &meta, &from->lineage);
	restore_fini(&restore);
	blob_drop(chunk);
	snapshot_free(snapshot);
	return error;
}

static void the_encodings_never_change(void **unused)
{
	const struct store_info info = {capacity_2, 9, 3, 4, 5, 6, 7, true, false};
	struct buffer out = {0};
	struct store_info read;

	(void)unused;
	settings_query_encode(&out);
	settings_edit_encode(&capacity_2, &out);
	settings_result_encode(7, &out);
	store_info_encode(&info, &out);
	logged_settings_put(&out, &(struct logged_settings){capacity_2, 7, .edits = 1});
	assert_true(bytes_equal(buffer_bytes(&out),
		LITERAL("\x81\x18\xff"
			"\x82\x18\xff\xa1\x05\x02"
			"\x82\x18\xff\x07"
			"\x88\xa1\x05\x02\x09\x03\x04\x05\x06\x07\xf5"
			"\x83\xa1\x05\x02\x07\x01")));
	assert_int_equal(store_info_decode(LITERAL("\x89\xa1\x05\x02\x09\x03\x04\x05\x06\x07\xf5\x40"), &read), OK);
	assert_true(read.settings.capacity == 2 && read.founding_capacity == 9 && read.index == 7 && read.is_editable);
	assert_int_equal(store_info_decode(LITERAL("\x87\xa0\x09\x03\x04\x05\x06\x07"), &read), ERROR_MALFORMED);
	buffer_fini(&out);
}

static void an_invalid_edit_changes_nothing(void **unused)
{
	const uint32_t capacity = SETTING_BIT(SETTING_CAPACITY);
	const struct store_settings invalid[] = {
		{capacity | SETTING_BIT(SETTING_TYPES), .types = "u64:u64:u64", .capacity = 2},
		{capacity | SETTING_BIT(SETTING_TIMING), .timing = STORE_TIMING_WAN, .capacity = 2},
		{capacity | SETTING_BIT(SETTING_REPLICAS), .replicas = 2, .capacity = 2},
		{capacity | SETTING_BIT(SETTING_QUOTA), .quota = 1, .capacity = 2},
		{capacity | SETTING_BIT(SETTING_KEEP), .keep = {1, 1, false}, .capacity = 2},
	};
	struct replica replica;

	(void)unused;
	open_replica(&replica, new_queue());
	for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++)
		assert_int_equal(edit(&replica, invalid[i]), ERROR_NOT_ALLOWED);
	assert_int_equal(replica.settings.values.named, 0);
	assert_int_equal(info_of(&replica).settings.capacity, 9);
	replica_fini(&replica);
}

static void added_settings_fill_gaps_and_take_no_position(void **unused)
{
	const uint32_t both = SETTING_BIT(SETTING_REPLICAS) | SETTING_BIT(SETTING_QUOTA);
	struct replica replica;

	(void)unused;
	open_replica(&replica, new_queue());
	assert_int_equal(edit(&replica, (struct store_settings){SETTING_BIT(SETTING_REPLICAS), .replicas = 5}), OK);
	add(&replica, (struct store_settings){both, .replicas = 1, .quota = SETTING_QUOTA_MIN});
	add(&replica, (struct store_settings){both, .replicas = 3, .quota = 0});
	assert_int_equal(replica.settings.values.replicas, 5);
	assert_int_equal(replica.settings.values.quota, SETTING_QUOTA_MIN);
	assert_int_equal(replica.settings.index, replica.index - 1);
	assert_int_equal(replica.position, 1);
	replica_fini(&replica);
}

static void a_snapshot_has_the_settings_and_the_latest_level(void **unused)
{
	struct replica replica, copy, unedited;

	(void)unused;
	open_replica(&replica, new_queue());
	open_replica(&copy, new_queue());
	open_replica(&unedited, new_queue());
	assert_int_equal(edit(&replica, capacity_2), OK);
	for (int is_final = 0; is_final <= 1; is_final++) {
		replica.is_final = is_final;
		assert_int_equal(copy_by_snapshot(&replica, &copy), OK);
		assert_int_equal(copy.is_final, is_final);
		assert_int_equal(copy.level, level_needed(SKILL_V0_8));
		assert_true(copy.settings.index == replica.index && copy.settings.edits == 1);
		assert_true(info_of(&copy).settings.capacity == 2 && info_of(&copy).founding_capacity == 9);
	}
	assert_int_equal(copy_by_snapshot(&unedited, &copy), OK);
	assert_true(logged_settings_are_empty(&copy.settings) && info_of(&copy).settings.capacity == 9 && copy.level == 0);
	replica_fini(&replica);
	replica_fini(&copy);
	replica_fini(&unedited);
}

static void a_plain_group_takes_the_same_bytes_as_its_own_command(void **unused)
{
	struct replica replica;

	(void)unused;
	open_replica(&replica, log_state_new());
	assert_int_equal(edit(&replica, capacity_2), ERROR_MALFORMED);
	assert_true(logged_settings_are_empty(&replica.settings) && replica.level == 0);
	replica_fini(&replica);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_encodings_never_change),
		cmocka_unit_test(an_invalid_edit_changes_nothing),
		cmocka_unit_test(added_settings_fill_gaps_and_take_no_position),
		cmocka_unit_test(a_snapshot_has_the_settings_and_the_latest_level),
		cmocka_unit_test(a_plain_group_takes_the_same_bytes_as_its_own_command),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
