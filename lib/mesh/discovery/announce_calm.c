/*
 * announce_calm.c - reduces the traffic of a large network in which nothing changes.
 *
 *     alert --- ANNOUNCE_CALM_AFTER without a disturbance ---> calm --- a disturbance ---> alert
 *
 * A disturbance is a changed entry, a goodbye, a probe, a suspicion, a new or lost neighbour, or any repair of the broadcast
 * tree. Refreshes keep flowing, and a broken tree fails to deliver them. So the tree of a calm network connects all nodes, and
 * pings on its branches suffice: whichever nodes fail, a branch joins one of them to a survivor. The survivor's suspicion is
 * flooded, which makes every node alert and ping all its links.
 *
 * A calm node offers to relax each link that is not in the tree. A link is relaxed only while both ends offer it, so an alert
 * node is watched by all its neighbours.
 */
#include "mesh/discovery/announce_internal.h"

bool announce_calm_is_large(const struct announce *announce)
{
	return announce->catalog->live > ANNOUNCE_SMALL;
}

void announce_calm_disturb(struct announce *announce)
{
	announce->calm_at = announce->now + ANNOUNCE_CALM_AFTER;
}

static bool has_eager_branch(const struct announce *announce)
{
	for (size_t i = 0; i < announce->neighbours.count; i++)
		if (broadcast_is_eager(&announce->broadcast, &announce->neighbours.slot[i].key))
			return true;
	return false;
}

static void offer(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	bool relaxes = announce->is_calm && !broadcast_is_eager(&announce->broadcast, &link->link.peer);

	if (relaxes == link->we_relax)
		return;
	link->we_relax = relaxes;
	announce_links_tell(announce, link, &(struct announce_message){.kind = ANNOUNCE_RELAX, .flag = relaxes}, out);
}

void announce_calm_tick(struct announce *announce, struct outbox *out)
{
	if (announce_calm_deadline(announce) > announce->now)
		return;
	if (!announce->is_calm && !has_eager_branch(announce)) {
		announce_calm_disturb(announce);
		return;
	}
	announce->is_calm = announce->broadcast.is_stable = !announce->is_calm;
	for (size_t i = 0; i < announce->neighbours.count; i++)
		offer(announce, announce->neighbours.slot[i].value, out);
}

msec announce_calm_deadline(const struct announce *announce)
{
	if (announce->is_calm)
		return announce->calm_at > announce->now || !announce_calm_is_large(announce) ? announce->now : MSEC_NEVER;
	return announce_calm_is_large(announce) && announce->neighbours.count > 0 ? announce->calm_at : MSEC_NEVER;
}

bool announce_is_calm(const struct announce *announce)
{
	return announce->is_calm;
}
