/*
 * exchange.h - the machine behind /mosaik/catalog-sync: two catalogs are made equal, sending only what is missing.
 *
 *     A -> B  [1, cut, digest, count]         my catalog has this digest (catalog_digest), and this many entries
 *     B -> A  [2]                             so has mine: done
 *         or  [8, bits, sums]                 mine differs; these are its sums, one for each value of the ids' first bits
 *     A -> B  [9, bits, bucket set]           we differ in these buckets; none: done
 *     B -> A  [3, [[id, start, update, goodbye?]...], more?]   what I know, in id order, in frames of bounded size
 *     A -> B  [4, [id...]]                    send me these
 *     A -> B  [5, [[signed bytes, age ms]...], more?]   and you lack these
 *     B -> A  [5, ...]                        the wanted ones; then the next [3], if there was more
 *     G -> B  [6]                             a guest asks for everything
 *         or  [10, query]                     or for excerpts (excerpt.h)
 *     B -> G  [7, [[signed bytes, age ms, rtt us]...], more?]
 *     G -> B  [1], [4], [5, [], false]        later, on a link that was kept: only what changed; a guest gives nothing
 *
 * A guest takes no part in suspicions, so it is told of nobody who is suspected: its catalog is what the member lists.
 *
 * [8] is left out between small catalogs, and if A knows next to nothing; [3] is then about everything. A sum takes 8 bytes, a
 * bucket of a set one bit, the lowest bit first.
 *
 * A [4] and the [5]s of both sides belong to one [3]; the [5]s with more? false may be empty. Ids ascend. Age is how
 * long ago the sender heard of this version: without it, the entry of an owner that is gone would live on by being told in
 * circles. A bad entry inside a frame is skipped and counted; it never spoils the others.
 *
 * The side that opens a link asks on it. The link stays open for later rounds with the same neighbour. When two nodes ask each
 * other at once, the smaller id's question is worked through first, and its result answers the other one.
 */
#ifndef DISCOVERY_EXCHANGE_H
#define DISCOVERY_EXCHANGE_H

#include "core/base/machine.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "mesh/discovery/catalog.h"

#define EXCHANGE_INTERVAL_MIN 1000     /* msec between rounds, drawn anew each time */
#define EXCHANGE_INTERVAL_MAX 2000
#define EXCHANGE_CALM_SLOWER 60        /* times longer between rounds, see exchange_set_pace */
#define EXCHANGE_OVERLOAD_SLOWER 12
#define EXCHANGE_AGAIN 300             /* msec until the next round after one that found differences: there may be more */
#define EXCHANGE_AGAIN_JITTER 50       /* per cent */
#define EXCHANGE_FIRST 20              /* msec until the first round with a new neighbour, if ours is the smaller id */
#define EXCHANGE_SECOND 60             /* the same for the larger id, which then finds a connection: they need only one */
#define EXCHANGE_HURRY 50              /* msec until the rounds after exchange_hurry; more of that news may be on its way */
#define EXCHANGE_STALL 5000            /* msec without progress until a round is given up and its link closed */
#define EXCHANGE_VERIFY_BATCH 24       /* signatures that a member verifies in one tick: about 5 ms */
#define EXCHANGE_BACKLOG_MAX MIB       /* bytes that may wait for that; above it, the oldest are verified at once */
#define EXCHANGE_ACCEPTED_MAX 256      /* links that others may have open to us, in all */
#define EXCHANGE_ACCEPTED_PEER_MAX 4   /* and of one peer */

struct exchange_options {
	struct catalog *catalog;           /* borrowed */
	const struct log *log;
	uint64_t seed;
	bool guest;
};

struct exchange;

struct exchange *exchange_new(const struct exchange_options *options, msec now);
void exchange_free(struct exchange *exchange);
extern const struct machine_ops exchange_ops;

/*
 * Neighbours come and go (facts of announce). One of them is drawn for a round every 1-2 s. The first round with a new one is
 * due soon, but not at once: a node that comes to say one thing and leaves has no use for the whole catalog, and would
 * verify every entry of it.
 */
void exchange_neighbour_up(struct exchange *exchange, msec now, const struct id *peer);
void exchange_neighbour_down(struct exchange *exchange, const struct id *peer, struct outbox *out);

/*
 * News came that only anti-entropy carries on: after a split, or about a peer with a skewed clock. Makes a round with every
 * neighbour due as soon as the rest of that news has come; otherwise it would spread at the pace of a random walk.
 */
void exchange_hurry(struct exchange *exchange, msec now);
void exchange_start_early(struct exchange *exchange);   /* the first round begins as soon as there is a neighbour */

enum exchange_pace {
	EXCHANGE_PACE_NORMAL,
	EXCHANGE_PACE_OVERLOADED,          /* announce_is_overloaded: all pauses are EXCHANGE_OVERLOAD_SLOWER times longer */
	EXCHANGE_PACE_CALM                 /* announce_is_calm: periodic rounds are EXCHANGE_CALM_SLOWER times rarer */
};
void exchange_set_pace(struct exchange *exchange, msec now, enum exchange_pace pace);

/* Begins one round with a peer, now, on a link of its own. A guest asks for the whole list. dial: as in outbox_connect. */
link_id exchange_with(struct exchange *exchange, msec now, const struct dial *dial, struct outbox *out);

/*
 * For guests that go on watching. exchange_keep: of the links that are asked from now on, the first whose round ends is kept. exchange_again: asks on
 * it again, and makes our catalog equal to the peer's: what the peer does not list is forgotten. false: no link was kept, or
 * its round is still under way.
 */
void exchange_keep(struct exchange *exchange);
bool exchange_again(struct exchange *exchange, msec now, struct outbox *out);
link_id exchange_kept(const struct exchange *exchange);   /* the link that exchange_again uses; 0: none */

/* For guests that keep no link: later rounds ask for excerpts, if the peer supports that. query: copied; empty: whole entries. */
void exchange_set_query(struct exchange *exchange, struct bytes query);
struct bytes exchange_query(const struct exchange *exchange);   /* borrowed */

/* For guests that must know which member lists whom. It is called for each peer of a full list that the catalog has. */
struct exchange_watcher {
	void (*on_listed)(void *self, const struct id *member, const struct id *peer);   /* NULL: no watcher */
	void *self;
};
void exchange_watch(struct exchange *exchange, struct exchange_watcher watcher);

/*
 * Pulled by the owner after each call. EXCHANGE_ASKED: a peer began a round. EXCHANGE_DONE: a round that we began is over, also
 * one with a neighbour.
 */
struct exchange_fact {
	enum { EXCHANGE_NEWS, EXCHANGE_ASKED, EXCHANGE_DONE, EXCHANGE_FAILED } kind;
	struct entry *news;                /* EXCHANGE_NEWS: an entry the catalog just took; the reader drops it */
	link_id link;
	struct id peer;
	enum error reason;                 /* EXCHANGE_FAILED: the link of exchange_with ended before its round did */
};
bool exchange_next_fact(struct exchange *exchange, struct exchange_fact *fact);

/* Counted since the start. */
struct exchange_counters {
	uint64_t messages_sent;
	uint64_t bytes_sent, bytes_received;
	uint64_t rounds;                   /* begun by us */
	uint64_t syncs;                    /* those of them in which the digests differed */
	uint64_t completed;                /* those of them that have run to their end */
};
struct exchange_counters exchange_count(const struct exchange *exchange);

#endif
