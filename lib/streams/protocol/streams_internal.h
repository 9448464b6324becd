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

#include "core/base/breaker.h"
#include "core/base/heap.h"
#include "core/base/list.h"
#include "core/base/memory_account.h"
#include "core/base/queue.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "streams/protocol/backlog.h"
#include "streams/ledger/group_operation.h"
#include "streams/ledger/lease_table.h"
#include "streams/ledger/ledger.h"
#include "streams/ledger/member_credit.h"
#include "streams/ledger/member_roster.h"
#include "streams/records/field_survey.h"
#include "streams/records/outlet.h"
#include "streams/records/picking.h"
#include "streams/protocol/stream_tally.h"
#include "streams/protocol/stream_wire.h"
#include "streams/records/inflight.h"
#include "streams/protocol/roll_call.h"
#include "streams/protocol/streams.h"

#define FILTERED_PER_TURN (1u << 20) /* bytes that one reader or group scans before the loop serves others */
/* Nothing is compressed for a consumer whose unacknowledged records take this many bytes of memory. */
#define COMPRESSED_LAG_MAX (24u * MIB)

/* ---- timers ---- */

enum stream_timer_kind { TIMER_LINK, TIMER_SUBSCRIPTION, TIMER_SOURCE, TIMER_READER, TIMER_CREW, TIMER_PACE };

struct stream_timer {
	struct heap_node node;
	enum stream_timer_kind kind;
};

void stream_timer_set(struct streams *streams, struct stream_timer *timer, msec due);   /* MSEC_NEVER stops it */
bool stream_timer_is_set(const struct stream_timer *timer);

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
	bool remembers;                        /* ATTACH or JOIN; false: the SUBSCRIBE of a third-party client */
	struct reader_claim reader;           /* then */
	uint64_t room;                         /* JOIN: records that it holds at a time; 0: it shares with nobody */
	uint64_t room_max;                     /* GROW */
	struct id name;                        /* JOIN: of the crew */
	bool answers;                          /* JOIN */
	struct origin from;                    /* SINCE */
	msec date;                             /* DATE; 0: none */
	struct group_mode mode;                /* MODE, with the backoff of WORK */
	bool has_work;
	struct stream_work work;               /* WORK */
	bool has_intro;
	struct stream_intro intro;             /* without its label, */
	char label[ENTRY_NAME_MAX + 1];        /* which is here */
	msec started_at;                       /* with intro: when the consumer started, on our clock */
	bool peeks;                            /* PEEK */
	bool spares_spool;                     /* SPARE */
	uint64_t probe;                        /* its number in producer.probes; 0: none was sent for it */
	msec probe_until;
	bool has_end;                          /* LIMIT_END: the owner was asked for `end` */
	uint64_t end;                          /* the offset after the records that the owner has accepted */
};

struct stream_link {
	link_id id;
	struct id peer;
	bool wants_about;                      /* the consumer has sent DESCRIBE */
	const struct host_certificate *certificate;   /* of the peer; see struct link */
	uint64_t skills;                       /* of the peer; 0: unknown */
	enum link_role role;
	struct stream_timer timer;             /* GUEST: has to speak; REFUSED: has to hear; WAITING, SUBSCRIBER: is allowed */
	struct producer *waits_for;            /* WAITING */
	struct list place;                     /* WAITING: in waits_for->waiting */
	struct wish wish;                      /* WAITING; GUEST: what SINCE and INTRO said, or all while it */
	struct producer *seeks;                /* GUEST: waits until the owner of this one has found where it begins */
	bool is_held;                          /* GUEST: its wish waits for a validator or a probe of the producer of `held_for` */
	struct id held_for;
	size_t early;                          /* bytes sent while WAITING or REFUSED, and not acknowledged: no subscription's */
	size_t growth;                         /* see streams_set_growth */
	struct subscription *subscription;     /* SUBSCRIBER */
	struct source *source;                 /* SOURCE */
	size_t uncredited;                     /* SOURCE: bytes of batches that the reader is not done with */
	size_t expansion;                      /* SOURCE: the part of them that decompression has made */
	struct queue deferred;                 /* SOURCE: struct blob *; see source_compressed.c */
};

/* True for a mosaik node. Any other client gets no COMPRESSED, FIELDS, unrequested LEASE or certified name. */
static inline bool stream_link_has_extensions(const struct stream_link *link)
{
	return ((link->skills | SKILL_V0_8) & SKILLS_OF_0_8) == SKILLS_OF_0_8;
}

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
	size_t in_flight;                      /* bytes: `outstanding` of the subscriptions of all leaders */
	struct list permit_queue;              /* struct subscription with PERMIT_WANTED, the oldest first */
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

/* What happened to consumers, and to records that are no longer in the ledger. See outcome.c. */
struct delivery_counts {
	uint64_t ends_acknowledged;
	uint64_t vanished;                     /* consumers that failed or disappeared at the end of the stream */
	uint64_t missed_consumers;             /* plain consumers that were not sent everything */
	struct number_table cut_off;           /* by key: those of them that stalled, and can still resume; values are unused */
	uint64_t complete_at;                  /* `next` when a consumer last left with nothing unfinished; UINT64_MAX: none did */
	bool last_left_in_order;               /* the last consumer that left neither failed nor disappeared */
	bool last_said_goodbye;
	uint64_t lost;
	uint64_t lost_excused;
	uint64_t damaged;
	struct ranges damaged_offsets;
	uint64_t unclaimed;                    /* filtered records that a spool deleted at its limit; an upper bound */
	uint64_t dead_letters;                 /* records handed to the owner; also the last ticket */
	uint64_t dead_letters_stored;
};

