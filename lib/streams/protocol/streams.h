/*
 * streams.h - the machine behind /mosaik/streams/1.0: producers, consumers and the subscriptions between them.
 *
 * There is one link for each subscription, opened by the consumer's node:
 *
 *     C -> P  SUBSCRIBE [1, stream, criteria]      criteria: empty byte string = everything; else criteria.h
 *     P -> C  QUEUED    [6]                        no place now: in line for one, STARTED comes later
 *     P -> C  REFUSED   [9, condition, detail, issuer, audience]   what the consumer lacks, see peer_lack; 10403 follows.
 *                       detail: the fault of a ticket, or the longest round trip (us); the names are those of a ticket
 *     P -> C  STARTED   [2, next sequence]
 *     P -> C  BATCH     [3, sequence of its first record, count, records]
 *     P -> C  PICKED    [7, sequence, span, skipped, picked, records]     a BATCH filtered by criteria: of the `span` records
 *                       from `sequence` on, those whose bit is set; the `skipped` ones before were not asked for either
 *     P -> C  NEXT      [8, next sequence, skipped]     only before an END, if a slow subscriber missed records
 *     P -> C  END       [4, count, bytes, hash]    sums up what this subscription was sent
 *     C -> P  END_ACK   [5, verified?]             when the reader has everything; then P closes the link
 *     C -> P  LEFT      [10, sequence, content?]   instead: the reader leaves; it took everything before `sequence`, and had
 *                       enough, or failed
 *
 * Only third-party clients use SUBSCRIBE, STARTED and LEFT. Our consumers use these instead, and can resume:
 *
 *     C -> P  ATTACH    [11, stream, criteria, key, run, next]     see struct reader_claim
 *     P -> C  PLACED    [12, next sequence, run, again]     records before `again` may have been seen by another reader
 *     C -> P  TAKEN     [13, sequence]             now and then: it took everything before that
 *     C -> P  PARTED    [14, sequence, content?, stopped?]     as LEFT. stopped: by a signal; the next one may go on from there
 *
 * Consumers that name the same crew share the records (consumer_group.c). PLACED answers here, too:
 *
 *     C -> P  JOIN      [15, stream, criteria, crew, key, room, answers?]     room: how many records it holds at a time.
 *                       answers?: to each record; refused (10403) if the producer wants none, as one without if it does
 *     P -> C  GIVEN     [16, sequence of its first record, count, tries, records]     tries: by others, that came to nothing
 *     C -> P  DONE      [17, sequence, outcome]    of one record: enum task_outcome; or TAKEN, with the number of those that it
 *                       took of all that it was given, in order
 *     C -> P  ASK       [18]                       after it gave a record back: it has room again
 *     C -> P  ANSWER    [19, sequence, offset, bytes]     a part of the answer to a record; DONE follows the last one
 *
 * A consumer may say before ATTACH or JOIN where it begins if its place is not known:
 *
 *     C -> P  SINCE     [20, kind, value]          struct origin
 *     C -> P  STATUS    [21, sequence, status]     before a DONE that says that its command failed: what that ended with
 *
 * Our consumers send INTRO first. The rest is exchanged only on links that began with INTRO:
 *
 *     C -> P  INTRO     [22, uptime, record_max, stamps?, commands?, label, limit kind, limit, run, first, acknowledged, next]
 *     P -> C  SESSION   [23, epoch, limit, restored?]     directly before PLACED; see struct stream_session
 *     P -> C  STAMP     [24, produced, again?, origin]    if requested; applies to all records up to the next STAMP
 *     P -> C  OVERSIZED [25, sequence, size]       this record exceeds record_max and is not sent. A plain consumer then sees a
 *                       gap; for a group it is a failed attempt
 *     C -> P  EXPOSED   [26, position]             before PARTED: the redelivery of records before this position must be marked
 *     C -> P  DONE      with the outcome TASK_INTERRUPTED
 *
 * One of these may follow INTRO:
 *
 *     C -> P  PEEK      [27]                       the ATTACH that follows acknowledges nothing; see peek.c
 *     C -> P  OTHERS    [28, stream, list]         other consumers of the stream; see roll_call.h
 *
 * From the leader of a replicated stream (leader.h):
 *
 *     P -> C  DAMAGED   [29, sequence, count]      the consumer needs these records next, and no replica has them
 *     P -> C  STORED    [47, produced, again?, origin, stored]     instead of STAMP, to a peer with SKILL_V0_9
 *
 * For ordered groups (member_lease.h):
 *
 *     C -> P  MODE      [30, mode]                 between INTRO and JOIN; see ledger/group_mode.h
 *     C -> P  RENEW     [31, time, carried]        see struct carried_record
 *     P -> C  LEASE     [32, time, duration, progress, blocked]     see struct lease_grant
 *
 * To describe the stream:
 *
 *     C -> P  DESCRIBE  [33]                       after INTRO; requests ABOUT
 *     P -> C  ABOUT     [34, [form, first, end, start, done], next, group?, spool?]  before SESSION, and again when the form changes
 *
 * To a plain consumer without criteria:
 *
 *     P -> C  COMPRESSED [36, sequence, count, records]     a BATCH with the records as in records/compression.h
 *
 * From a group member:
 *
 *     C -> P  GROW      [37, room_max]             between INTRO and JOIN; see ledger/member_credit.h
 *
 * In a group, to a peer with SKILL_V0_9:
 *
 *     P -> C  IDLE      [45, reason]               before a LEASE that answers RENEW, if the reason has changed; see idle_reason.h
 *     C -> P  POSTPONE  [46, sequence, delay]      instead of DONE: the record returns after the delay, without an attempt
 *
 * To a consumer that has sent DESCRIBE:
 *
 *     P -> C  FIELDS    [38, count, found]         see records/field_survey.h
 *
 * `records` is a byte string that holds a CBOR sequence (RFC 8742) of byte strings, one for each record. hash is
 * BLAKE3(C(records of batch 1) || C(records of batch 2) || ...): a batch is hashed once, however many read it. C is XXH3
 * (checksum.h): TLS has authenticated every byte already, and BLAKE3 of all of them was a fifth of the work at either end.
 * A batch is encoded once, into one blob that every subscriber's link sends.
 *
 * A sequence number counts the records of a producer from its start, whether they were read or not; a subscriber begins at the
 * next one, or where plain_consumers.c says. Numbers that are missing, within a link or between one link and the next, are a gap and are
 * reported. Between links, a gap counts everything that was written meanwhile, asked for or not.
 *
 * Refusals end the link: 10404 StreamNotFound, 10403 NotAllowed, 10509 NoCapacity, 10413 TooSlow.
 */
