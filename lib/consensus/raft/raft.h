/*
 * raft.h - consensus on one log among members that come and go.
 *
 * Raft as in the dissertation (Ongaro 2014): leader election (3.4) with PreVote (9.6) and stickiness (4.2.3),
 * CheckQuorum (6.2), replication (3.5) with pipelining (10.2.1), joint consensus (4.3), leadership transfer (3.10),
 * ReadIndex (6.4), log compaction (5). Beyond that, members are lives of peers (member.h), every entry carries a hash
 * of the whole history before it, and the leader chooses the voters by itself (raft_autopilot.c).
 *
 *      raft_receive, raft_peer_up ...        (in)
 *               |
 *             raft  --- raft_next: SEND, PERSIST, COMMITTED, ... --->  its owner, group.c
 *
 * These rules hold whatever the owner does. A message of term T leaves only when a hard state of term >= T is durable,
 * and a granted vote only when the vote is. A match is never more than what is durable here, and a leader's own copy
 * counts only when it is durable. raft holds back SENDs that wait for a PERSIST: what raft_next gives may leave at once.
 */
#ifndef RAFT_RAFT_H
#define RAFT_RAFT_H

#include "core/base/log.h"
#include "core/base/time.h"
#include "consensus/raft/arbiter.h"
#include "consensus/raft/persist.h"

#define RAFT_ENTRY_MAX (2u << 20)    /* payload of one entry, bytes */
#define RAFT_KIND_MAX 63             /* a message is a CBOR array whose first item is its kind, 1 to this */

struct raft_timing {
	msec heartbeat;              /* 500 */
	msec election_timeout;       /* 2000: the least silence before a campaign; also the span of CheckQuorum */
	msec election_jitter;        /* 500 */
	msec grow_stabilise;         /* 1000: before the first growth to three voters */
	msec stabilise;              /* 10000: before any later change of voters that is not urgent */
	msec dead_after;             /* 15000: silence before a voter is replaced, or, if it was in memory, may go */
};

extern const struct raft_timing raft_timing_default;
extern const struct raft_timing raft_timing_lan;     /* heartbeat 50, election 500 + 250, stabilise and dead_after 2000 */

struct raft_options {
	struct member self;
	enum preference preference;
	bool durable;                /* told to the others: durable standbys are preferred */
	uint8_t voters_cap;          /* odd, <= VOTERS_MAX; 0: 5 */
	uint8_t voters_min;          /* the floor once the group has had so many; 0: 3 */
	uint8_t copies_min;          /* 2: a group of two members has two voters; 0: 1 */
	struct raft_timing timing;
	struct id rank_key;          /* ranks the voters as leaders; equal on all members */
	const struct arbiter *arbiter;   /* borrowed; only for members in memory; NULL: none */
	const struct log *log;       /* borrowed; NULL: silent */
	uint64_t seed;
};

struct raft;

/*
 * image: what the store held; its payloads are kept. Its incarnation is that of options->self. NULL: the store was
 * empty, and there is no lineage yet.
 */
struct raft *raft_new(const struct raft_options *options, const struct image *image, msec now);
void raft_free(struct raft *raft);

/* ---- the beginning ---- */

/*
 * Begins a lineage: GENESIS at index 1, term 1, is persisted. The first election is for term 2.
 * There must be no lineage yet.
 */
void raft_begin(struct raft *raft, msec now, const struct id *lineage, const struct configuration *first);
/* Joins an existing lineage as a learner, with an empty log and term 0. There must be no lineage yet. */
void raft_adopt(struct raft *raft, msec now, const struct id *lineage);

/* ---- the other members ---- */

struct raft_peer {
	struct member member;
	enum preference preference;
	bool durable;
	uint64_t arbiter;            /* place of the arbiter that it asks; 0: none */
};