struct producer {
	struct streams *streams;
	struct producer_options options;
	struct number_table subscriptions;     /* struct subscription, by link */
	struct number_table peekers;           /* the same for peeking consumers; see peek.c */
	struct roll_call roll_call;
	struct queue write_times;              /* see leader.c */
	struct number_table served;            /* a leader: the set of the keys of its first consumers */
	uint64_t probes;                       /* sent so far; see takeover.c */
	struct list waiting;                   /* struct stream_link, the longest waiting first */
	size_t waiting_count;
	bool has_held;                         /* a link has waited for a validator */
	uint64_t next;                         /* sequence of the next record */
	struct ledger ledger;
	struct delivery_counts counts;
	struct stamp stamp;                    /* of the records that are written next */
	size_t full;                           /* subscriptions without room, and the backlog */
	size_t filtering;                      /* subscriptions with criteria or a crew: they do not get every batch as it is */
	struct picking picking;                /* for the batch and subscription at hand */
	struct compressor compressor;
	struct buffer delivered;               /* tell_undelivered: a bit for each record of the batch at hand that was sent */
	uint64_t run;                          /* drawn: tells this producer from others of its peer and stream */
	struct known_past *past;         /* NULL: nothing is on a disk */
	msec started_at;
	uint64_t start_offset;                 /* the first unfinished record at that time */
	struct succession start_succession;    /* and what plain consumers had acknowledged */
	msec ended_at;
	enum producer_input input;
	struct backlog_size unfinished_size;   /* with `past`: see producer_set_backlog_size */
	struct list readers;                   /* struct known_reader, as they came; see plain_consumers.c */
	size_t away;                           /* of them */
	struct list crews;                     /* struct crew, connected or awaited; see consumer_group.c */
	struct list absent;                    /* the other groups, the longest absent first */
	size_t absent_count;
	struct queue deleted_groups;           /* whose members may still hold leases; see consumer_group_leases.c */
	uint64_t groups_created, groups_stored; /* in this run; counted only with options.stores_groups */
	size_t offsets_limit;                  /* see producer_limit_offsets */
	size_t held_memory;                    /* bytes; the total of crew_member_memory */
	struct heap cursors;                   /* struct crew, by cursor: those that are served from memory */
	struct list lagging;                   /* struct subscription: those that lag */
	uint64_t slowest;                      /* the first record that has to stay in memory; UINT64_MAX: there is none */
	struct backlog backlog;                /* from there on, at least */
	bool is_unread;                        /* something was written while nobody was subscribed */
	bool is_crowded;                       /* the backlog is full: counted in `full` */
	bool choked;                           /* room was lost, and PRODUCER_ROOM not yet given */
	bool is_gathering;                     /* see producer_gather */
	bool is_paused;                        /* see producer_pause */
	struct memory_account *memory;         /* see leader_set_account; NULL: nothing is charged */
	struct memory_claim fixed_claim;
	msec written_at, swept_at;             /* see leader_memory.c */
	uint64_t storable;                     /* see leader_set_capabilities */
	bool ended;
};

static inline struct subscription *subscription_at(const struct producer *producer, size_t n)
{
	ASSERT(n < producer->subscriptions.count);
	return producer->subscriptions.slot[n].value;
}

/* The subscriptions, followed by those of peeking consumers. */
static inline size_t receiver_count(const struct producer *producer)
{
	return producer->subscriptions.count + producer->peekers.count;
}

static inline struct subscription *receiver_at(const struct producer *producer, size_t n)
{
	size_t subscribers = producer->subscriptions.count;

	ASSERT(n < receiver_count(producer));
	return n < subscribers ? subscription_at(producer, n) : producer->peekers.slot[n - subscribers].value;
}

/* Appends a fact about this producer; see facts_put. */
struct streams_fact *producer_put_fact(struct producer *producer, enum streams_fact_kind kind);

struct queued {
	struct blob *message;
	uint64_t records;
	bool is_late;                          /* counted in late_bytes */
};

/* The permission to send one record that is larger than the window; see leader_memory.c. */
struct send_permit {
	enum {
		PERMIT_NONE,
		PERMIT_DEFERRED,               /* the consumer has to acknowledge earlier records first */
		PERMIT_WANTED,
		PERMIT_GRANTED,
		PERMIT_USED                    /* the record is in flight */
	} state;
	struct memory_claim claim;
	struct list place;                     /* in streams.permit_queue */
	msec stalled_since;                    /* 0: it was granted, or bytes were acknowledged, since the last sweep */
	uint64_t last_piece;                   /* a plain consumer: the offset at which its last message begins */
	uint64_t acknowledged_bytes;           /* and tally.bytes when it last acknowledged a record of its last message */
};

/* What a member has been sent in the last POLICY, HOLD and IDLE. */
struct member_terms {
	struct retry_policy policy;
	bool is_on_hold;
	enum idle_reason reason;
};

