/*
 * raft_autopilot.c - the leader chooses the voters: as few as survive the most crashes, and never on suspicion alone.
 *
 *      V    the voters now; always left through a joint configuration (dissertation 4.3)
 *      gone     of V: asked to leave, now an observer, or declared dead
 *      ended    of V: its peer lives on as another member
 *      over     of V: without storage, and its connection was closed an election timeout ago
 *      silent   of V: said nothing for dead_after, or is over
 *      ready    standbys that are up and hardly lag
 *
 * The new set T begins as V without those that are gone. Then:
 *
 *      1. Each ended voter, then each silent one, is replaced by a ready standby, as long as there are any.
 *      2. Silent voters without storage are dropped if the others survive more crashes without them.
 *      3. Ready standbys are added, up to the largest odd size within the cap.
 *      4. If T is even, one voter is dropped. Two may stay if they are a pair (raft_pair.c), or if two copies are wanted.
 *      5. If T is still V, and all are alive, they are spread over their zones (raft_zones.h).
 *
 * These rules keep it from doing harm (B22). T is committed by majorities of V and of T. A voter with storage is never
 * dropped for its silence without a replacement: it may be restarting, and would be missed. A voter without storage
 * comes back as another member, if at all. A group that had three voters keeps three, unless somebody left, was
 * declared dead or was in memory. A majority of T is alive. At most a minority of V is replaced for its silence. After
 * a change that was not urgent, some time passes before the next. Urgent is what follows from a voter that ended or is over.
 */
#include "consensus/raft/raft_internal.h"

#include "core/base/check.h"

#include <string.h>

#define AUTOPILOT_PERIOD 1000

struct plan {
	struct voters before;
	struct member target[VOTERS_MAX];
	size_t count;
	size_t lowering;             /* dropped for a reason that lets the group become smaller */
	size_t ended;
	size_t silent_replaced;
	struct peer *ready[VOTERS_MAX];      /* best first */
	size_t ready_count;
	size_t ready_used;
};

bool raft_autopilot_wants_out(const struct raft *raft, const struct member *member)
{
	const struct peer *peer;

	if (raft_is_self(raft, member))
		return raft->leaving || raft->options.preference == PREFER_OBSERVER;
	peer = raft_find(raft, member);
	return peer && (peer->leaving || peer->preference == PREFER_OBSERVER);
}

static bool is_declared(const struct raft *raft, const struct member *member)
{
	for (size_t i = 0; i < raft->declared_count; i++)
		if (member_equal(&raft->declared[i], member))
			return true;
	return false;
}

static msec silence(const struct raft *raft, const struct member *member)
{
	const struct peer *peer;

	if (raft_is_self(raft, member))
		return 0;
	peer = raft_find(raft, member);
	return raft->now - (peer ? peer->heard_at : raft->leader_since);
}

static bool is_live(const struct raft *raft, const struct member *member)
{
	const struct peer *peer = raft_find(raft, member);

	return raft_is_self(raft, member) ||
		(peer && peer->up && silence(raft, member) < raft->options.timing.election_timeout);
}

static size_t live_of(const struct raft *raft, const struct member *member, size_t count)
{
	size_t live = 0;

	for (size_t i = 0; i < count; i++)
		live += is_live(raft, &member[i]);
	return live;
}

/* ---- candidates ---- */

static bool is_better(const struct raft *raft, const struct voters *voters, const struct peer *a, const struct peer *b)
{
	if (a->preference != b->preference)
		return a->preference < b->preference;
	if (a->durable != b->durable)
		return a->durable;
	size_t with_a = raft_zones_count(raft, voters, &a->member), with_b = raft_zones_count(raft, voters, &b->member);

	if (with_a != with_b)
		return with_a < with_b;
	return a->ready_since < b->ready_since;   /* a tie leaves them in the order of their ids */
}

static void add_ready(const struct raft *raft, struct plan *plan, struct peer *peer)
{
	size_t place = plan->ready_count;

	if (place == VOTERS_MAX) {
		if (!is_better(raft, &plan->before, peer, plan->ready[place - 1]))
			return;
		place--;
	} else {
		plan->ready_count++;
	}
	for (; place > 0 && is_better(raft, &plan->before, peer, plan->ready[place - 1]); place--)
		plan->ready[place] = plan->ready[place - 1];
	plan->ready[place] = peer;
}

