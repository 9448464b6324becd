/*
 * raft_leader.c - a leader's term of office: the NOOP that begins it, commits, heartbeats, and its end.
 */
#include "consensus/raft/raft_internal.h"

#include "core/base/check.h"

#define AUTOPILOT_FIRST 1000

static void put(struct raft *raft, enum entry_kind kind, struct bytes payload)
{
	raft_append(raft, &(struct entry_head){.term = raft->hard.term, .kind = kind}, blob_copy(payload));
}

static size_t bytes_between(const struct raft *raft, uint64_t after, uint64_t to)
{
	size_t bytes = 0;

	for (uint64_t index = after + 1; index <= to; index++)
		bytes += blob_size(raft_log_entry(&raft->log, index)->payload);
	return bytes;
}

void raft_leader_noop(struct raft *raft)
{
	put(raft, ENTRY_NOOP, (struct bytes){0});
}

void raft_leader_begin(struct raft *raft)
{
	ASSERT(raft->role == RAFT_CANDIDATE && raft_is_hard_durable(raft));
	log_event(raft->options.log, LOG_INFO, raft->now, "raft", "leader term=%llu last=%llu",
		(unsigned long long)raft->hard.term, (unsigned long long)raft_log_last(&raft->log));
	raft->role = RAFT_IS_LEADER;
	raft->leader_since = raft->now;
	raft->autopilot_at = raft->now + AUTOPILOT_FIRST;
	raft->changed_at = 0;
	raft->probe = 0;
	raft->shrinking_since = MSEC_NEVER;
	raft->tell_at = raft->bundle_at = raft->knock_at = MSEC_NEVER;
	raft->urgent = 0;   /* the NOOP below sets it */
	raft->transfer_to = raft->deaf = (struct member){0};
	raft->transfer_failed = false;
	raft->uncommitted_bytes = bytes_between(raft, raft->commit, raft_log_last(&raft->log));
	for (size_t i = 0; i < raft->peers.count; i++)
		raft_progress_reset(raft, raft_peer_at(raft, i));
	raft_set_leader(raft, &raft->options.self);
	/* E7: a new leader appends a NOOP. Until that commits, it serves no reads and changes no voters. */
	raft_leader_noop(raft);
	raft_leader_beat(raft);
}

void raft_leader_end(struct raft *raft)
{
	raft->transfer_to = (struct member){0};
	raft->uncommitted_bytes = 0;
}

bool raft_is_operational(const struct raft *raft)
{
	return raft->role == RAFT_IS_LEADER && raft_log_term(&raft->log, raft->commit) == raft->hard.term;
}

enum error raft_propose(struct raft *raft, msec now, const struct proposal *proposal, uint64_t *index)
{
	size_t size = blob_size(proposal->payload);
	enum error error = OK;

	raft->now = now;
	ASSERT(size <= RAFT_ENTRY_MAX);
	ASSERT(proposal->kind != ENTRY_GENESIS && proposal->kind != ENTRY_NOOP && proposal->kind != ENTRY_CONFIGURATION);
	ASSERT(proposal->commands == 0 || proposal->kind == ENTRY_COMMANDS);
	if (!raft_is_operational(raft) || !member_is_none(&raft->transfer_to))
		error = ERROR_NOT_LEADER;
	else if (raft->uncommitted_bytes + size > RAFT_UNCOMMITTED_MAX)
		error = ERROR_BUSY;
	if (error != OK) {
		blob_drop(proposal->payload);
		return error;
	}
	raft_append(raft, &(struct entry_head){
		.term = raft->hard.term, .kind = proposal->kind, .commands = proposal->commands}, proposal->payload);
	raft->uncommitted_bytes += size;
	*index = raft_log_last(&raft->log);
	return OK;
}

void raft_leader_configure(struct raft *raft, const struct configuration *configuration)
{
	struct buffer payload = {0};

	ASSERT(raft_config_index(raft) <= raft->commit);   /* I17: one change at a time */
	log_event(raft->options.log, LOG_INFO, raft->now, "raft", "configuration index=%llu outgoing=%u incoming=%u",
		(unsigned long long)raft_log_last(&raft->log) + 1, configuration->outgoing.count,
		configuration->incoming.count);
	configuration_encode(configuration, &payload);
	put(raft, ENTRY_CONFIGURATION, buffer_bytes(&payload));
	raft->uncommitted_bytes += payload.size;
	buffer_fini(&payload);
	raft_know_voters(raft);
}

