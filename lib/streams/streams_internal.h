/*
 * streams_internal.h - what the parts of the streams machine share.
 *
 *      streams --- links (by link id) ---> stream_link --+--> subscription --> producer     (they opened the link)
 *         |                                              +--> source --------> consumer     (we opened it)
 *         +--- producers (by stream id)                  +--> nothing: a guest, or closed
 *         +--- consumers (as they were made)
 *         +--- timers (earliest first)
 *         +--- facts (in order)
 *
 * A stream_link lives from the first event of a link (outbox_connect, linked) to the last (unlinked). Its subscription or
 * source may detach from it earlier: then it is LINK_CLOSED, and whatever still arrives is ignored.
 */
#ifndef STREAMS_STREAMS_INTERNAL_H
#define STREAMS_STREAMS_INTERNAL_H

#include "base/heap.h"
#include "base/list.h"
#include "base/queue.h"
#include "base/rng.h"
#include "base/table.h"
#include "streams/backlog.h"
#include "streams/picking.h"
#include "streams/stream_tally.h"
#include "streams/stream_wire.h"
#include "streams/transit.h"
#include "streams/streams.h"

/* ---- timers ---- */

enum stream_timer_kind { TIMER_LINK, TIMER_SUBSCRIPTION, TIMER_SOURCE, TIMER_READER, TIMER_CREW };

struct stream_timer {
	struct heap_node node;
	enum stream_timer_kind kind;
};

void stream_timer_set(struct streams *streams, struct stream_timer *timer, msec due);   /* MSEC_NEVER stops it */
bool stream_timer_is_set(const struct stream_timer *timer);
msec stream_timer_after(msec now, msec span);   /* now + span; MSEC_NEVER if that is too far */

/* ---- links ---- */

enum link_role {
	LINK_GUEST,                /* opened by a peer that has not said SUBSCRIBE yet */
	LINK_WAITING,              /* a peer waits for a place at one of our producers */
	LINK_SUBSCRIBER,           /* a peer reads from one of our producers */
	LINK_REFUSED,              /* a peer is being told why it was refused; then the link is closed */
	LINK_SOURCE,               /* one of our consumers reads from a peer */
	LINK_CLOSED                /* closed by us: only unlinked() is still to come */
};

/* What a subscriber asks for. */
struct wish {
	struct criteria *criteria;             /* NULL: everything */
	bool remembers;                        /* it said ATTACH or JOIN: it can go on where it stopped */
	struct reader_claim reader;           /* then */
	uint64_t room;                         /* JOIN: records that it holds at a time; 0: it shares with nobody */
	struct id name;                        /* JOIN: of the crew */
	bool answers;                          /* JOIN */
	struct origin from;                    /* SINCE */
};

struct stream_link {
	link_id id;
	struct id peer;
	enum link_role role;
	struct stream_timer timer;             /* GUEST: has to speak; REFUSED: has to hear; WAITING, SUBSCRIBER: is allowed */
	struct producer *waits_for;            /* WAITING */
	struct list place;                     /* WAITING: in waits_for->waiting */
	struct wish wish;                      /* WAITING; GUEST: only `from`, or all while it */
	struct producer *seeks;                /* GUEST: waits until the owner of this one has found where it begins */
	size_t early;                          /* bytes sent while WAITING or REFUSED, and not acknowledged: no subscription's */
	struct subscription *subscription;     /* SUBSCRIBER */
	struct source *source;                 /* SOURCE */
	size_t uncredited;                     /* SOURCE: bytes of batches that the reader is not done with */
};

/* ---- facts: struct streams_fact ---- */

/* Appends a fact that is zeroed but for its kind. It is valid until the next one is put. */
struct streams_fact *facts_put(struct queue *facts, enum streams_fact_kind kind);
/* Drops the waiting facts about a producer or a consumer (the other is NULL). */
void facts_forget(struct queue *facts, const struct producer *producer, const struct consumer *consumer);
void facts_fini(struct queue *facts);

/* ---- the machine ---- */

struct streams {
	const struct log *log;
	const struct catalog *catalog;
	struct rng rng;
	struct rng keys;                       /* for the numbers that tell readers and producers from others */
	struct number_table links;             /* struct stream_link */
	struct id_table producers;             /* struct producer, by stream */
	struct list consumers;
	struct heap timers;                    /* struct stream_timer */
	struct queue facts;
	struct stamp lent;                     /* of the fact that streams_next_fact returned last */
};

