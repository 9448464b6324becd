/*
 * source.h - the internal state of a consumer (consumer.c) and of its subscription to each producer (source.c).
 */
#ifndef STREAMS_SOURCE_H
#define STREAMS_SOURCE_H

#include "streams/protocol/read_state.h"
#include "streams/protocol/streams_internal.h"

struct consumer {
	struct streams *streams;
	struct consumer_options options;
	struct id_table sources;   /* struct source, by peer */
	struct list absent;        /* sources in SOURCE_ABSENT, the longest absent first */
	size_t absent_count;
	struct list place;         /* in streams.consumers */
	uint64_t key;              /* random; see struct reader_claim */
	msec since;                /* creation time */
	bool is_stopped;           /* see consumer_stop */
	struct read_states reads;
	enum replication replication;
	struct criteria *criteria; /* decoded from the options; NULL: none */
	struct field_survey survey; /* merged from all producers */
	struct list leased;        /* see member_lease.c */
};

enum source_state {
	SOURCE_CONNECTING,    /* being dialled */
	SOURCE_SUBSCRIBING,   /* SUBSCRIBE sent */
	SOURCE_QUEUED,        /* queued at the producer; STARTED arrives when a subscriber slot is free */
	SOURCE_RUNNING,       /* STARTED was received */
	SOURCE_ENDING,        /* END was received; the owner has not acknowledged it */
	SOURCE_ENDED,         /* nothing more is expected; the link may still be closing */
	SOURCE_WAITING,       /* in backoff before the next attempt */
	SOURCE_ABSENT         /* not in the catalog; only `next` or `end_seen` is kept, in case the peer returns */
};

/* Whether the catalog lists the producer. Only a source that is RUNNING, ENDING or ENDED keeps its link if it does not. */
enum source_listing {
	LISTING_PRESENT,
	LISTING_GONE,     /* the source is dropped when the link ends */
	LISTING_SUSPECTED /* gone because of a suspected crash, so an end of stream must be remembered */
};

/* The acknowledgement of END; see source_end.c. */
struct source_end {
	enum {
		END_CONFIRMED, /* the producer has it, or no longer needs it */
		END_RECEIVED,  /* END has arrived on the current link */
		END_DUE,       /* that link has failed, and no other has been placed yet */
		END_PLACED     /* the producer has accepted a new link */
	} step;
	link_id link;         /* of the first END, which the owner names; 0: none has arrived */
	bool is_acknowledged; /* by the owner */
	bool is_verified;     /* the field of END_ACK */
};

/* Of the current link; see member_lease.h. */
struct source_lease {
	msec requested_at, answered_at; /* the times in the last RENEW and the last LEASE */
	msec until;
	struct group_standing standing;
	enum idle_reason reason; /* as in the last IDLE on this link */
};

struct source {
	struct consumer *consumer;
	struct id peer;
	struct id_table *leaders;        /* of a replicated stream; see source_leaders.c. NULL: `peer` is the producer */
	struct id leader;                /* the one that was dialled last */
	enum source_state state;
	struct stream_link *link;        /* NULL: none */
	struct stream_timer timer;       /* SUBSCRIBING: for the answer; WAITING, ENDED: for the next attempt */
	struct stream_tally tally;
	msec retry;        /* the next backoff, before jitter */
	msec started;                    /* RUNNING: start time */
	uint64_t missed;                 /* records in gaps, over all links */
	bool was_cut_off;                /* ENDED without an end marker: it reconnects if the producer stays listed */
	bool knows_next;
	uint64_t next;                   /* the next expected offset */
	struct read_state *read;
	struct read_link *reading;       /* RUNNING, ENDING: the entry for `link`; else NULL */
	struct stamp stamp;              /* of the last STAMP on this link */
	struct stream_about about;       /* the last one on this link */
	struct retry_policy policy;      /* of the last POLICY on this link; zero: none */
	struct stream_session session;   /* if has_session */
	bool has_session;                /* SESSION was received on this link */
	uint64_t again;                  /* records before this offset may have been delivered to another consumer */
	link_id before;                  /* of the last subscription that started */
	struct blob *refusal;            /* the REFUSED message received on this link; NULL: none */
	struct peer_lack lack;           /* decoded from `refusal` */
	bool failed;       /* an attempt failed since it last ran */
	bool verified;                   /* ENDING: the received records match the totals in END */
	bool renewed;                    /* a newer incarnation appeared while a link to an older one may still be open */
	enum source_listing listing;
	bool end_seen;                   /* ABSENT: the stream had ended, and no restart was observed */
	struct source_end end;
	struct source_lease lease;
	uint64_t carried_links;          /* as in the last CARRIES on this link; UINT64_MAX: none was sent */
	bool is_on_hold;                 /* as in the last HOLD on this link */
	enum error last_loss; /* the reason of the last CONSUMER_LOST */
	struct list absent;              /* in consumer.absent */
};

