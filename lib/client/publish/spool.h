/*
 * spool.h - connects a producer to its journal: records go to the journal first, and to the producer when they are synced. The
 * spool also limits the input to the free space, stores the ledger, deletes records and imports the inbox.
 *
 * Without a journal, records go to the producer directly.
 */
#ifndef PUBLISHER_SPOOL_H
#define PUBLISHER_SPOOL_H

#include "node/node.h"
#include "client/publish/spool_journal.h"
#include "streams/protocol/outcome.h"

/* The phase only advances. */
enum spool_phase {
	SPOOL_OPEN,
	SPOOL_LAST_IMPORT, /* the input has ended, and the inbox was scanned after that */
	SPOOL_DRAINING, /* records in the inbox wait for the next start */
	SPOOL_FAILED /* the journal had a fatal error */
};

struct spool_notice {
	enum {
		SPOOL_NOTICE_FULL, /* the input waits for space; at most once a minute. A `group` holds it from `offset` */
		SPOOL_NOTICE_ABANDONED, /* `records` from `offset` on keep the disk full, and no known reader gets them */
		SPOOL_NOTICE_STALE_OFFSETS, /* the final offsets did not fit */
		SPOOL_NOTICE_FAILED, /* `error`; sent once */
		SPOOL_NOTICE_UNKNOWN_GROUP, /* a command for `group` is ignored */
		SPOOL_NOTICE_PAST_END, /* a move of `group` is ignored, because its offset does not exist */
		SPOOL_NOTICE_SKIPPED, /* a move of `group` has skipped `records` unfinished records */
		SPOOL_NOTICE_NOT_IMPORTED /* records in the inbox wait for the next start; sent after every scan */
	} kind;
	int error;
	struct id group;
	const char *label; /* of `group`; borrowed; NULL: unknown */
	uint64_t offset, records;
};

/* Counts of the consumer groups that this run has created, in the stages of being stored. */
struct new_groups {
	uint64_t encoded; /* given to the journal */
	uint64_t awaited; /* contained in `version` of the offsets */
	uint64_t released; /* reported to the producer */
	uint64_t version;
};

/* The owner sets the first block, whose pointers are borrowed, and zeroes the rest. */
struct spool {
	struct node *node;
	struct producer *producer; /* with a journal: created with `past` and `stores_groups` */
	const struct spool_journal_ops *ops;
	void *journal; /* first argument of `ops`; NULL: there is none, or it is closed */
	void (*notify)(void *listener, struct spool_notice notice);
	void *listener;
	enum deletion_rule rule;
	size_t other_streams; /* that this process stores on the same disk */
	bool can_reread; /* the next run reads unsynced records again, so they are not lost */

	enum spool_phase phase;
	struct buffer offsets; /* the consumer offsets as last given to the journal */
	struct new_groups groups;
	struct ranges sole_copies; /* unsynced records that neither the inbox nor another producer has */
	uint64_t unsynced; /* bytes */
	uint64_t space; /* bytes that are known to be free for further records */
	msec due; /* of the next maintenance: ledger, deletion, inbox */
	enum { SPOOL_LAG_NONE, SPOOL_LAG_AWAITED, SPOOL_LAG_IGNORED } lag; /* of the slowest consumer */
	msec lag_awaited_until;
	msec full_quiet_until; /* rate limit for SPOOL_NOTICE_FULL */
	uint64_t abandoned_end; /* of the last SPOOL_NOTICE_ABANDONED */
	bool was_full;
	bool is_over; /* consumers need more than the retention allows, so the input waits */
	bool lacks_space; /* only a small reserve is free, so the input waits */
	uint64_t lost; /* damaged, unfinished records that no consumer group counts; the owner may reset it */
	/* Each run finds damage in the journal again. The owner stores and restores this, so that it counts once. */
	struct counted_damage {
		struct range span; /* includes all of those records */
		uint64_t records;
		uint64_t awaited; /* of these, the ones that only earlier runs have found */
	} counted;
	bool has_damage;
};

/* is_urgent: the records must be stored before a stop, so limits on memory and retention do not count. */
bool spool_has_room(const struct spool *spool, bool is_urgent);
/* Returns the number of bytes for the next read of the input; 0: the disk is full or nearly full. */
size_t spool_may_read(struct spool *spool, bool is_between_records);
/* The same for an input that feeds several streams. pending: bytes that were read for any of them, and not synced. */
size_t spool_may_read_shared(struct spool *spool, uint64_t pending, bool is_between_records);
void spool_write(struct spool *spool, msec now, struct spool_batch batch); /* takes the records, and keeps the stamp */
uint64_t spool_written(const struct spool *spool); /* the offset of the next record */
void spool_measure_space(struct spool *spool); /* only with a journal; spool_maintain includes it */
bool spool_is_full(const struct spool *spool); /* its disk */
bool spool_is_done(const struct spool *spool); /* the producer has every record that was written or is being imported */
void spool_on_fact(struct spool *spool, msec now, const struct streams_fact *fact); /* for facts that need the journal */
void spool_measure(struct spool *spool, msec now); /* updates the sizes of the backlogs, as spool_maintain does */

uint64_t spool_import(struct spool *spool); /* imports a part of the inbox, and returns the number of records */
void spool_complete_input(struct spool *spool, msec now); /* tells the consumers that a raw input is whole; may be repeated */
void spool_end_input(struct spool *spool); /* only in SPOOL_OPEN */
void spool_stop_importing(struct spool *spool);

void spool_maintain(struct spool *spool, msec now); /* applies commands, stores the ledger and deletes, even if not due */
void spool_turn(struct spool *spool, msec now);
msec spool_due(const struct spool *spool);

/* Call it before producer_shut_down, while the ledger still has the connected consumers. */
struct deletion_limits spool_last_limits(const struct spool *spool);
/* Call it after producer_shut_down. Stores the records and the ledger. With a journal, sets *synced to its final end. */
struct unwritten spool_close(struct spool *spool, msec now, struct deletion_limits limits, uint64_t *synced);
struct spool_journal_state spool_state(const struct spool *spool); /* only with a journal */
void spool_fini(struct spool *spool);

#endif
