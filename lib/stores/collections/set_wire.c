/*
 * set_wire.c - see set_wire.h.
 */
#include "stores/collections/set_wire.h"

#include "stores/collections/collection_internal.h"

void set_add_many(struct buffer *out, struct bytes keys)
{
	command_with_bytes(out, SET_ADD_MANY, keys);
}

void set_remove_many(struct buffer *out, struct bytes keys)
{
	command_with_bytes(out, SET_REMOVE_MANY, keys);
}

void set_clear(struct buffer *out)
{
	command_head(out, SET_CLEAR, 0);
}

void set_has(struct buffer *out, struct bytes key)
{
	command_with_bytes(out, KEYED_GET, key);
}

void set_has_all(struct buffer *out, struct bytes keys)
{
	command_with_bytes(out, KEYED_HAS_ALL, keys);
}

void set_len(struct buffer *out, struct bytes prefix)
{
	command_with_bytes(out, KEYED_LEN, prefix);
}

void set_list(struct buffer *out, const struct set_list *list)
{
	command_head(out, KEYED_LIST, 4);
	cbor_put_bytes(out, list->prefix);
	command_optional(out, list->resumes, list->after);
	cbor_put_uint(out, list->limit);
	cbor_put_uint(out, WITH_KEY);
}
