/*
 * collection_value.h - a single value: of a key of a map or pqueue, at an index of a vec, or of a cell or once. For a
 * set: whether the key is there.
 */
#ifndef CMD_COLLECTION_VALUE_H
#define CMD_COLLECTION_VALUE_H

#include "stores/collections/collection.h"

/* Returns whether a value of this kind is found by a key, which is then one more operand. */
bool value_has_key(enum collection_kind kind);
/* Appends the stored form of a key as typed. ERROR_BAD_TEXT: it is not of the type, and *out is unchanged. */
MUST_CHECK enum error value_key(const struct collection_shape *shape, const char *text, struct buffer *out);

void value_query(const struct collection_shape *shape, struct bytes key, struct buffer *out);
/* *value: borrowed from answer; empty for a set, and if the value is absent. */
MUST_CHECK enum error value_read(const struct collection_shape *shape, struct bytes answer, bool *is_there, struct bytes *value);

struct value_swap {
	struct bytes key;
	bool was_there;
	struct bytes before;
	struct bytes after;
	bool removes;                    /* nothing comes after it */
};
/* For a map, cell or pqueue: appends the command that does so if the value is still `before`. In a pqueue it must have been there. */
void value_swap(const struct collection_shape *shape, const struct value_swap *swap, struct buffer *out);

#endif
