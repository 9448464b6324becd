/*
 * stamp.h - metadata of consecutive records: where and when they were produced, and whether a collector received them twice.
 *
 * A stamp is stored in the journal and sent to consumers that request it (STAMP in protocol/streams.h).
 *
 * An origin may end with a zero byte and a SOURCE: the name in the certificate of the peer that gave the records to the last
 * collector. Each collector replaces the source, so a producer cannot choose it.
 */
#ifndef WIRE_STAMP_H
#define WIRE_STAMP_H

#include "core/base/blob.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/wire/limits.h"

#define STAMP_ORIGIN_MAX (ID_SIZE + ENTRY_HOST_MAX + 1 + ENTRY_HOST_MAX) /* bytes */

/* Zero-initialised is valid: nothing is known. A stamp owns one reference to `origin`. */
struct stamp {
	msec produced;       /* when the first producer read the records, in msec since 1970; 0: unknown */
	struct blob *origin; /* the first producer's peer id, then its host name; NULL: the producer that sends the records */
	bool again;          /* the records were marked as redelivered when a collector stored them */
	msec stored; /* when the replicated stream that sends the records stored them; 0: unknown. Copies get a new one */
};

/* A stamp that applies from offset `first` up to the next span. */
struct stamp_span {
	uint64_t first;
	struct stamp stamp;
};

struct stamp stamp_keep(const struct stamp *stamp); /* a copy with its own reference */
void stamp_drop(struct stamp *stamp); /* leaves it zeroed */
bool stamp_equal(const struct stamp *a, const struct stamp *b);

/* Returns a new value for `origin`. host: at most ENTRY_HOST_MAX bytes; NULL: unknown. */
struct blob *stamp_origin_new(const struct id *peer, const char *host);
/* Checks an origin from a peer or a file: empty, or a peer id and names in UTF-8 without control characters. */
bool stamp_origin_is_valid(struct bytes origin);
/* Decodes a valid, non-empty origin. `host` is empty if it is unknown. */
void stamp_origin_read(const struct blob *origin, struct id *peer, char host[ENTRY_HOST_MAX + 1]);
/* These split a valid origin, and borrow from it. The source is empty if there is none. */
struct bytes stamp_origin_claim(struct bytes origin);
struct bytes stamp_origin_source(struct bytes origin);
/* Returns a new reference to the origin with its source replaced. source: at most ENTRY_HOST_MAX bytes; empty: none. */
struct blob *stamp_origin_with_source(struct blob *origin, struct bytes source);

#endif
