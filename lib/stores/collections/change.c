/*
 * change.c - see change.h.
 */
#include "stores/collections/change.h"

#include "core/base/check.h"
#include "stores/collections/collection_internal.h"

static bool is_op(uint64_t op)
{
	return op <= CHANGE_TRUNCATE || (op >= CHANGE_DONE && op < CHANGE_OPS);
}

const char *change_name(enum change_op op)
{
	static const char *const names[CHANGE_OPS] = {
		[CHANGE_PUT] = "put",
		[CHANGE_REMOVE] = "remove",
		[CHANGE_CLEAR] = "clear",
		[CHANGE_INSERT] = "insert",
		[CHANGE_SWAP] = "swap",
		[CHANGE_TRUNCATE] = "truncate",
		[CHANGE_DONE] = "done",
		[CHANGE_FAILED] = "failed",
		[CHANGE_DELETED] = "deleted",
	};

	ASSERT(is_op(op));
	return names[op];
}

void change_put(struct buffer *out, const struct change *change)
{
	ASSERT(is_op(change->op));
	cbor_put_array(out, change->has_priority || change->revision != 0 ? 4 : 3);
	cbor_put_uint(out, change->op);
	command_optional(out, change->has_key, change->key);
	command_optional(out, change->has_value, change->value);
	if (change->has_priority)
		cbor_put_bytes(out, change->priority);
	else if (change->revision != 0)
		cbor_put_uint(out, change->revision);
}

enum error change_decode(struct bytes encoded, struct change *out)
{
	struct change change = {0};
	struct cbor in;
	size_t parts;
	uint64_t op;

	parts = cbor_init_list(&in, encoded, 4);
	op = cbor_uint(&in);
	change.key = call_optional(&in, &change.has_key);
	change.value = call_optional(&in, &change.has_value);
	if (parts == 4 && cbor_peek(&in) == CBOR_UINT)
		change.revision = cbor_uint(&in);
	change.has_priority = parts == 4 && change.revision == 0;
	if (change.has_priority)
		change.priority = cbor_bytes(&in);
	if (cbor_end(&in) != OK || !is_op(op))
		return ERROR_MALFORMED;
	change.op = (enum change_op)op;
	*out = change;
	return OK;
}
