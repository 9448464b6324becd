/*
 * store_wal_legacy.h - reads `recent.log`, the write-ahead log of owner format 2. This version writes store_wal.h instead.
 *
 * The file has a fixed size and contains consecutive records:
 *
 *     [magic 4][size of the body 4][salt 8][transaction 8][number 8][body][checksum 8], padded to 8 bytes
 *
 * A record is current if it has the salt of the owner record, follows LMDB's newest transaction, and all records before it are
 * present. An invalid last record counts as a torn write. An invalid record before a valid one is damage.
 */
#ifndef STORE_STORE_WAL_LEGACY_H
#define STORE_STORE_WAL_LEGACY_H

#include "core/base/bytes.h"

#define STORE_WAL_LEGACY_FILE "recent.log"
#define STORE_WAL_LEGACY_SIZE ((size_t)512 << 10)  /* bytes of the file */

struct store_wal_legacy {
	struct buffer records;           /* the bodies of all current records; the caller frees it */
	bool is_missing;                 /* or truncated. An intact store of this format can lack the file */
	bool is_damaged;                 /* `records` contains only those before the damage */
};

/* Blocks. Returns 0 or an errno value. */
int store_wal_legacy_read(const char *directory, uint64_t salt, uint64_t transaction, struct store_wal_legacy *out);

#endif