/* C1: every added member is a connected standby that lags by at most 250 entries, according to its answers in this term. */
static void find_ready(const struct raft *raft, struct plan *plan, msec stable)
{
	for (size_t i = 0; i < raft->peers.count; i++) {
		struct peer *peer = raft_peer_at(raft, i);

		if (peer->ready_since != MSEC_NEVER && raft->now - peer->ready_since >= stable &&
			is_live(raft, &peer->member) && !voters_have(&plan->before, &peer->member) &&
			!raft_autopilot_wants_out(raft, &peer->member) && !raft_is_dead(raft, &peer->member))
			add_ready(raft, plan, peer);
	}
}

/* ---- the target ---- */

/*
 * A process without storage whose connection was closed is over, and comes back as another member. One that only lost its
 * connection has a new one long before the election timeout.
 */
static bool is_over(const struct raft *raft, const struct member *member)
{
	const struct peer *peer = raft_find(raft, member);

	return peer && !peer->up && !peer->durable && peer->closed_at != MSEC_NEVER &&
		raft->now - peer->closed_at >= raft->options.timing.election_timeout;
}

static bool is_silent(const struct raft *raft, const struct member *member)
{
	return silence(raft, member) >= raft->options.timing.dead_after || is_over(raft, member);
}

/*
 * Whether the other one of its pair survived this voter, which then cannot go on alone. As a standby
 * it can join the next pair.
 */
static bool is_outlasted(const struct raft *raft, const struct plan *plan, const struct member *member)
{
	const struct member *survivor = raft_pair_survivor(raft, &plan->before);

	return survivor && !member_equal(survivor, member);
}

static void keep_voters(const struct raft *raft, struct plan *plan)
{
	for (size_t i = 0; i < plan->before.count; i++) {
		const struct member *member = &plan->before.member[i];

		if (raft_autopilot_wants_out(raft, member) || is_declared(raft, member) || is_outlasted(raft, plan, member)) {
			plan->lowering++;
		} else {
			plan->ended += raft_is_dead(raft, member) || is_over(raft, member);
			plan->target[plan->count++] = *member;
		}
	}
}

static void add_next(struct plan *plan)
{
	ASSERT(plan->ready_used < plan->ready_count && plan->count < VOTERS_MAX);
	plan->target[plan->count++] = plan->ready[plan->ready_used++]->member;
}

static void replace_ended(const struct raft *raft, struct plan *plan)
{
	for (size_t i = 0; i < plan->count && plan->ready_used < plan->ready_count; i++)
		if (raft_is_dead(raft, &plan->target[i]))
			plan->target[i] = plan->ready[plan->ready_used++]->member;
}

static void replace_silent(const struct raft *raft, struct plan *plan)
{
	for (size_t i = 0; i < plan->count && plan->ready_used < plan->ready_count; i++) {
		if (!is_silent(raft, &plan->target[i]))
			continue;
		plan->target[i] = plan->ready[plan->ready_used++]->member;
		plan->silent_replaced++;
	}
}

/* Whether two voters are better than one. */
static bool may_be_two(const struct raft *raft, const struct member *a, const struct member *b)
{
	return raft->options.copies_min >= 2 || raft_pair_is_possible(raft, a, b);
}

/* How many crashes so many voters survive. An even number survives no more than the odd number below it. */
static size_t tolerance(size_t count)
{
	return (count - 1) / 2;
}

static void drop_silent(const struct raft *raft, struct plan *plan)
{
	struct member rest[VOTERS_MAX];
	size_t count = 0, silent, without;

	for (size_t i = 0; i < plan->count; i++) {
		const struct peer *peer = raft_find(raft, &plan->target[i]);

		if (!is_silent(raft, &plan->target[i]) || (peer && peer->durable))
			rest[count++] = plan->target[i];
	}
	silent = plan->count - count;
	if (silent == 0 || count < 2)
		return;
	without = count == 2 ? raft_pair_is_possible(raft, &rest[0], &rest[1]) : tolerance(count);
	if (without == 0 || without + silent <= tolerance(plan->count))
		return;
	memcpy(plan->target, rest, sizeof(rest));
	plan->count = count;
	plan->lowering += silent;
}

static void grow(const struct raft *raft, struct plan *plan)
{
	size_t cap = raft_zones_cap(raft);

	while (plan->count < cap && plan->ready_used < plan->ready_count) {
		const struct member *next = &plan->ready[plan->ready_used]->member;
		bool one = plan->count % 2 == 0 || (plan->count == 1 && may_be_two(raft, &plan->target[0], next));

		if (!one && (plan->ready_count - plan->ready_used < 2 || plan->count + 2 > cap))
			return;
		add_next(plan);
		if (!one)
			add_next(plan);
	}
}

