/*
 * snapshot.h - a replica at one index, as a sequence of chunks that is the same on every member.
 *
 *     [version, signature, frozen, lineage, position]   sessions   item   item   item ...
 *
 * The head of a final replica ends with `true`. If the log has settings (logged_settings.h), the head ends with them.
 *
 * Each of these is a CBOR byte string. They follow each other, and are cut every 256 KiB. Each chunk has its BLAKE3
 * hash, and the BLAKE3 over those hashes is the root. So members that froze the same index of the same history can
 * serve a newcomer together, and a member whose state has diverged is found out.
 */
#ifndef GROUPS_SNAPSHOT_H
#define GROUPS_SNAPSHOT_H

#include "consensus/state/replica.h"

#define SNAPSHOT_VERSION 2                 /* plus the replica's level; the layout is the same */
#define SNAPSHOT_CHUNK_SIZE (256u << 10)
#define SNAPSHOT_CHUNKS_MAX 65536          /* 16 GiB; a manifest of 2 MiB */

/* ---- making one ---- */

struct snapshot;

/*
 * Freezes the replica as it is now; later entries do not change the snapshot. meta: the replica's index,
 * term, chain, configuration.
 */
struct snapshot *snapshot_freeze(const struct replica *replica, const struct snapshot_meta *meta);
void snapshot_free(struct snapshot *snapshot);       /* NULL is fine */

/*
 * Makes and hashes the next chunk, taken by the caller. NULL: all were made; now the snapshot is whole, and its meta
 * has chunks and root. snapshot_hashes and snapshot_chunk need a whole snapshot.
 */
struct blob *snapshot_next(struct snapshot *snapshot);
/* Releases the content of the chunks made so far, which later commands may have replaced. Rules out snapshot_chunk. */
void snapshot_forget(struct snapshot *snapshot);
uint64_t snapshot_buffers_size(const struct snapshot *snapshot);   /* bytes, without the frozen state */
bool snapshot_is_whole(const struct snapshot *snapshot);
const struct snapshot_meta *snapshot_meta(const struct snapshot *snapshot);
struct bytes snapshot_hashes(const struct snapshot *snapshot);                  /* 32 bytes for each chunk */
struct blob *snapshot_chunk(const struct snapshot *snapshot, uint32_t number);  /* made again; taken by the caller */

struct id snapshot_root(struct bytes hashes);

/* ---- reading one ---- */

struct restore {
	struct replica *into;
	struct buffer carry;             /* an item that ends in a later chunk */
	uint64_t items;
};

/* Reads the signature of the state from the start of a snapshot. *out is borrowed from it. ERROR_MALFORMED. */
MUST_CHECK enum error snapshot_signature(struct bytes snapshot, struct bytes *out);
/* Empties the replica, which cannot be used until restore_end has returned OK. */
void restore_begin(struct restore *restore, struct replica *into);
void restore_fini(struct restore *restore);
/* Takes the chunks in order. ERROR_MALFORMED: this is not a snapshot of this state. */
MUST_CHECK enum error restore_chunk(struct restore *restore, struct bytes chunk);
/* To be called after the last chunk. OK: the replica is at meta->index. ERROR_MALFORMED. */
MUST_CHECK enum error restore_end(struct restore *restore, const struct snapshot_meta *meta, const struct id *lineage);
/* Restores the snapshot of a store, if it has one, into an empty replica. ERROR_MALFORMED. ERROR_SYSTEM: see image_chunk. */
MUST_CHECK enum error snapshot_restore_image(const struct image *image, struct replica *into);

#endif
