/*
 * announce.h - the machine behind /mosaik/announce: neighbours, the news that goes over them, and the doubts about them.
 *
 * NEIGHBOURS are HyParView's active view (announce_views.c, membership.h). A node dials until it has ANNOUNCE_NEIGHBOURS and
 * holds at most ANNOUNCE_NEIGHBOURS_MAX. Where the paper sends a message, the state of a link says the same if it can: an
 * accepted NEIGHBOR is a link that stays, a refused one ends with ERROR_NO_CAPACITY, a DISCONNECT is an end with
 * ERROR_CANCELLED. A refusal costs a handshake here, so the view has three places of slack for peers that ask without urgency.
 * Bootstrap peers are dialled until they answer, and again, for ever, while they are neither neighbours nor listed.
 * Peers that were lost without a goodbye are remembered for a day, and dialled now and then. This is how two halves of a
 * network find each other after a split (announce_strangers.c).
 *
 * NEWS (an entry or a goodbye that the catalog did not have) goes over Plumtree's tree (announce_gossip.c, broadcast.h).
 *
 * DOUBTS: when a link has been silent for about 1.3 s, the side that did not speak last pings the other. If a neighbour does
 * not answer, or its link broke, we try to reach it directly and through up to three other neighbours. If that fails, everybody
 * is told of the suspicion. The suspect may refute it; otherwise it counts as departed 1 s later (announce_doubts.c,
 * suspicion.h). Suspicions are flooded over all links, not over the tree: they are tiny and rare, and the tree is broken just
 * when they are needed. A new neighbour is told of every peer that we hold for dead. After a split, the living of the other
 * half hear of it, refute, and are back everywhere.
 *
 * Our own entry is signed anew when the card has changed (changes within 20 ms make one version), and from time to time, so
 * that other catalogs do not purge it after 300 s: every 15 s +- 50 % in a small network; in a larger one the period grows with
 * its size, up to 135 s. There, nodes refresh in waves by the wall clock, so that their refreshes share packets, and send them
 * in a compact form (refresh.h). A large network in which nothing changes also pings less (announce_calm.c).
 * An announcement whose clock is more than 10 s off ours is named in the log and not passed on. Anti-entropy still
 * carries it, so that clock skew never empties a catalog.
 */
#ifndef DISCOVERY_ANNOUNCE_H
#define DISCOVERY_ANNOUNCE_H

#include "core/base/machine.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "mesh/discovery/catalog.h"

#define ANNOUNCE_NEIGHBOURS 5          /* the active view: we dial until it has this many */
#define ANNOUNCE_NEIGHBOURS_MAX 8      /* with slack; full: ERROR_NO_CAPACITY, or the oldest makes room for an urgent one */
#define ANNOUNCE_INTERVAL 15000        /* msec, in a network of up to ANNOUNCE_SMALL peers */
#define ANNOUNCE_INTERVAL_MAX 135000   /* with jitter, two fit into CATALOG_PURGE_AFTER, so one may be lost */
#define ANNOUNCE_SMALL 12
#define ANNOUNCE_SHUFFLE_INTERVAL 60000
#define ANNOUNCE_QUIET 1300            /* msec of silence until the side that did not speak last pings */
#define ANNOUNCE_QUIET_JITTER 2        /* +- per cent */
#define ANNOUNCE_QUIET_SPOKE 60        /* msec later, the side that spoke last pings: beyond the jitter of the other */
#define ANNOUNCE_QUIET_RELAXED 18000   /* ANNOUNCE_QUIET of a relaxed link; below QUIC's keep-alive interval, which it replaces */
#define ANNOUNCE_CALM_AFTER 25000      /* msec without a disturbance; longer than the time between two waves of refreshes */
#define ANNOUNCE_ANSWER 300            /* msec from a ping until silence becomes a doubt */
#define ANNOUNCE_ANSWER_JOINING 8000   /* the same until the first catalog arrives */
#define ANNOUNCE_JITTER_PERCENT 50
#define ANNOUNCE_JITTER_MAX 15000      /* msec */
#define ANNOUNCE_COALESCE 20
#define ANNOUNCE_DRIFT_MAX 10000       /* msec between a peer's wall clock and ours */
#define ANNOUNCE_RETRY_MIN 250         /* back-off: x 1.5 up to the cap, +- 50 % */
#define ANNOUNCE_RETRY_MAX 15000
#define ANNOUNCE_ALONE_MAX 2000        /* the cap for a silent bootstrap peer while we have no neighbour: with the jitter, 3 s */
#define ANNOUNCE_STEADY 5000           /* a link that was up for this long was a success: back-off starts over */
#define ANNOUNCE_BAD_MAX 16            /* bad entries on one link before it is closed; until then they are skipped */

struct announce_options {
	struct catalog *catalog;           /* borrowed, shared with exchange */
	const struct keypair *identity;    /* borrowed */
	const struct crypto *crypto;
	const struct log *log;
	uint64_t seed;                     /* for the random numbers of the machine */
	bool guest;                        /* no card of our own, no neighbours: dials nobody */
};

struct announce;