static bool has_failed_probe(const struct raft *raft, const struct member *member)
{
	return raft_leader_match(raft, member) < raft->probe &&
		raft->now - raft->probed_at >= raft->options.timing.election_timeout;
}

/*
 * Which voter is dropped from an even number. The highest value goes first: ended, silent, not connected, unable to write,
 * short of space, reluctant, any other. Of equals the last id goes. A healthy leader goes last.
 */
static unsigned expendable(const struct raft *raft, const struct member *member)
{
	const struct peer *peer = raft_find(raft, member);

	if (raft_is_dead(raft, member))
		return 7;
	if (is_silent(raft, member))
		return 6;
	if (!is_live(raft, member))
		return 5;
	if (has_failed_probe(raft, member))
		return 4;
	if (raft_is_self(raft, member))
		return raft->space == RAFT_SPACE_LOW ? 3 : 0;
	return peer && peer->preference == PREFER_RELUCTANT ? 2 : 1;
}

/* Returns false for a voter that has not connected since our start. */
static bool prefers(const struct raft *raft, const struct member *member, enum preference preference)
{
	const struct peer *peer = raft_find(raft, member);

	return raft_is_self(raft, member) ? raft->options.preference == preference : peer && peer->preference == preference;
}

/* Drops the most expendable reluctant voter. Returns false if there is none but the leader. */
static bool drop_reluctant(const struct raft *raft, struct plan *plan)
{
	size_t worst = 0;
	unsigned most = 0;

	for (size_t i = 0; i < plan->count; i++) {
		if (prefers(raft, &plan->target[i], PREFER_RELUCTANT) && expendable(raft, &plan->target[i]) > most) {
			most = expendable(raft, &plan->target[i]);
			worst = i;
		}
	}
	if (most == 0)
		return false;
	plan->target[worst] = plan->target[--plan->count];
	plan->lowering++;
	return true;
}

/* See raft_autopilot_limit_reluctant. A reluctant voter loses its vote only while all other voters are live. */
static void limit_reluctant(const struct raft *raft, struct plan *plan)
{
	size_t ready = 0, normal = 0, live = 0, reluctant = 0, vacancies = 1;

	while (ready < plan->ready_count && plan->ready[ready]->preference == PREFER_NORMAL)
		ready++;
	for (size_t i = 0; i < plan->count; i++) {
		const struct member *member = &plan->target[i];

		normal += prefers(raft, member, PREFER_NORMAL);
		if (!prefers(raft, member, PREFER_RELUCTANT)) {
			live += is_live(raft, member);
			continue;
		}
		reluctant++;
		if (!is_silent(raft, member) && !raft_is_dead(raft, member))
			vacancies = 0;
	}
	if (normal + ready < 2)
		return;
	size_t wanted = normal + ready < raft->options.voters_cap && (normal + ready) % 2 == 0;
	while (live + reluctant == plan->count && reluctant > wanted && drop_reluctant(raft, plan))
		reluctant--;
	if (plan->ready_count > ready + vacancies)
		plan->ready_count = ready + vacancies;
}

/*
 * A drained voter waits as an observer until another voter has the data on disk (member/group_drain.h). Returns the place of
 * the only such voter in the target, which must then stay even at the leader's expense, or VOTERS_MAX. Nor does a leader
 * with little space give way to a voter without a disk.
 */
static size_t last_on_disk(const struct raft *raft, const struct plan *plan)
{
	size_t drained = 0, copies = 0, place = VOTERS_MAX;

	for (size_t i = 0; i < plan->before.count; i++) {
		const struct peer *peer = raft_find(raft, &plan->before.member[i]);

		drained += raft_is_self(raft, &plan->before.member[i])
			? raft->options.durable && raft->options.preference == PREFER_OBSERVER
			: peer && peer->durable && peer->preference == PREFER_OBSERVER;
	}
	for (size_t i = 0; i < plan->count; i++) {
		const struct member *member = &plan->target[i];
		const struct peer *peer = raft_find(raft, member);

		if (is_live(raft, member) && (raft_is_self(raft, member) ? raft->options.durable : peer && peer->durable)) {
			copies++;
			place = i;
		}
	}
	return (drained > 0 || raft->space == RAFT_SPACE_LOW) && copies == 1 ? place : VOTERS_MAX;
}

