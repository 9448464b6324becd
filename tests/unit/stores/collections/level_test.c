/*
 * level_test.c - freezes the capabilities and the log commands of each published level. Add rows, but never change one.
 */
#include "core/wire/level.h"

#include "node/version.h"
#include "stores/collections/collection_internal.h"
#include "stores/collections/pqueue_gated.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/locks/lock_state.h"
#include "streams/replica/stream_command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NUMBERS 1024 /* command numbers that are tried */

/* A command that is not listed must have the latest level. */
static const struct published_commands {
	unsigned level;
	const char *kind;
	uint64_t first, last;
} published[] = {
	{0, "map", 0, 6},
	{0, "map", 32, 35},
	{0, "map", 38, 39},
	{0, "map", 41, 42},
	{0, "map", 45, 48},
	{0, "set", 0, 4},
	{0, "set", 32, 35},
	{0, "set", 38, 39},
	{0, "set", 41, 42},
	{0, "set", 45, 48},
	{0, "vec", 0, 9},
	{0, "vec", 45, 48},
	{0, "cell", 0, 2},
	{0, "cell", 45, 48},
	{0, "once", 0, 0},
	{0, "once", 45, 48},
	{0, "pqueue", 0, 10},
	{0, "pqueue", 33, 37},
	{0, "pqueue", 39, 40},
	{0, "pqueue", 43, 52},
	{0, "locks", 0, 8},
	{0, "stream", 1, 10},
	{1, "map", 64, 65},
	{1, "pqueue", 53, 56},
	{1, "stream", 11, 11},
	{2, "locks", 9, 9},
	{2, "stream", 12, 13},
	{2, "stream", 33, 33},
	{4, "map", 66, 66},
	{4, "pqueue", 57, 63},
	{4, "pqueue", 80, 80},
};

static unsigned expected_level(const char *kind, uint64_t number)
{
	for (size_t i = 0; i < sizeof published / sizeof published[0]; i++)
		if (strcmp(published[i].kind, kind) == 0 && number >= published[i].first && number <= published[i].last)
			return published[i].level;
	return level_latest();
}

static void check_command(const char *kind, uint64_t number, bool exists, uint64_t needs)
{
	unsigned level = expected_level(kind, number);

	if (!exists && level < level_latest())
		fail_msg("%s: the published command %u is missing", kind, (unsigned)number);
	if (exists && level_needed(needs) != level)
		fail_msg("%s: command %u must have level %u", kind, (unsigned)number, level);
}

static void collection_commands_keep_their_level(void **unused)
{
	struct buffer command = {0};

	(void)unused;
	for (enum collection_kind k = 0; k < COLLECTION_KINDS; k++) {
		struct state state = collection_new(&(struct collection_shape){.kind = k});
		const struct kind *kind = ((const struct collection *)state.self)->kind;

		for (uint64_t op = 0; op < NUMBERS; op++) {
			buffer_clear(&command);
			cbor_put_array(&command, 1);
			cbor_put_uint(&command, op);
			check_command(kind->name, op, command_of(kind, op) != NULL,
				state.ops->needs(state.self, buffer_bytes(&command)));
		}
		state.ops->free(state.self);
	}
	buffer_fini(&command);
}

static void the_conditions_of_a_push_keep_their_level(void **unused)
{
	struct state state = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});

	(void)unused;
	for (unsigned conditions = 0; conditions < 8; conditions++) {
		struct buffer push = {0}, gated = {0};

		pqueue_push_with(&push, conditions, bytes_of(NULL, 0));
		pqueue_gated(&gated, 0, buffer_bytes(&push));
		assert_int_equal(level_needed(state.ops->needs(state.self, buffer_bytes(&push))), conditions < 4 ? 0 : 4);
		assert_int_equal(level_needed(state.ops->needs(state.self, buffer_bytes(&gated))), conditions < 4 ? 1 : 4);
		buffer_fini(&push);
		buffer_fini(&gated);
	}
	state.ops->free(state.self);
}

static void lock_commands_keep_their_level(void **unused)
{
	struct state state = lock_state_new();
	struct buffer command = {0};

	(void)unused;
	for (unsigned verb = 0; verb < NUMBERS; verb++) {
		struct lock_command lock = {.verb = (enum lock_verb)verb};

		buffer_clear(&command);
		lock_command_encode(&lock, &command);
		check_command("locks", verb, lock_command_decode(buffer_bytes(&command), &lock) == OK,
			state.ops->needs(state.self, buffer_bytes(&command)));
	}
	state.ops->free(state.self);
	buffer_fini(&command);
}

static void stream_commands_keep_their_level(void **unused)
{
	struct buffer command = {0};

	(void)unused;
	for (enum stream_command_kind kind = STREAM_APPEND; kind <= STREAM_COMMAND_LAST; kind++) {
		buffer_clear(&command);
		stream_command_encode(&(struct stream_command){.kind = kind}, &command);
		check_command("stream", kind, true, stream_command_capabilities(NULL, buffer_bytes(&command)));
	}
	buffer_clear(&command);
	stream_command_encode(
		&(struct stream_command){STREAM_APPEND, .batch.records = bytes_of("\xc0size", 5), .is_verified = true},
		&command);
	check_command("stream", 32 + STREAM_APPEND, true, stream_command_capabilities(NULL, buffer_bytes(&command)));
	buffer_fini(&command);
}

static void this_release_has_the_latest_level(void **unused)
{
	(void)unused;
	assert_int_equal(strtoul(&MOSAIK_VERSION[strlen("0.")], NULL, 10), level_latest() + 4); /* 0.5 has level 1 */
}

static void published_levels_keep_their_bits(void **unused)
{
	(void)unused;
	assert_int_equal(SKILLS_OF_0_8, 0x1ffefe7ff);
	assert_int_equal(level_markers(2), 0x42000000);
	assert_int_equal(level_markers(3), 0xc2000000);
	assert_int_equal(level_markers(4), 0x1c2000000);
	assert_int_equal(level_markers(5), 0x3c2000000);
	assert_int_equal(level_closed_bit(1), SKILL_BIT(62));
	assert_int_equal(level_closed_bit(2), SKILL_BIT(60));
	assert_int_equal(level_closed_bit(3), SKILL_BIT(59));
	assert_int_equal(level_closed_bit(4), SKILL_BIT(58));
	assert_int_equal(level_closed_bit(5), SKILL_BIT(57));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(collection_commands_keep_their_level),
		cmocka_unit_test(the_conditions_of_a_push_keep_their_level), cmocka_unit_test(lock_commands_keep_their_level),
		cmocka_unit_test(stream_commands_keep_their_level), cmocka_unit_test(this_release_has_the_latest_level),
		cmocka_unit_test(published_levels_keep_their_bits)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
