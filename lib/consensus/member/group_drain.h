/*
 * group_drain.h - decides when a member may leave its group at an operator's request, without endangering the data.
 *
 * Unlike group_leave, a drain has no timeout and can be cancelled. The member becomes an observer, so that the leader moves
 * its vote elsewhere, and it keeps replicating until that change is committed. An observer cannot be elected, so the member
 * returns to its own preference whenever the group has no leader or needs it again.
 *
 * A member that has just stopped counts as up for several seconds. A drain therefore probes the others. It gives up the vote
 * only when all have answered since the drain began, and it is done only when the new voters have answered since the change.
 */
#ifndef GROUPS_GROUP_DRAIN_H
#define GROUPS_GROUP_DRAIN_H

#include "consensus/member/group.h"

struct drain_terms {
	bool is_forced; /* the group may be left with one voter */
	bool is_reader; /* the member is configured as an observer */
	bool is_empty;  /* the state has no content */
	uint8_t voters; /* that must remain, unless it is forced; 0: three */
};

enum drain_state {
	DRAIN_DONE,        /* the member has no vote, and another has the data: call group_leave */
	DRAIN_MOVING,      /* the change of voters is not committed yet */
	DRAIN_DISK_FULL,   /* like DRAIN_MOVING, but the member cannot store the change, so it cannot see it committed */
	DRAIN_CATCHING_UP, /* too few other replicas have the whole state yet */
	DRAIN_VERIFYING,   /* a member has not yet read its whole annex, which may have undetected damage */
	DRAIN_UNANSWERED,  /* a member that counts as up has not answered a recent probe */
	DRAIN_WEAK_VOTERS, /* the voters are fewer than three, or one of the new voters is not up */
	DRAIN_NO_LEADER,
	DRAIN_CONFLICT,
	DRAIN_ONE_VOTER,
	DRAIN_ONLY_COPY
};

/* Probes the other members. Call it several times per second during a drain. began_at: of the drain, greater than 0. */
void group_drain_probe(struct group *group, msec now, msec began_at);
enum drain_state group_drain_state(const struct group *group, msec now, const struct drain_terms *terms);
/* Returns the preference that the member must have in this state. own: the one that it has without a drain. */
enum preference group_drain_preference(enum drain_state state, enum preference own);
/* Describes the state, to follow the name of the group in a message. */
const char *group_drain_text(enum drain_state state);

#endif
