/*
 * group_conflict.c - exchanges profiles with the members of other histories, and acts on the decisions of lineage.h.
 *
 * Every member sends an unconfirmed profile, so that a history without a quorum is noticed too. The leader also sends a
 * confirmed one, on which a history may give way. Followers relay profiles to their leader, which may have no bond with
 * the other history.
 */
#include "consensus/member/group_internal.h"

#include "consensus/lineage/lineage_id.h"
#include "consensus/member/group_role.h"
#include "core/wire/cbor.h"

static bool is_in(const struct group_peer *peer, const struct id *lineage)
{
	return peer->up && id_equal(&peer->hello.lineage, lineage);
}

static bool is_foreign(const struct group *group, const struct group_peer *peer)
{
	return peer->up && !id_is_zero(&peer->hello.lineage) && !is_in(peer, raft_lineage(group->raft));
}

static bool sees_other_history(const struct group *group)
{
	for (size_t i = 0; i < group->peers.count; i++)
		if (is_foreign(group, peer_at(group, i)))
			return true;
	return false;
}

/* ---- profiles ---- */

static bool is_in_memory(const struct group *group, const struct id *voter)
{
	struct raft_progress progress;

	for (size_t n = 0; raft_progress(group->raft, n, &progress); n++)
		if (id_equal(&progress.member.peer, voter))
			return progress.in_memory;
	return id_equal(voter, &group->self.peer) && !group->options.durable;
}

static bool are_in_memory(const struct group *group, const struct voters *voters)
{
	for (size_t i = 0; i < voters->count && voters->pair == 0; i++)
		if (!is_in_memory(group, &voters->member[i].peer))
			return false;
	return true;
}

static bool is_on_disk(const struct group *group, const struct configuration *configuration)
{
	for (size_t i = 0; i < group->peers.count; i++)
		if (is_in(peer_at(group, i), raft_lineage(group->raft)) && peer_at(group, i)->hello.durable)
			return true;
	return group->options.durable || !are_in_memory(group, &configuration->incoming) ||
		!are_in_memory(group, &configuration->outgoing);
}

static bool has_leader(const struct group *group)
{
	return group->online && !group->ending.is_archiving &&
		group->now < raft_led_at(group->raft, group->now) + group->options.terms.timing.election_timeout;
}

/* Our history as far as this member has applied it. */
static struct profile applied_profile(const struct group *group)
{
	const struct configuration *latest = group_latest_configuration(group);
	const struct replica *replica = &group->replica;

	return (struct profile){
		.lineage = *raft_lineage(group->raft),
		.position = replica->position,
		.state_hash = replica->state.ops->hash(replica->state.self),
		.index = group->ending.is_archiving ? 0 : replica->index,
		.voters = latest->incoming.count,
		.on_disk = is_on_disk(group, latest),
		.has_leader = has_leader(group),
		.frozen = replica->frozen,
		.redirects = group->redirects,
		.ending = group->ending.is_delayed,
		.restored = group->annex.status.is_restored,
		.is_heir = lineage_id_is_recovered(raft_lineage(group->raft)),
	};
}

/* Our history up to the end of this member's log, which is what the member would lose. */
static struct profile logged_profile(const struct group *group)
{
	const struct log_entry *last = raft_entry(group->raft, raft_last(group->raft));
	struct profile profile = applied_profile(group);

	if (last != NULL && last->head.position + last->head.commands != profile.position) {
		profile.position = last->head.position + last->head.commands;
		profile.state_hash = chain_equal(&last->head.chain, &group->hashed_chain) ? group->hashed_state
											  : (struct id){{0}};
	}
	return profile;
}

/* Computing the hash at the end of the log is expensive, and matters only if the other history was forked exactly there. */
static void hash_log_if_forked(struct group *group, const struct id *other)
{
	const struct log_entry *last = raft_entry(group->raft, raft_last(group->raft));

	if (last == NULL || last->head.index == group->replica.index || chain_equal(&last->head.chain, &group->hashed_chain) ||
		has_leader(group) || group->restoring || group->ending.is_archiving ||
		!lineage_id_forked_at(other, raft_lineage(group->raft), last->head.position + last->head.commands))
		return;
	group->hashed_state = group_hash_at_log_end(group);
	group->hashed_chain = last->head.chain;
}

