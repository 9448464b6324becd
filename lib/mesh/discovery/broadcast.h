/*
 * broadcast.h - Plumtree: who gets news whole, who gets only its name, and what to do about names whose news does not come
 * (Leitao, Pereira, Rodrigues: Epidemic Broadcast Trees, SRDS 2007).
 *
 *     news ---> every EAGER branch, whole        (push gossip over the tree; much news at once in bundles)
 *          \--> every LAZY branch, as an IHAVE   (lazy push; collected for 20 ms)
 *
 *     a second copy came:    PRUNE its sender; the branch is lazy on both sides                          (tree construction)
 *     an IHAVE without news: wait; then WANT it from a neighbour that named it, every fourth time GRAFT  (tree repair)
 *     a new neighbour:       its branch is eager                                                         (overlay change)
 *
 * Deviations. In the paper few nodes send; here every node does, over one shared tree, and many at once.
 *
 *     Two copies that travel round a circle in opposite directions cut it in two places, and the part between them is off the
 *     tree. So a node cuts one branch at a time, and answers a PRUNE that comes too soon after another cut with a GRAFT. Its
 *     own cuts are rarer than that, or all nodes would refuse each other's.
 *     A copy that comes over a lazy branch does not make it eager: it was on its way when the branch was cut.
 *     A name without news mostly means that the way over the tree is long for this source, not that it is broken. A GRAFT
 *     would close a circle, which the late copy would cut again somewhere. So a node mostly just asks for the news, and the
 *     answer (round 0) neither makes a branch nor cuts one. A branch that is broken is grafted a few messages later.
 *     In a large network, refreshes are so frequent that their cuts would break the tree as fast as grafts repair it. So only
 *     the refreshes of a few PILOTS are named and cut branches. They travel one at a time, and follow the paper: a missing
 *     one is always grafted.
 *     Under overload, packets cost more than bytes, and the tree is too deep for rare bundles. So lazy branches get the news
 *     too, as round 0, and no names have to be answered. The pilots repair the tree afterwards.
 *     The paper's optimization, which swaps branches for shorter ones by hop counts, is left out: each source would want
 *     another tree.
 *
 * tests/sim/README.md says what this is worth, measured with whole nodes.
 *
 * This is a pure sub-machine of announce. It holds ids, never payloads. The catalog is the message store: it is bounded by its
 * peers, and of each peer it holds the only message that is still worth having, the newest. So nothing that can be grafted is
 * ever evicted, a graft is answered with the newest message whatever it asked for, and large entries cost no second copy.
 */
#ifndef DISCOVERY_BROADCAST_H
#define DISCOVERY_BROADCAST_H

#include "core/base/queue.h"
#include "core/base/table.h"
#include "core/base/time.h"
#include "mesh/discovery/announce_wire.h"

#define BROADCAST_LAZY_DELAY 20      /* msec that an IHAVE may wait for company */
#define BROADCAST_REFRESH_DELAY 2000 /* the same for mere refreshes, which are then still asked for within CATALOG_SETTLE */
#define BROADCAST_REFRESH_COMPANY 2  /* this many names in a row go to the same lazy branch, in one message */
#define BROADCAST_NAME_INTERVAL 10000 /* msec between two names of refreshes, with is_stable */
#define BROADCAST_MISSING_FIRST 300  /* msec from the first IHAVE until we ask for the news: the tree is usually just slower */
#define BROADCAST_MISSING_NEXT 200   /* msec until we ask the next neighbour that named it */
#define BROADCAST_CUT_INTERVAL 400   /* msec between two cuts of ours, +- 50 % */
#define BROADCAST_CALM 150           /* msec after a cut in which we refuse another: about what a copy takes round a circle */
#define BROADCAST_GRAFT_EVERY 4      /* one of this many questions is a GRAFT */
#define BROADCAST_MISSING_MAX 256    /* names without news; further ones are left to anti-entropy */
#define BROADCAST_SOURCES_MAX 4      /* neighbours remembered for one name */
#define BROADCAST_RECENT_MAX 256     /* slots for ids whose sender we know; a copy of any other id prunes nobody */
#define BROADCAST_BUNDLE_DELAY 20    /* msec between two bundles on one branch; news that comes meanwhile waits for the next */