struct subscription {
	struct send_permit permit;
	struct producer *producer;
	struct stream_link *link;
	struct known_reader *reader;           /* NULL: it does not remember, or has a crew */
	uint64_t key;                          /* of a subscriber that remembers: see struct reader_claim */
	struct account *account;               /* its own, or its group's; NULL: it peeks */
	uint64_t answered_probe;               /* producer.probes at its last sign of life */
	struct crew *crew;                     /* NULL: it shares with nobody */
	struct list member_place;              /* in crew.members */
	struct list held;                      /* crew: struct open_record, as they were given */
	size_t held_count;
	size_t held_bytes;
	bool reclaims;                         /* crew: it has not yet been sent the records that it held on an earlier link */
	bool has_intro;                        /* the next five come from INTRO, or are defaults: */
	bool wants_stamps;
	bool runs_commands;
	uint64_t record_max;
	uint64_t limit;                        /* it ends before this offset; UINT64_MAX: with the stream */
	bool stops_at_end;                     /* the limit is from LIMIT_END */
	uint64_t exposed;                      /* from EXPOSED */
	struct stamp stamp;                    /* the last one sent */
	char host[ENTRY_HOST_MAX + 1];         /* at its start; the catalog may drop a consumer before its last message arrives */
	struct member_credit credit;           /* crew: limits held_count */
	uint64_t given;                        /* so far */
	uint64_t reached;                      /* the record behind the last that it was given, or where it was placed */
	uint64_t turn;                         /* crew.turns when it was last given something */
	bool is_busy;                          /* it gave one back, and has not asked since */
	struct roster_entry *roster_entry;     /* only at a leader, if it runs commands in a group without order */
	struct lessee *lessee;                 /* only in an ordered group */
	struct breaker breaker;
	enum { WORK_UNSAID, WORK_SINGLY, WORK_IN_BATCHES } work; /* from WORK; without that message, it gets no POLICY */
	struct member_terms terms;
	msec retry_due;                        /* of the record that it has failed last; 0: it has finished one since */
	uint64_t awaited_probe;                /* see crew_delay_successor; 0: none was sent for it */
	enum group_progress progress;          /* as that function has last reported it */
	struct stream_tally tally;
	struct criteria *criteria;             /* NULL: everything */
	struct field_survey survey;            /* a plain consumer: of the records that were filtered for it */
	struct field_survey reported;          /* in the last FIELDS */
	uint64_t skipped;                      /* records before `producer->next` that it did not ask for or skips, since its last message */
	uint64_t dropped;
	struct ranges finished;                /* peeks: the records that it skips, because every reader was done with them */
	struct range unnumbered;               /* the part of ledger.unnumbered that its END reports */
	struct queue queue;                    /* struct queued: messages that wait for the link; none with SLOW_BLOCK */
	uint64_t queued_records;
	size_t queued_bytes;
	size_t late_bytes;                     /* of these: what was written before it came */
	bool catches_up;                       /* it has not had all of that yet: being behind is no sign that it is slow */
	size_t window;                         /* bytes of `outstanding` at which it is full */
	size_t outstanding;                    /* plain bytes of everything sent on the link, not acknowledged */
	struct outlet outlet;                  /* with options.compresses, all of that passes through it */
	struct inflight transit;                /* the same in records */
	bool lags;                             /* it is not sent what is written, but what is kept, */
	uint64_t unsent;                       /* from this record on, as its link has room; */
	bool asks;                             /* that one is not in memory, and the owner was asked for it */
	struct list lagging_place;             /* in producer.lagging; see subscription_set_lags */
	uint64_t joined_at;                    /* the producer's `next` when a plain consumer that remembers connected */
	struct record_cursor excerpt;                /* lags: empty, or the records from `unsent` on */
	struct pace pace;
	struct stream_timer pace_timer;
	msec since;
	msec quiet_since;                      /* when a timer last saw progress */
	msec may_pause_until;                  /* each tick extends it while a pause is permitted */
	msec pause_reported_at;                /* by PRODUCER_AWAITS_SLOW; 0: the producer has not waited that long for it */
	bool progressed;                       /* acknowledgements came since then: sent() is not told the time */
	bool ended;
	struct stream_timer timer;
};

/* A guest says what it wants (its criteria are taken): its link becomes a subscription, waits in line, or is closed. */
void producer_accept(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish, struct outbox *out);
/* Repeats producer_accept for a link that is held. */
void producer_resume(struct producer *producer, msec now, struct stream_link *link, struct outbox *out);
/* Sends a subscriber what was written from `next` on, as far as its link and the rate allow. */
void producer_catch_up(struct subscription *subscription, msec now, uint64_t next, struct outbox *out);
/* The same for one that lags, without a clock: its link has moved. */
void producer_follow_up(struct subscription *subscription, struct outbox *out);
/* producer_write, with the compressed form as in record_cursor; borrowed. NULL: none. */
void producer_write_forms(struct producer *producer, msec now, struct batch batch, struct blob *compressed, struct outbox *out);
/* Sends or queues the records of a piece that the subscriber's criteria pick. false: it is too slow for them. */
struct offer;
struct record_run {
	struct bytes records;
	uint64_t sequence;                     /* of the first */
	uint64_t count;
};
bool producer_send_picked(struct subscription *subscription, msec now, const struct record_run *piece, const struct offer *how,
	struct outbox *out);
/* The time is over for which a link, in line or subscribed, was allowed. */
void producer_judge_link(struct stream_link *link, msec now, struct outbox *out);
/* A subscriber may have left: admits those in line, and gives the records that it held to other members. */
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
	bool is_ours;                          /* the producer stops, or moves its group */
};
void producer_depart(struct producer *producer, msec now, struct subscription *subscription, struct departure how);
/* Removes a subscription like producer_depart, and closes its link with how.reason. */
void subscription_close(struct subscription *subscription, msec now, struct departure how, struct outbox *out);
/* A subscription, or the backlog, may have gained or lost room. */
void producer_note_full(struct producer *producer, bool was_full, bool is_full);
void producer_drop(struct producer *producer);   /* frees it and its subscriptions; the links are left */

/* ---- what is on a disk: persisted_log.c ---- */

struct known_past {
	bool is_spool;
	bool is_closing;                       /* after past_note_stop */
	uint64_t next;                         /* at the start of this producer */
	size_t runs;
	struct stream_run run[STREAM_RUNS_MAX];
};

