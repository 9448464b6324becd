/*
 * group_peers.c - the other members, as bonds and the catalog show them.
 *
 * raft hears only of peers that are up and in our lineage. If a peer is bonded with another incarnation than the log
 * names, that proves that the one in the log has ended.
 */
#include "consensus/member/group_admission.h"
#include "consensus/member/group_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/raft/raft_fork.h"
#include "core/wire/cbor.h"

struct group_peer *group_peer_find(const struct group *group, const struct id *peer)
{
	return id_table_get(&group->peers, peer);
}

static struct group_peer *peer_get(struct group *group, const struct id *id)
{
	struct group_peer *peer = group_peer_find(group, id);

	ASSERT(!id_equal(id, &group->self.peer));
	if (peer == NULL) {
		peer = memory_new(sizeof *peer);
		peer->id = *id;
		id_table_put(&group->peers, id, peer);
	}
	return peer;
}

static void forget_peer(struct group *group, const struct id *id)
{
	struct group_peer *peer = id_table_remove(&group->peers, id);

	memory_claim_fini(&peer->appends.claim);
	memory_free(peer);
}

void group_peers_fini(struct group *group)
{
	for (size_t i = 0; i < group->peers.count; i++)
		group_health_forget(group, group->peers.slot[i].value);
	id_table_free_all(&group->peers);
}

/* Genesis waits for peers that should be here and are not. */
static void count_missing(struct group *group)
{
	size_t missing = 0;

	for (size_t i = 0; i < group->peers.count; i++)
		missing += peer_at(group, i)->expected && !peer_at(group, i)->up;
	genesis_missing(&group->genesis, group->now, missing);
}

static void note_dead_among(struct group *group, const struct voters *voters, const struct group_peer *peer)
{
	for (size_t i = 0; i < voters->count; i++) {
		const struct member *member = &voters->member[i];

		if (id_equal(&member->peer, &peer->id) && member->incarnation != peer->hello.incarnation)
			raft_outlived(group->raft, group->now, member);
	}
}

/* The hello is newer than the log: any other incarnation of this peer that the log names has ended. */
static void note_dead(struct group *group, const struct group_peer *peer)
{
	struct configuration in_force;

	if (!group_has_lineage(group) || raft_last(group->raft) == 0)
		return;
	in_force = *group_configuration(group, raft_last(group->raft));
	note_dead_among(group, &in_force.incoming, peer);
	note_dead_among(group, &in_force.outgoing, peer);
}

void group_note_dead(struct group *group)
{
	for (size_t i = 0; i < group->peers.count; i++) {
		if (peer_at(group, i)->up)
			note_dead(group, peer_at(group, i));
	}
}

static void tell_raft(struct group *group, struct group_peer *peer)
{
	bool is_ours = peer->up && group_has_lineage(group) && id_equal(&peer->hello.lineage, raft_lineage(group->raft));
	/* A history that does not serve takes no new members. They move to the one that does. */
	bool is_held_back = group->redirects && group->leads && !peer->in_raft && !group_is_voter(group, &peer->id);
	bool belongs = is_ours && !is_held_back && group_peer_has(group, &peer->id, group->required);
	bool is_excluded = is_ours && group_excludes(group, &peer->id);
	struct raft_peer as_raft = {{peer->id, peer->hello.incarnation}, peer->hello.preference, peer->hello.durable,
		peer->hello.arbiter};

	if (belongs && !peer->in_raft) {
		raft_peer_up(group->raft, group->now, &as_raft);
		sync_source_up(&group->sync, &peer->id);
	} else if (!belongs && peer->in_raft) {
		raft_peer_down(group->raft, group->now, &peer->id, true);
		sync_source_down(&group->sync, &peer->id);
	}
	if (belongs != peer->in_raft)
		group_health_forget(group, peer);
	peer->in_raft = belongs;
	if (is_excluded && !peer->is_excluded)
		group_tell(group, GROUP_EXCLUDED)->peer = peer->id;
	peer->is_excluded = is_excluded;
}

void group_peers_to_raft(struct group *group)
{
	for (size_t i = 0; i < group->peers.count; i++)
		tell_raft(group, peer_at(group, i));
}

void group_peers_forget(struct group *group)
{
	for (size_t i = 0; i < group->peers.count; i++) {
		struct group_peer *peer = peer_at(group, i);

		if (peer->in_raft)
			sync_source_down(&group->sync, &peer->id);
		peer->in_raft = false;
	}
}