#ifndef STREAMS_STREAMS_H
#define STREAMS_STREAMS_H

#include "core/base/log.h"
#include "core/base/machine.h"
#include "streams/protocol/consumer.h"
#include "streams/records/criteria.h"
#include "streams/protocol/member_lease.h"
#include "streams/protocol/outcome.h"
#include "streams/protocol/persisted_log.h"
#include "streams/records/picking.h"
#include "streams/protocol/producer.h"
#include "streams/protocol/rewind.h"
#include "streams/ledger/ranges.h"
#include "streams/records/records.h"
#include "core/wire/stamp.h"

#define STREAM_REFUSAL_MAX 1000        /* msec that REFUSED may take to arrive before the link is closed */
#define STREAM_HANDSHAKE_MAX 5000      /* msec for SUBSCRIBE to come on a new link, and for its answer to come back */

struct streams_options {
	struct id self;
	const struct catalog *catalog;     /* borrowed; for rules about peers. NULL: knows nobody */
	const struct log *log;             /* borrowed; NULL: silent */
	uint64_t seed;                     /* for the jitter; nodes with one seed still differ by self */
};

struct streams *streams_new(const struct streams_options *options, msec now);
void streams_free(struct streams *streams);   /* with every producer and consumer in it; NULL is fine */
extern const struct machine_ops streams_ops;

/*
 * For one link, every PRODUCER_SUBSCRIBED is followed by one PRODUCER_UNSUBSCRIBED, and every CONSUMER_SUBSCRIBED by one
 * CONSUMER_ENDED or one CONSUMER_LOST with `retry_failed` false.
 */