void past_note_stop(struct producer *producer); /* before the subscribers are disconnected at a stop */
void past_begin(struct producer *producer, const struct past *from);
uint64_t producer_first(const struct producer *producer);      /* the first record that is kept; `next`: there is none */
void producer_want(struct producer *producer, uint64_t sequence);
/* Has a reader read from us, in this run or an earlier one? Not if it has read more than there was: that was another copy of us. */
bool producer_was_read_by(const struct producer *producer, const struct reader_claim *claim);
/* Has a whole run passed since the claimed one? The consumer may have read that run under another identity of the producer. */
bool producer_ran_without(const struct producer *producer, const struct reader_claim *claim);
/* Where the subscriber begins is not known yet: returns true, and producer_accept follows later. The criteria are taken then. */
bool producer_seek(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish);
void producer_stop_seeking(struct stream_link *link);

/* ---- plain consumers: plain_consumers.c ---- */

struct known_reader {
	struct list place;                     /* in producer.readers */
	struct producer *producer;
	struct id peer;
	uint64_t key;                          /* as in struct reader_claim */
	struct account *account;
	uint64_t again;                        /* as in the last PLACED */
	struct subscription *subscription;     /* NULL: away */
	/* Away: */
	bool may_return;                       /* it did not say goodbye, and its process is not known to be dead */
	struct stream_timer timer;             /* until nobody waits for it any more */
};

static inline struct known_reader *reader_of(struct list *node)
{
	return LIST_OF(node, struct known_reader, place);
}

/* It comes from the stored ledger, which has no peer ids. */
static inline bool reader_is_restored(const struct known_reader *reader)
{
	return id_is_zero(&reader->peer);
}

/* Where a subscriber begins. */
struct beginning {
	uint64_t next;
	uint64_t missed;                       /* records before that, which it should have got, and which are gone */
	uint64_t again;                        /* what lies before this may have been seen by another reader */
	bool resumes;                          /* it goes on where it was itself */
	bool has_group;                        /* it joins a group that exists */
	bool is_early;                         /* it is owed the backlog of the producer's start, whatever others did since */
};

/* The subscription is in the producer's table: gives it a new reader and account, or those that it had. */
struct beginning reader_begin(struct subscription *subscription, msec now, const struct wish *wish);
void reader_take(struct known_reader *reader, uint64_t next);        /* it acknowledged everything before this record */
/* A plain subscription ends, and is out of the producer's table. Fills in `untaken` and `is_awaited`; may put further facts. */
void reader_leave(struct subscription *gone, msec now, const struct departure *how, struct streams_fact *fact);
void reader_forget(struct known_reader *reader);                     /* it is away, and nobody waits for it any more */
void readers_arm(struct producer *producer, msec now);         /* how long we wait for those that are away has changed */
msec readers_patience(const struct producer *producer);        /* how long we wait for somebody who is away; or MSEC_NEVER */
/* Forgets the consumers with these criteria that cannot return: a new one takes over from them. */
void readers_relieve(struct producer *producer, const struct criteria *criteria);
void readers_restore(struct producer *producer);               /* awaits the consumers that the last run served or awaited */
bool readers_delay_exit(const struct producer *producer);
void readers_fini(struct producer *producer);
void readers_check(const struct producer *producer);

/* ---- where a new reader begins: start_offset.c ---- */

#define STREAM_STARTUP 30000 /* msec after the producer's start in which it holds its backlog for running consumers */

/* The subscription is in the producer's table. */
uint64_t start_offset_last(const struct producer *producer, const struct wish *wish);   /* for ORIGIN_LAST */
bool start_offset_misses_by_time(const struct wish *wish);   /* whether deleted records of its ORIGIN_AGE are a gap */
struct beginning start_offset_choose(const struct subscription *subscription, msec now, const struct wish *wish);
bool start_offset_is_sole(const struct subscription *subscription); /* of plain consumers, no other is connected */
uint64_t start_offset_seen(const struct producer *producer); /* plain consumers may have seen the records before this offset */
/* Has the consumer read further than this copy of the data reaches? */
bool start_offset_is_restored(const struct producer *producer, const struct wish *wish);

/* Is the consumer owed the first record, because it was running before the producer? */
bool start_offset_was_waiting(const struct producer *producer, msec now, const struct stream_link *link, const struct wish *wish);

/* ---- successors of crashed consumers: takeover.c ---- */

/* Starts a probe if the wish needs one, and notes it there. true: call again a little later. */
bool takeover_is_undecided(struct producer *producer, msec now, struct stream_link *link, struct wish *wish, struct outbox *out);
/* The number of connected plain consumers other than `own`, if none has answered the probe of the wish; otherwise 0. */
size_t takeover_silent(const struct producer *producer, const struct wish *wish, const struct subscription *own);

/* ---- peeking consumers: peek.c ---- */

#define PEEKERS_MAX 64

static inline bool subscription_peeks(const struct subscription *subscription)
{
	return subscription->account == NULL;
}

struct beginning peek_begin(struct subscription *peeker, msec now, const struct wish *wish);
enum error peek_receive(struct subscription *peeker, msec now, const struct stream_message *message, struct outbox *out);
/* Those that are up to date take a reference to the newest batch of the backlog, before the window can drop it. */
void peekers_take_batch(struct producer *producer, uint64_t sequence);
void peekers_feed(struct producer *producer, msec now, struct outbox *out);

/* ---- which records stay in memory: window.c ---- */

/* A batch was written and counted: it is kept if a reader may need it. */
void window_add(struct producer *producer, msec now, const struct backlog_batch *batch);
void window_update(struct producer *producer); /* an account has moved, was opened or was closed */
void window_pass_filtered(struct producer *producer); /* plain consumers never acknowledge a tail that they were not sent */
void window_check(const struct producer *producer);

/* ---- records that no reader will acknowledge: dead_letter.c. Only without options.keep ---- */

