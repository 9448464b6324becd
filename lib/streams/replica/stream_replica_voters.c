/*
 * stream_replica_voters.c - exchanges STATUS messages, and makes the decisions that need the status of a quorum.
 *
 * If all voters report, both bounds on the time are the median of their clocks. With fewer, records get the upper bound and
 * expire by the lower one, so that a wrong clock on a minority can only delay a deletion.
 *
 * Publishers at full speed are as fast as a copy, which would then never end. While a copy is less than twice as fast as the
 * stream, all replicas therefore hold their proposals back for half of the time.
 */
#include "consensus/member/group_settings.h"
#include "core/base/minmax.h"
#include "consensus/member/group_role.h"
#include "core/wire/skill.h"
#include "streams/replica/stream_replica_internal.h"

#define PROPOSE_EVERY 100 /* msec */
#define TRANSFER_EVERY 3000 /* msec */
#define PACE_SLICE 250 /* msec */
#define PACE_SAMPLE 1000 /* msec over which the speeds are compared, at least */

struct replica_peer {
	struct stream_peer_status status;
	msec heard_at; /* MSEC_NEVER: there is no status yet */
	uint64_t informed; /* the incarnation to which we have sent our status; 0: none */
	bool is_connected;
	bool is_outpaced; /* between the last two samples */
	struct pace_sample {
		msec at;
		uint64_t copied, end; /* the peer's count, and our end of the stream */
	} sample;
	uint64_t verified; /* the token of its last VERIFIED */
	struct scan_request {
		uint64_t token, pass;
		bool is_unanswered;
	} request; /* its last VERIFY */
};

/* The voters whose status is recent. */
struct voter_poll {
	size_t quorum, count, full;
	size_t fit; /* neither full nor copying */
	msec wall[VOTERS_MAX]; /* ascending */
	struct stream_retention longest;
	const struct id *successor; /* another voter that is fit to lead; NULL: none */
};

/* ---- status messages ---- */

static struct replica_peer *peer_of(struct stream_replica *replica, const struct id *id)
{
	struct replica_peer *peer = id_table_get(&replica->peers, id);

	if (!peer) {
		peer = memory_new(sizeof *peer);
		peer->heard_at = MSEC_NEVER;
		id_table_put(&replica->peers, id, peer);
	}
	return peer;
}

static void compare_speeds(struct replica_peer *peer, struct pace_sample sample)
{
	uint64_t copied = sample.copied - u64_min(sample.copied, peer->sample.copied);

	peer->is_outpaced = peer->heard_at != MSEC_NEVER && copied > 0 && peer->sample.end + copied / 2 < sample.end;
	peer->sample = sample;
}

void stream_voters_inform(struct stream_replica *replica, const struct id *peer)
{
	peer_of(replica, peer)->informed = 0;
	replica->needs_turn = true;
}

void stream_voters_on_status(struct stream_replica *replica, msec now, const struct id *from,
	const struct stream_peer_status *status)
{
	struct replica_peer *peer = peer_of(replica, from);

	if (peer->heard_at == MSEC_NEVER)
		peer->informed = 0; /* our first message may have arrived before the peer knew our history */
	if (peer->heard_at == MSEC_NEVER || now - peer->sample.at >= PACE_SAMPLE)
		compare_speeds(peer, (struct pace_sample){now, status->copied, replica->retained.end});
	peer->status = *status;
	peer->heard_at = now;
	if (stream_replica_is_unverified(replica))
		return;
	/* A rollback can undo a deletion that our log lacks. It must not cover the records that then get those offsets. */
	bool may_skip = group_annex_view(replica->options.group).needs_snapshot || stream_replica_disk(replica).is_full;
	uint64_t first = may_skip ? status->first : u64_min(status->first, replica->retained.end);

	stream_replica_learn(replica, (struct range){first, first});
	if (group_annex_view(replica->options.group).needs_snapshot)
		stream_replica_learn(replica, (struct range){0, status->end}); /* so that the next snapshot need not wait */
}

bool stream_voters_have_source(const struct stream_replica *replica)
{
	TABLE_EACH (const struct replica_peer, peer, &replica->peers)
		if (peer->status.end > peer->status.first && !peer->status.is_copying &&
			replica->now - peer->heard_at < HEALTH_PATIENCE)
			return true;
	return false;
}

void stream_voters_on_verify(struct stream_replica *replica, const struct id *from, const struct stream_peer_message *message)
{
	struct replica_peer *peer = peer_of(replica, from);

	if (message->kind == STREAM_PEER_VERIFIED)
		peer->verified = message->number;
	else if (message->number == peer->request.token)
		peer->request.is_unanswered = true;
	else
		peer->request = (struct scan_request){message->number, stream_repair_request_scan(replica), true};
}

bool stream_voters_is_verified(const struct stream_replica *replica, const struct id *id)
{
	const struct replica_peer *peer = id_table_get(&replica->peers, id);

	return peer && peer->verified != 0 && peer->verified == replica->verify_token;
}

