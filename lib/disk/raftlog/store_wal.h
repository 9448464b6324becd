/*
 * store_wal.h - the write-ahead log of a store: its newest entries, in the file `wal` beside LMDB's file.
 *
 *     entries --append, one sync--> wal --(full, or any other request)--> LMDB, one transaction, two syncs
 *
 * The file has a fixed size, so a sync writes no metadata. It consists of sectors of 512 bytes, each with a header:
 *
 *     [checksum 8][salt 8][transaction 8][checksum of the record 8][size of the record 4][first sector 2][this sector 2]
 *
 * A record starts in a new sector and may continue in the following ones. It is current if it names LMDB's newest
 * transaction, so each transaction empties the log without a write to this file.
 *
 * Every sector is valid from the creation of the file on, and a disk writes a sector completely or not at all. After a power
 * failure, the last record may therefore lack some of its sectors, but each sector is still valid. Such a record was not
 * acknowledged and is ignored. An invalid sector, a missing file or a file of another size is damage.
 *
 * All functions block. Unless stated otherwise, they return 0 or an errno value.
 */
#ifndef STORE_STORE_WAL_H
#define STORE_STORE_WAL_H

#include "core/base/bytes.h"

#define STORE_WAL_FILE "wal"
#define STORE_WAL_SECTOR 512                /* bytes */
#define STORE_WAL_HEADER 40                 /* bytes at the start of each sector */
#define STORE_WAL_SIZE ((size_t)512 << 10)  /* bytes */
#define STORE_WAL_SMALL ((size_t)32 << 10)  /* bytes; the other possible size */

/* What LMDB's owner record stores about the log. */
struct store_wal_id {
	uint64_t salt;          /* random, never 0 */
	size_t size;            /* bytes of the file */
};

/* A zero-initialised log is closed and empty. */
struct store_wal {
	bool is_open;
	int fd;
	uint64_t inode;         /* of fd */
	struct store_wal_id id;
	uint64_t transaction;   /* id of the LMDB transaction that the current records follow */
	size_t used;            /* sectors that hold current records */
};

/*
 * Creates an empty log, or overwrites the existing one, and syncs the file and its directory. After an error there is no such
 * file. Call store_wal_restart before the first append.
 */
int store_wal_create(const char *directory, struct store_wal_id id, struct store_wal *out);

/*
 * Opens the log and finds its current records. If *is_damaged is set, acknowledged records may be missing. The records before
 * the damage can still be read then, but nothing may be appended.
 */
int store_wal_open(const char *directory, struct store_wal_id id, uint64_t transaction, struct store_wal *out,
	bool *is_damaged);
void store_wal_close(struct store_wal *wal);

/* Returns false if the open file was removed, replaced or resized. */
bool store_wal_is_in_place(const struct store_wal *wal, const char *directory);
/* Returns whether another process has overwritten or cut off the last record, for example with an older copy of the file. */
bool store_wal_was_rewound(const struct store_wal *wal);
bool store_wal_has_room(const struct store_wal *wal, size_t record_size);

/* Appends and syncs a record, which must not be empty. After an error, the record may or may not be found at the next start. */
int store_wal_append(struct store_wal *wal, struct bytes record);

/* Appends all current records to *out. EIO: the file no longer contains them. */
int store_wal_read(const struct store_wal *wal, struct buffer *out);

/* Empties the log after a checkpoint: LMDB has committed its records in this transaction. */
void store_wal_restart(struct store_wal *wal, uint64_t transaction);

#endif