/* A STATEMENT has no profile, so it is estimated from the hellos of the history's members. */
static struct profile estimate(const struct group *group, const struct id *lineage)
{
	struct profile profile = {.lineage = *lineage};
	size_t members = 0;

	for (size_t i = 0; i < group->peers.count; i++) {
		const struct group_peer *peer = peer_at(group, i);

		if (!is_in(peer, lineage))
			continue;
		members++;
		profile.on_disk = profile.on_disk || peer->hello.durable;
		profile.has_leader = profile.has_leader || !id_is_zero(&peer->hello.leader);
		if (peer->hello.preference != PREFER_OBSERVER && profile.voters < VOTERS_MAX)
			profile.voters++;
		if (peer->hello.position > profile.position)
			profile.position = peer->hello.position;
	}
	profile.on_disk = profile.on_disk || members == 0;
	return profile;
}

/* ---- sending ---- */

static void send_profile(struct group *group, const struct id *peer, const struct profile *profile, bool is_relayed)
{
	struct group_message message = {.kind = MESSAGE_PROFILE, .lineage = profile->lineage, .number = is_relayed};
	struct buffer encoded = {0};

	profile_put(&encoded, profile);
	message.bytes = buffer_bytes(&encoded);
	group_say(group, peer, LANE_CONTROL, &message);
	buffer_fini(&encoded);
}

static void send_statement(struct group *group, const struct id *peer, const struct profile *of, bool is_relayed)
{
	group_say(group, peer, LANE_CONTROL,
		&(struct group_message){.kind = MESSAGE_STATEMENT,
			.lineage = of->lineage,
			.index = of->position,
			.number = is_relayed});
}

void group_meeting_confirmed(struct group *group)
{
	struct profile ours = applied_profile(group);

	group->stating = false;
	ours.confirmed = true;
	for (size_t i = 0; i < group->peers.count; i++) {
		const struct group_peer *peer = peer_at(group, i);
		const struct rival *rival = lineage_rival(&group->lineage, &peer->hello.lineage);

		if (!is_foreign(group, peer))
			continue;
		ours.echo = rival != NULL ? rival->index_asked : 0;
		if (group->lineage.always_merges)
			send_statement(group, &peer->id, &ours, false);
		else
			send_profile(group, &peer->id, &ours, false);
	}
}

static bool confirm_ours(struct group *group)
{
	if (!group_is_operational(group) || group->stating || group->now < group->statement_at || !sees_other_history(group))
		return false;
	group->stating = true;
	group->statement_at = group->now + group->options.terms.timing.heartbeat;
	for (size_t i = 0; i < group->lineage.rivals; i++)
		group->lineage.rival[i].index_asked = group->lineage.rival[i].index_seen;
	group_read_for_statement(group);
	return true;
}

static void send_unconfirmed(struct group *group)
{
	struct profile ours = logged_profile(group);

	for (size_t i = 0; i < group->peers.count; i++)
		if (is_foreign(group, peer_at(group, i)))
			send_profile(group, &peer_at(group, i)->id, &ours, false);
}

/* ---- conflicts ---- */

/* A member that has received nothing from its history, or has not stored its bootstrap yet, cannot describe it. */
static bool can_describe(const struct group *group)
{
	return !group->lineage.always_merges && !group->unborn && raft_last(group->raft) > 0;
}

static void set_redirects(struct group *group, bool redirects)
{
	const struct state *state = &group->replica.state;

	if (redirects == group->redirects)
		return;
	group->redirects = redirects;
	/* Leases do not expire in a history that redirects, because clients cannot renew them. */
	if (state->ops->idle != NULL) {
		handle_void(&group->handle, GROUP_DUE_TICKET);
		state->ops->idle(state->self);
	}
	group_peers_to_raft(group);
}

static size_t count_conflicts(const struct group *group)
{
	size_t count = 0;

	for (size_t i = 0; i < group->lineage.rivals; i++)
		count += group->lineage.rival[i].verdict != LINEAGE_MERGING;
	return count;
}

static bool has_any_host(const struct group *group, const struct heir *heir)
{
	for (const struct id *host = heir->host; host < heir->host + heir->hosts; host++) {
		const struct group_peer *peer = id_table_get(&group->peers, host);

		if (id_equal(host, &group->self.peer) || (peer != NULL && is_in(peer, raft_lineage(group->raft))))
			return true;
	}
	return false;
}

