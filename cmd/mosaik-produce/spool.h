/*
 * spool.h - connects the producer to --data: records go to the journal first, and to the producer when they are synced. It also
 * stores the ledger, deletes segments and imports the inbox.
 *
 * Without --data, records go to the producer directly.
 */
#ifndef PRODUCE_SPOOL_H
#define PRODUCE_SPOOL_H

#include "cmd/mosaik-produce/settings.h"
#include "cmd/session/session.h"

struct inbox;
struct journal;

/* Counts of the consumer groups that this run has created, in the stages of being stored. */
struct new_groups {
	uint64_t encoded;  /* given to the journal */
	uint64_t awaited;  /* contained in `version` of the offsets */
	uint64_t released; /* reported to the producer */
	uint64_t version;
};

struct spool {
	const struct produce_settings *settings;
	struct session *session;
	struct producer *producer;
	struct id stream;            /* see spool_journal_id */
	struct journal *journal;     /* NULL: no --data */
	struct inbox *inbox;
	struct buffer offsets;       /* the consumer offsets as last given to the journal */
	struct new_groups groups;
	struct ranges sole_copies;   /* unsynced records that neither the inbox nor another producer has */
	uint64_t unsynced;           /* bytes */
	uint64_t space;              /* bytes that are known to be free for further records */
	size_t other_streams;        /* that this process stores on the same disk */
	int key_lock;
	msec due;      /* of the next maintenance: ledger, deletion, inbox */
	bool is_over;                /* consumers need more than the retention allows, so the input waits */
	bool lacks_space;            /* only a small reserve is free, so the input waits */
	bool has_retention;
	bool was_full;
	msec full_quiet_until;       /* rate limit for the warning about a full disk */
	bool has_failed;
	bool has_damage;
	bool imports;                /* false: records in the inbox wait for the next start */
	bool has_warned_of_inbox;
	msec behind_since;           /* when a consumer began to lag; MSEC_NEVER: none lags */
	bool is_ahead;               /* the input waits for that consumer */
};

/* Identifies a stream and its network in a data directory. The name must have passed options_id. */
struct id spool_journal_id(const struct produce_settings *settings, const char *stream);

/* Creates the producer's key if it is missing, for --enqueue. The first start then needs no free space, and a backup from
 * before that start has the identity by which consumers recognise it. */
void spool_create_identity(const struct produce_settings *settings, const struct id *stream);

/* Call it before the session is opened. Returns the identity that is kept with the data; NULL without --data, or with -i. */
const struct keypair *spool_identity(struct spool *spool, const struct produce_settings *settings, const char *stream,
	struct keypair *own);
/* Replaces spool_identity for a stream whose node has its key from elsewhere. */
void spool_init(struct spool *spool, const struct produce_settings *settings, const char *stream);
/* Opens the data, or ends the process with an error, and creates the producer. */
struct producer *spool_produce(struct spool *spool, struct session *session, const char *stream,
	struct producer_options *options);

/* is_urgent: the records must be stored before a stop, so limits on memory and retention do not count. */
bool spool_has_room(const struct spool *spool, bool is_urgent);
/* Returns the number of bytes for the next read of the input; 0: the disk is full or nearly full. */
size_t spool_may_read(struct spool *spool, bool is_between_records);
/* The same for an input that feeds several streams. pending: bytes that were read for any of them, and not synced. */
size_t spool_may_read_shared(struct spool *spool, uint64_t pending, bool is_between_records);
/* Takes ownership of a batch. stamp: from another producer, which keeps the records until they are synced; NULL: our input. */
void spool_write(struct spool *spool, msec now, struct blob *batch, uint64_t count, const struct stamp *stamp);
uint64_t spool_written(const struct spool *spool); /* the offset of the next record */
bool spool_is_done(const struct spool *spool); /* the producer has every record that was written or is being imported */

uint64_t spool_import(struct spool *spool); /* imports a part of the inbox, and returns the number of records */
void spool_scan(struct spool *spool); /* looks for new files in the inbox now */
void spool_stop_importing(struct spool *spool);

bool spool_turn(struct spool *spool, msec now); /* returns false if the disk has failed; the error is printed once */
void spool_maintain(struct spool *spool, msec now); /* applies commands, stores the ledger and deletes, even if not due */
void spool_measure(struct spool *spool, msec now); /* updates the sizes of the backlogs, as spool_maintain does */
msec spool_due(const struct spool *spool);
void spool_on_fact(struct spool *spool, const struct streams_fact *fact); /* handles the facts that need the disk */

/* Call it before producer_shut_down, while the ledger still has the connected consumers. */
struct deletion_limits spool_last_limits(const struct spool *spool);

struct spool_closed {
	struct unwritten unwritten;
	uint64_t synced; /* the offset after the last synced record */
	bool has_failed; /* the error is printed */
};

/* Call it after producer_shut_down. Blocks until the records and the ledger are stored. */
struct spool_closed spool_close(struct spool *spool, msec now, struct deletion_limits limits);

#endif