struct stream_link *streams_add_link(struct streams *streams, link_id id, const struct id *peer, enum link_role role);
/* Closes a link. Its owner has detached from it, and nothing more is said about it. */
void streams_close_link(struct streams *streams, struct stream_link *link, enum error reason, struct outbox *out);
/* Tells the peer what it lacks, and then closes the link with ERROR_NOT_ALLOWED. */
void streams_refuse_link(struct streams *streams, msec now, struct stream_link *link, const struct peer_lack *lack,
	struct outbox *out);
/* Logged as "event stream=... peer=... records=... reason=...", the last two left out when they are 0 and OK. */
struct streams_event {
	const char *event;
	const struct id *stream;
	const struct id *peer;
	enum error reason;
	uint64_t records;
};
void streams_log(const struct streams *streams, enum log_level level, msec now, const struct streams_event *event);
void streams_check(const void *self);

/* ---- producing ---- */

struct producer {
	struct streams *streams;
	struct producer_options options;
	struct number_table subscriptions;     /* struct subscription, by link */
	struct list waiting;                   /* struct stream_link, the longest waiting first */
	size_t waiting_count;
	uint64_t next;                         /* sequence of the next record */
	uint64_t settled;                      /* everything before this one was taken by somebody, or told as lost */
	size_t full;                           /* subscriptions without room, and the backlog */
	size_t filtering;                      /* subscriptions with criteria or a crew: they do not get every batch as it is */
	struct picking picking;                /* for the batch and subscription at hand */
	struct buffer delivered;               /* tell_undelivered: a bit for each record of the batch at hand that was sent */
	struct list sent;                      /* tell_undelivered: struct sent_block, oldest first; see producer_untaken.c */
	size_t sent_bytes;                     /* of all of them */
	uint64_t run;                          /* drawn: tells this producer from others of its peer and stream */
	struct known_past *past;         /* NULL: nothing is on a disk */
	uint64_t seen;                         /* no record from this one on can have reached anybody who left */
	struct list readers;                   /* struct known_reader, as they came; see readers.c */
	size_t away;                           /* of them */
	struct list crews;                     /* struct crew; see crews.c */
	struct list absent;                    /* those that nobody waits for any more, the longest absent first: only their places are known */
	size_t absent_count;
	uint64_t slowest;                      /* what the slowest of all has not taken yet; UINT64_MAX: there is none */
	struct backlog backlog;                /* from there on, at least */
	bool is_unread;                        /* something was written while nobody was subscribed */
	bool is_crowded;                       /* the backlog is full: counted in `full` */
	bool choked;                           /* room was lost, and PRODUCER_ROOM not yet given */
	bool ended;
};

struct queued {
	struct blob *message;
	uint64_t records;
	bool is_late;                          /* counted in late_bytes */
};

struct subscription {
	struct producer *producer;
	struct stream_link *link;
	struct known_reader *reader;           /* NULL: it does not remember, or has a crew */
	uint64_t key;                          /* of a subscriber that remembers: see struct reader_claim */
	struct crew *crew;                     /* NULL: it shares with nobody */
	struct list held;                      /* crew: struct task, as they were given */
	size_t held_count;
	uint64_t room;                         /* of them at a time */
	uint64_t given;                        /* so far */
	uint64_t reached;                      /* the record behind the last that it was given, or where it was placed */
	uint64_t turn;                         /* crew.turns when it was last given something */
	bool is_busy;                          /* it gave one back, and has not asked since */
	struct stream_tally tally;
	struct criteria *criteria;             /* NULL: everything */
	uint64_t from;                         /* sequence of the first record that it was to get, on this link or an earlier one */
	uint64_t skipped;                      /* records before `producer->next` that it did not ask for, since its last message */
	uint64_t dropped;
	struct queue queue;                    /* struct queued: messages that wait for the link; none with SLOW_BLOCK */
	uint64_t queued_records;
	size_t queued_bytes;
	size_t late_bytes;                     /* of these: what was written before it came */
	bool catches_up;                       /* it has not had all of that yet: being behind is no sign that it is slow */
	size_t outstanding;                    /* bytes of everything sent on the link, not acknowledged */
	struct transit transit;                /* the same in records */
	bool lags;                             /* options.keep: it is not sent what is written, but what is kept, */
	uint64_t unsent;                       /* from this record on, as its link has room; */
	bool asks;                             /* that one is not in memory, and the owner was asked for it */
	msec since;
	msec quiet_since;                      /* when a timer last saw progress */
	bool progressed;                       /* acknowledgements came since then: sent() is not told the time */
	bool ended;
	struct stream_timer timer;
};