enum broadcast_kind { BROADCAST_GOSSIP, BROADCAST_IHAVE, BROADCAST_WANT, BROADCAST_GRAFT, BROADCAST_PRUNE };

struct broadcast_action {
	enum broadcast_kind kind;
	struct id to;
	struct message_id id;            /* WANT, GRAFT */
	bool wanted;                     /* WANT, GRAFT: the news itself is to be sent */
	struct announce_have *have;      /* GOSSIP, IHAVE: what to send or to name, with its round; the caller frees it */
	size_t have_count;
};

struct broadcast_recent {
	struct message_id id;
	struct id from;                  /* the neighbour that sent it; zero: none did */
	bool is_beside;                  /* it did not come over the tree, which may still bring it */
};

struct broadcast {
	struct id_table branches;        /* neighbour -> struct branch */
	struct broadcast_recent recent[BROADCAST_RECENT_MAX];   /* by the first bits of the peer's id */
	uint64_t spread;                 /* news so far */
	bool is_stable;                  /* set by the owner: an occasional name suffices to check the tree */
	msec flood_interval;             /* set by the owner under overload: replaces BROADCAST_BUNDLE_DELAY; 0: use the tree */
	msec name_at;                    /* with is_stable, no refresh is named before then */
	msec cut_at;                     /* we cut no branch before then */
	msec calm_until;                 /* until then we refuse PRUNEs */
	uint64_t asked;                  /* questions so far */
	struct id_table missing;         /* peer -> struct missing */
	msec missing_due;                /* not later than the due of any of them; meaningless while there are none */
	struct queue actions;            /* struct broadcast_action */
};

/* Zero-initialised is empty and valid. */
void broadcast_fini(struct broadcast *broadcast);

/* The branch of a new neighbour is eager. A neighbour that is gone is not asked for anything any more. */
void broadcast_peer_up(struct broadcast *broadcast, const struct id *peer);
void broadcast_peer_down(struct broadcast *broadcast, const struct id *peer);

/* The catalog has just taken this news. from: NULL for our own or a hello's. round: hops so far; 0: not over the tree. */
void broadcast_news(struct broadcast *broadcast, msec now, const struct announce_have *news, const struct id *from);
/*
 * The catalog has just taken this news from anti-entropy with `from`. Only its name is sent, to all other neighbours: mostly
 * the tree brings the news at the same moment, and copies along a good tree would be answered by PRUNEs that tear it.
 */
void broadcast_offer(struct broadcast *broadcast, msec now, const struct announce_have *news, const struct id *from);
/* A branch brought something that was no news. true: it had come by another way before. */
bool broadcast_duplicate(struct broadcast *broadcast, msec now, const struct message_id *id, unsigned round, const struct id *from);
/* A branch named something that would be news, as the catalog says. */
void broadcast_named(struct broadcast *broadcast, msec now, const struct announce_have *have, const struct id *from);
void broadcast_grafted(struct broadcast *broadcast, const struct id *by);
void broadcast_pruned(struct broadcast *broadcast, msec now, const struct id *by);

/* Called when the news of a call is complete: turns what may leave now into actions. */
void broadcast_flush(struct broadcast *broadcast, msec now);
void broadcast_tick(struct broadcast *broadcast, msec now);
msec broadcast_deadline(const struct broadcast *broadcast);
bool broadcast_next_action(struct broadcast *broadcast, struct broadcast_action *action);
bool broadcast_is_eager(const struct broadcast *broadcast, const struct id *peer);
void broadcast_check(const struct broadcast *broadcast);

#endif