/* The plain account is about to be closed. is_excused: its consumer chose to leave. */
void write_off_account(struct producer *producer, const struct account *account, bool is_excused);
void write_off_due(struct producer *producer);  /* dead-letters or counts what closed accounts left and others have passed */
/* With a disk: the plain account is about to be closed, and its consumer did not choose to leave its backlog. */
void write_off_note_left(struct producer *producer, const struct account *account);
/* With a disk: dead-letters or strands those records once they are finished, unless a reader acknowledged them. */
void write_off_skipped(struct producer *producer);
/* Dead-letters or counts the group's whole backlog, and finishes it. */
void write_off_group(struct producer *producer, struct account *group);
/* For a batch that was just offered to the subscribers: handles the records that no reader will get. */
void write_off_unwanted(struct producer *producer, const struct record_run *batch, bool is_delivered);
/* Hands one open record to the owner, and returns the fact. With any options. */
struct streams_fact *write_off_record(struct producer *producer, const struct open_record *record, enum streams_fact_kind kind);

/* ---- consumer groups: consumer_group.c (members), consumer_group_records.c (reading), consumer_group_delivery.c (giving, results) ---- */

/* The checkpoints of a group of a replicated stream; see leader_groups.c. */
struct crew_commit {
	uint64_t version, horizon;             /* committed; version 0: none is */
	msec valid_until;                      /* delivery pauses then */
	struct buffer encoded;                 /* the last checkpoint taken, which the next five describe */
	msec encoded_at;
	uint64_t next_version, next_horizon;
	uint64_t cursor;
	size_t members;                        /* crew_attendance */
	bool has_new_members;                  /* since then */
	msec proven_at;                        /* when the last checkpoint that this leader has committed was taken */
	uint64_t lessees, next_lessees;        /* crew.lessees_added in that checkpoint, and in the last one taken */
	msec due;                              /* of the next checkpoint, or of resending the one in flight */
	struct checkpoint_records failed;      /* they have used up their attempts, and are not open in the account */
	struct buffer errors;                  /* see failure_texts.h; each checkpoint prunes them */
	struct buffer hosts;                   /* see member_hosts.h; of the lessees and the roster */
	struct buffer receipts;                /* as in struct group_checkpoint */
	uint64_t edits;                        /* calls of crew_note_edit */
	uint64_t next_edits, committed_edits;  /* of these: in the last checkpoint taken, and in the committed one */
	uint64_t rewound_from, rewind_edit;    /* as in struct group_checkpoint, until that edit is committed */
	uint64_t requests;                     /* of callers, which need a commit but do not stop delivery */
	uint64_t next_requests, committed_requests;
	struct queue results;                  /* of operations that wait for their commit; see leader_operations.c */
	msec unlisted_until;                   /* members from before the end of the upgrade may return until then */
};

/* The callers that use leases instead of a link; see leader_leases.c. */
struct crew_callers {
	struct lease_table leases;
	struct list waiting;                   /* struct lease_call: claims without records, the oldest first */
	struct list answered;                  /* the other calls, by the commit that they wait for */
	struct number_table claims;            /* of both lists, by holder */
	size_t calls, waiting_count;
	size_t answer_bytes;
	msec active_until;                     /* 0: the group has no callers */
	msec woken_until;                      /* ready records are left to a woken claim until then; 0: none is awaited */
	bool needs_feed;
};

/* The search of a work queue's group without members for records that its filter excludes; see consumer_group_records.c. */
struct crew_scan {
	struct range selected;                 /* the filter selects all of these records */
	bool awaits_read;                      /* of selected.end */
	bool has_moved;                        /* the cursor, since the last checkpoint was taken */
	bool has_unsent;                       /* no record has been delivered from the next offset on, though some are open */
	uint64_t unsent_from;
};

struct crew {
	struct crew_stage *stage;              /* NULL: the group is no stage's; see leader_stages.c */
	struct crew_scan scan;                 /* only with options.is_leader */
	struct crew_callers callers;           /* only with options.is_leader */
	struct crew_commit commit;             /* only with options.is_leader */
	struct memory_claim fixed_claim, records_claim;
	uint64_t swept_turns;                  /* `turns` at the last sweep of leader_memory.c */
	uint64_t allowance;                    /* bytes for its open records; see consumer_group_memory.c */
	struct list place;                     /* in producer.crews or .absent */
	struct producer *producer;
	struct account *account;
	/* Each open record of the account is held, is in account->keys, or is in one of these lists: */
	struct list unloaded;                  /* after a restart: to be read from the disk, by offset */
	struct list ready;                     /* to be given, by offset, apart from a backlog of retries */
	struct list suspects;                  /* the same, but each to a member that holds nothing else */
	struct list resting;                   /* loaded, and in account->waiting; in no order */
	struct list dead;                      /* failed for good; the owner has not stored the dead letter yet. By ticket */
	struct list blocked;                   /* with BLOCK_ACTIVE */
	struct number_table lessees;           /* struct lessee, by the member's key; see consumer_group_leases.c */
	struct member_roster roster;           /* in place of members among the lessees, if it has no order */
	uint64_t lessees_added;                /* to either */
	msec leases_checked_at;
	msec successor_at;                     /* when the record at which a sole member has stopped is retried */
	struct record_cursor fresh;                  /* empty, or the records from the account's cursor on */
	size_t scanned;                        /* bytes of records that it has filtered out or parked */
	msec scanned_at;                       /* at this time */
	uint64_t number;                       /* producer.groups_created when it was created; 0: it is from an earlier run */
	bool asks;                             /* the owner was asked to read */
	uint64_t wanted;                       /* this record */
	struct heap_node cursor_node;          /* in producer.cursors; see crew_note_cursor */
	struct list members;                   /* struct subscription */
	size_t workers;                        /* their number */
	size_t held;                           /* records, by all workers and leases */
	uint64_t finished;                     /* records that members have acknowledged since it was created or restored */
	uint64_t turns;                        /* messages with records so far */
	struct pace pace;
	msec reclaim_until;                    /* after a restart, delivery waits this long for members that held records */
	struct field_survey survey;            /* of the records that were filtered for it */
	uint64_t expired, expired_reported;    /* records that were dropped before delivery */
	struct backlog_size size;              /* see producer_set_backlog_size */
	struct stream_timer timer;             /* delivery can go on; or, without workers: nobody waits for them any more */
};