struct announce *announce_new(const struct announce_options *options, msec now, msec wall);
void announce_free(struct announce *announce);
extern const struct machine_ops announce_ops;

/* Sets the wall clock, in msec since 1970. The driver does this once a turn. */
void announce_set_wall(struct announce *announce, msec now, msec wall);

/* Until a node has received a catalog, it cannot tell whether its contact is silent because a crowd is joining. */
void announce_set_joining(struct announce *announce, bool is_joining);

/* Our card, to be changed; call announce_changed afterwards. The machine itself sets network, peer and version. */
struct card *announce_card(struct announce *announce);
void announce_changed(struct announce *announce, msec now);   /* in a large entry, a change of names alone waits up to 0.5 s */
/* Signs a pending change at once, without the coalescing window: a node that starts needs its entry before its first dial. */
struct entry *announce_entry(struct announce *announce, msec now);   /* newest own entry, borrowed; NULL for a guest */

/*
 * Adds a bootstrap peer. It is dialled for ever, with back-off, while it is neither a neighbour nor, if we have other
 * neighbours, listed. dial->peer zero: whoever answers. dial is copied. Returns its number: the first one is 0.
 */
size_t announce_add_bootstrap(struct announce *announce, msec now, const struct dial *dial);
/* Is this bootstrap peer neither a neighbour nor listed? Then it may have another address by now. */
bool announce_misses_bootstrap(const struct announce *announce, size_t number);
/* It has other addresses. If it is missed, it is dialled there at once. */
void announce_move_bootstrap(struct announce *announce, msec now, size_t number, const struct dial *dial, struct outbox *out);
/*
 * Reports a lookup of a bootstrap peer that was given as a host name without a peer id. Dials up to 16 random addresses at which
 * no current member has answered. The addresses are copied; there must be at least one, and no duplicates.
 */
struct announce_addresses {
	const struct address *address;
	size_t count;
};
void announce_resolved(struct announce *announce, msec now, size_t number, struct announce_addresses list, struct outbox *out);

/* Dials a peer once, without a retry, because it is probably there: one on the same host, for example. */
void announce_add_hint(struct announce *announce, msec now, const struct dial *dial, struct outbox *out);

/*
 * Passes on news that the catalog took from anti-entropy with `from`. The other neighbours get its name, and ask for it if the
 * tree does not bring it; if a lot of news comes at once, they get it whole. Returns false if the news is too old to be
 * announced: anti-entropy has to carry it on then (exchange_hurry). from: NULL for the news of a hello, which all get whole.
 */
bool announce_spread_from(struct announce *announce, const struct id *from, struct entry *news, struct outbox *out);

/* The catalog stopped listing a peer without its goodbye. `dial` says where it may still be; copied. */
void announce_lost(struct announce *announce, msec now, const struct dial *dial);

/* The peer said something on a link of another machine, which is a sign of life. Ignored if it is no neighbour. */
void announce_heard(struct announce *announce, msec now, const struct id *peer, struct outbox *out);

/* Other catalogs hold a version of our entry that somebody else signed with our key. If it is newer, we sign a newer one. */
void announce_outdo(struct announce *announce, msec now, const struct version *rival);

/* Floods our signed goodbye. Our entry is not announced any more. */
void announce_depart(struct announce *announce, msec now, struct outbox *out);

/* Facts, pulled by the owner. */
struct announce_fact {
	enum { ANNOUNCE_NEIGHBOUR_UP, ANNOUNCE_NEIGHBOUR_DOWN, ANNOUNCE_ENTRY_SIGNED } kind;
	struct id peer;                    /* of the neighbour */
	enum error reason;                 /* NEIGHBOUR_DOWN, which is also reported when a bootstrap dial failed */
	bool bootstrap;                    /* it was such a dial: there was no neighbour; peer is whom we dialled, or zero */
	struct address address;            /* bootstrap: the first address that was dialled */
};
bool announce_next_fact(struct announce *announce, struct announce_fact *fact);

/* Counted since the start. */
struct announce_counters {
	uint64_t messages_sent;
	uint64_t bytes_sent, bytes_received;
	uint64_t gossip_received;          /* entries and goodbyes, whole */
	uint64_t duplicates;               /* those of them that were known already */
	uint64_t grafts, prunes;           /* sent */
	uint64_t doubts;                   /* begun */
	uint64_t suspicions;               /* begun by us or heard of */
	uint64_t refutations;              /* ours */
	uint64_t deaths;                   /* of peers that did not refute */
};
struct announce_counters announce_count(const struct announce *announce);

size_t announce_neighbours(const struct announce *announce);
/* Whether the network is large, and nothing but refreshes has happened for ANNOUNCE_CALM_AFTER. */
bool announce_is_calm(const struct announce *announce);
bool announce_is_overloaded(const struct announce *announce);   /* see local_health_is_overloaded */

/* Returns whether the node has bootstrap peers other than itself, and misses all of them. */
bool announce_is_cut_off(const struct announce *announce);
/*
 * Returns addresses of bootstrap peers at which no live node, including this one, has answered or is listed. A name needs all
 * its addresses of one IP family. The result is empty if every peer is accounted for.
 */
struct dial announce_silent_addresses(const struct announce *announce);

#endif
