/*
 * store_file_internal.h - what the parts of store_file.c share: names of records, checksums, and what LMDB's errors mean.
 */
#ifndef STORE_STORE_FILE_INTERNAL_H
#define STORE_STORE_FILE_INTERNAL_H

#include "disk/raftlog/store_file.h"
#include "core/wire/cbor.h"
#include "core/wire/level.h"

#define STORE_FORMAT 1
#define STORE_FORMAT_RECENT 2            /* not all is in this file: earlier releases must leave it alone */
#define STORE_FORMAT_WAL 3               /* the same with store_wal.h, or the content needs a capability */
#define STORE_FORMAT_SMALL_WAL 4         /* the same with a log of STORE_WAL_SMALL; only until a clean stop */
/* Capabilities that the owner's record lists. Versions that know only formats 1 and 2 would misread their log entries. */
#define STORE_NEEDS (SKILLS_OF_0_8 | level_markers(level_latest()))   /* earlier releases stored more than markers */
#define STORE_SUM_SIZE 8
#define STORE_CHUNK_KEY_SIZE 12
#define STORE_CHUNKS_MAX (1u << 20)
#define STORE_MAP_USES_MAX 32            /* transactions or chunk reads between two releases of the mapped pages */
#define STORE_FREE_TABLE 0               /* LMDB's own: transaction -> pages that it freed */
#define STORE_DATA "data.mdb"            /* LMDB's name for the file in its directory */
#define STORE_OVERWRITTEN "overwritten"  /* an empty file; see store_file_mark_overwritten */
#define STORE_COPY "data.mdb.compact"    /* see store_file_compact */

#define STORE_KEY_OWNER "owner"
#define STORE_KEY_HARD "hard"
#define STORE_KEY_SNAPSHOT "snapshot"
#define STORE_KEY_TAIL "tail"

/* ---- store_file.c ---- */

MDB_val store_text_key(const char *text);
void store_chunk_key(uint64_t snapshot, uint32_t number, uint8_t out[STORE_CHUNK_KEY_SIZE]);
/* Returns false if the record was not written with this value, or not in this place. */
bool store_checked(MDB_dbi table, const MDB_val *key, const MDB_val *stored, struct bytes *value);
int store_put_checked(MDB_txn *txn, MDB_dbi table, MDB_val *key, struct bytes value, unsigned flags);
void store_entry_put(const struct log_entry *entry, struct buffer *out);   /* replaces what is in `out` */
size_t store_cached_size(size_t value_size);   /* what writing a value adds to store_file.cached */
int store_last_index(MDB_txn *txn, MDB_dbi table, size_t *out);      /* *out: 0 if the log is empty */

/* ---- store_file_wal.c ---- */

struct store_owner {
	struct id group, peer;
	uint64_t salt;                   /* 0: none */
	uint64_t needs;                  /* a subset of STORE_NEEDS */
	bool has_small_wal;              /* read in format 4; store_owner_put takes the size from the open log */
	bool has_recent;                 /* read in format 2 */
};

void store_owner_get(struct cbor *in, struct store_owner *out);      /* fails `in` if the format is unknown */
int store_owner_put(MDB_txn *txn, const struct store_file *file, const struct store_owner *owner);
int store_owner_change(MDB_txn *txn, const struct store_file *file, uint64_t salt, uint64_t needs);
uint64_t store_needs_after(const struct store_file *file, struct persist *const *request, size_t count);

/* Looks for recent entries beside a file that was just opened, and sets is_wal_lost. */
int store_find_recent(struct store_file *file);
void store_close_recent(struct store_file *file);
/* Creates the write-ahead log, which the next transaction must name. Returns its salt, or 0 if it cannot be created. */
uint64_t store_create_wal(struct store_file *file);
/* For a write that the open log had no room for. Returns whether to replace the log, in which case the next one is large. */
bool store_plan_larger_wal(struct store_file *file);
int store_read_recent(const struct store_file *file, struct buffer *out);   /* appends the entries that LMDB's log lacks */
bool store_is_recent(const struct store_file *file, struct persist *const *request, size_t count);   /* only a few entries */
bool store_append_recent(struct store_file *file, struct persist *const *request, size_t count);     /* false: to be written elsewhere */
/* Takes the first entry off what store_read_recent gave. false: there is none that is whole. */
bool store_next_recent(struct bytes *in, size_t *index, struct bytes *value);
int store_take_recent(MDB_txn *txn, struct store_file *file);   /* into the log */
/* After that transaction was committed. */
void store_begin_recent(struct store_file *file, uint64_t salt, uint64_t transaction);

/* ---- store_file_pages.c ---- */

/* Reads the meta pages before LMDB trusts them. Returns 0, errno, MDB_CORRUPTED or MDB_VERSION_MISMATCH. */
int store_meta_pages_fit(const char *path);
/* Whether the file is older than this transaction. Unlike mdb_env_info, it makes no page resident. false after an error. */
bool store_lacks_transaction(const struct store_file *file, uint64_t transaction);
/*
 * Counts the pages that LMDB considers free. MDB_CORRUPTED if one of them cannot be free: if it were in use, LMDB
 * would overwrite it.
 */
int store_free_pages(MDB_txn *txn, size_t *out);
/* MDB_CORRUPTED if the table of free pages is that of an earlier transaction. The store must have an owner. */
int store_free_table_fits(MDB_txn *txn);
/*
 * Maps the file again, so that the pages that were read no longer count as resident. No transaction may be active, and every
 * pointer into the file becomes invalid. After an error the environment can only be closed.
 */
int store_release_pages(struct store_file *file);

#endif