enum streams_fact_kind {
	PRODUCER_SUBSCRIBED,       /* producer, peer, link, sequence, again, resumes */
	/* producer, peer, link, group, reason, acknowledged, verified, sent, missed, untaken, is_awaited, returns, is_ours, has_lingered */
	PRODUCER_UNSUBSCRIBED,
	PRODUCER_FORGOT,           /* producer, peer or group: it was awaited, and is no longer: in vain, or somebody took up its work */
	PRODUCER_LOST,             /* producer, group, lost, is_excused: records are gone without an acknowledgement or a dead letter */
	PRODUCER_EXPIRED,          /* producer, group, missed: records were deleted before this group had them */
	PRODUCER_EVICTED,          /* producer, group, untaken: more than STREAM_NAMES_MAX groups are absent, so this one is deleted */
	PRODUCER_QUEUED,           /* producer, peer, link: waits in line; SUBSCRIBED may follow */
	PRODUCER_REFUSED,          /* producer, peer, link, reason, lacks_space */
	/*
	 * producer, sequence, count, picked, message, records, ticket; only with tell_undelivered. Nobody was subscribed to these
	 * records, nobody wanted them, or nobody took them before leaving
	 */
	PRODUCER_UNDELIVERED,
	/* producer, group, sequence, count, attempts, status, message, records, ticket: a record reached the retry limit */
	PRODUCER_GAVE_UP,
	PRODUCER_ANSWER,           /* producer, sequence, answer_offset, message, answer: a part of the answer to that record */
	PRODUCER_ANSWERED,         /* producer, sequence: that was all of it */
	PRODUCER_ROOM,             /* producer: it has room again after having had none */
	PRODUCER_WANTED,           /* producer, sequence: answered with producer_supply; this and the next only with options.past */
	PRODUCER_SOUGHT,           /* producer, peer, link, age: answered with producer_sought */
	PRODUCER_END_SOUGHT,       /* producer, peer, link: answered with producer_sought */
	PRODUCER_FILTERED_RELEASED, /* producer, untaken: a limit has deleted up to this many filtered records in this run */
	PRODUCER_BACKLOG_RELEASED, /* producer, untaken: a limit ended the hold on these records of absent plain consumers */
	PRODUCER_UNANSWERED,       /* producer, count: consumers that were already running did not connect in time */
	PRODUCER_BLOCKED,          /* producer, group, sequence, attempts: a failed record blocks its key */
	PRODUCER_KEPT,             /* producer, group, sequence, attempts: a failed record stays in the journal */
	PRODUCER_AWAITS_SLOW,      /* producer, peer: the input or the exit has waited max_stall for it; once for each pause */
	CONSUMER_SUBSCRIBED,       /* consumer, peer, link, sequence (0 for one of a crew), again, resumes, before */
	CONSUMER_QUEUED,           /* consumer, peer, link: that producer has no place, we are in line for one */
	CONSUMER_BATCH,            /* consumer, peer, link, sequence, count, span, picked, message, records, again */
	CONSUMER_GAP,              /* consumer, peer, link, sequence, count: this many records are missing from there on */
	/* consumer, peer, link, sequence, size: the record exceeds record_max. A plain consumer also gets CONSUMER_GAP for it */
	CONSUMER_OVERSIZED,
	CONSUMER_DAMAGED,          /* consumer, peer, link, sequence, count: see DAMAGED */
	CONSUMER_IGNORED,          /* consumer, peer: it is no replica of the replicated stream that is being read */
	CONSUMER_INPUT_ENDED,      /* consumer, peer, link, about: with `forwarding`, `about.forms.done` has changed */
	CONSUMER_ENDED,            /* consumer, peer, link, verified, count, missed: the owner answers with consumer_acknowledge */
	/*
	 * consumer, peer, link, reason, retry_failed: no end was seen. The consumer tries again by itself, except after
	 * ERROR_GRACEFUL (the producer left without an end) and ERROR_CANCELLED (consumer_producer_gone). If the producer said
	 * ERROR_NOT_ALLOWED for want of a ticket, message and lack say which one it wants.
	 */
	CONSUMER_LOST
};