static inline struct crew *crew_of(struct list *node)
{
	return LIST_OF(node, struct crew, place);
}

static inline bool crew_has_callers(const struct crew *crew)
{
	return crew->callers.active_until != 0;
}

/* Its members with a link, and 1 for all callers. At 0, the group is not connected. */
static inline size_t crew_attendance(const struct crew *crew)
{
	return crew->workers + crew_has_callers(crew);
}

static inline bool crew_is_ordered(const struct crew *crew)
{
	return crew->account->mode.order != ORDER_NONE;
}

/* Whether the next record has to wait for another turn. */
static inline bool crew_has_scanned_enough(const struct crew *crew)
{
	return crew->scanned >= FILTERED_PER_TURN;
}

/* Whether the journal keeps a failed record (ledger.h). A leader lists it in its checkpoint instead. */
static inline bool crew_keeps_failed(const struct crew *crew)
{
	const struct producer *producer = crew->producer;

	return producer->past != NULL && !producer->options.is_leader && !producer->options.tell_undelivered && !crew_is_ordered(crew);
}

/* The keys of lost records are unknown, so no key may continue. */
static inline bool crew_is_paused(const struct crew *crew)
{
	bool has_skipped = crew->producer->options.keep == 0 && crew->account->failed > 0; /* see write_off_group */

	return crew_is_ordered(crew) && (crew->account->lost > 0 || has_skipped);
}

static inline struct subscription *crew_member_of(struct list *node)
{
	return LIST_OF(node, struct subscription, member_place);
}

/* Iterates over all groups, the absent ones last. previous: NULL for the first group. Returns NULL after the last. */
struct crew *crew_after(const struct producer *producer, const struct crew *previous);

static inline struct open_record *crew_record_of(struct list *node)
{
	return LIST_OF(node, struct open_record, queue);
}

void crews_restore(struct producer *producer, msec now);       /* makes a crew of each group in the ledger */
struct crew *crew_restore(struct producer *producer, msec now, struct account *account); /* of one group */
struct crew *crew_find(const struct producer *producer, const struct id *name); /* NULL: unknown */
bool crew_is_done(const struct crew *crew);
void crew_note_cursor(struct crew *crew);                      /* its cursor or its presence has changed */
/* Not OK: the group has another filter or order, or the producer and the subscriber disagree about answers. */
enum error crew_refusal(const struct producer *producer, const struct wish *wish);
/* false: the wish would create a group for which the owner's disk has no room, or too many groups are absent. */
bool crew_can_be_stored(const struct producer *producer, const struct wish *wish);
/* criteria: copied. The caller must connect the group. */
struct crew *crew_create(struct producer *producer, msec now, const struct wish *wish, struct beginning begin,
	const struct criteria *criteria);
void crew_connect(struct crew *crew);                          /* after its attendance has risen */
void crew_note_departure(struct crew *crew, msec now);         /* after it has fallen */
/* Makes a subscriber, which is in the producer's table, a member of its group. Its criteria are freed. */
void crew_join(struct subscription *worker, msec now, const struct wish *wish);
/* Its subscription ends. Returns how many records it gives back. */
uint64_t crew_leave(struct subscription *worker, msec now, const struct departure *how);
void crew_disconnect_members(struct crew *crew, msec now, struct outbox *out); /* they connect again */
void crew_tick(struct crew *crew, msec now, struct outbox *out);
void crews_arm(struct producer *producer, msec now);           /* as readers_arm */
void crews_give_up(struct producer *producer);                 /* stops waiting for groups without members */
bool crews_are_full(const struct producer *producer);          /* enough is kept for one of them */
uint64_t crews_behind(const struct producer *producer);        /* the lowest cursor that memory has to serve, or UINT64_MAX */
size_t crews_away(const struct producer *producer);            /* awaited, and not done */
void crews_fini(struct producer *producer);
void crews_check(const struct producer *producer);

/* Returns false while open records wait for the disk. */
bool crew_load(struct crew *crew);
bool crew_load_copy(struct crew *crew, struct open_record *record); /* false: its dropped copy waits for the disk */
/* The next record to give, opened if necessary. NULL: there is none now. */
struct open_record *crew_next_record(struct crew *crew, msec now);
struct open_record *crew_open_next(struct crew *crew, msec now); /* the same, but always one that is new in `ready` */
struct open_record *crew_open_before(struct crew *crew, msec now, uint64_t end); /* likewise, whatever is reserved */
size_t crew_headroom(const struct crew *crew);                 /* the number of records that it may still open */
bool crew_is_at_limit(const struct crew *crew);                /* of open records */
/* part: what the owner read, or NULL if the records in `range` are unreadable. */
void crew_supply(struct crew *crew, const struct record_cursor *part, struct range range);
/* Moves a group without members past the records that its filter excludes. Returns false if it must continue in the next turn. */
bool crew_scan(struct crew *crew);
void crews_supply_scans(struct producer *producer, const struct record_cursor *part);
void crews_expire(struct producer *producer);                  /* moves groups past records that are no longer retained */
void crews_report_expired(struct producer *producer);          /* those that crews_expire has not reported yet */

