/*
 * outcome.h - when a producer may exit, and its delivery summary. Everything here is derived from the ledger.
 */
#ifndef STREAMS_OUTCOME_H
#define STREAMS_OUTCOME_H

#include "streams/ledger/ranges.h"
#include "streams/protocol/producer.h"

enum stream_verdict {
	VERDICT_COMPLETE,   /* every record is finished or exempt */
	VERDICT_INCOMPLETE, /* records were lost, damaged or missed, or are kept as failed */
	VERDICT_NO_CONSUMER /* records are left because no consumer connected, or none acknowledged the end */
};

/* Records of the owner that never reached producer_write. */
struct unwritten {
	uint64_t retained;   /* on the disk */
	uint64_t lost;
	bool has_damage;     /* the owner found damage that is not counted in records */
};

/* All numbers count records, except for missed_consumers. With filters they are upper bounds. */
struct stream_outcome {
	enum stream_verdict verdict;
	uint64_t unprocessed;         /* on the disk for the next start */
	uint64_t lost;                /* including damaged records; one that two groups lose counts twice */
	uint64_t damaged;
	uint64_t kept;                /* failed, and on the disk until they are retried or dismissed; once for each group */
	uint64_t missed_consumers;    /* plain consumers that were not sent all their records */
	bool lacks_acknowledgement;   /* the last consumer failed or disappeared before it acknowledged the end */
	bool is_only_unsent; /* only records that arrived after the end are unprocessed, so no consumer was missing */
	/* These do not affect the verdict. */
	uint64_t left_by_choice; /* by plain consumers that stopped voluntarily; retained if the producer has retention */
	uint64_t held_for_absent; /* left by absent plain consumers, and only filtered out by other readers */
	uint64_t expired; /* dropped by retention before any reader finished them */
};

/* The result is final after producer_shut_down and the last producer_dead_letters_stored. */
struct stream_outcome producer_outcome(const struct producer *producer, struct unwritten unwritten);

/* Returns the time from which the owner may shut down: 0 for now, or the end of `linger` if records are left for a later
 * consumer. MSEC_NEVER: the stream has not ended, a consumer is connected or awaited, or a dead letter is not stored. */
msec producer_finishes_at(const struct producer *producer);

/* True if the last consumer left deliberately, or one is awaited. The owner can then end the stream at the end of its input. */
bool producer_was_left(const struct producer *producer);

/* The records that the slowest reader has not finished, and their approximate size in bytes. */
struct stream_backlog {
	uint64_t records;
	uint64_t bytes;
};
struct stream_backlog producer_backlog(const struct producer *producer, msec now);

/*
 * The oldest unfinished records that all remaining readers started after; {0, 0}: none, or no reader. A spool never deletes an
 * unfinished record or a later one, so they can fill the disk although no reader has a backlog.
 */
struct range producer_abandoned(const struct producer *producer);

#endif
