/*
 * group_removal.h - decides when a member leaves a group that was removed from its configuration.
 *
 * A removal is a forced drain (group_drain.h) of one group. The same configuration often reaches all members at once, and they
 * would then give up and take back their votes in step. So the leader starts last, and a member that had to take its vote back
 * pauses for a random time. One voter with the data always remains.
 */
#ifndef GROUPS_GROUP_REMOVAL_H
#define GROUPS_GROUP_REMOVAL_H

#include "consensus/member/group_drain.h"

/* Zero-initialised for each removal. */
struct group_removal {
	enum removal_phase {
		REMOVAL_UNDER_WAY,
		REMOVAL_BLOCKED,  /* it takes long, and continues; `drain` has the reason */
		REMOVAL_DONE,     /* the group is empty, or another member has the data: call group_leave */
		REMOVAL_NO_QUORUM /* the member can neither serve nor hand over: call group_leave, and warn */
	} phase;
	enum drain_state drain;
	msec began_at, paused_until;
	msec due; /* of the next turn */
};

/*
 * Changes the member's preference, which the caller must restore if it cancels the removal. own: the configured preference.
 * is_empty: the state has no content.
 */
void group_removal_turn(struct group_removal *removal, msec now, struct group *group, enum preference own, bool is_empty);

/* A drain of one group that is never forced, so that the copy may be deleted. The owner sets the first two fields. */
struct group_handover {
	uint8_t voters; /* that must remain */
	msec began_at; /* greater than 0 */
	msec due; /* of the next turn */
	bool is_done; /* call group_leave */
};

/*
 * Changes the member's preference, which the caller must set back to PREFER_NORMAL if it cancels the handover.
 * A member without a history is done at once, so the caller must check that others have the data.
 */
void group_handover_turn(struct group_handover *handover, msec now, struct group *group);

#endif
