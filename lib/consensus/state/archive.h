/*
 * archive.h - the file in which a member keeps the content of a history before its store is erased.
 *
 *      "mosaik archive 1\n"   snapshot (snapshot.h)   history id   position   BLAKE3 of everything before it
 *
 * The position has 8 bytes, big-endian. Older versions wrote the snapshot alone, so their archives cannot be verified.
 */
#ifndef REPLICA_ARCHIVE_H
#define REPLICA_ARCHIVE_H

#include "core/base/id.h"

struct replica;

/* Receives the next part of an archive. Returns false if it cannot be written. */
typedef bool archive_sink(void *self, struct bytes part);

/* Writes the replica as it is now. Returns false as soon as the sink does. */
bool archive_write(const struct replica *replica, archive_sink *sink, void *self);

struct archive {
	bool is_verified;         /* false: an older version wrote it, and the next two are zero */
	struct id lineage;
	uint64_t position;
	struct bytes signature;   /* of the state (state.h); this and the snapshot are borrowed from the file */
	struct bytes snapshot;
};

/* ERROR_MALFORMED: the file is not an archive. ERROR_BAD_SIGNATURE: it is truncated or damaged. */
MUST_CHECK enum error archive_open(struct bytes file, struct archive *out);
/* Replaces the content of the replica. ERROR_MALFORMED: the archive is not one of this state, or it is damaged. */
MUST_CHECK enum error archive_restore(const struct archive *archive, struct replica *into);

#endif