size_t crew_member_memory(const struct subscription *worker);  /* bytes that its records in flight take at the producer */
void crew_feed(struct crew *crew, msec now, struct outbox *out);               /* gives what there is to who has room */
void crews_feed(struct producer *producer, msec now, struct outbox *out);
void crew_make_ready(struct crew *crew, struct open_record *record);           /* unless it waits, or has failed for good */
/* Counts a failed attempt of a record that is no longer held, and may free it. Returns when it is retried; 0: never. */
msec crew_fail_record(struct crew *crew, msec now, struct open_record *record, const struct member_failure *failed,
	struct bytes host);
bool crew_hear(struct subscription *worker, msec now, const struct stream_message *done); /* false: it does not hold that record */
bool crew_hear_failure(struct subscription *worker, msec now, const struct stream_message *failed); /* false: likewise */
bool crew_answer(const struct subscription *worker, const struct stream_message *answer); /* false: as crew_hear */
void crew_note_status(struct subscription *worker, const struct stream_message *status);
void crew_take(struct subscription *worker, msec now, struct given_count given); /* the first so many that it was given are done */
void crew_take_back(struct subscription *worker, msec now, const struct departure *how); /* everything that it holds */

/* consumer_group_memory.c; only the groups of a leader are limited. */
#define CREW_RECORDS_MIN 64 /* may wait in a group, and may be held by each member, whatever the pool has left */
#define CREW_ALLOWANCE_AMPLE (UINT64_C(48) << 20) /* bytes; half of it holds the index of CHECKPOINT_RECORDS_MAX records */
void crew_memory_begin(struct crew *crew);                     /* sets the allowance, before records are opened or loaded */
void crew_memory_settle(struct crew *crew);                    /* drops what it may not keep, and charges the rest */
void crew_limit_copy(struct crew *crew, struct open_record *record); /* it is not needed soon, so it may be dropped */
bool crew_may_preload(const struct crew *crew);                /* another dropped copy */
bool crew_memory_admits_group(const struct producer *producer);

/* May it open more than CREW_RECORDS_MIN records? */
static inline bool crew_has_spare_memory(const struct crew *crew)
{
	return crew->allowance >= CREW_ALLOWANCE_AMPLE || account_index_memory(crew->account) < crew->allowance / 2;
}

/* consumer_group_failures.c */
struct retry_policy crew_policy(const struct crew *crew);      /* without unset parts */
uint64_t crew_run_limit(const struct crew *crew, const struct open_record *record); /* see attempt_limit */
/* At a leader, for `stream failed`. cause: its time is set here. */
void crew_note_cause(struct crew *crew, msec now, uint64_t offset, struct failure_cause cause);
void crew_delay(struct crew *crew, msec now, struct open_record *record, msec delay); /* its next attempt */
void crew_restore_delay(struct crew *crew, msec now, struct open_record *record); /* from its due_date */
void crew_wake(struct crew *crew, msec now);                   /* makes the waiting records ready that are due */
uint64_t crew_end_waits(struct crew *crew, const struct group_operation *operation); /* likewise before their time; returns their number */
void crew_block(struct crew *crew, struct open_record *record); /* it is in no list */
struct group_standing crew_standing(const struct crew *crew);  /* of an ordered group */
/* Until when a new member with one slot must wait, to get the record at which its predecessor has stopped; 0: it need not. */
msec crew_delay_successor(struct crew *crew, msec now, struct outbox *out);

/* consumer_group_reasons.c */
enum idle_reason crew_idle_reason(const struct crew *crew);
void crew_report_reason(struct subscription *worker, msec now, struct outbox *out); /* before a LEASE that answers RENEW */
struct bytes crew_member_host(const struct subscription *worker); /* borrowed; empty: unknown */
void crew_list_running_hosts(const struct crew *crew, char list[HOST_LIST_SIZE]); /* those that a pause waits for */

/* consumer_group_leases.c; the members of a group without order have no leases. */
void crew_leases_restore(struct crew *crew, msec now);
void crew_leases_fini(struct crew *crew);
void crew_leases_note_deletion(const struct crew *crew, msec now);
void crew_leases_inherit(struct crew *crew, msec now);         /* for a new group, from a deleted one of its name */
void crew_leases_wait_out(struct crew *crew, msec now, msec until); /* it delivers nothing before then */
void crew_leases_wait_for_holders(struct crew *crew, msec now); /* likewise, until all leases of its callers have ended */
void crew_leases_note_results(struct crew *crew, msec now, struct bytes leases); /* of callers; they may be among those */
void crew_leases_store(struct crew *crew);                     /* updates account->lessees */
void crew_leases_forget_lost(struct crew *crew);               /* see OPERATION_ASSUMES_DEAD */
size_t crew_leases_memory(const struct crew *crew);            /* bytes */
void crew_lease_join(struct subscription *worker, msec now);
void crew_lease_leave(struct subscription *worker, const struct departure *how); /* before crew_take_back */
void crew_lease_renew(struct subscription *worker, msec now, const struct stream_message *renew); /* it has a lessee */
void crew_leases_expire(struct crew *crew, msec now);          /* those of members that are not connected */
void crew_leases_close_silent(struct crew *crew, msec now, struct outbox *out);
msec crew_leases_grant(struct crew *crew, msec now, struct outbox *out); /* returns the next deadline of any lease */
bool crew_leases_are_known(const struct crew *crew);           /* every key that may still run is locked */
uint64_t crew_leases_count_running(const struct crew *crew);   /* outside `held`; 1 for a lessee that has not reported */
void crew_leases_list_hosts(const struct crew *crew, char list[HOST_LIST_SIZE]); /* adds those of that count */
bool crew_lease_allows(const struct subscription *worker, msec now); /* a new record */

