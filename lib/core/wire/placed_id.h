/* placed_id.h - the group id of a store that the pool has created starts with the generation of its record. */
#ifndef WIRE_PLACED_ID_H
#define WIRE_PLACED_ID_H

#include "core/base/bytes.h"
#include "core/base/id.h"

/* For any other group, including an adopted store, the result is a random number. */
static inline uint64_t placed_id_generation(const struct id *group)
{
	return bytes_get_be64(group->byte);
}

static inline void placed_id_set_generation(struct id *group, uint64_t generation)
{
	bytes_put_be64(group->byte, generation);
}

#endif