/* A guest says what it wants (its criteria are taken): its link becomes a subscription, waits in line, or is closed. */
void producer_accept(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish, struct outbox *out);
/* Sends a subscriber what was written from `next` on: all of it is in the backlog. With options.keep: as its link has room. */
void producer_catch_up(struct subscription *subscription, msec now, uint64_t next, struct outbox *out);
/* One that lags: its link has moved. part: what the owner was asked for; NULL: nothing. */
void producer_follow_up(struct subscription *subscription, struct backlog *part, struct outbox *out);
/* The time is over for which a link, in line or subscribed, was allowed. */
void producer_judge_link(struct stream_link *link, msec now, struct outbox *out);
/* A place may have become free: admits those in line. */
void producer_admit(struct producer *producer, msec now, struct outbox *out);
/* Takes a link out of the line. The caller closes it, or it is gone. */
void producer_unqueue(struct stream_link *link);
/* Removes a subscription, whose link is gone or is closed next by the caller, and reports it. */
struct given_count {
	uint64_t records;                      /* of those sent to one group member on one link, in the order sent */
};
struct departure {
	enum error reason;
	const struct peer_verdict *verdict;    /* NOT_ALLOWED: the rule's verdict; else NULL */
	bool acknowledged;
	bool verified;
	bool has_parted;                       /* the subscriber sent LEFT or PARTED: */
	uint64_t next;                         /* it took every record before this one */
	struct given_count given;              /* a group member reports a count instead of an offset */
	bool returns;                          /* it is here again, on another link */
};
void producer_depart(struct producer *producer, msec now, struct subscription *subscription, struct departure how);
/*
 * Nobody is left who was to get the records from `from` on and took those before `next`. Returns how many of the others nobody
 * else was to get; they are counted once.
 */
uint64_t producer_write_off(struct producer *producer, uint64_t from, uint64_t next);
/* A subscription, or the backlog, may have gained or lost room. */
void producer_note_full(struct producer *producer, bool was_full, bool is_full);
void producer_drop(struct producer *producer);   /* frees it and its subscriptions; the links are left */

/* ---- what is on a disk: past.c ---- */

struct known_past {
	uint64_t first;                        /* record that is there */
	size_t runs;
	struct stream_run run[STREAM_RUNS_MAX];
};

void past_begin(struct producer *producer, const struct past *from);
void past_recall(struct producer *producer, struct bytes places);
uint64_t producer_first(const struct producer *producer);      /* the first record that is kept; `next`: there is none */
void producer_want(struct producer *producer, uint64_t sequence);
/* Has a reader read from us, in this run or an earlier one? Not if it has read more than there was: that was another copy of us. */
bool producer_was_read_by(const struct producer *producer, const struct reader_claim *claim);
/* Where the subscriber begins is not known yet: returns true, and producer_accept follows later. The criteria are taken then. */
bool producer_seek(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish);
void producer_stop_seeking(struct stream_link *link);

/* ---- readers that remember: how far they came ---- */

struct known_reader {
	struct list place;                     /* in producer.readers */
	struct producer *producer;
	struct id peer;
	uint64_t key;                          /* as in struct reader_claim */
	uint64_t from;                         /* the first record that it was to get */
	uint64_t taken;                        /* it took every record before this one */
	struct subscription *subscription;     /* NULL: away */
	/* Away: */
	struct criteria *criteria;             /* what it wants; NULL: everything */
	bool may_return;                       /* it did not say goodbye, and its process is not known to be dead */
	struct stream_timer timer;             /* until nobody waits for it any more */
};

