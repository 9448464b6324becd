/*
 * unit.h - commands of a client that are committed in one log entry, and so all or none.
 *
 * Each command is a PROPOSE with its own ticket and result, and carries its number and the size of its unit. The member
 * holds them until the last one has arrived. If the link ends earlier, none is proposed.
 */
#ifndef SERVICE_UNIT_H
#define SERVICE_UNIT_H

#include "core/base/blob.h"
#include "core/base/error.h"

#define UNIT_COMMANDS_MAX 1024
#define UNIT_SIZE_MAX 1000000     /* bytes in all commands; with their heads they fit into one entry */

/* The value of client_request.unit for command `number` of `count`. Numbers start at 1. */
static inline uint64_t unit_position(uint64_t number, uint64_t count)
{
	return count << 32 | number;
}

static inline uint64_t unit_number(uint64_t position)
{
	return position & UINT32_MAX;
}

static inline uint64_t unit_count(uint64_t position)
{
	return position >> 32;
}

/* The part of a unit that a member has received. Zero-initialised is empty. */
struct unit {
	struct blob **message; /* [count], of which `received` are set */
	size_t count, received;
	size_t size;           /* bytes in their commands */
};

/* Keeps the message of a command of `size` bytes. ERROR_MALFORMED: it is out of order, or the unit exceeds a limit. */
MUST_CHECK enum error unit_add(struct unit *unit, uint64_t position, struct blob *message, size_t size);
void unit_fini(struct unit *unit); /* leaves it empty */

#endif
