/*
 * raft_pair.c - two voters, either of which survives the other.
 *
 * A majority of two is both, so a crash of either one would stop the group. But each of them has everything that was
 * committed. If both can ask the same arbiter (arbiter.h), it decides which one may go on:
 *
 *      {A, B} --- A hears nothing from B, and claims the pair ---> A is a majority by itself
 *
 * This is safe. Before the claim every majority was {A, B}; afterwards every majority contains A. So any two
 * majorities still have a member in common. B never gets the pair, however late it asks. The leader draws a number for
 * a pair when it writes the pair into a configuration. The pair keeps that number for as long as it is in force,
 * through the joint configurations at both ends of that time.
 *
 * In a joint configuration, members outside the pair count its majorities too. They ask the voter that is left to
 * claim the pair, and it answers when it is the survivor (RAFT_PAIR).
 *
 * Only members in memory become a pair: with storage, a claim would have to outlive a restart, as their promises do.
 */
#include "consensus/raft/raft_internal.h"

#include <string.h>

static uint64_t place_of(const struct raft *raft, const struct member *member)
{
	const struct peer *peer;

	if (raft_is_self(raft, member))
		return raft->options.arbiter ? raft->options.arbiter->place : 0;
	peer = raft_find(raft, member);
	return peer ? peer->arbiter : 0;
}

bool raft_pair_is_possible(const struct raft *raft, const struct member *a, const struct member *b)
{
	const struct voters *voters = &raft_config_effective(raft)->incoming;

	/* A pair in force stays one, even if its members have not both moved yet to the arbiter's next place. */
	if (voters->pair != 0 && voters_have(voters, a) && voters_have(voters, b))
		return true;
	return place_of(raft, a) != 0 && place_of(raft, a) == place_of(raft, b);
}

uint64_t raft_pair_number(struct raft *raft, const struct member *one)
{
	return (place_of(raft, one) & PAIR_PLACE) | (rng_next(&raft->rng) & ~PAIR_PLACE) | 1;
}

static const struct pair_verdict *find(const struct raft *raft, uint64_t pair)
{
	for (size_t i = 0; i < RAFT_VERDICTS; i++)
		if (pair != 0 && raft->verdict[i].pair == pair)
			return &raft->verdict[i];
	return NULL;
}

const struct member *raft_pair_survivor(const struct raft *raft, const struct voters *voters)
{
	const struct pair_verdict *verdict = find(raft, voters->pair);

	return verdict ? &verdict->survivor : NULL;
}

static void note(struct raft *raft, uint64_t pair, const struct member *survivor)
{
	if (find(raft, pair))
		return;
	/* At most two pairs are in force at once, in a joint configuration. The older verdict is about neither of them. */
	raft->verdict[1] = raft->verdict[0];
	raft->verdict[0] = (struct pair_verdict){pair, *survivor};
}

static bool is_up(const struct raft *raft, const struct member *member)
{
	const struct peer *peer = raft_find(raft, member);

	return peer && peer->up;
}

/* True if the connection is over, if the member does not answer us as leader, or if we ask for votes a second time. */
static bool is_silent(const struct raft *raft, const struct member *member)
{
	if (!is_up(raft, member))
		return true;
	if (raft->role == RAFT_IS_LEADER)
		return raft->now - raft_find(raft, member)->heard_at >= raft->options.timing.election_timeout;
	return raft->lost > 1;
}

/* Claims the pair of that number for ourselves. */
static void claim(struct raft *raft, uint64_t pair)
{
	const struct arbiter *arbiter = raft->options.arbiter;
	struct member survivor;
	uint8_t number[8];
	struct id name;

	/*
	 * A member that is about to leave must not take the pair with it: the other one may be back
	 * in time, or may need it.
	 */
	if (!arbiter || find(raft, pair) || raft_autopilot_wants_out(raft, &raft->options.self))
		return;
	bytes_put_be64(number, pair);
	name = id_derive(&raft->hard.lineage, bytes_of(number, sizeof(number)));
	memcpy(name.byte, number, PAIR_PLACE_SIZE);
	if (!arbiter->claim(arbiter, &name, &raft->options.self, &survivor))
		return;
	note(raft, pair, &survivor);
	log_event(raft->options.log, LOG_INFO, raft->now, "raft", "pair ours=%d term=%llu",
		raft_is_self(raft, &survivor), (unsigned long long)raft->hard.term);
}

static void send(struct raft *raft, const struct member *to, uint64_t pair, bool is_ours)
{
	raft_send(raft, to, LANE_CONTROL, &(struct raft_message){.kind = RAFT_PAIR, .id = pair, .granted = is_ours});
}

static void decide(struct raft *raft, const struct voters *voters)
{
	if (voters->pair == 0 || find(raft, voters->pair))
		return;
	for (size_t i = 0; i < 2; i++) {
		const struct member *one = &voters->member[i], *other = &voters->member[1 - i];

		if (raft_is_self(raft, other) || !is_silent(raft, other))
			continue;
		if (raft_is_self(raft, one))
			claim(raft, voters->pair);
		else if (is_up(raft, one))
			send(raft, one, voters->pair, false);
	}
}

void raft_pair_decide(struct raft *raft)
{
	const struct configuration *effective = raft_config_effective(raft);

	decide(raft, &effective->outgoing);
	decide(raft, &effective->incoming);
	if (raft->role != RAFT_IS_LEADER)
		return;
	raft_leader_advance(raft);   /* commits what waited for the silent voter */
	raft_read_confirmed(raft);
	/* The voters do not change in the same step: until it ends, what was committed belongs to the present ones. */
	if (raft->autopilot_at <= raft->now)
		raft->autopilot_at = raft->now + 1;
}

void raft_pair_message(struct raft *raft, const struct peer *from, const struct raft_message *message)
{
	const struct pair_verdict *verdict;

	if (message->granted) {
		note(raft, message->id, &from->member);
		return;
	}
	/*
	 * We may not have the configuration yet that makes us one of the pair. While we hear a leader no decision is
	 * needed, unless that leader asks for it.
	 */
	if (!raft_election_is_content(raft) || member_equal(&raft->leader, &from->member))
		claim(raft, message->id);
	verdict = find(raft, message->id);
	if (verdict && raft_is_self(raft, &verdict->survivor))
		send(raft, &from->member, message->id, true);
}
