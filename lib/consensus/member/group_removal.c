/*
 * group_removal.c - see group_removal.h.
 */
#include "consensus/member/group_removal.h"

#include "consensus/member/group_internal.h"
#include "consensus/member/group_role.h"

/* All times are in msec. */
#define STEP 100
#define STEP_BLOCKED 500
#define PAUSE 500
#define BLOCKED_AFTER 5000
#define CONNECT_WAIT 3000 /* in which a member that has just started finds the others */

/* A sole member is not isolated: it is about to elect itself. */
static bool is_isolated(const struct group *group)
{
	struct group_member member;
	size_t members = 0, up = 0;

	for (; group_member_at(group, members, &member); members++)
		up += member.up;
	return members > 1 && up == 1;
}

static enum removal_phase hand_over(struct group_removal *removal, msec now, struct group *group, enum preference own)
{
	enum preference before = group_role(group).preference, wanted;

	group_drain_probe(group, now, removal->began_at);
	removal->drain = group_drain_state(group, now, &(struct drain_terms){.is_forced = true});
	/* Even a standby first becomes an observer, so that the leader does not promote it while it leaves. */
	if (removal->drain == DRAIN_DONE && before == PREFER_OBSERVER)
		return REMOVAL_DONE;
	wanted = now < removal->paused_until ? own : group_drain_preference(removal->drain, own);
	if (wanted != before)
		group_role_prefer(group, now, wanted);
	if (wanted != before && wanted == own)
		removal->paused_until = now + PAUSE + (msec)rng_below(&group->rng, (uint64_t)4 * PAUSE);
	return removal->drain == DRAIN_ONLY_COPY || now - removal->began_at >= BLOCKED_AFTER ? REMOVAL_BLOCKED
											     : REMOVAL_UNDER_WAY;
}

void group_removal_turn(struct group_removal *removal, msec now, struct group *group, enum preference own, bool is_empty)
{
	struct group_role role = group_role(group);

	if (removal->began_at == 0) {
		removal->began_at = now;
		removal->paused_until = group_leads(group) ? now + PAUSE : now;
	}
	if (!role.has_entries || (role.is_online && (is_empty || own == PREFER_OBSERVER)))
		removal->phase = REMOVAL_DONE;
	else if (!role.is_online && now < group->genesis.started_at + CONNECT_WAIT)
		removal->phase = REMOVAL_UNDER_WAY;
	else if (!role.is_online && group->conflicts == 0 && (own == PREFER_OBSERVER || is_isolated(group)))
		removal->phase = REMOVAL_NO_QUORUM;
	else if (now >= removal->due)
		removal->phase = hand_over(removal, now, group, own);
	if (now >= removal->due)
		removal->due = now + (removal->phase == REMOVAL_BLOCKED ? STEP_BLOCKED : STEP);
}

void group_handover_turn(struct group_handover *handover, msec now, struct group *group)
{
	const struct group_role role = group_role(group);

	if (now < handover->due)
		return;
	handover->due = now + STEP;
	group_drain_probe(group, now, handover->began_at);
	enum drain_state state = group_drain_state(group, now, &(struct drain_terms){.voters = handover->voters});
	enum preference wanted = group_drain_preference(state, PREFER_NORMAL);

	/* Even a standby first becomes an observer, so that the leader does not promote it while it leaves. */
	handover->is_done = state == DRAIN_DONE && role.preference == PREFER_OBSERVER;
	if (wanted != role.preference)
		group_role_prefer(group, now, wanted);
}
