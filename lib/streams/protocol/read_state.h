/*
 * read_state.h - what a consumer has read from each producer.
 *
 * A read state outlives links and the producer's absence, end and restart. It also keeps the links about which the owner may
 * still report, because the owner can finish a record long after the link that delivered it was lost.
 */
#ifndef STREAMS_READ_STATE_H
#define STREAMS_READ_STATE_H

#include "core/base/table.h"
#include "streams/protocol/dedup_log.h"

#define READ_STATES_IDLE_MAX 256 /* states of producers that are gone; the longest idle is evicted first */
#define READ_LINKS_MAX 256       /* links of one plain consumer to one producer that have unacknowledged records */

struct source;

struct read_state {
	struct id peer;
	struct source *source;   /* NULL: the state is idle */
	struct list idle;        /* in read_states.idle */
	struct list links;       /* struct read_link, the oldest first */
	uint64_t run;            /* of the last PLACED; 0: none */
	uint64_t next;           /* one above the highest offset received */
	uint64_t marked_end;     /* lower offsets may have been delivered to a predecessor, or before a restore */
	uint64_t limit;          /* of the first SESSION; UINT64_MAX: none */
	bool is_complete;        /* a subscription with a limit has ended */
	/* Plain consumers: */
	uint64_t first;          /* offset at which reading began */
	uint64_t acknowledged;   /* first offset that the owner has not acknowledged */
	uint64_t exposed;        /* as in struct parting */
	/* Group members: */
	uint64_t epoch;          /* of the last SESSION */
	struct dedup_log dedup;
};

/* A link on which a subscription started. */
struct read_link {
	link_id id;
	struct read_state *state;
	struct list place;         /* in state->links */
	uint64_t end;              /* plain consumer: offset after the last record that the link covered */
	struct dedup_link dedup;   /* group member */
	uint64_t abandoned;        /* records whose commands may still run, although their results no longer count */
};

/* All read states of one consumer. */
struct read_states {
	struct id_table peers;     /* struct read_state */
	struct number_table links; /* struct read_link */
	struct list idle;          /* the longest idle first */
	size_t idle_count;
};

void read_states_init(struct read_states *states);
void read_states_fini(struct read_states *states); /* all states must be idle */

/* Returns the state for this peer, which is created if necessary, and attaches it to the source. */
struct read_state *read_state_acquire(struct read_states *states, const struct id *peer, struct source *source);
/* Detaches the state from its source. It is freed unless it can matter when the peer returns. */
void read_state_release(struct read_states *states, struct read_state *state);

/* How the offsets of a subscription relate to those of the previous one. */
enum read_succession {
	READ_UNRELATED,
	READ_CONTINUED,   /* equal offsets are the same records */
	READ_RESTORED     /* the producer has an older copy of its data, and reuses offsets */
};

struct read_start {
	link_id link;
	enum read_succession succession;
	uint64_t run;
	uint64_t first; /* plain consumer: offset at which the subscription starts; group member: 0 */
	uint64_t epoch; /* as in struct stream_session */
	uint64_t limit; /* as in struct stream_session */
	bool runs_commands; /* the owner reports each record with consumer_done */
};

/* Starts a subscription and returns its link. Earlier links are forgotten if the owner has nothing more to report about them,
 * or if its reports are no longer valid. */
struct read_link *read_state_start(struct read_states *states, struct read_state *state, const struct read_start *start);

/* Counts the links before the latest from which the owner still has a record. */
uint64_t read_state_carried_links(const struct read_state *state);

void read_states_check(const struct read_states *states);

#endif