static void send_verifications(struct stream_replica *replica)
{
	for (size_t i = 0; i < replica->peers.count; i++) {
		const struct id *id = &replica->peers.slot[i].key;
		struct replica_peer *peer = replica->peers.slot[i].value;

		if (replica->is_verify_due && peer->verified != replica->verify_token)
			stream_replica_send(replica, id,
				&(struct stream_peer_message){STREAM_PEER_VERIFY, .number = replica->verify_token});
		if (peer->request.is_unanswered && replica->scan_finished >= peer->request.pass &&
			!stream_repair_is_pending(replica)) {
			stream_replica_send(replica, id,
				&(struct stream_peer_message){STREAM_PEER_VERIFIED, .number = peer->request.token});
			peer->request.is_unanswered = false;
		}
	}
	replica->is_verify_due = false;
}

static void forget_disconnected(struct stream_replica *replica)
{
	for (size_t i = replica->peers.count; i-- > 0;) {
		struct replica_peer *peer = replica->peers.slot[i].value;
		struct id id = replica->peers.slot[i].key;

		if (peer->is_connected)
			peer->is_connected = false; /* until the next turn finds it again */
		else
			memory_free(id_table_remove(&replica->peers, &id));
	}
}

/* The voters' retention matters only until the first run. */
static struct stream_retention announced_retention(const struct stream_replica *replica)
{
	struct stream_retention own = replica->options.retention;

	return stream_replica_summary(replica)->runs == 0 ? own : stream_retention_limits(own);
}

static struct stream_retention own_hold(const struct stream_replica *replica)
{
	return replica->held.bytes > 0 ? replica->held : STREAM_KEEP_LEAST;
}

void stream_replica_set_hold(struct stream_replica *replica, bool holds)
{
	const struct stream_retention held = holds ? replica->options.retention : (struct stream_retention){0};

	if (stream_retention_equal(held, replica->held))
		return;
	replica->held = held;
	replica->needs_turn = true;
}

static void announce(struct stream_replica *replica)
{
	struct range gap = stream_replica_gap(replica);
	const struct stream_peer_status status = {.first = stream_replica_proven_first(replica),
		.end = replica->retained.end,
		.copied = group_role(replica->options.group).preference == PREFER_OBSERVER ? 0 : replica->copied,
		.wall = replica->wall,
		.is_full = stream_replica_disk(replica).is_full,
		.is_copying = gap.first < gap.end || group_annex_view(replica->options.group).needs_snapshot,
		.retention = replica->retained.end == 0 ? announced_retention(replica) : own_hold(replica)};
	bool is_due = replica->now >= replica->announce_at || status.is_full != replica->announced.is_full ||
		status.is_copying != replica->announced.is_copying || status.first != replica->announced.first ||
		!stream_retention_equal(status.retention, replica->announced.retention);
	struct member member;

	for (size_t cursor = 0; group_annex_next_peer(replica->options.group, &cursor, &member);) {
		struct replica_peer *peer = peer_of(replica, &member.peer);

		if (is_due || peer->informed != member.incarnation)
			stream_replica_send(replica, &member.peer,
				&(struct stream_peer_message){STREAM_PEER_STATUS, .status = status});
		peer->informed = member.incarnation;
		peer->is_connected = true;
	}
	forget_disconnected(replica);
	replica->announced = status;
	replica->announce_at = replica->now + HEALTH_PERIOD - replica->now % HEALTH_PERIOD; /* the group wakes then anyway */
}

static void pace(struct stream_replica *replica)
{
	msec time = msec_max(0, replica->now + replica->gate.clock_ahead); /* about the same on every replica */
	bool is_needed = false;

	TABLE_EACH (const struct replica_peer, peer, &replica->peers)
		is_needed |= peer->is_outpaced && peer->status.is_copying && replica->now - peer->heard_at < HEALTH_PATIENCE;
	replica->is_paced = is_needed && time / PACE_SLICE % 2 == 0;
	replica->pace_at = is_needed ? replica->now + PACE_SLICE - time % PACE_SLICE : MSEC_NEVER;
}

/* ---- the quorum ---- */

static void add_voter(struct voter_poll *poll, const struct stream_peer_status *status, msec age)
{
	size_t at = poll->count++;

	for (; at > 0 && poll->wall[at - 1] > status->wall + age; at--)
		poll->wall[at] = poll->wall[at - 1];
	poll->wall[at] = status->wall + age;
	poll->full += status->is_full;
	poll->fit += !status->is_full && !status->is_copying;
	poll->longest = stream_retention_longest(poll->longest, status->retention);
}

static struct voter_poll poll_voters(const struct stream_replica *replica, const struct annex_view *view)
{
	const struct voters *voters = &view->voters->incoming;
	struct voter_poll poll = {.quorum = voters->count / 2u + 1, .longest.deletes_finished = true};

