/*
 * spool_journal.h - the storage below a spool: an append-only log of batches, the consumer offsets, and an inbox.
 *
 * "Synced" means that the data survives a crash: on the local disk, or on a quorum if the journal is replicated. Appends, reads
 * and offsets complete asynchronously, and the implementation then arranges a turn. No function calls the spool.
 */
#ifndef PUBLISHER_SPOOL_JOURNAL_H
#define PUBLISHER_SPOOL_JOURNAL_H

#include "streams/protocol/streams.h"

struct spool_batch {
	struct blob *records; /* as for producer_write */
	uint64_t count;
	struct stamp stamp; /* with an origin: from another producer, which keeps the records until they are synced here */
};

/* The background writes of this run, each with its syncs. */
struct spool_writes {
	uint64_t started, finished;
	msec last_time; /* that the last finished one took */
};

struct spool_journal_state {
	uint64_t written, synced; /* offsets after the last appended and the last synced record */
	uint64_t offsets_put, offsets_synced; /* calls of put_offsets in this run, and how many of them are synced */
	bool has_room; /* for another batch */
	bool is_idle; /* next_synced has returned every batch */
	bool is_full; /* batches or offsets wait for space */
	bool are_offsets_blocked; /* the last attempt to store them did not fit */
	bool is_importing; /* a scan found records that are not appended yet; nothing else may be appended */
	int error; /* errno of a fatal error; 0: none */
	struct form_span forms; /* of the appended records */
	struct spool_writes writes;
};

struct spool_journal_end {
	uint64_t synced; /* offset after the last synced record */
	uint64_t enqueued; /* records that are only in the inbox */
	int error; /* errno of a fatal error; 0: none. Lack of space is not an error */
	bool has_offsets; /* the latest ones are synced */
};

/* The next_ functions return false if there is nothing now. */
struct spool_journal_ops {
	struct spool_journal_state (*state)(void *self);
	uint64_t (*free_bytes)(void *self); /* UINT64_MAX: unknown */
	void (*append)(void *self, struct spool_batch batch); /* takes the records and keeps the stamp, even without room */
	bool (*next_synced)(void *self, struct spool_batch *out); /* in order; the caller owns the records and the stamp */
	void (*read)(void *self, uint64_t offset);
	bool (*next_read)(void *self, struct supply *out); /* call it until it returns false; each call frees the last stamps */
	bool (*next_damage)(void *self, uint64_t *first, uint64_t *count); /* count 0: no record is known to be lost */
	uint64_t (*offset_at)(void *self, msec age, msec date); /* see producer_sought; STREAM_OFFSET_UNKNOWN after an error */
	struct backlog_size (*measure)(void *self, msec now, uint64_t offset);
	void (*put_offsets)(void *self, struct bytes offsets); /* borrowed; synced no later than any deletion that follows */
	size_t (*offsets_reserved)(void *self); /* bytes of offsets that fit without free space; 0: none are reserved */
	/* Applies the retention, and returns the first remaining offset. *is_over: `limits` retain too much. */
	uint64_t (*trim)(void *self, msec now, struct deletion_limits limits, bool lacks_space, bool *is_over);
	void (*scan)(void *self); /* looks for new records and commands in the inbox */
	uint64_t (*enqueued)(void *self); /* scans, and returns the number of records left to import */
	uint64_t (*import)(void *self); /* appends a part of the inbox, and returns the number of records */
	bool (*next_command)(void *self, struct group_change *out); /* the next put_offsets completes the command */
	struct spool_journal_end (*close)(void *self); /* first syncs the batches and the offsets, as far as they fit */
	void (*complete)(void *self); /* notes in `forms` that `append` has got a whole input; may be repeated */
	void (*put_filters)(void *self,
		struct bytes filters); /* borrowed; for the next put_offsets. NULL: they are not stored */
	/* Only for a collector: the next appends have this form. Their input starts at the offset `start`. */
	void (*begin_input)(void *self, enum record_form form, uint64_t start);
};

#endif