/* Where a subscriber begins. */
struct beginning {
	uint64_t next;
	uint64_t missed;                       /* records before that, which it should have got, and which are gone */
	uint64_t again;                        /* what lies before this may have been seen by another reader */
	bool resumes;                          /* it goes on where it was itself */
};

/* The subscription is in the producer's table: gives it a new reader, or the one that it had. */
struct beginning reader_begin(struct subscription *subscription, msec now, const struct wish *wish);
struct known_reader *reader_find(const struct producer *producer, const struct id *peer, uint64_t key);   /* NULL: not known */
void reader_take(struct known_reader *reader, uint64_t next);        /* it took everything before this record */
/*
 * Its subscription ends, and is out of the producer's table. reader_position: the first record that it did not take. reader_leave
 * returns whether that stays known; if not, the reader is gone.
 */
uint64_t reader_position(const struct known_reader *reader, const struct departure *how);
bool reader_leave(struct known_reader *reader, msec now, const struct departure *how);
void reader_forget(struct known_reader *reader);                     /* it is away, and nobody waits for it any more */
void readers_arm(struct producer *producer, msec now);         /* how long we wait for those that are away has changed */
/* A batch was written and counted: what somebody has still to take is kept. */
void readers_keep(struct producer *producer, msec now, const struct backlog_batch *batch);
void readers_trim(struct producer *producer);                  /* somebody took more: what nobody needs any longer goes */
msec readers_patience(const struct producer *producer);        /* how long we wait for somebody who is away; or MSEC_NEVER */
/* Where somebody new begins, whose subscription is in the table; and after that: the dead whose work he takes up are forgotten. */
struct beginning readers_beginning(const struct subscription *subscription, msec now, struct origin from);
void readers_relieve(struct producer *producer, const struct criteria *criteria);
void readers_fini(struct producer *producer);
void readers_check(const struct producer *producer);

/* ---- readers that share the work ---- */

struct crew {
	struct list place;                     /* in producer.crews or .absent */
	struct producer *producer;
	struct id name;
	struct criteria *criteria;             /* NULL: everything */
	uint64_t fresh;                        /* records from this one on are still in the backlog */
	struct list ready;                     /* struct task: to be given, the oldest first */
	struct list resting;                   /* struct task: failed, the next that is due first */
	uint64_t from;                         /* where it began */
	uint64_t missed;                       /* records that are gone, and no worker was told so yet */
	bool asks;                             /* `fresh` is not in memory, and the owner was asked for it */
	struct buffer done;                    /* a bit for each record from `done_from` on that was done before a restart; */
	uint64_t done_from;
	uint64_t seen;                         /* and what lies before this one may have been */
	size_t workers;
	size_t held;                           /* tasks, by all workers */
	uint64_t turns;                        /* messages with tasks so far */
	struct stream_timer timer;             /* a task has rested; or, without workers: nobody waits for them any more */
};

/* A record that somebody of a crew has to take. */
struct task {
	struct list place;                     /* in crew.ready, crew.resting or subscription.held */
	uint64_t sequence;
	uint64_t given;                        /* held: how many its worker was given before this one */
	uint64_t tries;                        /* that failed, or whose worker vanished */
	msec due;                              /* resting */
	uint64_t status;                       /* of the last command that failed; 0: nobody said */
	size_t size;
	uint8_t record[];                      /* encoded, as in a batch */
};

struct crew *crew_new(struct producer *producer, const struct id *name, struct beginning begin);
void crew_let_go(struct crew *crew);                           /* nobody waits for it any more, but its place stays known */
void crew_refill(struct crew *crew, struct backlog *from);     /* makes tasks of what lies together from `fresh` on, or skips it */
bool crew_is_known(const struct producer *producer, const struct id *name);

/* crews_kept.c */
struct cbor;
struct crew_place {
	uint64_t first;
	struct buffer done;
};
uint64_t crews_needed(const struct producer *producer);        /* the first record that one of them has not done, or UINT64_MAX */
void crews_supply(struct producer *producer, msec now, struct backlog *part, struct outbox *out);
void crews_remember(const struct producer *producer, struct buffer *out);
void crews_recall(struct producer *producer, struct cbor *in);
bool crew_has_done(const struct crew *crew, uint64_t sequence);

