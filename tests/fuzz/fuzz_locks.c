/*
 * fuzz_locks.c - the lock state machine: commands in any order, then raw bytes as commands, queries and snapshot items.
 *
 *      each step:    action, and for a command also lock, client and number; one byte each
 *
 * Two replicas apply the same commands and must have equal results and states. Some steps restore one from the other's
 * snapshot. A new holder's fencing token must exceed all earlier ones, unless it reacquires the lock with LOCK_RENEW.
 */
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "stores/locks/lock_list.h"
#include "core/wire/cbor.h"

#define LOCKS 4
#define CALLS_MAX 400

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct rig {
	struct state state;
	struct state twin;
	uint64_t position;
	uint64_t token[LOCKS];      /* of the last holder */
	struct id holder[LOCKS];
	struct buffer one, other;   /* the results of `state` and `twin` */
};

static uint8_t take_byte(struct bytes *rest)
{
	uint8_t byte;

	if (rest->size == 0)
		return 0;
	byte = rest->data[0];
	*rest = bytes_of(rest->data + 1, rest->size - 1);
	return byte;
}

static void assert_same_state(const struct rig *rig)
{
	struct id one = rig->state.ops->hash(rig->state.self), other = rig->twin.ops->hash(rig->twin.self);

	ASSERT(id_equal(&one, &other));
}

static void apply(struct rig *rig, struct bytes command)
{
	struct state_moment moment = {.position = ++rig->position, .term = 1};
	struct buffer changes = {0};

	buffer_clear(&rig->one);
	buffer_clear(&rig->other);
	rig->state.ops->apply(rig->state.self, &moment, command, &rig->one, &changes);
	rig->twin.ops->apply(rig->twin.self, &moment, command, &rig->other, NULL);
	ASSERT(bytes_equal(buffer_bytes(&rig->one), buffer_bytes(&rig->other)));
	buffer_fini(&changes);
	assert_same_state(rig);
}

static void apply_verb(struct rig *rig, uint8_t verb, struct bytes *rest)
{
	uint8_t lock = take_byte(rest) % LOCKS, client = take_byte(rest) % 4, number = take_byte(rest);
	struct lock_command command = {.verb = (enum lock_verb)verb,
		.name = bytes_of(&lock, 1),
		.owner = id_hash(bytes_of(&client, 1)),
		.token_min = verb == LOCK_RENEW ? rig->token[lock] : number,
		.grace = number,
		.span = verb == LOCK_RENEW ? number / 64 * 8000U : 0,
		.renewals = verb == LOCK_RESUME ? lock_state_pause(&rig->state).number - number % 2 : number % 4U};
	struct buffer encoded = {0};
	struct lock_standing standing;

	lock_command_encode(&command, &encoded);
	apply(rig, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	ASSERT(lock_standing_decode(buffer_bytes(&rig->one), &standing) == OK);
	if (!standing.held)
		return;
	if (!id_equal(&standing.holder, &rig->holder[lock]) && verb != LOCK_RENEW)
		ASSERT(standing.token > rig->token[lock]);
	ASSERT(standing.token >= rig->token[lock]);
	rig->token[lock] = standing.token;
	rig->holder[lock] = standing.holder;
}

/* Restores the twin from a snapshot, as a new member would be. */
static void restore_twin(struct rig *rig, uint8_t chunk_size)
{
	void *frozen = rig->state.ops->freeze(rig->state.self);
	struct bytes rest;
	uint64_t cursor = 0;

	buffer_clear(&rig->one);
	while (rig->state.ops->items(frozen, &cursor, chunk_size, &rig->one))
		continue;
	rig->state.ops->thaw(frozen);
	rig->twin.ops->clear(rig->twin.self);
	for (rest = buffer_bytes(&rig->one); rest.size > 0;) {
		size_t size, head = cbor_bytes_head_read(rest, &size);

		ASSERT(rig->twin.ops->restore(rig->twin.self, bytes_of(rest.data + head, size)) == OK);
		rest = bytes_of(rest.data + head + size, rest.size - head - size);
	}
	assert_same_state(rig);
}

/* Passes raw bytes as a query, a result, a snapshot item and a command. */
static void feed_raw_bytes(struct rig *rig, struct bytes *rest)
{
	size_t size = take_byte(rest);
	struct bytes bytes = bytes_of(rest->data, size < rest->size ? size : rest->size);
	struct lock_standing standing;
	enum error status;

	*rest = bytes_of(rest->data + bytes.size, rest->size - bytes.size);
	buffer_clear(&rig->one);
	status = rig->state.ops->query(rig->state.self, bytes, &rig->one);
	ASSERT(status != OK || lock_standing_decode(buffer_bytes(&rig->one), &standing) == OK ||
		lock_list_decode(buffer_bytes(&rig->one), NULL, NULL) == OK);
	(void)!lock_list_decode(bytes, NULL, NULL);
	(void)!lock_standing_decode(bytes, &standing);
	ASSERT(rig->state.ops->restore(rig->state.self, bytes) == rig->twin.ops->restore(rig->twin.self, bytes));
	apply(rig, bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rig rig = {.state = lock_state_new(), .twin = lock_state_new()};
	struct bytes rest = bytes_of(data, size);

	for (unsigned i = 0; i < CALLS_MAX && rest.size > 0; i++) {
		uint8_t action = take_byte(&rest) % 16;

		if (action <= LOCK_FREE)
			apply_verb(&rig, action, &rest);
		else if (action == 13 || action == 14)
			apply_verb(&rig, action == 13 ? LOCK_PAUSE : LOCK_RESUME, &rest);
		else if (action == 12)
			apply_verb(&rig, LOCK_REVOKE, &rest);
		else if (action < 15)
			restore_twin(&rig, action);
		else
			break;
	}
	while (rest.size > 0)
		feed_raw_bytes(&rig, &rest);
	rig.state.ops->free(rig.state.self);
	rig.twin.ops->free(rig.twin.self);
	buffer_fini(&rig.one);
	buffer_fini(&rig.other);
	return 0;
}
