/*
 * raft_election.c - who leads next.
 *
 *      follower --silence--> pre-candidate --a quorum would vote--> candidate --a quorum voted, durably--> leader
 *          ^                      | (changes nothing: term, vote and disk stay)    |
 *          +----------------------+-------- a higher term, a leader ---------------+
 *
 * Long before that silence is long enough, we say something to the leader. If only its process is gone, its host answers that
 * nobody listens there, which closes the connection (raft_election_soon).
 *
 * The candidate's configuration decides who is asked. A member that is asked considers neither its own configuration
 * nor its own role (B12): even one that has not yet received the configuration that makes it a voter must vote.
 */
#include "consensus/raft/raft_internal.h"

#include "core/base/check.h"
#include "consensus/raft/raft_tuning.h"

#define JITTER_DOUBLINGS_MAX 3

static msec jitter(struct raft *raft)
{
	/* E10: timeouts are random in every round. A member that has lost rounds draws from a wider range. */
	unsigned doublings = raft->lost < JITTER_DOUBLINGS_MAX ? raft->lost : JITTER_DOUBLINGS_MAX;
	uint64_t span = (uint64_t)raft->options.timing.election_jitter << doublings;

	return (msec)rng_below(&raft->rng, span + 1);
}

/* E10: these members wait longer, so that others campaign first. */
static bool is_reluctant(const struct raft *raft)
{
	return raft->options.preference == PREFER_RELUCTANT || raft->leaving;
}

static msec reluctance(const struct raft *raft)
{
	return raft->reluctance > 0 ? raft->reluctance : RAFT_RELUCTANCE_DEFAULT;
}

void raft_election_reset(struct raft *raft)
{
	msec timeout = raft->options.timing.election_timeout;

	if (is_reluctant(raft))
		timeout *= reluctance(raft);
	raft->election_at = raft->now + timeout + jitter(raft);
}

void raft_election_set_reluctance(struct raft *raft, unsigned factor)
{
	ASSERT(factor >= RAFT_RELUCTANCE_DEFAULT && factor <= RAFT_RELUCTANCE_MAX);
	raft->reluctance = factor;
}

void raft_election_heard(struct raft *raft)
{
	msec beat = raft_beat_at_rest(raft);

	raft->heard_at = raft->now;
	raft->forced_until = 0;
	raft->knock_at = raft->now + beat + beat / 2;
	raft_election_reset(raft);
}

void raft_election_soon(struct raft *raft)
{
	msec wait = jitter(raft) / 2;

	if (is_reluctant(raft))
		wait += raft->options.timing.election_timeout / 2 * (reluctance(raft) - 1);
	raft->election_at = msec_min(raft->election_at, raft->now + wait);
}

void raft_election_start(struct raft *raft, msec now)
{
	raft->election_at = msec_min(raft->election_at, now);
}

static bool is_forced(const struct raft *raft)
{
	return raft->now < raft->forced_until;
}

static bool is_elector(const struct raft *raft, const struct peer *peer)
{
	if (is_forced(raft))
		return peer->up && peer->preference != PREFER_OBSERVER;
	return configuration_has(raft_config_effective(raft), &peer->member);
}

static uint64_t own_vote(const struct raft *raft, const struct member *member)
{
	return raft_is_self(raft, member);
}

bool raft_election_is_sole_voter(const struct raft *raft)
{
	return raft_config_quorum(raft, raft_config_effective(raft), own_vote) > 0;
}

/* A leader begins its term with a NOOP, so only `recover` begins one with a configuration. */
bool raft_election_is_just_recovered(const struct raft *raft)
{
	const struct log_entry *last = raft_log_entry(&raft->log, raft_log_last(&raft->log));

	return last && last->head.kind == ENTRY_CONFIGURATION &&
		last->head.term > raft_log_term(&raft->log, last->head.index - 1);
}

bool raft_election_set_sole_voter(struct raft *raft, msec now, enum raft_sole_voter setting)
{
	if (raft->sole_voter == setting)
		return false;
	raft->now = now;
	raft->sole_voter = setting;
	if (raft->stopped || !raft_election_is_sole_voter(raft))
		return true;
	if (setting == SOLE_VOTER_LEADS)
		raft->election_at = now;
	else if (raft->role != RAFT_FOLLOWER)
		raft_become_follower(raft, raft->hard.term, &(struct member){0});
	return true;
}

bool raft_election_has_written_alone(const struct raft *raft)
{
	const struct entry_head *last = raft_log_head(&raft->log, raft_log_last(&raft->log));

	return raft->campaign_term != 0 && raft_election_is_sole_voter(raft) &&
		last->position + last->commands > raft->loaded_commands;
}

bool raft_election_may(const struct raft *raft)
{
	if (raft->sole_voter == SOLE_VOTER_WAITS && raft_election_is_sole_voter(raft))   /* E14 */
		return false;
	/* E1, B9: a voter in the effective *or* the latest committed configuration may campaign; an observer never. */
	return !raft->stopped && !id_is_zero(&raft->hard.lineage) && raft->options.preference != PREFER_OBSERVER &&
		(raft_is_voter(raft) || is_forced(raft));
}