static bool yields_to(const struct group *group, const struct heir *heir)
{
	return lineage_id_descends_from(&heir->lineage, raft_lineage(group->raft)) && !has_any_host(group, heir);
}

bool group_role_has_heir(const struct group *group)
{
	return yields_to(group, &group->lineage.recorded_heir) || yields_to(group, &group->lineage.heard_heir);
}

static void judge(struct group *group)
{
	struct profile ours;
	bool changed;

	if (!can_describe(group))
		return;
	ours = logged_profile(group);
	changed = lineage_judge(&group->lineage, group->now, &ours);
	if (has_any_host(group, &group->lineage.heard_heir))
		group->lineage.heard_heir = (struct heir){0};
	set_redirects(group, lineage_serving(&group->lineage) != NULL || group_role_has_heir(group));
	if (changed || count_conflicts(group) != group->conflicts)
		group_tell(group, GROUP_CONFLICT);
	group->conflicts = count_conflicts(group);
}

bool group_role_set_heir(struct group *group, msec now, const struct heir *heir)
{
	if (memcmp(heir, &group->lineage.recorded_heir, sizeof *heir) == 0)
		return false;
	group->now = group->meeting_at = now;
	group->lineage.recorded_heir = *heir;
	group->dirty = true;
	judge(group);
	return true;
}

bool group_redirects(const struct group *group)
{
	return group->redirects || group->ending.is_delayed;
}

size_t group_histories(const struct group *group, struct profile out[GROUP_HISTORIES_MAX])
{
	const struct rival *serving = lineage_serving(&group->lineage);
	size_t count = 1;

	out[0] = logged_profile(group);
	for (size_t i = 0; i < group->lineage.rivals; i++) {
		const struct rival *rival = &group->lineage.rival[i];

		if (rival->verdict == LINEAGE_MERGING)
			continue;
		out[count] = rival->profile;
		out[count].ending = rival->is_ending;
		out[count++].redirects = rival != serving;
	}
	return count;
}

/* ---- giving way ---- */

static bool propose_step(struct group *group, enum entry_kind kind, const struct surrender *to)
{
	struct proposal proposal = {.kind = kind};
	struct buffer payload = {0};
	bool done;

	if (kind != ENTRY_THAW)
		surrender_encode(to, &payload);
	proposal.payload = blob_from_buffer(&payload);
	done = raft_propose(group->raft, group->now, &proposal, &group->step_index) == OK;
	if (!done)
		group->step_index = 0;
	return done;
}

/* The replica must have applied every FREEZE and THAW in the log, including those of earlier leaders. */
static bool may_step(const struct group *group)
{
	return group_is_operational(group) && !group->restoring && group->replica.index >= group->step_index &&
		group->replica.index >= group->lead_index && (group->lineage.rivals > 0 || group->replica.frozen);
}

static bool take_step(struct group *group)
{
	struct surrender to = {0};

	if (!may_step(group))
		return false;
	switch (lineage_next(&group->lineage, group->now, &(struct lineage_self){&group->replica, applied_profile(group)},
		&to)) {
	case LINEAGE_FREEZE:
		return propose_step(group, ENTRY_FREEZE, &to);
	case LINEAGE_THAW:
		return propose_step(group, ENTRY_THAW, &to);
	case LINEAGE_DISSOLVE:
		return propose_step(group, ENTRY_DISSOLVE, &to);
	case LINEAGE_STAY:
		break;
	}
	return false;
}

/*
 * Without a leader, each member obeys an order to discard by itself. To the rest of its history that is the same as a crash,
 * so it is safe even if a leader exists elsewhere.
 */
static void discard_without_leader(struct group *group)
{
	const struct rival *successor = lineage_successor(&group->lineage, group->now);
	msec silence = group->now - msec_max(raft_led_at(group->raft, group->now), group->offline_since);

	if (successor != NULL && silence >= 2 * group->options.terms.timing.election_timeout)
		group_end(group, &(struct ending){.next = successor->profile.lineage});
}

static bool has_peer_in(const struct group *group, const struct id *lineage)
{
	for (size_t i = 0; i < group->peers.count; i++)
		if (is_in(peer_at(group, i), lineage))
			return true;
	return false;
}

