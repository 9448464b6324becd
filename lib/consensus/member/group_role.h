/*
 * group_role.h - the role of this member in its group, for owners that change their preference while they run.
 */
#ifndef GROUPS_GROUP_ROLE_H
#define GROUPS_GROUP_ROLE_H

#include "consensus/lineage/heir.h"
#include "consensus/member/group.h"
#include "consensus/raft/raft_tuning.h"
#include "consensus/raft/raft_zones.h"

struct group_role {
	struct id lineage;           /* zero: none yet */
	uint64_t position;           /* users' commands applied here */
	enum preference preference;
	bool has_entries;
	bool is_voter;               /* in the last configuration of the log */
	bool is_online;
	bool is_storing;             /* it has applied entries that its own disk does not have yet */
	bool is_frozen;              /* the history applies no command, because it may give way (lineage.h) */
	bool is_final;               /* see group_role_finalize */
};

struct group_role group_role(const struct group *group);   /* O(1), unlike group_status */

/* Changes the preference and announces it to the other members. The leader adjusts the voters. */
void group_role_prefer(struct group *group, msec now, enum preference preference);

/*
 * Transfers the leadership of an idle, healthy store to its first voter (raft_transfer_preferred), and returns whether it did.
 * A plain group, the lock group and a store with timers keep their leader.
 */
bool group_role_rebalance(struct group *group, msec now);
/* Adds a condition to that: is_busy must return false. The owner is borrowed for as long as the group takes input. */
void group_role_set_busy_check(struct group *group, bool (*is_busy)(const void *owner), const void *owner);

/* Whether this member leads, and has applied every entry that an earlier leader has committed. */
bool group_role_is_current_leader(const struct group *group);
/*
 * For such a leader of a placed store: makes every replica refuse all further commands, unless one is applied first.
 * No fact follows; call it again while group_role shows no effect.
 */
void group_role_finalize(struct group *group, msec now);
/* The configuration at the end of the log, and this member. Borrowed; NULL: it has no entries. */
const struct configuration *group_role_voters(const struct group *group, struct member *self);
uint64_t group_role_generation(const struct group *group); /* of its terms, or of its adoption; 0: it is served */
void group_role_set_adoption(struct group *group, uint64_t generation);

void group_role_set_expect(struct group *group, uint8_t expect); /* of a group that has a history, for its health */

bool group_role_is_connected(const struct group *group, const struct id *peer);

/* While it vetoes, this member joins a history, but neither it nor a member that is connected to it bootstraps one. */
void group_role_veto_bootstrap(struct group *group, msec now, bool vetoes);
bool group_role_is_vetoed(const struct group *group);   /* by another member */

enum bootstrap_mode {
	BOOTSTRAP_REQUESTED,   /* the default */
	BOOTSTRAP_UNREQUESTED, /* a history that this member proposes gets lineage_id_unrequested */
	BOOTSTRAP_NEVER        /* as with group_options.join_only */
};

/* Overrides group_options.join_only. */
void group_role_set_bootstrap(struct group *group, msec now, enum bootstrap_mode mode);

/*
 * For a group that certainly has no other history: the bootstrap does not wait for further candidates, and the first election
 * follows it at once. Returns whether that is a change.
 */
bool group_role_skip_settling(struct group *group, msec now);

/* Begins the wait of group_role_awaits_replay again, for an owner that took long to load the stored state. */
void group_role_start(struct group *group, msec now);
/*
 * Returns whether the state may still lack committed entries of the log that was stored at the start. Local queries wait
 * meanwhile. Only a leader can tell whether the last entries are committed, so without one that wait ends after an
 * election timeout.
 */
bool group_role_awaits_replay(const struct group *group);

/* Whether a rollout may stop the next member, as far as this member is concerned. */
enum readiness {
	READINESS_READY,
	READINESS_ALONE, /* it has no history, or it is a voter that has not had a leader since its start */
	READINESS_JOINING, /* it is a new standby that has no report from a leader */
	READINESS_COPYING, /* it is fetching a snapshot or the records of a stream */
	READINESS_AWAITS_VOTE, /* it is due to become a voter, and that change is not committed */
	READINESS_BEHIND /* none of the above, but it has CONDITION_LAGGING, so the group does not count it */
};

enum readiness group_role_readiness(const struct group *group); /* in group_health.c */
const char *readiness_text(enum readiness readiness); /* follows the name of the member; NULL for READINESS_READY */

/* Sets the factor by which this member multiplies its election timeout while it is reluctant: see raft/raft_tuning.h. */
void group_role_set_reluctance(struct group *group, unsigned factor);
void group_role_set_zones(struct group *group, struct raft_zones zones);
void group_role_limit_reluctant(struct group *group); /* to RELUCTANT_VOTERS_ONE of raft/raft_tuning.h */
void group_role_set_floor(struct group *group, size_t voters); /* raft_autopilot_set_floor, until it discards its log */

/*
 * Makes the next `count` calls of group_propose, whose encoded commands total `size` bytes, share one log entry. The calls
 * must follow at once. Returns false if there is no room for all of them. The limits are those of one entry in handle.h.
 */
MUST_CHECK bool group_role_begin_unit(struct group *group, size_t count, size_t size);

/* For an observer: sets whether group_propose refuses commands (group_options.observers_read). */
void group_role_refuse_commands(struct group *group, bool refuses);
/* Answers all commands that have not been sent to a leader of the present history with ERROR_NOT_ALLOWED. */
void group_role_refuse_unsent(struct group *group);
/* Replaces a command of group_propose by zeros. A copy that was sent before may still be applied. The ticket is answered. */
void group_role_withdraw(struct group *group, uint64_t ticket);

/*
 * Returns whether this member has waited so long for its disk, for a snapshot or for its leader that its clients must
 * use another one. That is much earlier than a fault is reported (health.h). It holds only while another member leads.
 */
bool group_role_is_blocked(const struct group *group);

/*
 * Returns whether this member bootstrapped its history: it is one of the first voters, and no other first voter that is
 * connected has PREFER_NORMAL. If the first entry has been compacted, returns whether it is a voter.
 */
bool group_role_is_founder(const struct group *group);

/* Whether the voters are about to shrink, so that a fresh group_set_disk must precede group_persisted. */
bool group_role_needs_disk_state(const struct group *group);

/* Like group_status, but leaves state_hash zero, so the cost does not grow with the changes since the last call. */
void group_status_unhashed(const struct group *group, struct group_status *out);

/* For an owner that can tell from outside the group whether this member's log is an old copy. */
struct group_copy {
	uint64_t last; /* the index of the last entry */
	size_t histories; /* ours, and those that conflict with it */
	bool is_sole_voter;
	bool is_just_recovered; /* it has had no leader since `recover` */
	bool is_applied; /* the state has every user's command of the log */
};

struct group_copy group_role_copy(const struct group *group);
/* See raft_election_set_sole_voter. The setting lasts until this member discards its log. */
bool group_role_set_sole_voter(struct group *group, msec now, enum raft_sole_voter setting);

/* These two are in group_conflict.c; see lineage/heir.h. */
bool group_role_set_heir(struct group *group, msec now, const struct heir *heir); /* returns whether it has changed */
bool group_role_has_heir(const struct group *group); /* our history redirects its clients for that reason */

/*
 * Gives the owner of another member the fact GROUP_MESSAGE. That needs no quorum and no common history, and the message may be
 * lost. bytes: at most GROUP_COMMAND_MAX, borrowed. Returns false unless the peer is connected.
 */
bool group_role_tell_owner(struct group *group, const struct id *peer, struct bytes bytes);

#endif
