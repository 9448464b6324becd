/*
 * producer.h - the sending end of a stream: one sequence of batches to every subscriber.
 *
 * A subscriber is full when LINK_OUTSTANDING_MAX bytes and its link's growth were sent to it and not acknowledged.
 * The policy says what follows:
 *
 *   block        the producer has no room, and its owner does not write without room: nothing is lost while both live
 *   disconnect   the subscriber has a queue of its own; when that is full, the subscriber is closed with ERROR_TOO_SLOW
 *   drop         the same, but records that find no place in the queue are left out; the subscriber sees the gap
 *
 * So memory is bounded by the link's maximum, the queue and one batch for each subscriber, and by STREAM_BACKLOG_BYTES_MAX for
 * all of them together: what one of them has not taken is kept, for it or for its successor (plain_consumers.c). Who is away counts as
 * slow when that is full, for max_stall or 30 s at most.
 *
 * A producer that keeps records (options.keep) lets each subscriber read at its own pace, and begin with older ones. Then only
 * somebody who needs the oldest that are kept is slow: the policy says what follows.
 */
#ifndef STREAMS_PRODUCER_H
#define STREAMS_PRODUCER_H

#include "core/base/machine.h"
#include "core/base/pace.h"
#include "mesh/tickets/peer_rule.h"
#include "streams/ledger/group_delay.h"
#include "streams/ledger/member_hosts.h"
#include "streams/records/record_form.h"
#include "core/wire/stamp.h"
#include "core/work/retry_policy.h"

#define BATCH_HEADROOM 64              /* bytes in front of the records in a blob given to producer_write, at least */

struct streams;
struct producer;
struct past;
struct compression_job;

enum slow_policy { SLOW_BLOCK, SLOW_DISCONNECT, SLOW_DROP };

struct producer_options {
	struct id stream;
	const char *name;                  /* borrowed: as the user gave it, for permissions; NULL: peers need every name */
	size_t subscribers_max;            /* 0: STREAM_SUBSCRIBERS_MAX; further ones wait in line for a place */
	size_t waiting_max;                /* length of that line; when it is full, a subscriber gets ERROR_NO_CAPACITY */
	struct peer_rule accept;           /* others get ERROR_NOT_ALLOWED: at once, or as soon as the rule excludes them */
	struct form_span forms;            /* for ABOUT; zero: unknown */
	enum slow_policy on_slow;
	uint64_t buffer;                   /* records in the queue of a full subscriber; not for SLOW_BLOCK */
	uint64_t tries_max;                /* of a crew at one record, then PRODUCER_GAVE_UP, _BLOCKED or _KEPT; 0: no limit */
	struct backoff_range backoff;      /* between those attempts; unset: the default */
	bool wants_answers;                /* only consumers that share the records and answer each are accepted */
	/*
	 * The owner stores dead letters: the records of PRODUCER_GAVE_UP and, without `keep`, of PRODUCER_UNDELIVERED. It answers with
	 * producer_dead_letters_stored. Otherwise such records count as lost, except that failed ones stay in `past`.
	 */
	bool tell_undelivered;
	bool stores_groups;                /* a new group gets no record before producer_groups_stored has counted it */
	bool is_leader;                    /* of a replicated stream; see leader.h. It needs `past` */
	bool requires_groups;              /* see leader_require_groups */
	bool needs_consumer;               /* the owner writes only while a consumer is connected */
	bool compresses;                   /* batches that would wait for a link; see records/link_gauge.h */
	struct rate rate;                  /* for each group, and for each plain consumer that reads a backlog */
	size_t keep;                       /* bytes of memory with records that stay for those who come later; 0: none do */
	const struct past *past;     /* what the owner has on a disk, for producer_new; then `keep` is not 0. NULL: nothing */
	/*
	 * A subscriber that acknowledges nothing for this long, with data waiting, is closed with ERROR_TOO_SLOW. This is
	 * noticed at most a quarter late. MSEC_NEVER: waits as long as the link lives.
	 */
	msec max_stall;
	/*
	 * After the end: how long a subscriber that has received everything may go without acknowledging anything. Then it is closed
	 * with ERROR_TOO_SLOW, too, and reported as unacknowledged. One that is away, or its successor, has as long to come.
	 */
	msec linger;
	bool is_linger_default;            /* a connected plain consumer has max_stall instead, if that is longer */
	/* max_stall and the default linger count only while a consumer is suspected, or holds records for which its group has
	 * an idle member. */
	bool allows_pauses;
};

