/*
 * unit.c - see unit.h.
 */
#include "consensus/service/unit.h"

#include "core/base/memory.h"
#include "consensus/member/handle.h"
#include "core/wire/cbor.h"

static_assert(UNIT_COMMANDS_MAX <= HANDLE_BATCH_COMMANDS, "a unit fits into one entry");
static_assert(UNIT_SIZE_MAX + UNIT_COMMANDS_MAX * CBOR_HEAD_MAX <= HANDLE_BATCH_SIZE, "also with the heads of its commands");

enum error unit_add(struct unit *unit, uint64_t position, struct blob *message, size_t size)
{
	uint64_t count = unit_count(position);

	if (unit_number(position) != unit->received + 1 || unit->received >= count || count > UNIT_COMMANDS_MAX ||
		(unit->received > 0 && count != unit->count) || size > UNIT_SIZE_MAX - unit->size)
		return ERROR_MALFORMED;
	if (unit->received == 0)
		unit->message = memory_new(count * sizeof(struct blob *));
	unit->count = count;
	unit->message[unit->received++] = blob_keep(message);
	unit->size += size;
	return OK;
}

void unit_fini(struct unit *unit)
{
	for (size_t i = 0; i < unit->received; i++)
		blob_drop(unit->message[i]);
	memory_free(unit->message);
	*unit = (struct unit){0};
}
