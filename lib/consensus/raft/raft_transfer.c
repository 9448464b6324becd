/*
 * raft_transfer.c - leadership transfer (section 3.10 of the dissertation), and leaving.
 *
 * During a transfer nothing is proposed, so that the successor can catch up. Then the leader tells it to campaign
 * at once. The successor has one election timeout to take over. After that the leader goes on, and the next
 * transfer tries another member first.
 *
 * A TIMEOUT_NOW may arrive long after its transfer was given up, and would then end the term of a leader that
 * everybody follows. So it names the last index of the leader's log at that moment. A leader that goes on first
 * appends a NOOP after that index, and a member that has this NOOP does not obey.
 */
#include "consensus/raft/raft_internal.h"

#define SETTLED_AFTER 10000 /* msec */

/* Rendezvous hashing: each peer comes first in an equal share of the groups. */
static bool ranks_before(const struct raft *raft, const struct id *a, const struct id *b)
{
	const struct id of_a = id_keyed(&raft->options.rank_key, bytes_of(a->byte, ID_SIZE));
	const struct id of_b = id_keyed(&raft->options.rank_key, bytes_of(b->byte, ID_SIZE));

	return id_compare(&of_a, &of_b) < 0;
}

static bool is_better_successor(const struct raft *raft, const struct peer *a, const struct peer *b)
{
	if (a->preference != b->preference)
		return a->preference < b->preference;
	if (a->match != b->match)
		return a->match > b->match;
	return ranks_before(raft, &a->member.peer, &b->member.peer);
}

struct peer *raft_transfer_best(const struct raft *raft)
{
	const struct configuration *effective = raft_config_effective(raft);
	uint64_t last = raft_log_last(&raft->log);
	struct peer *best = NULL;

	for (size_t i = 0; i < raft->peers.count; i++) {
		struct peer *peer = raft_peer_at(raft, i);

		if (!peer->up || !voters_have(&effective->incoming, &peer->member) ||
			raft_autopilot_wants_out(raft, &peer->member) || raft_is_dead(raft, &peer->member) ||
			raft->now - peer->heard_at >= raft->options.timing.election_timeout ||
			peer->match + RAFT_TRAILING_MAX < last || member_equal(&peer->member, &raft->deaf))
			continue;
		if (!best || is_better_successor(raft, peer, best))
			best = peer;
	}
	return best;
}

const struct id *raft_transfer_preferred(const struct raft *raft, msec now)
{
	uint64_t last = raft_log_last(&raft->log);

	if (!raft_is_operational(raft) || !member_is_none(&raft->transfer_to) || raft->transfer_failed || raft->commit < last ||
		now - raft->appended_at < SETTLED_AFTER)
		return NULL;
	const struct peer *best = raft_transfer_best(raft);

	if (!best || best->preference != PREFER_NORMAL || best->match < last || best->ready_since > now - SETTLED_AFTER)
		return NULL;
	return ranks_before(raft, &best->member.peer, &raft->options.self.peer) ? &best->member.peer : NULL;
}

static void tell_timeout_now(struct raft *raft, const struct member *to)
{
	raft_send(raft, to, LANE_CONTROL, &(struct raft_message){
		.kind = RAFT_TIMEOUT_NOW, .index = raft_log_last(&raft->log)});
}

void raft_transfer_acknowledged(struct raft *raft, const struct peer *peer)
{
	if (raft->transfer_told || !member_equal(&raft->transfer_to, &peer->member) ||
		peer->match < raft_log_last(&raft->log))
		return;
	raft->transfer_told = true;
	tell_timeout_now(raft, &peer->member);
}

void raft_transfer(struct raft *raft, msec now, const struct id *to)
{
	const struct peer *peer;

	raft->now = now;
	if (raft->role != RAFT_IS_LEADER || !member_is_none(&raft->transfer_to))
		return;
	peer = to ? id_table_get(&raft->peers, to) : raft_transfer_best(raft);
	if (!peer || !peer->up || peer->preference == PREFER_OBSERVER ||
		!voters_have(&raft_config_effective(raft)->incoming, &peer->member))
		return;
	raft->transfer_to = peer->member;
	raft->transfer_until = now + raft->options.timing.election_timeout;
	raft->transfer_told = false;
	raft_transfer_acknowledged(raft, peer);
}

void raft_transfer_tick(struct raft *raft)
{
	if (member_is_none(&raft->transfer_to) || raft->now < raft->transfer_until)
		return;
	raft->deaf = raft->transfer_to;
	raft->transfer_failed = true;
	if (raft->transfer_told)
		raft_leader_noop(raft);
	raft->transfer_to = (struct member){0};
}

void raft_transfer_farewell(struct raft *raft)
{
	const struct peer *best = raft_transfer_best(raft);

	if (best)
		tell_timeout_now(raft, &best->member);
	raft_become_follower(raft, raft->hard.term, &(struct member){0});
}

/* ---- leaving ---- */

static void tell_removed(struct raft *raft)
{
	if (raft->removed_told)
		return;
	raft->removed_told = true;
	raft_say(raft, &(struct raft_output){.kind = RAFT_REMOVED, .index = raft_config_index(raft)});
}

/*
 * Everybody hears it, not only the leader: whoever leads next must neither hand over to a member that leaves nor keep it as
 * a voter. A standby says so as well, so that it is not promoted any more.
 */
static void tell_leaving(struct raft *raft)
{
	for (size_t i = 0; i < raft->peers.count; i++)
		if (raft_peer_at(raft, i)->up)
			raft_send(raft, &raft_peer_at(raft, i)->member, LANE_CONTROL, &(struct raft_message){.kind = RAFT_LEAVE});
}

void raft_leave_tick(struct raft *raft)
{
	if (!raft->leaving || raft->now < raft->leave_at)
		return;
	raft->leave_at = raft->now + raft->options.timing.heartbeat;
	tell_leaving(raft);
	if (raft->role == RAFT_IS_LEADER) {
		raft->autopilot_at = raft->now;
		raft_autopilot_tick(raft);
	}
	if (!raft_is_voter(raft)) {
		tell_removed(raft);
		raft->leave_at = MSEC_NEVER;
	}
}

void raft_leave(struct raft *raft, msec now)
{
	raft->now = now;
	raft->leaving = true;
	raft->leave_at = now;
	raft->removed_told = false;
	if (!raft->stopped)
		raft_leave_tick(raft);
}

void raft_leave_message(struct raft *raft, struct peer *from)
{
	if (from->leaving)
		return;
	from->leaving = true;
	if (raft->role != RAFT_IS_LEADER)
		return;
	raft->autopilot_at = raft->now;
	raft_autopilot_tick(raft);
}