static enum error check_discard(const struct group *group, const struct id *lineage)
{
	struct profile history[GROUP_HISTORIES_MAX];
	size_t count = group_histories(group, history);
	bool is_known = false, has_successor = false;

	for (size_t i = 0; i < count; i++) {
		if (id_equal(&history[i].lineage, lineage))
			is_known = true;
		else
			has_successor = has_successor || history[i].has_leader;
	}
	if (!is_known && !id_is_zero(lineage) && id_equal(lineage, &group->lineage.ordered) &&
		!id_equal(lineage, &group->lineage.vacated))
		return ERROR_STALE; /* its members fell silent before they left it */
	if (!is_known || count == 1)
		return ERROR_STREAM_NOT_FOUND;
	return has_successor ? OK : ERROR_NOT_LEADER;
}

enum error group_discard(struct group *group, msec now, const struct id *lineage)
{
	enum error error = check_discard(group, lineage);
	bool elects;

	group->now = now;
	elects = error == ERROR_NOT_LEADER && group_fork_elect(group, lineage);
	if (error != OK && !elects)
		return error;
	group->dirty = true;
	group->lineage.ordered = *lineage;
	if (has_peer_in(group, lineage))
		group->lineage.vacated = (struct id){{0}};
	for (size_t i = 0; i < group->peers.count; i++)
		if (is_in(peer_at(group, i), elects ? raft_lineage(group->raft) : lineage))
			group_say(group, &peer_at(group, i)->id, LANE_CONTROL,
				&(struct group_message){.kind = MESSAGE_DISCARD, .lineage = *lineage});
	if (id_equal(lineage, raft_lineage(group->raft)))
		lineage_discard(&group->lineage, now);
	return OK;
}

/* ---- receiving ---- */

static bool may_leave_for(const struct group *group, const struct profile *other)
{
	struct profile ours = logged_profile(group);

	return group->lineage.always_merges || profile_may_give_way(&ours, other);
}

/* Returns whether this member has left its history, which it does without a leader's decision in two cases. */
static bool leave_dead_history(struct group *group, const struct profile *other)
{
	if (!other->confirmed || group->ending.is_archiving || lineage_dissolved(&group->lineage, &other->lineage) != NULL)
		return false;
	if (group_has_nothing(group) && !other->redirects) {
		group_end(group, &(struct ending){.next = other->lineage});
		return true;
	}
	if (!group_was_left_behind(group) || !may_leave_for(group, other))
		return false;
	/* Other members may have more to lose than this one, so each decides for itself. */
	if (group->lineage.always_merges)
		group_dissolved(group, &(struct surrender){other->lineage, other->position}, false);
	else
		group_end(group, &(struct ending){.next = other->lineage});
	return true;
}

static void announce_merge(struct group *group, struct rival *rival)
{
	struct group_fact *fact;

	if (rival->is_announced || !rival->profile.confirmed || !group_is_operational(group))
		return;
	rival->is_announced = true;
	if (rival->verdict != LINEAGE_MERGING || group->replica.position == 0)
		return;
	fact = group_tell(group, GROUP_SPLIT);
	fact->lineage = rival->profile.lineage;
	fact->position = rival->profile.position;
}

static void relay(struct group *group, const struct profile *other, unsigned source)
{
	if ((source & LINEAGE_RELAYED) != 0 || !group->online || group->leads)
		return;
	if (group->lineage.always_merges)
		send_statement(group, &group->leader, other, true);
	else
		send_profile(group, &group->leader, other, true);
}

static void on_profile(struct group *group, const struct profile *other, unsigned source)
{
	const struct rival *known = lineage_rival(&group->lineage, &other->lineage);
	bool awaits_answer = other->frozen && (known == NULL || other->index > known->index_seen);
	struct rival *rival;

	if (!group_has_lineage(group) || id_equal(&other->lineage, raft_lineage(group->raft)))
		return;
	if (other->position > 0 && (known == NULL || (other->has_leader && !other->redirects && !group->lineage.always_merges)))
		group_note_rival(group);
	hash_log_if_forked(group, &other->lineage);
	if (leave_dead_history(group, other))
		return;
	relay(group, other, source);
	if (awaits_answer)
		group->statement_at = group->now;
	(void)lineage_heard(&group->lineage, group->now, other, source);
	group->meeting_at = msec_min(group->meeting_at, group->now + LINEAGE_PROFILE_EVERY);
	judge(group);
	for (rival = group->lineage.rival; rival < group->lineage.rival + group->lineage.rivals; rival++)
		announce_merge(group, rival);
}