/* The peer is reachable now, in the same lineage. A further call with another incarnation or preference replaces this one. */
void raft_peer_up(struct raft *raft, msec now, const struct raft_peer *peer);
/* closed: the connection ended or was refused. Otherwise the peer only fell silent. */
void raft_peer_down(struct raft *raft, msec now, const struct id *peer, bool closed);
/* This member will never speak again: its peer lives on as another member, which is to take its place. */
void raft_outlived(struct raft *raft, msec now, const struct member *member);
/* An operator says that this member will never speak again. Without it, the group may even become smaller. */
void raft_declare_dead(struct raft *raft, msec now, const struct member *member);

/*
 * Takes one message of a member, as that member's raft_next gave it with SEND. ERROR_MALFORMED: no honest member sends
 * these bytes; nothing was changed. Messages of another lineage, or to another incarnation of ours, are dropped with OK.
 */
MUST_CHECK enum error raft_receive(struct raft *raft, msec now, const struct member *from, struct bytes message);

/* ---- storage, time, application ---- */

/* Answers a PERSIST. status other than OK: the disk failed; raft halts (RAFT_HALTED) and says nothing more. */
void raft_persisted(struct raft *raft, msec now, uint64_t token, enum error status);
void raft_tick(struct raft *raft, msec now);
msec raft_deadline(const struct raft *raft);
/* The owner has applied all entries up to index. Compaction drops none after it. */
void raft_applied(struct raft *raft, uint64_t index);

/* ---- requests ---- */

struct proposal {
	enum entry_kind kind;
	uint32_t commands;           /* users' commands inside */
	struct blob *payload;        /* taken, also on error */
};

/*
 * Leader: appends an entry. *index is its place in the log; until it is committed, it may still be lost.
 * ERROR_NOT_LEADER: not the leader, or leadership is being handed over, or the NOOP of this term is not committed yet.
 * ERROR_BUSY: too much is uncommitted.
 */
MUST_CHECK enum error raft_propose(struct raft *raft, msec now, const struct proposal *proposal, uint64_t *index);

/* Leader: a peer handed over the entry at `index` and waits for it, so that peer is told of the commit at once. */
void raft_wants_commit(struct raft *raft, const struct id *peer, uint64_t index);

/*
 * Linearizable read (6.4). Answered by RAFT_READABLE with this ticket and the index that must be applied
 * before reading, or by RAFT_READ_FAILED. A follower asks the leader. Reads asked for at the same moment share
 * a round. The owner chooses the tickets.
 */
void raft_read(struct raft *raft, msec now, uint64_t ticket);

/* Leader: hands leadership over to `to`, or to the best voter if NULL. Other members do nothing. */
void raft_transfer(struct raft *raft, msec now, const struct id *to);
/* This member wants to leave: it asks the leader until RAFT_REMOVED comes. A leader hands over first. */
void raft_leave(struct raft *raft, msec now);
void raft_set_preference(struct raft *raft, msec now, enum preference preference);
/*
 * Says whether the owner's state is still being filled from a snapshot of the others. Such a member may have the whole
 * log and lead, but then it changes no voters (C8): otherwise the members that have the state might all stop being
 * voters, and it could hand over to nobody.
 */
void raft_set_hollow(struct raft *raft, bool is_hollow);

/* ---- compaction and snapshots ---- */

/* Entries below `first` may go: the owner made a snapshot of at least first - 1 durable, or needs none. */
void raft_compact(struct raft *raft, const struct snapshot_meta *meta, uint64_t first);
/*
 * Installs a verified snapshot. The owner has asked before, in the same order of writes, to persist its chunks. true:
 * the owner replaces its state now. raft itself makes the PERSIST with the meta, because only raft knows whether
 * entries after the snapshot, which may have been acknowledged, stay. Configurations up to its index come from the
 * snapshot alone. false: the snapshot is not beyond our commit, and nothing was changed.
 */
bool raft_install(struct raft *raft, msec now, const struct snapshot_meta *meta);
/* True while the PERSIST of that snapshot is still to come. No later snapshot may be written before it. */
bool raft_is_installing(const struct raft *raft);

