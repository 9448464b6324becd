/*
 * stream_disk.h - what a replica needs from its journal. journal/replica_journal.h implements it with files.
 *
 * No operation returns a fatal error. After one they do nothing, and the owner must stop the replica.
 */
#ifndef REPLICATED_STREAM_DISK_H
#define REPLICATED_STREAM_DISK_H

#include "streams/records/retention_clock.h"
#include "streams/replica/stream_command.h"

struct stream_disk_status {
	uint64_t owner; /* as given to set_owner; 0: unknown */
	uint64_t first; /* earlier records were deleted */
	uint64_t written, synced; /* the offsets after the last appended and the last synced record */
	bool is_busy; /* too much waits for a sync */
	bool is_full; /* the disk has no space, apart from a reserve for the Raft log */
	bool is_stalled; /* a write has not finished in HEALTH_PATIENCE */
	bool is_cutting; /* this status shows the result of a `set_end` or `archive` that may not be stored */
};

enum stream_archive { STREAM_ARCHIVE_DONE, STREAM_ARCHIVE_PENDING, STREAM_ARCHIVE_NO_ROOM };

struct stream_disk_read {
	struct blob *page; /* has the requested record; the caller drops it. NULL: unreadable */
	uint64_t end; /* without a page: the end of the unreadable records */
};

struct stream_disk_ops {
	struct stream_disk_status (*status)(void *self);
	void (*set_owner)(void *self, uint64_t incarnation);
	void (*archive)(void *self); /* continues with an empty journal; open reads get no answer */
	/* Copies the records from this offset on to an archive, and reads it back. While that is pending, repeat the call. */
	enum stream_archive (*archive_from)(void *self, uint64_t first);

	void (*append)(void *self, const struct stream_batch *batch); /* at `written` */
	/* Makes this offset the synced end. Later records are deleted. Earlier unsynced ones may become unreadable. */
	void (*set_end)(void *self, uint64_t end);
	/* The records before `first` may be deleted. The retention only determines the size of files. Call it in every turn. */
	void (*trim)(void *self, uint64_t first, struct stream_retention retention);
	/* Replaces records that one read has found unreadable. It may fail; later reads show the result. page: borrowed. */
	void (*patch)(void *self, struct bytes page);

	/* offset: below `synced`. size: about the most bytes to read. wants_plain: it may decompress them, outside the loop. */
	void (*read)(void *self, uint64_t offset, size_t size, bool wants_plain);
	bool (*next_read)(void *self, struct stream_disk_read *out); /* in the order of the requests */
	bool (*next_damage)(void *self, struct range *out); /* found when the journal was opened; includes all torn writes */
	/* Returns the first record from `first` on that is within the limit, an earlier one, or STREAM_OFFSET_UNKNOWN. */
	uint64_t (*offset_at)(void *self, uint64_t first, struct age_limit limit);

	/* Call it first. *pause: the time that has certainly passed since the clock was put. */
	struct retention_clock (*get_clock)(void *self, msec *pause);
	void (*put_clock)(void *self, msec now, struct retention_clock *clock); /* after each observation; takes its change */
};

#endif
