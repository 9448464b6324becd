/* record_lookup.h - reads single records of a replicated stream by their offsets, for a listing that can do without them. */
#ifndef STREAM_RECORD_LOOKUP_H
#define STREAM_RECORD_LOOKUP_H

#include "cmd/mosaik-stream/verbs.h"

struct record_lookup { /* starts zeroed, except for the client */
	struct stream_client *client;
	struct buffer page; /* the last one that was read */
};

/*
 * Returns false if the record is deleted or unreadable; the client's status stays. *out is borrowed until the next call.
 * Invalidates the client's last answer. Without -W, each page restarts the client's timeout.
 */
bool record_lookup_find(struct record_lookup *lookup, uint64_t offset, struct bytes *out);
void record_lookup_fini(struct record_lookup *lookup);

#endif
