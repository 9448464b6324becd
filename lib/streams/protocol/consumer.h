/*
 * consumer.h - the receiving end of a stream: a subscription at every producer that the catalog lists.
 *
 * There is one source for each producer peer: connecting, running, waiting to try again, or ended. The owner says who produces
 * (found, gone). The consumer subscribes, and subscribes again after every loss, with exponential back-off and jitter. After a
 * refusal (NotAllowed, NoCapacity, and whatever shows that the two will not understand each other) the first wait is 5 s.
 *
 * A producer remembers how far its consumers came. One whose link was lost goes on where it was, with nothing missing and
 * nothing twice; what one that died had not taken goes to the next.
 *
 * The owner reports about a record with the link that delivered it, also after that link is lost. The report is stored, and is
 * sent when there is a link again. A group member gets no fact for the redelivery of a record that it is processing or has
 * recently finished (dedup_log.h); this does not apply with `answers`.
 *
 * Flow control is the owner's: a batch is credited to the producer when the owner says that it is done with it. So what a
 * consumer holds is bounded by the link's window, whatever stalls.
 */
#ifndef STREAMS_CONSUMER_H
#define STREAMS_CONSUMER_H

#include "core/base/machine.h"
#include "mesh/tickets/peer_rule.h"
#include "streams/records/field_survey.h"
#include "streams/records/record_form.h"
#include "streams/ledger/group_mode.h"

#define CONSUMER_RETRY_MIN 250         /* msec; x 1.5 up to the maximum, each +- 20 % */
#define CONSUMER_RETRY_REFUSED 5000    /* msec; the first wait after a refusal */
#define CONSUMER_RETRY_MAX 60000
#define CONSUMER_REJOIN_EVERY 2000     /* msec; see consumer_options.rejoins */

struct streams;
struct consumer;
struct replica_note;

/* Where a consumer begins that a producer does not know: it goes on where it was otherwise. */
enum origin_kind {
	ORIGIN_USUAL,              /* with the first record that nobody took, if no other consumer is there; else with what is new */
	ORIGIN_OLDEST,             /* with the first that is kept */
	ORIGIN_NEW,
	ORIGIN_RECORD,             /* with this number */
	ORIGIN_AGE,                /* with the first that was written this many msec ago, or later */
	ORIGIN_LAST                /* this many records before the end */
};

struct origin {
	enum origin_kind kind;
	uint64_t value;
};

/* Where a plain consumer's subscription ends, if not at the end of the stream. */
enum stream_limit_kind {
	LIMIT_NONE,
	LIMIT_END,                 /* after the records that the producer has when the consumer first connects */
	LIMIT_OFFSET,              /* before this offset */
	LIMIT_AGE                  /* where ORIGIN_AGE starts. It is never sent; see source_request.c */
};

struct stream_limit {
	enum stream_limit_kind kind;
	uint64_t offset;           /* LIMIT_AGE: msec before consumer_new */
};

/* The message ABOUT. All zero if the producer has sent none. */
struct stream_about {
	struct form_span forms;
	uint64_t end;              /* the producer's next offset */
	bool has_group;            /* the consumer group existed before this subscription */
	bool is_spool;             /* the producer deletes acknowledged records from its disk */
};

/* What a consumer needs if it passes the records on to another stream. */
enum consumer_forwarding : uint8_t {
	FORWARDS_NOTHING,
	FORWARDS_RECORDS, /* CONSUMER_INPUT_ENDED; needs wants_about */
	FORWARDS_BATCHES /* also source_compressed_form, whose memory flow control does not count */
};