static enum error receive_profile(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	struct profile other;
	struct cbor in;

	cbor_init(&in, message->bytes);
	other = profile_get(&in);
	if (cbor_end(&in) != OK || !id_equal(&other.lineage, &message->lineage))
		return ERROR_MALFORMED;
	if (other.is_heir && is_in(peer, &other.lineage) && lineage_id_descends_from(&other.lineage, raft_lineage(group->raft)))
		group->lineage.heard_heir = (struct heir){other.lineage, 1, {peer->id}};
	on_profile(group, &other, message->number != 0 ? LINEAGE_RELAYED : 0);
	return OK;
}

static void receive_statement(struct group *group, const struct group_message *message)
{
	struct profile other = estimate(group, &message->lineage);

	other.position = message->index;
	other.confirmed = other.has_leader = true;
	on_profile(group, &other, message->number != 0 ? LINEAGE_RELAYED : 0);
}

static void receive_dissolved(struct group *group, const struct group_message *message)
{
	if (!id_is_zero(&message->root))
		group_dissolved(group, &(struct surrender){message->root, message->index}, false);
}

static void receive_discard(struct group *group, const struct group_message *message)
{
	struct group_message relayed = *message;

	lineage_discard(&group->lineage, group->now);
	relayed.number = 1;
	if (message->number == 0 && group->online && !group->leads)
		group_say(group, &group->leader, LANE_CONTROL, &relayed);
}

enum error group_meeting_receive(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	bool is_about_ours = id_equal(&message->lineage, raft_lineage(group->raft)) && !group->ending.is_archiving;

	if (message->kind == MESSAGE_PROFILE)
		return receive_profile(group, peer, message);
	if (message->kind == MESSAGE_STATEMENT && group->lineage.always_merges)
		receive_statement(group, message);
	else if (message->kind == MESSAGE_DISSOLVED && is_about_ours)
		receive_dissolved(group, message);
	else if (message->kind == MESSAGE_DISCARD && is_about_ours && !group->lineage.always_merges)
		receive_discard(group, message);
	else if (message->kind == MESSAGE_DISCARD && peer->in_raft)
		(void)group_fork_elect(group, &message->lineage);
	return OK;
}

/* ---- peers and time ---- */

void group_meeting_soon(struct group *group)
{
	if (sees_other_history(group) || group->conflicts > 0 || group->redirects)
		group->meeting_at = group->now;
}

void group_meeting_peer_moved(struct group *group, const struct id *from)
{
	if (has_peer_in(group, from))
		return;
	if (id_equal(from, &group->lineage.ordered))
		group->lineage.vacated = *from;
	lineage_forget(&group->lineage, from);
	judge(group);
}

void group_meeting_restart(struct group *group)
{
	lineage_restart(&group->lineage);
	if (group->conflicts > 0)
		group_tell(group, GROUP_CONFLICT);
	group->conflicts = 0;
	group->redirects = false;
}

void group_meeting_tick(struct group *group)
{
	if (group->now < group->meeting_at)
		return;
	lineage_expire(&group->lineage, group->now);
	if (can_describe(group))
		send_unconfirmed(group);
	judge(group);
	group_peers_to_raft(group); /* a leader that redirects holds back new members */
	group->meeting_at = sees_other_history(group) || group->lineage.rivals > 0 || group->redirects
		? group->now + LINEAGE_PROFILE_EVERY
		: MSEC_NEVER;
	if (!group->ending.is_archiving)
		discard_without_leader(group);
}

bool group_meeting_turn(struct group *group)
{
	bool moved = confirm_ours(group);

	return take_step(group) || moved;
}

msec group_meeting_deadline(const struct group *group)
{
	msec at = group->meeting_at;

	if (may_step(group) && group->replica.frozen)
		at = msec_min(at, lineage_deadline(&group->lineage));
	if (group_is_operational(group) && !group->stating && sees_other_history(group))
		at = msec_min(at, group->statement_at);
	return at;
}
