/*
 * disk_reserve.h - DIR/reserve: preallocated space that lets the streams in DIR commit deletions and votes on a full disk.
 *
 * While a part of it is released, all those streams count as full, so that new records do not take the space. It is released
 * in parts, because other writers may take each part first. The size of the file is the only state that processes share.
 */
#ifndef JOURNAL_DISK_RESERVE_H
#define JOURNAL_DISK_RESERVE_H

#include "core/base/time.h"
#include "core/wire/limits.h"

#define DISK_RESERVE_NAME "reserve"
#define DISK_RESERVE_SIZE (32u * MIB) /* bytes */
#define DISK_RESERVE_PART (8u * MIB) /* bytes */
#define DISK_RESERVE_ROOM (DISK_RESERVE_SIZE + 4u * MIB) /* bytes that must be free or reserved before it is allocated again */

struct disk_reserve;

/* What waits for space at one replica. */
enum disk_shortage { DISK_HAS_ROOM, DISK_JOURNAL_WAITS, DISK_LOG_WAITS };

/* These three block, and any thread may call them. */

/*
 * Returns 0 or errno. All callers with the same directory share the result. store: the directory of a stream, whose own
 * reserve from version 0.6 or earlier is taken over or deleted.
 */
int disk_reserve_open(const char *directory, const char *store, struct disk_reserve **out);
void disk_reserve_close(struct disk_reserve *reserve); /* accepts NULL */
void disk_reserve_resize(struct disk_reserve *reserve, uint64_t size); /* without room, the size stays */

/* The rest is for the loop. */

bool disk_reserve_is_whole(const struct disk_reserve *reserve);
/* Call it in each turn of each replica. Returns true if the caller must pass *size to disk_reserve_resize. */
bool disk_reserve_plan(struct disk_reserve *reserve, msec now, enum disk_shortage shortage, uint64_t *size);
msec disk_reserve_deadline(const struct disk_reserve *reserve);

#endif
