/*
 * store_file.h - the LMDB environment behind store.h: one transaction, and reading everything back.
 *
 *     log     index                     [term, kind, commands, position, chain, payload]
 *     chunk   snapshot index, number    bytes
 *     state   "owner"                   [1, group, peer]: LMDB's file holds everything, and every version can read it
 *                                       [2, group, peer, salt]: recent.log may have entries. Only earlier versions write it
 *                                       [3, group, peer, salt, needs]: unless the salt is 0, the write-ahead log must exist;
 *                                       needs: the capabilities (wire/skill.h) that a reader must have
 *                                       [4, group, peer, salt, needs, size]: the same, and the log has this smaller size
 *             "hard"                    [lineage, incarnation, term, vote peer, vote incarnation, had three]
 *             "tail"                    [transaction, last index]
 *             "snapshot"                [index, term, position, chain, configuration, its index, chunks, root]
 *
 * Every value is followed by the first 8 bytes of BLAKE3(table, key, value), which reveals rot and misplaced pages.
 * All functions block: except at the start, call them from the thread pool. They return 0, errno or an error of LMDB,
 * unless they say otherwise.
 */
#ifndef STORE_STORE_FILE_H
#define STORE_STORE_FILE_H

#include <lmdb.h>
#include <sys/types.h>

#include "consensus/raft/persist.h"
#include "disk/raftlog/store_wal_legacy.h"
#include "disk/raftlog/store_survey.h"
#include "disk/raftlog/store_wal.h"

struct store_file {
	MDB_env *env;                    /* NULL after ENOSPC or a failed remap, until the next store_file_write */
	MDB_dbi log, chunk, state;
	size_t map_size, page_size;      /* bytes */
	char *directory;
	ino_t inode;                     /* of LMDB's file */
	off_t size;                      /* of that file after the last transaction; LMDB never shortens it */
	uint64_t salt;                   /* of the owner's record; 0: it has none */
	uint64_t needs;                  /* of the owner's record */
	struct store_wal wal;
	bool allows_small_wal;           /* set by the owner; see store_allow_small_wal */
	bool needs_large_wal;            /* a small one has filled up quickly */
	uint64_t wal_emptied_at;         /* nanoseconds of uv_hrtime */
	size_t cached;                   /* bytes that the last transaction left in LMDB's cache of pages; an estimate */
	struct store_wal_legacy recent;      /* owner format 2, until the first transaction */
	bool is_wal_lost;                /* the write-ahead log is missing or damaged. The next write accepts the loss */
	unsigned wal_pause;              /* writes until the next attempt to create the write-ahead log */
	unsigned map_uses;               /* transactions and chunk reads since the mapped pages were last released */
	bool is_in_doubt;                /* whether what failed for want of room was written after all */
};

/* Whether an error means that the file is not what was written, and not that the system refused something. */
bool store_file_is_damage(int error);

int store_file_open(const char *directory, struct store_file *out);   /* the directory must exist */
void store_file_close(struct store_file *file);
/* Returns 0, or the error of the next write: ENOENT if LMDB's file was removed or replaced, ESTALE if it was overwritten
 * or truncated. */
int store_file_check_in_place(const struct store_file *file);
/* Makes every later store_file_open set is_wal_lost, until a write accepts the loss. */
void store_file_mark_overwritten(const struct store_file *file);
/* Whether the open write-ahead log was removed, replaced or truncated. store_file_settle then saves its entries, or fails. */
bool store_file_wal_is_displaced(const struct store_file *file);

/*
 * Writes all of `request[0 .. count)` in one transaction, or to the write-ahead log if they are only a few entries. Grows the map
 * as needed. ENOSPC: the disk or a quota is full; the same requests may be tried again. ENOENT: LMDB's file was removed or
 * replaced.
 */
int store_file_write(struct store_file *file, struct persist *const *request, size_t count);

/*
 * Moves the entries of the write-ahead log into LMDB's file, which then needs no other file. Earlier versions can open it,
 * unless it needs a capability that they lack.
 * ENOSPC as above.
 */
int store_file_settle(struct store_file *file);

/* Frees the pages that LMDB has cached or mapped. Unlike a transaction, it does not sync. */
void store_file_release_memory(struct store_file *file);

int store_file_put_owner(struct store_file *file, const struct id *group, const struct id *peer);
/* Replaces the group id in one transaction, and keeps all entries. A lost write-ahead log stays lost. ENOSPC as above. */
int store_file_change_group(struct store_file *file, const struct id *group, const struct id *peer);

enum store_read {
	STORE_READ_EMPTY,
	STORE_READ_WHOLE,
	STORE_READ_FOREIGN,              /* another peer's */
	STORE_READ_NEWER,                /* whole as far as checksums tell, but with records that are not known here */
	STORE_READ_WAL_LOST,             /* LMDB's file is whole, but the write-ahead log is missing or damaged */
	STORE_READ_DAMAGED
};
/*
 * image: filled in if the store is WHOLE or WAL_LOST, then the caller's (image_fini). NULL: the store is only judged, which takes
 * little memory. An error says nothing about the store, but the file must then be closed.
 */
int store_file_read(struct store_file *file, const struct id *group, const struct id *peer, struct image *image,
	enum store_read *out);
/* The same, but the snapshot's chunks are neither read nor checked, and image->chunk is NULL. */
int store_file_read_log(struct store_file *file, const struct id *group, const struct id *peer, struct image *image,
	enum store_read *out);
/*
 * Reads and checks one chunk of the snapshot at `index`. The caller must drop *out. MDB_CORRUPTED: it is missing or damaged.
 * After an error the file must be closed.
 */
int store_file_read_chunk(struct store_file *file, uint64_t index, uint32_t number, struct blob **out);

/* Reads only the owner and the history. MDB_CORRUPTED: one of these records is damaged, or of a newer format. */
int store_file_summary(struct store_file *file, struct store_summary *out);

struct store_size {
	size_t used, unused;             /* bytes of pages with records, and of free ones */
};
int store_file_size(const struct store_file *file, struct store_size *out);
/* Whether store_file_compact frees enough to be worth its time: at a start, or after a snapshot, when requests wait for it. */
bool store_compacts_at_start(const struct store_size *size);
bool store_compacts_while_running(const struct store_size *size);
bool store_copy_fits(uint64_t size, uint64_t available); /* whether a copy leaves enough of the disk's free bytes to others */

/*
 * Copies what the file holds into one without free pages, and puts that in its place. At any moment one of the two is whole
 * and in place. Does nothing if there is no room for the copy, or it cannot be made. After an error the file is closed.
 */
int store_file_compact(struct store_file *file, const struct id *group, const struct id *peer);

#endif