/* ---- outputs ---- */

enum raft_lane { LANE_CONTROL, LANE_APPEND, LANE_BULK, LANES };   /* control never queues behind the others */

enum raft_output_kind {
	RAFT_SEND,               /* to, lane, payload: taken by the caller */
	RAFT_PERSIST,            /* persist: taken; answered by raft_persisted, in order */
	RAFT_COMMITTED,          /* index: entries up to it are committed: raft_entry gives them */
	RAFT_READABLE,           /* ticket, index */
	RAFT_READ_FAILED,        /* ticket, reason: ERROR_NOT_LEADER (try again with a new ticket) */
	RAFT_LEADER,             /* member, term: the leader changed; none: nobody is known */
	RAFT_CONFIGURED,         /* index: a configuration was committed: raft_configuration */
	RAFT_NEEDS_SNAPSHOT,     /* our log ends before the leader's begins; index: the leader's first */
	RAFT_REMOVED,            /* we are no voter, by a committed configuration; after raft_leave: we are free to go */
	RAFT_REGRESSED,          /* others hold acknowledgements of ours that we do not remember: we need a new incarnation */
	RAFT_DIVERGED,           /* the leader contradicts our log; nothing more happens until raft_fork */
	RAFT_HALTED              /* reason: the disk failed */
};

struct raft_output {
	enum raft_output_kind kind;
	enum raft_lane lane;
	unsigned message;        /* SEND: its enum raft_message_kind */
	enum error reason;
	struct member to;        /* SEND; LEADER */
	struct blob *payload;
	struct persist *persist;
	uint64_t index;
	uint64_t term;
	uint64_t ticket;
};

bool raft_next(struct raft *raft, struct raft_output *out);   /* oldest first; false: none */

/* ---- inspection ---- */

enum raft_role { RAFT_LEARNER, RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_IS_LEADER };

enum raft_role raft_role(const struct raft *raft);
uint64_t raft_term(const struct raft *raft);
const struct id *raft_lineage(const struct raft *raft);       /* zero: none */
uint64_t raft_commit(const struct raft *raft);
uint64_t raft_first(const struct raft *raft);                 /* index of the oldest entry held */
uint64_t raft_last(const struct raft *raft);
uint64_t raft_durable(const struct raft *raft);               /* entries up to it are on disk here */
/* The last instant at which we led, or received a message from a leader. A learner keeps its leader even when that is silent. */
msec raft_led_at(const struct raft *raft, msec now);
bool raft_is_operational(const struct raft *raft);            /* true: a leader whose NOOP of this term is committed */
/* An entry that is held, borrowed until the next input. NULL: compacted away, or beyond the last. */
const struct log_entry *raft_entry(const struct raft *raft, uint64_t index);
/* The configuration in force at `index`; *written: the index of its entry. `index` must not be below the snapshot's. */
const struct configuration *raft_configuration(const struct raft *raft, uint64_t index, uint64_t *written);
bool raft_chain(const struct raft *raft, uint64_t index, struct chain *out);   /* false: no longer known */

struct raft_progress {
	struct member member;
	enum preference preference;
	bool voter;
	bool up;
	bool in_memory;              /* it was seen, and had no storage */
	uint64_t match;
};
/* The n-th other member by peer id, as the leader sees it. On other members, match is 0. false: there are fewer. */
bool raft_progress(const struct raft *raft, size_t n, struct raft_progress *out);
/* Leader: the index up to which another member has acknowledged our log in this term; 0 if it is unknown. */
uint64_t raft_match_of(const struct raft *raft, const struct member *member);

/*
 * The one of a pair of voters that goes on without the other, for good. NULL: this is no pair,
 * or no decision is known here.
 */
const struct member *raft_pair_survivor(const struct raft *raft, const struct voters *voters);

void raft_check(const struct raft *raft);                     /* asserts every local invariant */

#endif
