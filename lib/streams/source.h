/*
 * source.h - the internal state of a consumer (consumer.c) and of its subscription to each producer (source.c).
 */
#ifndef STREAMS_SOURCE_H
#define STREAMS_SOURCE_H

#include "streams/read_state.h"
#include "streams/streams_internal.h"

struct consumer {
	struct streams *streams;
	struct consumer_options options;
	struct id_table sources;               /* struct source, by peer */
	struct list absent;                    /* sources in SOURCE_ABSENT, the longest absent first */
	size_t absent_count;
	struct list place;                     /* in streams.consumers */
	uint64_t key;     /* drawn: see struct reader_claim */
	msec since;       /* when it was made */
	struct read_states reads;
};

enum source_state {
	SOURCE_CONNECTING, /* being dialled */
	SOURCE_SUBSCRIBING, /* SUBSCRIBE sent */
	SOURCE_QUEUED, /* in line at the producer; STARTED comes when there is a place */
	SOURCE_RUNNING, /* STARTED came */
	SOURCE_ENDING, /* END came; our reader has not acknowledged it */
	SOURCE_ENDED, /* nothing more is expected; the link may still be closing */
	SOURCE_WAITING, /* for the next attempt */
	SOURCE_ABSENT /* not listed: we remember only `next`, or that it ended, in case it comes back */
};

struct source {
	struct consumer *consumer;
	struct id peer;
	enum source_state state;
	struct stream_link *link; /* NULL: none */
	struct stream_timer timer; /* SUBSCRIBING: for the answer; WAITING, ENDED: for the next attempt */
	struct stream_tally tally;
	msec retry; /* msec of the next wait, before jitter */
	msec started; /* RUNNING: since when */
	uint64_t missed; /* records in gaps, over all links */
	bool was_cut_off; /* ENDED without an end marker: it reconnects if the producer stays listed */
	bool knows_next;
	uint64_t next; /* sequence number of the record that we expect */
	struct read_state *read;
	struct read_link *reading; /* RUNNING, ENDING: the entry for `link`; else NULL */
	struct stamp stamp; /* of the last STAMP on this link */
	struct stream_session session; /* if has_session */
	bool has_session; /* SESSION came on this link */
	uint64_t again; /* records before this one may have been seen by another reader */
	link_id before; /* of the last subscription that started */
	bool remembers; /* the peer understands ATTACH and what follows from it, */
	bool shares; /* and JOIN, */
	bool keeps; /* and SINCE */
	bool accounts; /* and INTRO */
	struct blob *refusal; /* the REFUSED that came on this link; NULL: none */
	struct peer_lack lack; /* what that says */
	bool failed; /* an attempt failed since it last ran */
	bool verified; /* ENDING: what we received matches END */
	bool renewed; /* a newer incarnation showed up while a link to an older one may still live */
	bool unlisted; /* RUNNING, ENDING, ENDED: gone from the catalog; dropped when the link ends */
	bool doubted; /* unlisted because of a suspected crash: an end is worth remembering */
	bool end_seen; /* ABSENT: it had ended, and was not restarted as far as we know */
	struct list absent; /* in consumer.absent */
};

struct source *source_new(struct consumer *consumer, const struct id *peer);
void source_drop(struct source *source); /* frees it, but not its link */
void source_connect(struct source *source, msec now, struct outbox *out);
void source_found(struct source *source, msec now, struct outbox *out); /* the catalog lists the peer, perhaps once more */
void source_forgotten(struct source *source); /* an end that we remember of it no longer stands */
void source_again(struct source *source, msec now, struct outbox *out); /* the peer has a newer incarnation */
void source_doubt(struct source *source, msec now, struct outbox *out); /* the peer may have crashed */
void source_leave(struct source *source, msec now, struct outbox *out); /* the peer is no longer listed */
void source_linked(struct source *source, msec now, struct outbox *out);
void source_unlinked(struct source *source, msec now, enum error reason);
void source_tick(struct source *source, msec now, struct outbox *out);
void source_finish(struct source *source); /* END_ACK or PARTED was sent, and nothing may follow it */
struct arrival {
	struct blob *blob; /* borrowed */
	const struct stream_message *message; /* decoded from it */
};
enum error source_receive(struct source *source, msec now, const struct arrival *arrival, struct outbox *out);
/* Handles BATCH, PICKED and GIVEN (source_records.c). */
enum error source_take_records(struct source *source, msec now, const struct arrival *arrival, struct outbox *out);
struct streams_fact *source_put_fact(struct source *source, enum streams_fact_kind kind); /* about the current link */
void source_put_gap(struct source *source, msec now, struct offset_range missed);
void source_put_oversized(struct source *source, uint64_t offset, uint64_t size);
/* Reports a gap before the offsets that the message covers. Returns false if some of them were received before. */
bool source_reach(struct source *source, msec now, const struct stream_message *message);
void source_advance(struct source *source, uint64_t next); /* the current link has covered the offsets up to `next` */
void consumer_drop(struct consumer *consumer); /* frees it and its sources, but not the links */
void consumer_check(const struct consumer *consumer); /* asserts the invariants of a consumer and its sources */

#endif
