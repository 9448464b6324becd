/*
 * group_mode.h - the order of a consumer group, and its own retry policy.
 *
 *      mode     [order, field, attempts]     attempts: 0 if unset, 2^32 - 1 for no limit
 *      backoff  [first, last]     it travels and is stored apart from the mode, which version 0.7 must be able to read
 *      stored   [mode, lessees]     lessees: a byte string with the big-endian keys of the members that may run commands
 */
#ifndef LEDGER_GROUP_MODE_H
#define LEDGER_GROUP_MODE_H

#include "core/wire/cbor.h"
#include "core/work/retry_policy.h"

#define GROUP_FIELD_MAX 128 /* bytes */
#define GROUP_LESSEES_MAX 256 /* in the stored form; a longer list is replaced by group_lessees_unknown */

enum group_order { ORDER_NONE, ORDER_TOTAL, ORDER_BY_KEY };

/* Zero-initialised is the default, which is the only mode of version 0.4. */
struct group_mode {
	enum group_order order;
	struct retry_policy retry; /* unset parts come from the stream. A limit of 2^32 - 1 or more is no limit */
	char field[GROUP_FIELD_MAX + 1]; /* ORDER_BY_KEY: a path as in json_field.h; otherwise empty */
};

bool group_mode_is_default(const struct group_mode *mode); /* apart from the backoff */
bool group_mode_has_same_order(const struct group_mode *a, const struct group_mode *b);
/* A hash of the record's key. Keys that collide are ordered together, which is safe. */
uint64_t group_mode_key(const struct group_mode *mode, struct bytes record);

void group_mode_put(struct buffer *out, const struct group_mode *mode);
struct group_mode group_mode_get(struct cbor *in); /* malformed input fails `in` */
void group_mode_put_stored(struct buffer *out, const struct group_mode *mode, struct bytes lessees);
struct group_mode group_mode_get_stored(struct cbor *in, struct bytes *lessees); /* *lessees borrows from the input */
void group_mode_put_backoff(struct buffer *out, struct backoff_range backoff);
struct backoff_range group_mode_get_backoff(struct cbor *in); /* valid or unset */

/* A list with one lessee that never returns, so that delivery waits until every possible lease has ended. */
struct bytes group_lessees_unknown(void);

#endif