static void make_odd(const struct raft *raft, struct plan *plan)
{
	size_t stays = last_on_disk(raft, plan), worst = stays == 0;

	if (plan->count % 2 != 0 || plan->count == 0 ||
		(plan->count == 2 && may_be_two(raft, &plan->target[0], &plan->target[1])))
		return;
	for (size_t i = 1; i < plan->count; i++)
		if (i != stays && expendable(raft, &plan->target[i]) >= expendable(raft, &plan->target[worst]))
			worst = i;
	plan->target[worst] = plan->target[--plan->count];
}

static void spread(const struct raft *raft, struct plan *plan)
{
	struct member standby[VOTERS_MAX];
	size_t standbys = 0;

	if (!raft->zones.zone_of || plan->ready_used > 0 || plan->count != plan->before.count ||
		live_of(raft, plan->target, plan->count) < plan->count)
		return;
	for (; standbys < plan->ready_count && plan->ready[standbys]->preference == PREFER_NORMAL; standbys++)
		standby[standbys] = plan->ready[standbys]->member;
	plan->count = raft_zones_spread(raft, plan->target, plan->count, standby, standbys);
	plan->lowering += plan->before.count - plan->count;
}

/* A pair keeps its number for as long as it is in force. */
static uint64_t pair_of(struct raft *raft, const struct voters *voters, const struct voters *before)
{
	if (voters->count != 2 || !raft_pair_is_possible(raft, &voters->member[0], &voters->member[1]))
		return 0;
	if (before->pair != 0 && voters_have(before, &voters->member[0]) && voters_have(before, &voters->member[1]))
		return before->pair;
	return raft_pair_number(raft, &voters->member[0]);
}

static struct voters target_of(struct raft *raft, const struct plan *plan)
{
	struct voters voters = {0};

	for (size_t i = 0; i < plan->count; i++) {
		size_t place = voters.count++;

		for (; place > 0 && member_compare(&voters.member[place - 1], &plan->target[i]) > 0; place--)
			voters.member[place] = voters.member[place - 1];
		voters.member[place] = plan->target[i];
	}
	voters.pair = pair_of(raft, &voters, &plan->before);
	return voters;
}

static bool is_allowed(const struct raft *raft, const struct plan *plan)
{
	const struct voters *before = &plan->before;

	if (plan->count == 0 || live_of(raft, plan->target, plan->count) < plan->count / 2 + 1)
		return false;
	if (plan->silent_replaced > (before->count - 1u) / 2)
		return false;
	if (plan->count < before->count && plan->count < raft->voters_floor)
		return false;
	/* B22: an odd set gets smaller only if somebody left or was declared dead. A rebooting voter comes back. */
	if (plan->count < before->count && plan->lowering == 0 && before->count % 2 != 0)
		return false;
	return plan->lowering > 0 || !raft->hard.had_three || plan->count >= raft->options.voters_min ||
		plan->count >= before->count;
}

/* Whether a standby is up and wants to vote, but has not answered in this term yet or is still catching up. */
static bool is_coming(const struct raft *raft, const struct peer *peer)
{
	const struct voters *before = &raft_config_effective(raft)->incoming;

	return peer->ready_since == MSEC_NEVER && is_live(raft, &peer->member) && !voters_have(before, &peer->member) &&
		!raft_autopilot_wants_out(raft, &peer->member) && !raft_is_dead(raft, &peer->member);
}

/*
 * Fewer voters survive fewer crashes. So before the set shrinks, the leader waits for standbys that could still join
 * it, for an election timeout at most. A new leader does not know yet which standbys are ready. Without this wait, a
 * group of three that a fourth member had left was down to one voter for a second, and was lost with that one.
 */
static bool should_wait(struct raft *raft, const struct plan *plan)
{
	msec patience = raft->options.timing.election_timeout;
	size_t coming = 0;

	if (plan->count >= plan->before.count) {
		raft->shrinking_since = MSEC_NEVER;
		return false;
	}
	if (raft->shrinking_since == MSEC_NEVER)
		raft->shrinking_since = raft->now;
	for (size_t i = 0; i < raft->peers.count; i++)
		coming += is_coming(raft, raft_peer_at(raft, i));
	if (coming == 0 || raft->now - raft->shrinking_since >= patience)
		return false;
	raft->autopilot_at = msec_min(raft->autopilot_at, raft->shrinking_since + patience);
	return true;
}