/* A node has one producer for a stream id: ASSERTs that there is none yet. */
struct producer *producer_new(struct streams *streams, msec now, const struct producer_options *options);

/* Closes all subscribers with 204 at once, whatever is under way. Waiting facts about it are dropped. NULL is fine. */
void producer_free(struct streams *streams, struct producer *producer, struct outbox *out);

struct id producer_stream(const struct producer *producer);
uint64_t producer_written(const struct producer *producer);    /* the next offset */
uint64_t producer_own_records(const struct producer *producer);   /* without those of earlier runs and leaders */
size_t producer_subscribers(const struct producer *producer);
size_t producer_waiting(const struct producer *producer);     /* in line */
/* Subscribers that lost their links, or died, and for which, or for whose successors, records are kept. */
size_t producer_away(const struct producer *producer);
/* How many subscribers the rule allows, as the catalog knows them now, without those that have reached their limit; at most `max`. */
size_t producer_subscribers_of(const struct producer *producer, msec now, const struct peer_rule *rule, size_t max);

/* Every plain consumer has received all records, and every group with a member is done. */
bool producer_is_drained(const struct producer *producer);
/* Every connected consumer has acknowledged what it was sent. */
bool producer_is_acknowledged(const struct producer *producer);

/* How long a connected consumer with unacknowledged records may make no progress after the end of the input. */
msec producer_final_patience(const struct producer *producer);
/* Whether that limit is suspended for some consumer; see options.allows_pauses. */
bool producer_awaits_paused(const struct producer *producer);

/* Unless the input is open, the owner waits for the slowest consumer even if the producer has room. */
enum producer_input { PRODUCER_INPUT_OPEN, PRODUCER_INPUT_LACKS_SPACE, PRODUCER_INPUT_FAILED };
void producer_set_input(struct producer *producer, enum producer_input input);

/* producer_write ASSERTs this. PRODUCER_ROOM tells when it becomes true again. */
bool producer_has_room(const struct producer *producer);

/*
 * With options.keep: how much of what is in memory the slowest subscriber has not been sent, in bytes, roughly; all of it, if that one
 * needs older records. Crews do not count: they read ahead of their workers.
 */
size_t producer_behind(const struct producer *producer);

struct batch {
	struct blob *blob;                 /* visible: the records part (records.h), start >= BATCH_HEADROOM */
	uint64_t count;                    /* of the records in it */
};

/* Sets the stamp of the records that are written from now on; it is kept. */
void producer_stamp(struct producer *producer, const struct stamp *stamp);

/*
 * Sends a batch to every subscriber. The blob is taken, and nobody else may hold it: the message is built in place, in front of
 * the records, and every subscriber's link sends the same blob. Without a subscriber the batch is dropped, and the
 * sequence goes on.
 */
void producer_write(struct streams *streams, msec now, struct producer *producer, struct batch batch,
	struct outbox *out);

/*
 * With options.compresses, the owner must run every job (records/compressor.h), because batches wait for them. A job can arise
 * whenever the producer sends. The owner finishes it, unless the producer is gone, and frees it. NULL: there is none.
 */
struct compression_job *producer_take_job(struct producer *producer);
void producer_finish_job(struct producer *producer, const struct compression_job *job, struct outbox *out);
bool producer_is_compressing(const struct producer *producer); /* for some subscriber; larger batches pay then */

/* No more records: END to every subscriber. New subscribers get STARTED and END at once. A second call does nothing. */
void producer_end(struct streams *streams, msec now, struct producer *producer, struct outbox *out);

/* While the owner waits for more consumers, each new one gets the backlog that the producer started with. */
void producer_gather(struct producer *producer, bool is_gathering);

/*
 * Call it in every turn. Returns until when consumers that were already running are expected (roll_call.h), which is `latest` at
 * most; 0: none is. producer_finishes_at includes that wait.
 */
msec producer_call_roll(struct producer *producer, msec now, msec latest);
void producer_extend_roll_call(struct producer *producer, msec now); /* restarts that wait, unless it is over */
/* Whether a peeking consumer waits for enqueued records that are not written yet. */
bool producer_owes_peekers(const struct producer *producer);

/* Before a stop: delivers no more of any backlog, so that the records in flight can be acknowledged. */
void producer_pause(struct producer *producer);

/*
 * Disconnects all consumers and stops waiting for absent ones. Records in flight stay unfinished and are marked; without `keep`
 * they are dead-lettered or lost. The owner then pulls the facts, and may store dead letters and the ledger, ask for the outcome
 * (outcome.h), and call producer_free.
 */
