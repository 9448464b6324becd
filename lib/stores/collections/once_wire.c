/*
 * once_wire.c - see once_wire.h.
 */
#include "stores/collections/once_wire.h"

#include "stores/collections/collection_internal.h"

void once_set(struct buffer *out, struct bytes value)
{
	command_with_bytes(out, ONCE_SET, value);
}

void once_get(struct buffer *out)
{
	command_head(out, SINGLE_GET, 0);
}