static void ask(struct raft *raft, const struct peer *peer)
{
	bool pre = raft->role == RAFT_PRE_CANDIDATE;
	uint64_t last = raft_log_last(&raft->log);

	raft_send(raft, &peer->member, LANE_CONTROL, &(struct raft_message){
		.kind = pre ? RAFT_PREVOTE : RAFT_VOTE,
		/* B13: a PreVote names a term that nobody has entered yet, and is a message of its own kind. */
		.term = raft->hard.term + (pre ? 1 : 0),
		.last_index = last,
		.last_term = raft_log_term(&raft->log, last),
		.transfer = raft->transferred,
	});
}

static void ask_all(struct raft *raft)
{
	for (size_t i = 0; i < raft->peers.count; i++) {
		struct peer *peer = raft_peer_at(raft, i);

		peer->voted = peer->refused = false;
		if (is_elector(raft, peer))
			ask(raft, peer);
	}
}

void raft_election_meet(struct raft *raft, struct peer *peer)
{
	bool asking = raft->role == RAFT_PRE_CANDIDATE || raft->role == RAFT_CANDIDATE;

	if (asking && !peer->voted && is_elector(raft, peer))
		ask(raft, peer);
}

static uint64_t vote_of(const struct raft *raft, const struct member *member)
{
	const struct peer *peer;

	/* Our own vote counts like any other: a PreVote at once, a Vote when it is durable. */
	if (raft_is_self(raft, member))
		return raft->role == RAFT_PRE_CANDIDATE || raft_is_hard_durable(raft);
	peer = raft_find(raft, member);
	return peer && peer->voted;
}

/*
 * E2: winning takes a majority of the incoming *and* of the outgoing voters. Our own vote counts
 * only if we are one of them.
 */
static bool has_won(const struct raft *raft)
{
	if (!is_forced(raft))
		return raft_config_quorum(raft, raft_config_effective(raft), vote_of) > 0;
	for (size_t i = 0; i < raft->peers.count; i++)
		if (is_elector(raft, raft_peer_at(raft, i)) && !raft_peer_at(raft, i)->voted)
			return false;
	return true;
}

static void campaign(struct raft *raft, bool transferred)
{
	uint64_t term = raft->hard.term + 1;

	raft_become_follower(raft, term, &(struct member){0});
	raft->role = RAFT_CANDIDATE;
	raft->campaign_term = term;
	raft->transferred = transferred;
	raft->hard.vote = raft->options.self;
	raft_hard_changed(raft);
	raft_election_reset(raft);
	log_event(raft->options.log, LOG_DEBUG, raft->now, "raft", "campaign term=%llu last=%llu",
		(unsigned long long)term, (unsigned long long)raft_log_last(&raft->log));
	ask_all(raft);
}

/* E2: PreVote first, at term + 1, to all voters of the effective configuration. */
static void precampaign(struct raft *raft)
{
	raft_become_follower(raft, raft->hard.term, &(struct member){0});
	raft->role = RAFT_PRE_CANDIDATE;
	raft_election_reset(raft);
	raft->lost++;
	ask_all(raft);
	if (!has_won(raft))
		raft_pair_decide(raft);
	if (has_won(raft))
		campaign(raft, false);
}

static void knock(struct raft *raft)
{
	raft->knock_at = MSEC_NEVER;
	if (!member_is_none(&raft->leader))
		raft_follower_report(raft, 0);
}

/*
 * On a slow disk, storing a vote can take longer than an election timeout. Meanwhile, a member neither starts nor supports the
 * next election, which would supersede this one again and again.
 */
bool raft_election_is_storing_vote(const struct raft *raft)
{
	return !raft_is_hard_durable(raft) && !member_is_none(&raft->hard.vote);
}

void raft_election_tick(struct raft *raft)
{
	if (raft->now >= raft->knock_at)
		knock(raft);
	if (raft->now < raft->election_at)
		return;
	if (raft_election_is_storing_vote(raft))
		raft->election_at = raft->now + raft->options.timing.heartbeat;
	else if (raft_election_may(raft))
		precampaign(raft);
	else
		raft_election_reset(raft);
}

static void conclude(struct raft *raft)
{
	if (!has_won(raft) || (raft->role == RAFT_CANDIDATE && !raft_is_hard_durable(raft)))
		return;
	if (raft->role == RAFT_PRE_CANDIDATE) {
		campaign(raft, false);
		return;
	}
	raft_leader_begin(raft);
	if (is_forced(raft))
		raft_leader_vote_alone(raft);
	raft->forced_until = 0;
}

void raft_election_voted_durably(struct raft *raft)
{
	conclude(raft);
}

/* ---- we are asked ---- */

/*
 * E3: whether we lead, or heard a leader within the election timeout. A leader whose connection is
 * over does not count here.
 */
bool raft_election_is_content(const struct raft *raft)
{
	if (raft->role == RAFT_IS_LEADER)
		return true;
	return !member_is_none(&raft->leader) && raft->now - raft->heard_at < raft->options.timing.election_timeout;
}