/*
 * C9: a change cannot be withdrawn, and commits only if a quorum of the new voters can write. A full or stalled disk shows only
 * when it is written to, so a smaller set must first store a NOOP.
 */
static bool awaits_probe(struct raft *raft, const struct plan *plan)
{
	size_t stored = 0;

	if (!raft->options.durable || plan->count >= plan->before.count)
		return false;
	if (raft->probe == 0) {
		raft_leader_noop(raft);
		raft->probe = raft_log_last(&raft->log);
		raft->probed_at = raft->now;
	}
	for (size_t i = 0; i < plan->count; i++)
		stored += raft_leader_match(raft, &plan->target[i]) >= raft->probe;
	return stored <= plan->count / 2;
}

/* Returns whether a change is waiting for the probe. */
static bool consider(struct raft *raft)
{
	const struct raft_timing *timing = &raft->options.timing;
	struct plan plan = {.before = raft_config_effective(raft)->incoming};
	struct configuration joint = {.outgoing = plan.before};
	msec stable = timing->stabilise;

	keep_voters(raft, &plan);
	if (plan.lowering > 0 || plan.ended > 0)
		stable = 0;
	else if (plan.before.count < 3)
		/*
		 * A pair survives a crash at once, so a second voter is not kept waiting for a third. Going to three
		 * directly would save two changes, but nobody knows whether a third comes.
		 */
		stable = plan.before.count == 1 && raft->options.arbiter ? timing->heartbeat : timing->grow_stabilise;
	else if (raft->changed_at != 0 && raft->now - raft->changed_at < 2 * timing->stabilise)
		return false;
	find_ready(raft, &plan, stable);
	if (raft->reluctant_voters == RELUCTANT_VOTERS_ONE)
		limit_reluctant(raft, &plan);
	replace_ended(raft, &plan);
	replace_silent(raft, &plan);
	drop_silent(raft, &plan);
	grow(raft, &plan);
	make_odd(raft, &plan);
	spread(raft, &plan);
	joint.incoming = target_of(raft, &plan);
	if (voters_equal(&joint.incoming, &joint.outgoing) || !is_allowed(raft, &plan) || should_wait(raft, &plan))
		return false;
	if (awaits_probe(raft, &plan))
		return true;
	raft_leader_configure(raft, &joint);   /* C2 */
	return false;
}

/* E10, C4: hands over if somebody else should lead. true: the transfer was asked for. */
static bool hand_over(struct raft *raft)
{
	bool out = raft_autopilot_wants_out(raft, &raft->options.self);
	const struct peer *best;

	if (raft->transfer_failed || (!out && raft->options.preference == PREFER_NORMAL))
		return false;
	best = raft_transfer_best(raft);
	if (!best || (!out && best->preference != PREFER_NORMAL))
		return false;
	raft_transfer(raft, raft->now, &best->member.peer);
	return true;
}

/* A declaration ends with the removal. Otherwise a member that returns would be promoted and removed forever. */
static void forget_declarations(struct raft *raft)
{
	size_t kept = 0;

	for (size_t i = 0; i < raft->declared_count; i++)
		if (configuration_has(raft_config_effective(raft), &raft->declared[i]))
			raft->declared[kept++] = raft->declared[i];
	raft->declared_count = kept;
}

void raft_autopilot_limit_reluctant(struct raft *raft, enum raft_reluctant_voters limit)
{
	raft->reluctant_voters = limit;
}

void raft_autopilot_set_floor(struct raft *raft, size_t voters)
{
	raft->voters_floor = voters;
}

void raft_autopilot_tick(struct raft *raft)
{
	if (raft->now < raft->autopilot_at)
		return;
	raft->autopilot_at = raft->now + AUTOPILOT_PERIOD - raft->now % AUTOPILOT_PERIOD;   /* with the heartbeats */
	/* C1: the leader is operational, the effective configuration is committed and simple, and no transfer is under way. */
	if (!raft_is_operational(raft) || !member_is_none(&raft->transfer_to) ||
		raft_config_index(raft) > raft->commit || configuration_is_joint(raft_config_effective(raft)))
		return;
	forget_declarations(raft);
	if (hand_over(raft) || raft->is_hollow || !consider(raft))
		raft->probe = 0;
}

void raft_autopilot_set_space(struct raft *raft, enum raft_space space)
{
	raft->space = space;
}

bool raft_autopilot_is_probing(const struct raft *raft)
{
	return raft->role == RAFT_IS_LEADER && raft->probe != 0;
}
