/*
 * genesis.h - how a group begins, once: members without a history agree on one.
 *
 *      wait until the candidates have settled; the eligible one that ranks first proposes
 *
 *      proposer                          every participant
 *         |-- BIRTH lineage, voters -------->|   bound: it begins and joins nothing else, and writes that down
 *         |<------------------------ READY --|
 *         |   (all of them)                  |
 *         |   the history begins here, and is written down
 *         |-- SEALED ----------------------->|   it begins there
 *         or ABANDONED, after a refusal or a timeout: a new lineage next time
 *
 * A lineage is sealed only when all participants are bound. So with `expect` N, two lineages would need 2 N members. A
 * bound member that hears nothing more asks the proposer and all other participants. Whoever answers UNSEALED refuses
 * the seal from then on. The member is free when the proposer says so. If the proposer lives on as another
 * incarnation, the member is free when nobody is left who could have the seal: then the lineage is dead.
 *
 * A participant is bound on its disk before it says READY, and is bound again after a restart. Otherwise a crash would
 * let it take part in a second lineage, and fewer than 2 N members could have two. What it wrote is erased when it is
 * free again, or by the request that writes down the beginning. The proposer writes no promise: until its first entry
 * is durable nobody else can have begun, and it says so to everybody who asks.
 *
 * The proposer is one of the first voters, and nobody hears of the lineage before its first entry is durable there.
 * Otherwise a crash could leave members of a lineage whose first entry nobody has.
 */
#ifndef GROUPS_GENESIS_H
#define GROUPS_GENESIS_H

#include "core/base/queue.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "core/base/time.h"
#include "consensus/member/group_wire.h"

#define GENESIS_PARTICIPANTS_MAX 255
/* An `expect` that prevents a bootstrap. Members of every version wait for the largest one of the eligible candidates. */
#define GENESIS_EXPECT_VETO UINT8_MAX
#define GENESIS_REFUSED_MAX 16

struct candidate {
	struct member member;
	enum preference preference;
	bool durable;
	bool join_only;                  /* takes no part in a beginning */
	uint8_t expect;
};

struct genesis_options {
	struct id group;
	struct candidate self;
	uint8_t voters_cap;
	uint8_t copies_min;
	msec delay;                      /* the candidates have settled when nothing changed for so long */
	bool is_exact;                   /* no more than `expect` members are eligible, so they need not settle */
	msec wall_ahead;                 /* as in group.h */
	uint64_t seed;
};

struct genesis_participant {
	struct member member;
	bool is_ready;
	bool is_unsealed;                /* it refuses the seal, or is dead */
};

struct genesis {
	struct genesis_options options;
	struct rng rng;
	msec started_at;
	msec changed_at;
	msec not_before;                 /* after a failure */
	size_t missing;                  /* peers that should be there and are not bonded */
	bool is_protected;               /* the group requires tickets: see group_admission.h */
	struct id_table unadmitted;      /* its keys: peers that list the group, and whose tickets we refuse */
	unsigned level;                  /* the feature level of a history that we propose */
	bool is_unrequested;             /* a history that we propose gets lineage_id_unrequested */
	bool is_barred;                  /* we propose nothing */
	struct id_table candidates;      /* bonded, without a lineage: struct candidate * */
	enum { GENESIS_WAITING, GENESIS_PROPOSING, GENESIS_BOUND, GENESIS_OVER } state;
	struct birth {
		struct id lineage;
		struct configuration first;
		struct genesis_participant participant[GENESIS_PARTICIPANTS_MAX];
		size_t count;
	} birth;                         /* PROPOSING, BOUND */
	struct id proposer;              /* BOUND */
	bool is_written;                 /* BOUND: on our disk, so READY may be said */
	bool promised;                   /* BOUND: we promised to refuse the seal */
	bool seals;                      /* OVER: the lineage began here, and the others are to hear of it */
	msec act_at;                     /* PROPOSING: when to give up; BOUND: when to ask */
	msec repeat_at;                  /* PROPOSING: when to send BIRTH again to participants that are not ready */
	uint64_t nonce;                  /* PROPOSING: of the proposal */
	struct id refused[GENESIS_REFUSED_MAX];   /* lineages that we never join */
	size_t refused_next;
	struct queue outputs;            /* struct genesis_output */
};

void genesis_init(struct genesis *genesis, const struct genesis_options *options, msec now);
void genesis_fini(struct genesis *genesis);

/* A peer is bonded, or has changed. lineage: the peer's; zero: it has none. */
void genesis_peer(struct genesis *genesis, msec now, const struct candidate *peer, const struct id *lineage);
void genesis_peer_gone(struct genesis *genesis, msec now, const struct id *peer);
void genesis_missing(struct genesis *genesis, msec now, size_t missing);
/* When the bar is lifted, the wait for other members starts again. */
void genesis_set_barred(struct genesis *genesis, msec now, bool is_barred);
/* The number of peers that prevent a bootstrap, or 0. Peers that may only be slow to connect do not count at first. */
size_t genesis_obstacles(const struct genesis *genesis, msec now);
bool genesis_is_vetoed(const struct genesis *genesis);   /* by another member, even one that is not eligible */
void genesis_receive(struct genesis *genesis, msec now, const struct id *peer, const struct group_message *message);
/* An operator says that this participant will never speak again. */
void genesis_declare_dead(struct genesis *genesis, msec now, const struct id *peer);
void genesis_tick(struct genesis *genesis, msec now);
msec genesis_deadline(const struct genesis *genesis);

/* The content of the latest GENESIS_PROMISE is on disk. */
void genesis_promised(struct genesis *genesis, msec now);
/*
 * Binds the member again. promise: what an earlier process of this incarnation had written last. Call this right after
 * genesis_init. ERROR_MALFORMED.
 */
MUST_CHECK enum error genesis_restore(struct genesis *genesis, msec now, struct bytes promise);
/* The first entry of the lineage that began here is on disk. */
void genesis_durable(struct genesis *genesis);
/* Whether the member may join this lineage now. */
bool genesis_is_free(const struct genesis *genesis, const struct id *lineage);
/* The member has joined a lineage, or begun one. */
void genesis_over(struct genesis *genesis);

struct genesis_output {
	enum { GENESIS_SEND, GENESIS_BEGIN, GENESIS_PROMISE } kind;
	struct id to;                    /* SEND */
	struct blob *payload;            /* taken by the caller. SEND; PROMISE: to be written down, NULL: to be erased */
	struct id lineage;               /* BEGIN */
	struct configuration first;      /* BEGIN; we may be no voter of it */
};
bool genesis_next(struct genesis *genesis, struct genesis_output *out);

#endif