/* 3.6.1 of the dissertation: the later last term wins, then the longer log. */
static bool is_up_to_date(const struct raft *raft, const struct raft_message *message)
{
	uint64_t last = raft_log_last(&raft->log);
	uint64_t term = raft_log_term(&raft->log, last);

	return message->last_term > term || (message->last_term == term && message->last_index >= last);
}

static void on_prevote(struct raft *raft, const struct peer *from, const struct raft_message *message)
{
	bool granted = message->term > raft->hard.term && !raft_election_is_content(raft) && is_up_to_date(raft, message);

	/* B10: a rejection carries our term, which the candidate adopts. A grant repeats the term that was asked for. */
	raft_send(raft, &from->member, LANE_CONTROL, &(struct raft_message){
		.kind = RAFT_PREVOTE_REPLY,
		.term = granted ? message->term : raft->hard.term,
		.granted = granted,
	});
}

static void on_vote(struct raft *raft, const struct peer *from, const struct raft_message *message)
{
	bool again, granted;

	/* E4, B21: within the stickiness window a Vote is not answered, and its term is not adopted. */
	if (message->term > raft->hard.term && raft_election_is_content(raft) && !message->transfer)
		return;
	if (message->term > raft->hard.term)
		raft_become_follower(raft, message->term, &(struct member){0});
	again = member_equal(&raft->hard.vote, &from->member);
	granted = message->term == raft->hard.term && is_up_to_date(raft, message) &&
		(again || (member_is_none(&raft->hard.vote) && member_is_none(&raft->term_leader)));
	if (granted && !again) {
		raft->hard.vote = from->member;
		raft_hard_changed(raft);
	}
	if (granted)
		raft_election_reset(raft);
	/* Rule (b): raft_send holds the answer until the vote is durable. */
	raft_send(raft, &from->member, LANE_CONTROL, &(struct raft_message){
		.kind = RAFT_VOTE_REPLY, .granted = granted});
}

/* ---- we are answered ---- */

static void on_prevote_reply(struct raft *raft, struct peer *from, const struct raft_message *message)
{
	if (raft->role != RAFT_PRE_CANDIDATE)
		return;
	if (message->granted && message->term == raft->hard.term + 1) {
		from->voted = true;
		conclude(raft);
	} else if (!message->granted && message->term > raft->hard.term) {
		/* E5, B10: a rejected pre-candidate adopts the higher term, and asks again soon. */
		raft_become_follower(raft, message->term, &(struct member){0});
		raft_election_soon(raft);
	} else if (!message->granted && raft->orphaned) {
		/* The others still follow the leader whose connection to us is over. */
		raft_election_soon(raft);
	}
}

static uint64_t may_still_vote(const struct raft *raft, const struct member *member)
{
	const struct peer *peer;

	if (raft_is_self(raft, member))
		return 1;
	peer = raft_find(raft, member);
	return peer && peer->up && !peer->refused;
}

/* E12: a split vote. */
static void on_refusal(struct raft *raft, struct peer *from)
{
	from->refused = true;
	if (raft_config_quorum(raft, raft_config_effective(raft), may_still_vote) == 0)
		raft_election_soon(raft);
}

/* A vote from a slow disk arrives after our timeout. It still counts, unless this term has had a leader or we have restarted. */
static void resume_campaign(struct raft *raft)
{
	if (raft->campaign_term != raft->hard.term || !member_is_none(&raft->term_leader) ||
		!member_equal(&raft->hard.vote, &raft->options.self) || !raft_election_may(raft))
		return;
	raft->role = RAFT_CANDIDATE;
	raft_election_reset(raft);
	ask_all(raft); /* the PreVotes have replaced the earlier votes */
}

static void on_vote_reply(struct raft *raft, struct peer *from, const struct raft_message *message)
{
	if (raft->role == RAFT_PRE_CANDIDATE && message->granted && message->term == raft->hard.term)
		resume_campaign(raft);
	if (message->term > raft->hard.term) {
		raft_become_follower(raft, message->term, &(struct member){0});
	} else if (raft->role == RAFT_CANDIDATE && message->term == raft->hard.term) {
		from->voted |= message->granted;
		if (message->granted)
			conclude(raft);
		else
			on_refusal(raft, from);
	}
}

void raft_election_message(struct raft *raft, struct peer *from, const struct raft_message *message)
{
	if (message->kind == RAFT_PREVOTE && raft_election_is_storing_vote(raft))
		return;
	if (message->kind == RAFT_PREVOTE)
		on_prevote(raft, from, message);
	else if (message->kind == RAFT_VOTE)
		on_vote(raft, from, message);
	else if (message->kind == RAFT_PREVOTE_REPLY)
		on_prevote_reply(raft, from, message);
	else
		on_vote_reply(raft, from, message);
}

/*
 * 3.10 of the dissertation: we campaign as if our election timeout had passed. The leader itself asked for this, so
 * the voters are not bound by stickiness.
 */
void raft_election_transferred(struct raft *raft, uint64_t index)
{
	if (raft_election_may(raft) && raft_log_last(&raft->log) <= index)
		campaign(raft, true);
}