/* Makes a subscriber, whose criteria are taken, one of a crew. begin: where the crew begins if it is new. */
struct crew *crew_join(struct subscription *worker, const struct wish *wish, struct beginning begin);
/* false: the crew wants other records, or the producer and the subscriber disagree about answers. */
bool crew_accepts(const struct producer *producer, const struct wish *wish);
bool crew_answer(const struct subscription *worker, const struct stream_message *answer);     /* false: as crew_hear */
/* Its subscription ends. Returns how many records it gives back. */
uint64_t crew_leave(struct subscription *worker, msec now, const struct departure *how);
void crew_abandon(struct subscription *worker);                /* the same, when all is freed: nothing is given back */
/* DONE. false: it does not hold that record. */
bool crew_hear(struct subscription *worker, msec now, const struct stream_message *done);
void crew_note_status(struct subscription *worker, const struct stream_message *status);
void crew_take(struct subscription *worker, struct given_count given);   /* the first so many that it was given are done */
void crew_feed(struct crew *crew, msec now, struct outbox *out);               /* gives what there is to who has room */
void crews_feed(struct producer *producer, msec now, struct outbox *out);
void crew_forget(struct crew *crew);                           /* it has no workers, and nobody waits for any */
void crew_tick(struct crew *crew, msec now, struct outbox *out);
void crews_arm(struct producer *producer, msec now);           /* as readers_arm */
uint64_t crews_behind(const struct producer *producer);        /* the first record that one of them has not fetched, or UINT64_MAX */
bool crews_are_full(const struct producer *producer);          /* enough is kept for one of them */
size_t crews_away(const struct producer *producer);            /* without workers, and not done */
void crews_fini(struct producer *producer);
void crews_check(const struct producer *producer);

/* ---- what was sent, and perhaps not taken ---- */

/* What somebody was to get: from this record on, all that match. */
struct portion {
	uint64_t from;
	const struct criteria *criteria;       /* NULL: everything */
};

/* Remembers a batch. delivered: a bit for each record that was sent (the others were reported already); NULL: all were. */
void producer_untaken_add(struct producer *producer, struct bytes records, uint64_t count, const struct buffer *delivered);
/* A subscriber left. Called after it was removed from the producer's subscriptions. */
void producer_untaken_departed(struct producer *producer, const struct subscription *gone, const struct departure *how);
/* Somebody who was away, and is forgotten, took what lies before `next`. */
void producer_untaken_settle(struct producer *producer, const struct portion *portion, uint64_t next);
void producer_untaken_fini(struct producer *producer);
void producer_untaken_check(const struct producer *producer);

/* criteria: taken. */
struct subscription *subscription_new(struct producer *producer, msec now, struct stream_link *link,
	struct criteria *criteria);
void subscription_drop(struct subscription *subscription);
bool subscription_is_full(const struct subscription *subscription);
bool subscription_holds_up(const struct subscription *subscription);   /* it is full, and what is written would have to wait */
/* message: taken. */
void subscription_send(struct subscription *subscription, msec now, struct blob *message, struct outbox *out);
/* Sends or queues a message with records; kept. false: it was left out, because the subscriber is too slow. */
struct offer {
	struct blob *message;
	struct checksum digest;                /* of its records part */
	size_t bytes;                          /* of its records part */
	uint64_t records;
	bool is_late;                          /* from the backlog: a queue takes it whatever its bounds are, */
	bool is_queued;                        /* and until subscription_push it stays there */
};
bool subscription_offer(struct subscription *subscription, msec now, const struct offer *offer, struct outbox *out);
void subscription_push(struct subscription *subscription, struct outbox *out);
void subscription_wake(struct subscription *subscription, msec now);   /* something was pushed to a link that was quiet */
/* The first record that it was not offered. */
static inline uint64_t subscription_reach(const struct subscription *subscription)
{
	return subscription->lags ? subscription->unsent : subscription->producer->next;
}
void subscription_end(struct subscription *subscription, msec now, struct outbox *out);
void subscription_queue_end(struct subscription *subscription);
void subscription_sent(struct subscription *subscription, size_t bytes, struct outbox *out);
void subscription_tick(struct subscription *subscription, msec now, struct outbox *out);
enum error subscription_receive(struct subscription *subscription, msec now, const struct stream_message *message,
	struct outbox *out);

#endif
