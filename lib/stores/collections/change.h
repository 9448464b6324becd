/*
 * change.h - what a command changed, for watchers. Each change is one CBOR item:
 *
 *      [op, key, value]  or  [op, key, value, priority]        null for what a change does not have
 *      [op, key, value, revision]                              a put in a map that has revisions
 *
 * A watcher that applies all changes to an empty collection ends up with the same content.
 *
 * An outcome reports the end of a job that has already left the queue with CHANGE_REMOVE, because a worker took it. Older clients
 * cannot decode outcomes, so they are sent only on request (STATE_CHANGE_OPTIONAL).
 */
#ifndef COLLECTIONS_CHANGE_H
#define COLLECTIONS_CHANGE_H

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "consensus/state/state.h"

enum change_op {
	CHANGE_PUT,              /* key and value (set: key; cell, once: value; pqueue: all): also replaces an old entry */
	CHANGE_REMOVE,           /* key; vec: the index as a stored u64; cell: neither */
	CHANGE_CLEAR,            /* everything */
	CHANGE_INSERT,           /* vec: index and value; the entries from there on move up by one */
	CHANGE_SWAP,             /* vec: index and, as value, the other index */
	CHANGE_TRUNCATE,         /* vec: the new length as key */
	CHANGE_DONE = STATE_CHANGE_OPTIONAL,     /* outcomes. Key: the job has finished */
	CHANGE_FAILED,           /* key, value and priority: the job has used up its attempts */
	CHANGE_DELETED,          /* key: the job was removed while it was running, delayed or failed */
	CHANGE_OPS
};

static inline bool change_is_outcome(enum change_op op)
{
	return op >= CHANGE_DONE;
}

struct change {
	enum change_op op;
	bool has_key, has_value, has_priority;
	struct bytes key, value, priority;       /* borrowed; stored forms */
	uint64_t revision;                       /* 0: none */
};

const char *change_name(enum change_op op);                  /* "put" */
void change_put(struct buffer *out, const struct change *change);
MUST_CHECK enum error change_decode(struct bytes encoded, struct change *out);     /* ERROR_MALFORMED */

#endif