/* ---- replicated streams: leader.c, leader_groups.c ---- */

enum error leader_refusal(const struct producer *producer, const struct stream_link *link, const struct wish *wish,
	struct bytes criteria); /* or OK */
struct beginning leader_start_offset(const struct producer *producer, const struct wish *wish);
void leader_note_served(struct producer *producer, const struct wish *wish);
bool leader_was_rolled_back(const struct producer *producer, const struct wish *wish); /* since this consumer has read */
bool leader_has_room_for_group(const struct producer *producer);
void crew_note_failed(struct crew *crew, struct open_record *record); /* frees it */
/* After an operator's change: the group delivers nothing until a checkpoint with that change is committed. Returns a ticket. */
uint64_t crew_note_edit(struct crew *crew);
bool crew_has_committed_edit(const struct crew *crew, uint64_t ticket);
/* Recently enough for its members to get records. Always true without options.is_leader. */
bool crew_is_committed(const struct crew *crew, msec now);
uint64_t crew_horizon(const struct crew *crew);                /* members get no record from this offset on */
void crew_list_records(const struct crew *crew, struct checkpoint_records *out); /* the open and the failed ones */

/* leader_leases.c */
size_t crew_member_count(const struct crew *crew);             /* with holders and waiting claims */
size_t crew_callers_memory(const struct crew *crew);           /* bytes */
void crew_callers_restore(struct crew *crew, msec now);        /* from the records with is_leased and `holder` */
void crew_callers_fini(struct crew *crew);
void crew_serve_claims(struct crew *crew, msec now);           /* fills new claims, and wakes waiting ones */
void crew_drop_lease(struct crew *crew, struct open_record *record); /* if it has one; the caller finishes the record */
void crew_drop_leases(struct crew *crew, msec now);            /* likewise for all records */
uint64_t crew_end_leases(struct crew *crew, const struct group_operation *operation); /* returns their number */

/* leader_stages.c. The functions accept any group, except the last two */
void crew_stage_restore(struct crew *crew, msec now, const struct checkpoint_stage *stored); /* copied */
void crew_stage_free(struct crew *crew);
struct checkpoint_stage crew_stage_stored(const struct crew *crew); /* borrowed; zero: it is no stage's */
bool crew_stage_is_running(const struct crew *crew);           /* a batch may be in flight */
size_t crew_stage_memory(const struct crew *crew);             /* bytes */
struct group_delay crew_stage_delay(const struct crew *crew, msec now);
void crew_stage_set_target(struct crew *crew, msec now, struct bytes target); /* copied */
uint64_t crew_stage_move(struct crew *crew, uint64_t position); /* returns the number of records that it passes */

/* ---- a leader's part of the memory pool: leader_memory.c. Without producer.memory, nothing is limited ---- */

uint64_t leader_memory_share(const struct producer *producer); /* bytes for each consumer; UINT64_MAX: no limit */
size_t leader_memory_window(const struct subscription *subscription);
bool leader_memory_is_short(const struct memory_account *account); /* pages and copies of records are dropped then */
void leader_memory_trim_cache(struct producer *producer);
void leader_memory_drop_page(const struct producer *producer, struct record_cursor *page); /* if the pool is short */
/* Whether a message with so many bytes of records may be sent now. Otherwise the subscription is resumed when it may. */
bool permit_request(struct subscription *subscription, size_t size);
/* The same, but first waits until the consumer's flow control has room for the message. */
bool permit_request_when_ready(struct subscription *subscription, size_t size);
bool permit_is_pending(const struct subscription *subscription); /* no record may be sent before it is granted or returned */
void permit_release(struct subscription *subscription);        /* in any state */
void permit_release_unused(struct subscription *subscription); /* unless its record is being read */
void permit_resume(struct subscription *subscription, msec now, struct outbox *out); /* for TIMER_PACE */

/* ---- outcome.c ---- */

/* Counts the end of a subscription, whose account is up to date. */
void outcome_count_departure(const struct subscription *gone, const struct departure *how);
/* A plain consumer resumes without a gap. If it was disconnected for a stall, it has missed nothing after all. */
void outcome_count_return(struct producer *producer, uint64_t key);

/* The criteria of the wish are taken. */
struct subscription *subscription_new(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish);
void subscription_drop(struct subscription *subscription);
void subscription_set_lags(struct subscription *subscription, bool lags);
bool subscription_has_unacknowledged(const struct subscription *subscription);
bool subscription_is_full(const struct subscription *subscription);
bool subscription_holds_up(const struct subscription *subscription);   /* it is full, and what is written would have to wait */
/* message: taken. */
void subscription_send(struct subscription *subscription, msec now, struct blob *message, struct outbox *out);
void subscription_queue(struct subscription *subscription, struct blob *message); /* taken; subscription_push follows */
/* Returns a FIELDS message that the caller must send, or NULL if the subscriber needs none. */
struct blob *subscription_report_fields(struct subscription *subscription, struct field_survey survey);
/* Sends or queues a message with records; kept. false: it was left out, because the subscriber is too slow. */
struct offer {
	struct blob *message;
	struct checksum digest;                /* of its records part */
	size_t bytes;                          /* of its records part */
	uint64_t records;
	bool is_late;                          /* from the backlog: a queue takes it whatever its bounds are, */
	bool is_queued;                        /* and until subscription_push it stays there */
	const struct stamp *stamp;             /* of its records; NULL: none */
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
void subscription_resume(struct subscription *subscription, struct outbox *out); /* the compressor has a new result */
void subscription_tick(struct subscription *subscription, msec now, struct outbox *out);
enum error subscription_receive(struct subscription *subscription, msec now, const struct stream_message *message,
	struct outbox *out);

#endif
