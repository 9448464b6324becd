/*
 * reply_cache.h - the latest replies of an external state machine, for clients that resend a command to this member.
 */
#ifndef REPLICA_REPLY_CACHE_H
#define REPLICA_REPLY_CACHE_H

#include "core/base/blob.h"
#include "core/base/error.h"
#include "core/base/queue.h"

#define REPLY_CACHE_SIZE (8u << 20) /* bytes, including the overhead of each reply */

/* Zero-initialised is empty. */
struct reply_cache {
	struct queue replies;
	size_t size;
	uint64_t floor;  /* the replies up to this position are unknown */
	uint64_t newest; /* no reply up to this position is still to come */
};

/* Frees all replies. The machine continues after `position`. */
void reply_cache_reset(struct reply_cache *cache, uint64_t position);
void reply_cache_shrink(struct reply_cache *cache, size_t size); /* drops the oldest replies, down to `size` bytes */
size_t reply_cache_overhead(const struct reply_cache *cache); /* bytes beside the texts, which are blobs */
/* Copies the text. A reply that is out of order is ignored. */
void reply_cache_put(struct reply_cache *cache, uint64_t position, enum error outcome, struct bytes text);
/*
 * Returns the outcome of the command at a position up to `newest`, or ERROR_INDETERMINATE if it is unknown. A command without
 * a reply has succeeded. *text is always set, and borrowed until the next change.
 */
enum error reply_cache_get(const struct reply_cache *cache, uint64_t position, struct bytes *text);

#endif