void raft_leader_vote_alone(struct raft *raft)
{
	struct buffer payload = {0};

	configuration_encode(&(struct configuration){.incoming = {.count = 1, .member = {raft->options.self}}}, &payload);
	put(raft, ENTRY_CONFIGURATION, buffer_bytes(&payload));
	raft->uncommitted_bytes += payload.size;
	buffer_fini(&payload);
}

/* ---- commit ---- */

uint64_t raft_leader_match(const struct raft *raft, const struct member *member)
{
	const struct peer *peer;

	/* B1, rule (d): the leader's own match is what is durable on its disk. */
	if (raft_is_self(raft, member))
		return raft->durable;
	peer = raft_find(raft, member);
	return peer ? peer->match : 0;
}

void raft_leader_advance(struct raft *raft)
{
	/* B5: the configuration that counts is the one in force at the end of the log. A joint one needs both majorities. */
	uint64_t agreed = raft_config_quorum(raft, raft_config_effective(raft), raft_leader_match);

	if (raft->probe != 0)
		raft->autopilot_at = raft->now;
	/*
	 * 3.6.2, figure 8: a leader counts copies only for entries of its own term. Earlier entries
	 * are committed with them.
	 */
	if (agreed > raft->commit && raft_log_term(&raft->log, agreed) == raft->hard.term)
		raft_commit_to(raft, agreed);
}

void raft_leader_committed(struct raft *raft, uint64_t before)
{
	raft->agreed_term = raft->hard.term;
	struct configuration configuration = *raft_config_effective(raft);
	size_t bytes = bytes_between(raft, before, raft->commit);
	uint64_t index = raft_config_index(raft);

	for (size_t i = 0; i < raft->peers.count; i++)
		raft_peer_at(raft, i)->is_spare = raft_peer_at(raft, i)->match < raft->commit;
	raft->uncommitted_bytes -= bytes < raft->uncommitted_bytes ? bytes : raft->uncommitted_bytes;
	if (raft_log_term(&raft->log, before) != raft->hard.term)
		raft->autopilot_at = raft->now;   /* operational from now on */
	if (index > raft->commit)
		return;
	if (configuration_is_joint(&configuration)) {
		/*
		 * C3, B11: a joint configuration is left only when it is committed and an entry of our own term at or
		 * after it is. Both are true here: counting commits only entries of our own term, and everything that
		 * we recovered is before our NOOP.
		 */
		configuration.outgoing = (struct voters){0};
		raft_leader_configure(raft, &configuration);
		return;
	}
	if (index > before) {
		raft->changed_at = raft->now;
		raft->autopilot_at = raft->now;
	}
	/* C4: the leader has led, not counting itself, until the configuration without it was committed. */
	if (!configuration_has(&configuration, &raft->options.self))
		raft_transfer_farewell(raft);
}

/* ---- time ---- */

/* On the beat of all groups of this process, so that it wakes once for them. */
static msec next_beat(const struct raft *raft, msec interval)
{
	msec at = raft->now + interval;

	return at - at % interval;
}

void raft_leader_beat(struct raft *raft)
{
	raft->heartbeat_at = next_beat(raft, raft_beat_at_rest(raft));
	for (size_t i = 0; i < raft->peers.count; i++) {
		struct peer *peer = raft_peer_at(raft, i);
		uint64_t commit = peer->match < raft->commit ? peer->match : raft->commit;

		/* B31: heartbeats have a lane that never queues behind appends. */
		raft_send(raft, &peer->member, LANE_CONTROL, &(struct raft_message){
			.kind = RAFT_HEARTBEAT, .match = peer->match, .commit = commit, .round = raft->round});
	}
}

static uint64_t is_heard(const struct raft *raft, const struct member *member)
{
	const struct peer *peer;

	if (raft_is_self(raft, member))
		return 1;
	peer = raft_find(raft, member);
	return peer && raft->now - peer->heard_at < raft->options.timing.election_timeout;
}

