/*
 * group_mode.h - the order of a consumer group, and its limit of attempts.
 *
 *      mode     [order, field, attempts]
 *      stored   [mode, lessees]     lessees: a byte string with the big-endian keys of the members that may hold a lease
 */
#ifndef LEDGER_GROUP_MODE_H
#define LEDGER_GROUP_MODE_H

#include "core/wire/cbor.h"

#define GROUP_FIELD_MAX 128 /* bytes */
#define GROUP_LESSEES_MAX 256 /* in the stored form; a longer list is replaced by group_lessees_unknown */

enum group_order { ORDER_NONE, ORDER_TOTAL, ORDER_BY_KEY };

/* Zero-initialised is the default, which is the only mode of version 0.4. */
struct group_mode {
	enum group_order order;
	uint32_t attempts; /* for each record; 0: the stream's limit applies */
	char field[GROUP_FIELD_MAX + 1]; /* ORDER_BY_KEY: a path as in json_field.h; otherwise empty */
};

bool group_mode_is_default(const struct group_mode *mode);
bool group_mode_has_same_order(const struct group_mode *a, const struct group_mode *b);
/* A hash of the record's key. Keys that collide are ordered together, which is safe. */
uint64_t group_mode_key(const struct group_mode *mode, struct bytes record);

void group_mode_put(struct buffer *out, const struct group_mode *mode);
struct group_mode group_mode_get(struct cbor *in); /* malformed input fails `in` */
void group_mode_put_stored(struct buffer *out, const struct group_mode *mode, struct bytes lessees);
struct group_mode group_mode_get_stored(struct cbor *in, struct bytes *lessees); /* *lessees borrows from the input */

/* A list with one lessee that never returns, so that delivery waits until every possible lease has ended. */
struct bytes group_lessees_unknown(void);

#endif