struct consumer_options {
	struct id stream;
	/*
	 * Borrowed: as the user gave it, for permissions; NULL: producers need every name. A producer without `write` is lost with
	 * ERROR_NO_PERMISSION and without `was_there`.
	 */
	const char *name;
	struct peer_rule producers;        /* applied by node/wiring.c: only these producers are found */
	struct bytes criteria;             /* borrowed as long as the consumer lives; from criteria_encode; empty: everything */
	size_t record_max;                 /* bytes; a larger record is skipped and reported as CONSUMER_OVERSIZED */
	/*
	 * Consumers that name the same crew share the records: each gets some, at most `room` at a time, and says what became of
	 * them. room 0: no crew.
	 */
	struct id crew;
	uint64_t room;
	uint64_t room_max;                 /* with consumer_taken: the producer may raise `room` up to this on a long link */
	uint64_t key;                      /* a later process with this key and peer id replaces us at once; 0: random */
	bool answers;                      /* each record gets an answer */
	struct origin from;                /* an age counts from consumer_new on */
	uint64_t from_run;                 /* of a replicated stream: the run in which `from` was read; 0: not checked */
	msec from_date, to_date;           /* since 1970, if the start or the limit was given as a date; otherwise 0 */
	struct stream_limit to;            /* not with a group */
	const char *label;                 /* borrowed; the group's name for reports; NULL: none */
	bool peeks;                        /* acknowledgements have no effect. Not with a group */
	bool spares_spool;                 /* as `peeks`, but only at a producer whose `about` has is_spool */
	bool wants_about;                  /* CONSUMER_SUBSCRIBED and CONSUMER_BATCH carry `about` */
	enum consumer_forwarding forwarding;
	bool wants_stamps;                 /* CONSUMER_BATCH carries a stamp */
	bool runs_commands;                /* see struct stream_intro */
	bool rejoins;                      /* a group member reconnects after the end of a stored stream, to notice a rewind */
	struct group_mode mode;            /* of the group. With an order, see member_lease.h */
	uint64_t batch;                    /* one command gets up to so many records, at most UINT32_MAX; 0: no batches */
	bool rejects;                      /* the member is configured to reject records */
};

/* What became of a record that a crew was given. */
enum task_outcome {
	TASK_DONE,
	TASK_FAILED,               /* somebody tries again later */
	TASK_NOT_STARTED,          /* somebody else gets it at once; we get nothing more before consumer_ask */
	TASK_INTERRUPTED           /* as TASK_NOT_STARTED, but the redelivery is marked. It is not an attempt */
};

/* How a failed record ran. A batch counts once for the member's slowdown, and fails none of its records for good. */
enum failure_scope { FAILED_ALONE, FAILED_BATCH_FIRST, FAILED_BATCH_REST };

struct member_failure {
	struct work_failure failure;
	enum failure_scope scope;
};

struct consumer *consumer_new(struct streams *streams, msec now, const struct consumer_options *options);

/*
 * Closes its links with ERROR_CANCELLED, or with OK after consumer_acknowledge and consumer_part. Waiting facts about the
 * consumer are dropped. NULL is fine.
 */
void consumer_free(struct streams *streams, struct consumer *consumer, struct outbox *out);

/*
 * The catalog lists this peer as a producer of the stream. Subscribes, and does so again with back-off whenever the link is
 * lost, until consumer_producer_gone. If the peer is known already, nothing happens.
 */
void consumer_producer_found(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out);

/*
 * As consumer_producer_found, but the catalog shows a newer incarnation of the peer: subscribes anew if the end of the older
 * one was seen, and tries at once if a retry is due later.
 */
void consumer_producer_renewed(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out);

/*
 * The peer is no longer listed, because others think that it crashed. A running subscription goes on until its link ends, and
 * is not tried again then. Any other is lost at once, with ERROR_IDLE. But if we saw the producer's end, we remember
 * it: when the peer is found again, it is the same producer, and nothing more is expected of it.
 */
void consumer_producer_doubted(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out);

/* Ends a doubt: if the peer comes back under this id now, it is another producer. A running subscription is left alone. */
void consumer_producer_forgotten(struct streams *streams, struct consumer *consumer, const struct id *peer);

/*
 * The peer is no longer listed. A subscription that runs, or that the producer has not answered yet, is cancelled:
 * CONSUMER_LOST with ERROR_CANCELLED. An unknown peer is fine.
 */
void consumer_producer_gone(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out);

/* The replicas of a replicated stream are one source, whose `peer` is derived from the id of their Raft group. */
void consumer_replica_found(struct consumer *consumer, msec now, const struct replica_note *note, struct outbox *out);
void consumer_replica_gone(struct consumer *consumer, msec now, const struct id *peer, struct outbox *out); /* any peer */
void consumer_report_ignored(struct consumer *consumer, const struct id *peer); /* puts CONSUMER_IGNORED */

/* The evidence so far that the stream is replicated. PERMITTED: a replica has shown the permission `serve`. */
enum replication { REPLICATION_NONE, REPLICATION_LISTED, REPLICATION_PERMITTED };
enum replication consumer_replication(const struct consumer *consumer);