void producer_shut_down(struct streams *streams, msec now, struct producer *producer, struct outbox *out);

/* The dead letters of all facts up to this ticket are synced. Until then they are not finished. */
void producer_dead_letters_stored(struct streams *streams, msec now, struct producer *producer, uint64_t ticket,
	struct outbox *out);

/*
 * Moves a group to `offset`, which is limited to the retained records, or deletes it. Its members are disconnected, and connect
 * again by themselves. Returns false if the group is unknown.
 */
struct group_change {
	struct id name;
	bool deletes;
	uint64_t offset;
};
bool producer_change_group(struct streams *streams, msec now, struct producer *producer, const struct group_change *change,
	struct outbox *out);

/*
 * The peer says something else about itself, or left. If `accept` no longer allows it, its links are closed with
 * ERROR_NOT_ALLOWED, in line or subscribed. (A peer that is allowed only now comes by itself.) The expiry of a ticket is
 * noticed without this call.
 */
void producer_judge(struct streams *streams, msec now, struct producer *producer, const struct id *peer,
	struct outbox *out);

/* The unfinished records of one consumer group. */
struct group_backlog {
	struct crew *crew;                 /* internal: the position of the iteration */
	bool is_archive; /* the producer has retention and no group, so no reader is expected */
	bool has_begun;                    /* internal */
	struct id name;                    /* zero: the producer knows no group, and these are its unacknowledged records */
	const char *label;                 /* borrowed; NULL: no member has sent the name */
	uint64_t offset;                   /* of the first unfinished record */
	uint64_t records;                  /* unfinished, including those in flight; with a filter, an upper bound */
	uint64_t bytes;                    /* retained from `offset` on, approximately */
	msec oldest_age;                   /* of the record at `offset`; 0: there is none */
	uint64_t in_flight;                /* records that members hold */
	uint64_t failed;                   /* records that reached the retry limit, less those that were dismissed */
	uint64_t lost;                     /* records dropped before the group finished them, likewise */
	uint64_t blocked;                  /* keys of an ordered group that a failed record blocks */
	uint64_t kept;                     /* of `failed`: those that the journal keeps; `records` does not include them */
	uint64_t first_needed;             /* `offset`, or that of an earlier kept record */
	uint64_t damaged; /* unreadable records that count as lost once the group reaches them */
	bool is_paused;                    /* an ordered group has lost records, and delivers none until that is dismissed */
	bool is_on_hold;                   /* an operator has paused it */
	char running_hosts[HOST_LIST_SIZE]; /* on hold: those that the pause waits for */
	uint64_t waiting;                  /* of `records`: those that wait for their next attempt */
	uint64_t finished;                 /* records acknowledged at this producer, or at this leader in its term */
	uint64_t members;                  /* connected now */
	struct group_delay delay;
	struct id awaited;                 /* the consumer of DELAY_SLOW_CONSUMER */
};

/*
 * Replaces *backlog, which is zero at first, with that of the next group, connected or absent. Returns false after the last one.
 * No group may be created or deleted during an iteration.
 */
bool producer_next_backlog(const struct producer *producer, msec now, struct group_backlog *backlog);

/* Lowers the two counts of a group by at most these numbers. A replicated stream keeps them in checkpoints, and ignores this. */
void producer_dismiss(struct producer *producer, const struct id *group, uint64_t lost, uint64_t failed);
/* Gives the blocking or kept records of a group all their attempts again, and returns their number. producer_dismiss
 * dead-letters the former, and deletes the latter. */
uint64_t producer_retry_group(struct producer *producer, const struct id *group);

/* With options.past, only the owner can measure a backlog. It does so about once a second. */
struct backlog_size {
	uint64_t bytes;
	msec written_at;                   /* of the first unfinished record, on the clock of `now` */
};
void producer_set_backlog_size(struct producer *producer, const struct group_backlog *backlog, struct backlog_size size);

struct subscription_stats {
	struct id peer;
	link_id link;
	uint64_t records;                  /* sent or queued so far */
	uint64_t bytes;                    /* of their records parts */
	uint64_t queued;                   /* records in its queue */
	uint64_t dropped;                  /* records left out because it was too slow */
	size_t outstanding;                /* bytes sent and not acknowledged by the transport */
	msec since;                        /* when it was subscribed */
	bool ended;                        /* END sent */
};

/* The n-th subscriber in link order, followed by the peeking consumers. false: there are not so many. */
bool producer_subscription(const struct producer *producer, size_t n, struct subscription_stats *stats);

#endif