	for (size_t i = 0; i < voters->count; i++) {
		const struct id *id = &voters->member[i].peer;
		const struct replica_peer *peer = id_table_get(&replica->peers, id);

		if (id_equal(id, &view->self.peer))
			add_voter(&poll, &replica->announced, 0);
		if (!peer || peer->heard_at == MSEC_NEVER || replica->now - peer->heard_at >= HEALTH_PATIENCE)
			continue;
		add_voter(&poll, &peer->status, replica->now - peer->heard_at);
		if (!peer->status.is_full && !peer->status.is_copying && peer->informed == voters->member[i].incarnation)
			poll.successor = id;
	}
	return poll;
}

static struct stream_time time_of(const struct voter_poll *poll)
{
	ASSERT(poll->quorum > 0 && poll->count >= poll->quorum);
	return (struct stream_time){.earliest = poll->wall[poll->count - poll->quorum], .latest = poll->wall[poll->quorum - 1]};
}

/* ---- the leader ---- */

static void propose(struct stream_replica *replica, const struct stream_command *command)
{
	struct buffer encoded = {0};

	if (replica->is_proposing || replica->now < replica->propose_at)
		return;
	replica->is_proposing = true;
	replica->propose_at = replica->now + PROPOSE_EVERY;
	stream_command_encode(command, &encoded);
	group_propose(replica->options.group, replica->now, STREAM_REPLICA_TICKET, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

/* A leader whose journal cannot continue would stop the stream when its backlog is full. */
static bool is_unfit_to_lead(const struct stream_replica *replica)
{
	return replica->announced.is_full ||
		(replica->announced.is_copying && replica->backlog_bytes >= stream_replica_backlog_max(replica) / 2);
}

static uint64_t first_held_by(const struct stream_replica *replica, struct stream_retention hold)
{
	return stream_retention_equal(hold, STREAM_KEEP_LEAST) ? UINT64_MAX : stream_clock_first_kept(replica, hold);
}

/* Replicas that do not vote count too. One that knows of no record sends its retention only for the start of a stream. */
static uint64_t first_held(const struct stream_replica *replica)
{
	uint64_t held = first_held_by(replica, own_hold(replica));

	for (size_t i = 0; i < replica->peers.count; i++) {
		const struct replica_peer *peer = replica->peers.slot[i].value;

		if (peer->status.end > 0 && replica->now - peer->heard_at < HEALTH_PATIENCE &&
			(group_annex_peer_capabilities(replica->options.group, &replica->peers.slot[i].key) & SKILL_V0_9) != 0)
			held = u64_min(held, first_held_by(replica, peer->status.retention));
	}
	return held;
}

/* A status that is not for the start of a stream may be left from an earlier history. */
static struct stream_retention first_retention(const struct stream_replica *replica, const struct voter_poll *poll)
{
	return stream_retention_longest(poll->longest, announced_retention(replica));
}

static void lead(struct stream_replica *replica, uint64_t term, const struct voter_poll *poll)
{
	const struct stream_summary *summary = stream_replica_summary(replica);
	const struct id *history = raft_lineage(group_raft(replica->options.group));
	struct stream_command expiry;

	if (!id_equal(&summary->history, history))
		propose(replica,
			&(struct stream_command){STREAM_START_RUN, *history, term,
				.retention = first_retention(replica, poll)});
	else if (stream_replica_next_aging(replica, term, &expiry) ||
		stream_clock_next_expiry(replica, term, first_held(replica), &expiry))
		propose(replica, &expiry);
	if (poll->successor && is_unfit_to_lead(replica) && replica->now >= replica->transfer_at) {
		replica->transfer_at = replica->now + TRANSFER_EVERY;
		group_annex_transfer(replica->options.group, replica->now, poll->successor);
	}
}

void stream_voters_turn(struct stream_replica *replica)
{
	struct annex_view view = group_annex_view(replica->options.group);

	announce(replica);
	send_verifications(replica);
	pace(replica);
	struct voter_poll poll = poll_voters(replica, &view);

	/* Without a quorum, the gate stays as it is, and the group refuses commands. */
	if (view.needs_snapshot || !stream_replica_has_current_run(replica)) {
		replica->gate.intake = STREAM_IS_STARTING;
	} else if (poll.count >= poll.quorum) {
		/* A full voter that the quorum depends on must save its reserve for deletions. */
		replica->gate.intake = poll.full > 0 && poll.fit < poll.quorum ? STREAM_IS_FULL : STREAM_IS_OPEN;
		replica->gate.clock_ahead = time_of(&poll).latest - replica->now;
		stream_clock_observe(replica, &view, time_of(&poll).earliest);
	}
	stream_replica_observe_ids(replica, &view);
	replica->gate.quota = group_settings_effective_quota(replica->options.group);
	replica->gate.is_cut_off = id_is_zero(&view.leader) || view.needs_snapshot;
	stream_state_set_gate(group_state(replica->options.group), replica->gate);
	if (view.lead_term != 0 && poll.count >= poll.quorum)
		lead(replica, view.lead_term, &poll);
}