static bool is_followed(struct raft *raft)
{
	if (raft_config_quorum(raft, raft_config_effective(raft), is_heard) > 0)
		return true;
	raft_pair_decide(raft);
	return raft_config_quorum(raft, raft_config_effective(raft), is_heard) > 0;
}

/*
 * Voters with equally slow disks must not pass the leadership around. Such a voter can be up to one write ahead of us. A faster
 * one has stored our entries soon after they were appended, or is further ahead than that.
 */
static bool has_faster_voter(struct raft *raft)
{
	msec margin = raft->options.timing.election_timeout / 2;
	msec one_write = msec_min(raft->persist_span[0], raft->persist_span[1]);   /* a single stall is not the disk's speed */

	for (size_t i = 0; i < raft->peers.count; i++) {
		const struct peer *peer = raft_peer_at(raft, i);

		if (peer->match >= raft->persisting_to && configuration_has(raft_config_effective(raft), &peer->member))
			raft->overtaken_at = msec_min(raft->overtaken_at, raft->now);
	}
	return raft->overtaken_at <= raft->persisting_appended_at + margin ||
		raft->overtaken_at <= raft->now - one_write - margin;
}

void raft_leader_tick(struct raft *raft)
{
	msec timeout = raft->options.timing.election_timeout;

	if (raft->now < raft->heartbeat_at)
		return;
	/* E8, CheckQuorum: no quorum has answered within the last election timeout, so somebody else may lead. */
	if (raft->now - raft->leader_since >= timeout && !is_followed(raft)) {
		log_event(raft->options.log, LOG_INFO, raft->now, "raft", "no-quorum term=%llu",
			(unsigned long long)raft->hard.term);
		raft_become_follower(raft, raft->hard.term, &(struct member){0});
		return;
	}
	/* E9, B27: a disk that does not answer is a failure like any other. */
	if (raft->persisting && has_faster_voter(raft) && raft->now - raft->persisting_since > timeout)
		raft_transfer(raft, raft->now, NULL);
	raft_leader_beat(raft);
}

/* Answers to heartbeats reveal what was lost, and a read waits for them. */
static bool is_at_rest(const struct raft *raft)
{
	uint64_t last = raft_log_last(&raft->log);

	for (size_t i = 0; i < raft->peers.count; i++)
		if (raft_peer_at(raft, i)->up && raft_peer_at(raft, i)->match < last)
			return false;
	return raft->commit == last && raft->reading_count == 0;
}

void raft_leader_flush(struct raft *raft)
{
	raft->is_untold = false;
	raft->bundle_at = MSEC_NEVER;
	for (size_t i = 0; i < raft->peers.count; i++)
		raft_progress_feed(raft, raft_peer_at(raft, i));
	if (!is_at_rest(raft))
		raft->heartbeat_at = msec_min(raft->heartbeat_at, next_beat(raft, raft->options.timing.heartbeat));
	if (!raft->is_untold)
		raft->tell_at = MSEC_NEVER;
}

/* ---- answers ---- */

enum error raft_leader_message(struct raft *raft, struct peer *from, const struct raft_message *message)
{
	uint64_t last = raft_log_last(&raft->log);

	/* A follower cannot agree with more than we have, nor answer a round that we did not send. */
	if (message->kind == RAFT_APPEND_OK && (message->match > message->index || message->index > last))
		return ERROR_MALFORMED;
	if (message->kind == RAFT_HEARTBEAT_REPLY && (message->match > last || message->round > raft->round))
		return ERROR_MALFORMED;
	from->heard_at = raft->now;
	if (message->kind == RAFT_APPEND_OK) {
		raft_progress_ok(raft, from, message);
		raft_leader_advance(raft);
		raft_transfer_acknowledged(raft, from);
	} else if (message->kind == RAFT_APPEND_NO) {
		raft_progress_no(raft, from, message);
	} else {
		raft_progress_alive(raft, from, message);
		if (message->round > from->round) {
			from->round = message->round;
			raft_read_confirmed(raft);
		}
	}
	return OK;
}
