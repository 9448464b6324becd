/*
 * exchange_internal.h - what the parts of exchange share.
 *
 *     exchange.c         links, neighbours, time
 *     exchange_round.c   what is said on one link
 *     exchange_backlog.c received entries that await verification
 *     exchange_wire.c    how it is said
 */
#ifndef DISCOVERY_EXCHANGE_INTERNAL_H
#define DISCOVERY_EXCHANGE_INTERNAL_H

#include "core/base/queue.h"
#include "mesh/discovery/excerpt.h"
#include "mesh/discovery/exchange.h"
#include "mesh/discovery/exchange_wire.h"

enum session_state {
	SESSION_CONNECTING,
	SESSION_IDLE,        /* no round */
	SESSION_ASKED,       /* ours: an answer is due, or the next list; or a guest asked for everything */
	SESSION_NARROWING,   /* sums are compared; ours: a list is due; theirs: they have to say which buckets differ */
	SESSION_SWAPPING,    /* a list was sent, and both sides send what the other lacks */
	SESSION_SERVING,     /* theirs: a guest gets everything */
	SESSION_POSTPONED,   /* theirs: they asked while our own round with them is under way; answered at its end */
	SESSION_CLOSING
};

/* The sending half of SESSION_SWAPPING. */
enum giving_phase {
	GIVING_DONE,
	GIVING_AWAITS_WANT,  /* theirs: the asker has not yet requested its entries */
	GIVING_ENTRIES       /* entries remain to be sent */
};

/* One link. The side that opened it asks, the other answers. */
struct exchange_session {
	struct link link;              /* peer: zero while connecting to whoever answers */
	enum session_state state;
	bool is_asked;                 /* the caller of exchange_with or exchange_again waits for its fact */
	bool may_stay;                 /* it was asked after exchange_keep */
	bool is_neighbour;             /* our link to a neighbour, kept between rounds */
	bool is_listed;                /* ours, a guest's: everything has been listed, later rounds only compare */

	bool is_guests;                /* theirs: the asker is a guest, who is told only of the living */
	bool has_differed;             /* ours: a list came in this round, or in the last one */
	bool list_more;                /* another list follows this one */
	bool taking;                   /* entries are still to come */
	enum giving_phase giving;
	uint64_t cut;                  /* the round's, see catalog_digest */
	uint64_t their_count;          /* theirs: how many entries they had when they asked */
	struct exchange_scope scope;   /* the ids that lists are about */
	bool has_after;
	struct id after;               /* lists and serving: everything up to this id is settled */
	struct excerpt *excerpt;       /* serving: what the guest asked for; owned; NULL: whole entries */
	struct entry **give;           /* entries to go, kept: give[give_at .. give_count) */
	size_t give_count;
	size_t give_capacity;
	size_t give_at;

	size_t outstanding;            /* bytes sent and not acknowledged */
	msec progress_at;
};

struct exchange_neighbour {
	struct exchange_session *session;   /* our link to it; NULL: none */
	msec due_at;                        /* when a round is due, if that is before the draw brings one; MSEC_NEVER: none is */
};

struct exchange {
	struct exchange_options options;
	struct catalog *catalog;
	struct rng rng;
	msec now;
	msec round_at;                 /* when a random neighbour is next drawn for a round */
	msec due_at;                   /* the earliest due_at of a neighbour */
	enum exchange_pace pace;
	bool is_eager;                 /* see exchange_start_early */
	bool keeps;                    /* guests: the next of their links whose round ends is kept */
	struct exchange_session *kept;   /* that link; NULL: none */
	struct buffer query;           /* guests: see exchange_set_query */
	struct number_table sessions;   /* link id -> struct exchange_session */
	struct id_table neighbours;    /* peer -> struct exchange_neighbour */
	struct queue facts;            /* struct exchange_fact */
	struct queue backlog;          /* struct deferred_message */
	size_t backlog_bytes;
	msec backlog_at;               /* when the next batch is verified */
	struct exchange_counters counters;
	struct exchange_watcher watcher;
};

static inline bool session_is_ours(const struct exchange_session *session)
{
	return session->link.id % 2 == 0;
}

/* exchange.c */
void exchange_put_fact(struct exchange *exchange, const struct exchange_fact *fact);
void exchange_round_over(struct exchange *exchange, struct exchange_session *session, struct outbox *out);   /* one of ours */
void exchange_session_close(struct exchange *exchange, struct exchange_session *session, enum error reason, struct outbox *out);

/* exchange_backlog.c; exchange_backlog_receive handles a borrowed message now or later, and returns why its link must end. */
enum error exchange_backlog_receive(struct exchange *exchange, struct exchange_session *session, struct blob *blob, struct outbox *out);
void exchange_backlog_tick(struct exchange *exchange, struct outbox *out);
void exchange_backlog_free(struct exchange *exchange);

/* exchange_round.c */
bool exchange_round_is_under_way(const struct exchange_session *session);
bool exchange_round_is_compared(const struct exchange_session *session);   /* it was answered, and there are differences */
void exchange_round_begin(struct exchange *exchange, struct exchange_session *session, struct outbox *out);
enum error exchange_round_receive(struct exchange *exchange, struct exchange_session *session, const struct exchange_message *message,
	struct outbox *out);
/* Gives the catalog an entry that arrived at `received_at`. Returns false if it was skipped as old or known. */
bool exchange_round_take(struct exchange *exchange, const struct link *link, msec received_at, const struct exchange_item *item);
/* Sends what is to go, until the link holds as much as it may. */
void exchange_round_pump(struct exchange *exchange, struct exchange_session *session, struct outbox *out);
/* Answers a postponed question; is_equal: our own round has just made both catalogs equal. */
void exchange_round_resume(struct exchange *exchange, struct exchange_session *session, bool is_equal, struct outbox *out);
void exchange_round_give_nothing(struct exchange_session *session);   /* drops what was to be given */
void exchange_round_check(const struct exchange_session *session);

#endif