struct streams_fact {
	enum streams_fact_kind kind;
	struct producer *producer;
	struct consumer *consumer;
	struct id peer;
	link_id link;
	struct id replica;         /* in facts of a consumer: the leader of a replicated stream; zero: it is not replicated */
	uint64_t run;              /* CONSUMER_SUBSCRIBED, and BATCH of a replicated stream: the current run */
	const struct host_certificate *certificate;   /* in facts of a consumer: the producer's, as in struct link */
	enum error reason;
	bool acknowledged;         /* UNSUBSCRIBED: END was acknowledged */
	bool verified;             /* what was received matches END; UNSUBSCRIBED: according to the subscriber */
	bool retry_failed;         /* LOST: an attempt failed, not a running subscription */
	bool was_there;            /* LOST: the peer had at least accepted the link */
	uint64_t sequence;         /* of the first record */
	uint64_t count;            /* records */
	uint64_t span;             /* BATCH: numbers that it covers; more than count, if criteria left out some */
	uint64_t size;             /* OVERSIZED: bytes of the record */
	uint64_t sent;             /* UNSUBSCRIBED: records */
	uint64_t missed;           /* UNSUBSCRIBED, EXPIRED, ENDED: records that this reader was not sent */
	struct id group;           /* the consumer group; zero: the fact is about plain consumers */
	uint64_t attempts;         /* GAVE_UP, BATCH for a group member: failed ones */
	struct retry_policy policy; /* BATCH for a group member: in effect for these records; see attempt_limit */
	uint64_t tries;            /* BATCH for a group member: as in GIVEN; see solo.h */
	uint64_t ticket;           /* UNDELIVERED, GAVE_UP: for producer_dead_letters_stored */
	uint64_t answer_offset;    /* ANSWER: bytes of the answer before this part */
	struct bytes answer;       /* ANSWER: inside message */
	msec age;                  /* SOUGHT: find the first record that is not older than this */
	msec date;                 /* SOUGHT: unless it is 0, this time since 1970 replaces the age */
	uint64_t status;           /* GAVE_UP: what the last command ended with; 0: nobody said */
	uint64_t again;            /* SUBSCRIBED, BATCH: records before this one may have been seen by another consumer */
	bool resumes;              /* SUBSCRIBED: the producer goes on from where the last subscription was lost, */
	link_id before;            /* CONSUMER_SUBSCRIBED: on this link */
	bool is_older;             /* CONSUMER_SUBSCRIBED: the producer goes on from an older copy of its records than we have read from */
	uint64_t untaken;          /* UNSUBSCRIBED, EVICTED: unacknowledged records; with criteria, an upper bound */
	bool is_awaited;           /* UNSUBSCRIBED: its records are kept for it, or for the next one: FORGOT may follow */
	bool returns;              /* UNSUBSCRIBED: its SUBSCRIBED on another link follows at once */
	bool is_ours;              /* UNSUBSCRIBED: the producer stops, or has moved or deleted the group */
	bool lacks_space;          /* REFUSED: its new group could not be stored; see producer_limit_offsets */
	bool has_lingered;         /* UNSUBSCRIBED: it had received the end, and acknowledged nothing in time */
	uint64_t lost;             /* LOST: records. Of a subscriber that does not acknowledge, those that did not reach its host */
	bool is_excused;           /* LOST: a plain consumer chose to leave them, so the outcome is not affected */
	struct bytes picked;       /* BATCH, UNDELIVERED; empty: all. Bit i, the lowest first, stands for record sequence + i */
	struct stream_about about; /* CONSUMER_SUBSCRIBED, BATCH */
	struct peer_verdict verdict;   /* UNSUBSCRIBED and REFUSED, with ERROR_NOT_ALLOWED: what the peer lacks */
	struct peer_lack lack;     /* LOST with a message: what that says */
	struct blob *message;      /* BATCH, UNDELIVERED, LOST: the reader drops it. BATCH: credit is blob_size(message) */
	struct bytes records;      /* BATCH, UNDELIVERED: the records part, inside message */
	/* BATCH, with wants_stamps. Borrowed until the next call of streams_next_fact; zero if the producer sends none */
	struct stamp stamp;
};

/* Lets an open link have `bytes` more than LINK_OUTSTANDING_MAX unacknowledged, from the next call of streams_ops.sent on. */
void streams_set_growth(struct streams *streams, link_id id, size_t bytes);
/* Call it before each streams_ops.sent, if a producer compresses; see records/link_gauge.h. */
struct link_load;
void streams_report_load(struct streams *streams, msec now, link_id id, const struct link_load *load);

struct producer *streams_producer(const struct streams *streams, size_t n);     /* the n-th by stream; NULL: not so many */

/*
 * Takes the next fact, in order; the batches of one link come in sequence. false: none. Flow control bounds the number of facts
 * about batches.
 */
bool streams_next_fact(struct streams *streams, struct streams_fact *fact);
bool streams_has_fact(const struct streams *streams);
/* All records of a CONSUMER_BATCH as in records/compression.h, valid as long as its message. Empty: it was not kept. */
struct bytes source_compressed_form(const struct streams_fact *batch);

#endif
