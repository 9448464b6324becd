/*
 * promise.h - reads the promise that a member stores during the bootstrap of a group.
 */
#ifndef TESTS_UNIT_GROUPS_PROMISE_H
#define TESTS_UNIT_GROUPS_PROMISE_H

#include "core/wire/cbor.h"

/* Returns the history that the promise names, or zero if it is malformed. */
static inline struct id genesis_promise_lineage(struct bytes promise)
{
	struct cbor in;
	struct id lineage;

	cbor_init(&in, promise);
	cbor_array_of(&in, 3);
	lineage = cbor_id(&in);
	cbor_id(&in);
	cbor_bytes(&in);
	return cbor_end(&in) == OK ? lineage : (struct id){{0}};
}

#endif
