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

struct archive_writer;
struct replica;

/* Freezes the replica as it is now, without copying it. The writer may outlive the replica, but only on the same thread. */
struct archive_writer *archive_writer_new(const struct replica *replica);
void archive_writer_free(struct archive_writer *writer);
/* Appends the next part, of about SNAPSHOT_CHUNK_SIZE bytes at most. Returns false if it was the last one. */
bool archive_writer_next(struct archive_writer *writer, struct buffer *out);

/* Receives the next part of an archive. Returns false if it cannot be written. */
typedef bool archive_sink(void *self, struct bytes part);

/* Takes the writer, and passes all its parts to the sink. Returns false as soon as the sink does. */
bool archive_write(struct archive_writer *writer, archive_sink *sink, void *self);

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