/* As field_survey_missing, for the records of all producers. Needs wants_about. */
const struct criterion *consumer_missing_field(const struct consumer *consumer, bool is_final);

enum channel_state {
	CHANNEL_CONNECTING,        /* dialled, or asked */
	CHANNEL_QUEUED,            /* in line: the producer has no place yet */
	CHANNEL_RUNNING,
	CHANNEL_ENDED,
	CHANNEL_WAITING            /* for the next attempt */
};

struct channel_stats {
	struct id peer;
	enum channel_state state;
	uint64_t records;          /* in the last subscription that started */
	uint64_t bytes;            /* of the records parts of those */
	uint64_t missed;           /* records in gaps, over all subscriptions */
	size_t held;               /* bytes received that the reader is not done with */
	msec since;                /* RUNNING, ENDED: when it started */
};

/* The n-th producer, in id order, that is listed or still subscribed. false: there are not so many. */
bool consumer_channel(const struct consumer *consumer, size_t n, struct channel_stats *stats);

/* Producers from which more may come soon: subscribed, ending, or being dialled without a failed attempt so far. */
size_t consumer_unsettled(const struct consumer *consumer);

/* The reader is done with the bytes of a batch: blob_size(message) of them. A link that is gone is fine. */
void consumer_consumed(struct streams *streams, link_id link, size_t message_bytes, struct outbox *out);

/*
 * The reader took every record before `next`, from this subscription or an earlier one: the producer need not keep them for it
 * any longer. Each call is a message, so it is made now and then and not for every record. A link that is gone is fine.
 */
void consumer_taken(struct streams *streams, link_id link, uint64_t next, struct outbox *out);

/*
 * For members of a crew: what became of one record, by its number. Or, of a crew whose members take records in order,
 * consumer_taken: `next` is then how many of the records in the facts of this link were taken so far. A link that is gone is fine.
 */
void consumer_done(struct streams *streams, link_id link, uint64_t sequence, enum task_outcome outcome, struct outbox *out);
/* Whether the record may start: it has no result yet, it was sent on the link that is open now, and its group is not on hold. */
bool consumer_is_assigned(const struct streams *streams, link_id link, uint64_t sequence);
bool consumer_is_on_hold(const struct consumer *consumer);   /* the owner must return the records that it has not started */
/* As consumer_done(TASK_FAILED), with details. */
void consumer_fail(struct streams *streams, link_id link, uint64_t sequence, const struct member_failure *failed,
	struct outbox *out);
/* Before consumer_done(TASK_DONE): the answer to a record. */
void consumer_answer(struct streams *streams, link_id link, uint64_t sequence, struct bytes answer, struct outbox *out);
void consumer_ask(struct streams *streams, link_id link, struct outbox *out);      /* there is room again */

/*
 * The reader has safely got everything of this subscription up to its END: sends END_ACK. A link that is gone is fine. If the path
 * fails before the producer confirms it, a plain consumer sends it again on a new link, without a fact.
 */
void consumer_acknowledge(struct streams *streams, link_id link, struct outbox *out);

/*
 * Called just before consumer_free, for a subscription that runs or whose end was not acknowledged: tells the producer what the
 * reader took, and why it leaves. A link that is gone is fine.
 */
struct parting {
	uint64_t next;             /* every record before this one was taken, and none from there on */
	uint64_t exposed;          /* same unit; records from `next` up to this one may have been output in part or in full */
	bool content;              /* the reader had enough, or was stopped; false: it failed */
	bool stopped;              /* before it had enough: the next one may go on from there */
};
void consumer_part(struct streams *streams, link_id link, const struct parting *parting, struct outbox *out);
/*
 * Call this after consumer_part for each link (lost links first), and before consumer_free. It parts from the remaining
 * subscriptions, such as those whose facts the owner has not read yet. Only `content` and `stopped` of `why` are used.
 */
void consumer_leave(struct streams *streams, struct consumer *consumer, const struct parting *why, struct outbox *out);
/* Optional, after consumer_leave: acts as consumer_free, except that unconfirmed END_ACKs are still delivered. */
void consumer_stop(struct streams *streams, struct consumer *consumer, struct outbox *out);
size_t consumer_unconfirmed(const struct consumer *consumer);   /* producers that may lack an END_ACK */

#endif