void group_peer_expected(struct group *group, msec now, const struct id *id, bool expected)
{
	struct group_peer *peer;

	if (id_equal(id, &group->self.peer))
		return;
	peer = expected ? peer_get(group, id) : group_peer_find(group, id);
	if (peer == NULL)
		return;
	group->now = now;
	peer->expected = expected;
	count_missing(group);
	if (!expected && !peer->up)
		forget_peer(group, id);
	group_turn(group);
}

void group_set_barred(struct group *group, msec now, bool is_barred)
{
	genesis_set_barred(&group->genesis, now, is_barred);
}

void group_set_protected(struct group *group)
{
	group->genesis.is_protected = true;
}

bool group_set_refused(struct group *group, const struct id *peer, bool is_refused)
{
	struct id_table *refused = &group->genesis.unadmitted;

	if (is_refused == (id_table_get(refused, peer) != NULL))
		return false;
	if (is_refused)
		id_table_put(refused, peer, group);
	else
		(void)id_table_remove(refused, peer);
	return true;
}

const struct id_table *group_refused(const struct group *group)
{
	return &group->genesis.unadmitted;
}

size_t group_bootstrap_obstacles(const struct group *group, msec now)
{
	return genesis_obstacles(&group->genesis, now);
}

static void tell_genesis(struct group *group, const struct group_peer *peer)
{
	struct candidate candidate = {
		.member = {peer->id, peer->hello.incarnation},
		.preference = peer->hello.preference,
		.durable = peer->hello.durable,
		.join_only = peer->hello.join_only,
		.expect = peer->hello.expect,
	};

	genesis_peer(&group->genesis, group->now, &candidate, &peer->hello.lineage);
}

/* The peer may not know yet that its history is over. */
static void tell_dissolved(struct group *group, const struct group_peer *peer)
{
	const struct surrender *to = lineage_dissolved(&group->lineage, &peer->hello.lineage);
	struct group_message message = {.kind = MESSAGE_DISSOLVED, .lineage = peer->hello.lineage};

	if (to == NULL)
		return;
	message.index = to->position;
	message.root = to->lineage;
	group_say(group, &peer->id, LANE_CONTROL, &message);
}

void group_peer_up(struct group *group, msec now, const struct id *id, const struct group_hello *hello)
{
	struct group_peer *peer;
	struct id before;
	bool is_changed;

	if (id_equal(id, &group->self.peer))
		return;
	peer = peer_get(group, id);
	group->now = now;
	is_changed = !peer->up || peer->hello.incarnation != hello->incarnation
		|| peer->hello.preference != hello->preference || peer->hello.arbiter != hello->arbiter
		|| !id_equal(&peer->hello.lineage, &hello->lineage);
	if (peer->up && is_changed && peer->in_raft
		&& (!id_equal(&peer->hello.lineage, &hello->lineage) || (group->redirects && group->leads))) {
		raft_peer_down(group->raft, now, id, true);
		sync_source_down(&group->sync, id);
		peer->in_raft = false;
	}
	if (is_changed && peer->in_raft)
		peer->in_raft = false;   /* so that raft is told again */
	if (!peer->up)
		group_memory_forget(group, id);
	peer->up = true;
	before = peer->hello.lineage;
	peer->hello = *hello;
	count_missing(group);
	tell_genesis(group, peer);
	group_join_or_begin(group);
	tell_raft(group, peer);
	if (is_changed)
		note_dead(group, peer);
	tell_dissolved(group, peer);
	if (!id_is_zero(&before) && !id_equal(&before, &hello->lineage))
		group_meeting_peer_moved(group, &before);
	group_meeting_soon(group);
	if (id_equal(id, &group->leader))
		group_resend(group);   /* what was sent over the old bond may be lost */
	group_turn(group);
}

void group_peer_down(struct group *group, msec now, const struct id *id, bool closed)
{
	struct group_peer *peer = group_peer_find(group, id);

	if (peer == NULL || !peer->up)
		return;
	group->now = now;
	if (peer->in_raft) {
		raft_peer_down(group->raft, now, id, closed);
		sync_source_down(&group->sync, id);
	}
	group_health_forget(group, peer);
	genesis_peer_gone(&group->genesis, now, id);
	peer->in_raft = peer->up = peer->is_excluded = false;
	if (!peer->expected)
		forget_peer(group, id);
	count_missing(group);
	group_turn(group);
}

/* ---- messages ---- */

static void refuse(struct group *group, const struct group_peer *peer, const struct id *lineage)
{
	struct group_message message = {.kind = MESSAGE_REFUSED, .lineage = *lineage};

	group_say(group, &peer->id, LANE_APPEND, &message);
}