struct source *source_new(struct consumer *consumer, const struct id *peer);
void source_drop(struct source *source);                                  /* frees it, but not its link */
void source_connect(struct source *source, msec now, struct outbox *out);
void source_found(struct source *source, msec now, struct outbox *out);   /* the catalog lists the peer, possibly again */
void source_forget_end(struct source *source); /* discards the remembered end of the peer's stream */
void source_peer_restarted(struct source *source, msec now, struct outbox *out); /* the peer has a newer incarnation */
void source_suspect(struct source *source, msec now, struct outbox *out); /* the peer may have crashed */
void source_leave(struct source *source, msec now, struct outbox *out); /* the peer is no longer listed */
void source_linked(struct source *source, msec now, struct outbox *out);
void source_refuse(struct source *source, msec now, struct outbox *out); /* in place of source_linked: it lacks `write` */
void source_unlinked(struct source *source, msec now, enum error reason);
void source_tick(struct source *source, msec now, struct outbox *out);
void source_finish(struct source *source); /* END_ACK or PARTED was sent, and nothing may follow it */
struct arrival {
	struct blob *blob; /* borrowed */
	const struct stream_message *message; /* decoded from it */
	size_t expansion; /* bytes of the blob for which the link needs no credit */
};
/* Handles a message of any link (streams.c). */
enum error streams_handle(struct streams *streams, msec now, struct stream_link *link, const struct arrival *arrival,
	struct outbox *out);
enum error source_receive(struct source *source, msec now, const struct arrival *arrival, struct outbox *out);
/* Handles BATCH, PICKED and GIVEN (source_records.c). */
enum error source_receive_records(struct source *source, msec now, const struct arrival *arrival, struct outbox *out);
struct streams_fact *source_put_fact(struct source *source, enum streams_fact_kind kind); /* about the current link */
void source_put_gap(struct source *source, msec now, struct range missed);
/* Reports a gap before the offsets that the message covers. Returns false if some of them were received before. */
bool source_check_gap(struct source *source, msec now, const struct stream_message *message);
void source_advance(struct source *source, uint64_t next); /* the current link has covered the offsets up to `next` */

void source_send_request(const struct source *source, msec now, struct outbox *out);
bool source_seeks_limit(const struct source *source); /* its next or current link only looks up the offset of LIMIT_AGE */

void source_give_up(struct source *source, msec now, enum error reason, struct outbox *out); /* closes its link, and retries */

bool source_was_refused(const struct source *source); /* at its last attempt, by the producer or by its host */

static inline bool source_is_ordered(const struct source *source)
{
	return source->consumer->options.mode.order != ORDER_NONE;
}

/* source_compressed.c; the links have the role LINK_SOURCE */
bool source_defer(struct stream_link *link, const struct arrival *arrival); /* false: the message can be handled now */
void source_resume(struct streams *streams, msec now, struct stream_link *link, struct outbox *out); /* at the link's timer */
void source_drop_deferred(struct stream_link *link); /* of any link, before it is freed */
void source_credit(struct streams *streams, struct stream_link *link, size_t bytes, struct outbox *out); /* of `uncredited` */
enum error source_receive_compressed(struct source *source, msec now, const struct stream_message *message, struct outbox *out);

/* consumer_results.c */
void source_report_carried(struct source *source, struct outbox *out); /* sends CARRIES to a leader, if that has changed */

/* member_lease.c */
void source_lease_begin(struct source *source, msec now, struct outbox *out); /* a subscription has started */
void source_lease_renew(struct source *source, msec now, struct outbox *out);
enum error source_lease_receive(struct source *source, msec now, const struct lease_grant *grant);
void source_lease_add(struct source *source, uint64_t offset, struct bytes records); /* the owner gets them */
void source_lease_finish(struct streams *streams, link_id link, uint64_t offset, enum task_outcome outcome, struct outbox *out);
void source_leases_fini(struct consumer *consumer);

/* source_leaders.c */
bool source_choose_leader(struct source *source, msec now); /* false: none is listed, and the source waits */
void source_lose_leader(struct source *source, msec now, bool was_running, bool is_refusal); /* schedules the next attempt */

/* source_end.c */
void source_end_begin(struct source *source); /* END has arrived for the first time */
void source_end_acknowledge(struct source *source, struct outbox *out); /* the owner has processed every record */
void source_end_unlinked(struct source *source, enum error reason); /* call it before the link is detached */
bool source_is_repeating_end(const struct source *source); /* the link of the first END is lost, and END_ACK is still owed */
bool source_end_takes_progress(const struct source *source); /* TAKEN can be sent on the new link */
enum error source_end_receive(struct source *source, const struct stream_message *message, struct outbox *out);

void consumer_drop(struct consumer *consumer); /* frees it and its sources, but not the links */
void consumer_check(const struct consumer *consumer); /* asserts the invariants of a consumer and its sources */

#endif