/* What a member may have the leader append: no more than its handle can produce. */
static bool is_sound(const struct group_message *message)
{
	struct session_command command;

	if (message->what == ENTRY_SESSION_OPEN)
		return message->number == 0 && message->bytes.size <= CBOR_HEAD_MAX;
	if (message->what != ENTRY_COMMANDS || message->bytes.size > RAFT_ENTRY_MAX)
		return false;
	return session_command_decode(message->bytes, &command) == OK && command.count == message->number
		&& command.count > 0 && command.count <= HANDLE_BATCH_COMMANDS;
}

static enum error receive_propose(struct group *group, struct group_peer *peer, const struct group_message *message)
{
	struct sending sending = {(enum entry_kind)message->what, (uint32_t)message->number, NULL};

	if (!is_sound(message))
		return ERROR_MALFORMED;
	if (group->options.observers_read && peer->hello.preference == PREFER_OBSERVER)
		return ERROR_NOT_ALLOWED;   /* its own group_propose would have refused it */
	if (!id_equal(&message->lineage, raft_lineage(group->raft)) || peer->is_excluded || group->annex.status.refuses_forwarded) {
		refuse(group, peer, &message->lineage);
		return OK;
	}
	sending.payload = blob_copy(message->bytes);
	if (group_intake(group, &sending) != INTAKE_TAKEN)
		refuse(group, peer, &message->lineage);
	else
		raft_wants_commit(group->raft, &peer->id, raft_last(group->raft));
	return OK;
}

static void receive_refused(struct group *group, const struct group_message *message)
{
	if (id_equal(&message->lineage, raft_lineage(group->raft)))
		group_resend_at(group, group->now + group->options.terms.timing.heartbeat / 4 + 1);
}

static enum error receive_for_owner(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	if (message->bytes.size > GROUP_COMMAND_MAX)
		return ERROR_MALFORMED;
	struct group_fact *fact = group_tell(group, GROUP_MESSAGE);

	fact->peer = peer->id;
	fact->bytes = message->bytes.size > 0 ? blob_copy(message->bytes) : NULL;
	return OK;
}

static enum error receive_ours(struct group *group, struct group_peer *peer, struct bytes bytes)
{
	struct group_message message;

	if (group_wire_decode(bytes, &message) != OK)
		return ERROR_MALFORMED;
	if (message.kind == MESSAGE_OWNER)
		return receive_for_owner(group, peer, &message);
	if (message.kind == MESSAGE_ANNEX)
		return group_annex_receive(group, peer, &message);
	if (message.kind == MESSAGE_AUDIT || message.kind == MESSAGE_CLEARED)
		return group_audit_receive(group, peer, &message);
	if (message.kind == MESSAGE_MEMORY || message.kind == MESSAGE_MEMORY_AND_DISK)
		return group_memory_receive(group, peer, &message);
	if (message.kind == MESSAGE_CLOCK)
		return group_clock_receive(group, peer, &message);
	if (message.kind == MESSAGE_HEALTH)
		return group_health_receive(group, peer, &message);
	if (message.kind >= MESSAGE_STATEMENT)
		return group_meeting_receive(group, peer, &message);
	if (group->ending.is_archiving || group_drain_receive(group, peer, &message))
		return OK;
	if (message.kind == MESSAGE_PROPOSE)
		return receive_propose(group, peer, &message);
	if (message.kind == MESSAGE_REFUSED)
		receive_refused(group, &message);
	else if (message.kind >= MESSAGE_SNAPSHOT_ASK && message.kind <= MESSAGE_REPORT)
		group_snapshot_receive(group, peer, &message);
	else
		group_life_receive(group, peer, &message);
	return OK;
}

enum error group_receive(struct group *group, msec now, const struct id *id, enum raft_lane lane, struct bytes message)
{
	struct group_peer *peer = group_peer_find(group, id);
	uint64_t last = raft_last(group->raft);
	enum error error = OK;

	if (peer == NULL || !peer->up || group->halted || group->left)
		return OK;
	group->now = now;
	group_health_heard(group, peer);
	raft_fork_refuse_entries(group->raft, group->annex.status.refuses_entries);
	if (group_wire_is_ours(message))
		error = receive_ours(group, peer, message);
	else if (lane == LANE_APPEND && !group->leads
		&& (group->annex.status.refuses_entries || group_memory_refuses_append(group, message.size))
		&& raft_fork_agrees_with_leader(group->raft))
		return OK;   /* the leader detects the loss, and sends the entries again */
	else if (peer->in_raft && !group->ending.is_archiving)
		error = raft_receive(group->raft, now, &(struct member){peer->id, peer->hello.incarnation}, message);
	if (!group->leads && raft_last(group->raft) > last)
		group_turn_appended(group);
	else
		group_turn(group);
	return error;
}
