/*
 * group_life.c - how this member's life in a group begins, begins anew, and ends.
 *
 *      no lineage --- genesis, or a peer that has one ---> learner or voter --- leave ---> gone
 *                                                            |      ^
 *           lineage dissolved, state diverged, memory lost --+------+   as a new incarnation
 */
#include "consensus/member/group_internal.h"

#include "core/base/check.h"
#include "consensus/raft/raft_tuning.h"
#include "core/base/memory.h"

#define PATIENCE_MIN 2500        /* msec: by then two elections of a local network are over, which take 1.2 s at most */

void group_raft_start(struct group *group, const struct image *image)
{
	const struct group_options *options = &group->options;

	group->raft = raft_new(&(struct raft_options){
		.self = group->self,
		.preference = options->preference,
		.durable = options->durable,
		.arbiter = options->arbiter,
		.voters_cap = options->terms.voters_cap,
		.voters_min = options->terms.voters_min,
		.copies_min = options->terms.copies_min,
		.timing = options->terms.timing,
		.rank_key = group->id,
		.log = options->log,
		.seed = rng_next(&group->rng),
	}, image, group->now);
	raft_progress_set_pacer(group->raft, group_flow_may_append, group);
	group->health.last_at_start = raft_last(group->raft);
	group->health.replay_until = 0;
	raft_autopilot_limit_reluctant(group->raft, group->reluctant_voters);
	raft_zones_set(group->raft, group->zones);
	if (group->reluctance > 0)
		raft_election_set_reluctance(group->raft, group->reluctance);
}

/* ---- beginnings ---- */

static void has_begun(struct group *group)
{
	group->replica.lineage = *raft_lineage(group->raft);
	genesis_over(&group->genesis);
	group->hello_version++;
	group_meeting_restart(group);
	group_peers_to_raft(group);
	group_meeting_soon(group);
}

static void adopt(struct group *group, const struct id *lineage)
{
	raft_adopt(group->raft, group->now, lineage);
	has_begun(group);
}

/* Writes down the beginning to which we are bound from now on (G2); NULL: we are bound to none. promise is taken. */
static void store_promise(struct group *group, struct blob *promise)
{
	struct persist *persist = persist_new(0);
	struct log_entry entry = {.head = {.index = 1, .kind = ENTRY_GENESIS}, .payload = promise};

	persist->truncate_from = 1;
	if (promise != NULL) {
		entry.head.chain = chain_extend(&(struct chain){{0}}, &entry.head, blob_bytes(promise));
		persist_append(persist, &entry);
		blob_drop(promise);
	}
	group_store(group, persist, 0);
	group->promised_at = promise != NULL ? group->last_token : 0;
	if (!group->options.durable)
		genesis_promised(&group->genesis, group->now);   /* without a disk we come back as another incarnation */
}

static bool take_genesis(struct group *group)
{
	__attribute__((uninitialized)) struct genesis_output output;
	bool moved = false;

	if (group->unborn && raft_durable(group->raft) > 0) {
		group->unborn = false;
		group->hello_version++;
		/* The founders of a placed store have not waited to settle, so an election delay would be most of a `create`. */
		if (group->genesis.seals && group->genesis.options.is_exact)
			raft_election_start(group->raft, group->now);
		genesis_durable(&group->genesis);
	}
	while (genesis_next(&group->genesis, &output)) {
		moved = true;
		if (output.kind == GENESIS_SEND) {
			group_send(group, &output.to, LANE_CONTROL, output.payload);
			continue;
		}
		if (output.kind == GENESIS_PROMISE) {
			store_promise(group, output.payload);
			continue;
		}
		ASSERT(!group_has_lineage(group));
		group->unborn = configuration_has(&output.first, &group->self);
		if (group->unborn)
			raft_begin(group->raft, group->now, &output.lineage, &output.first);
		else
			raft_adopt(group->raft, group->now, &output.lineage);
		has_begun(group);
		group_tell(group, GROUP_BOOTSTRAPPED)->lineage = output.lineage;
	}
	return moved;
}

void group_join_or_begin(struct group *group)
{
	struct surrender best = {0};

	take_genesis(group);   /* genesis may have ended at this very moment */
	if (group_has_lineage(group))
		return;
	TABLE_EACH (const struct group_peer, peer, &group->peers) {
		struct surrender its = {peer->hello.lineage, peer->hello.position};

		if (peer->up && !id_is_zero(&its.lineage) && genesis_is_free(&group->genesis, &its.lineage)
			&& surrender_compare(&its, &best) > 0)
			best = its;
	}
	if (!id_is_zero(&best.lineage))
		adopt(group, &best.lineage);
}

/* ---- a new incarnation ---- */

/* In one request, the store forgets everything and learns our new incarnation. */
static void store_rebirth(struct group *group, const struct id *lineage)
{
	struct persist *persist = persist_new(0);

	persist->has_hard = true;
	persist->hard.lineage = *lineage;
	persist->hard.incarnation = group->self.incarnation;
	persist->truncate_from = 1;
	persist->has_meta = true;
	persist->log_first = 1;
	group_store(group, persist, 0);
}

static void forget_leader(struct group *group)
{
	if (id_is_zero(&group->leader))
		return;
	group->leader = (struct id){{0}};
	group->leader_term = 0;
	group_tell(group, GROUP_LEADER);
}

bool group_is_known(const struct group *group)
{
	return group->was_known || group->replica.position > 0;
}

void group_reborn(struct group *group, const struct id *lineage)
{
	struct id kept = *lineage;

	group_tell_outcomes(group);
	group->was_known = group_is_known(group) && id_equal(&kept, raft_lineage(group->raft));
	if (!id_equal(&kept, raft_lineage(group->raft))) {
		group->rival_served_until = 0;   /* the history that we leave is the rival now */
		if (group->replica.position > 0)
			group_note_rival(group);
	}
	raft_free(group->raft);
	group->raft = NULL;
	group_silence(group);
	group_peers_forget(group);
	group_snapshots_drop(group);
	group_fold_fini(group);
	sync_stop(&group->sync);
	restore_fini(&group->restore);
	replica_clear(&group->replica);
	group->life++;
	group->compact_now = group->restoring = group->needs_snapshot = group->diverged = group->unborn = false;
	group->log_size = group->stored_size = group->compacted_size = group->compacted_index = group->mark_index = 0;
	group->kept_state_size = group->kept_items = group->kept_chunks = 0;
	group->step_index = group->required = group->compared_term = 0;
	group->voters = (struct configuration){0};
	do
		group->self.incarnation = rng_next(&group->rng);
	while (group->self.incarnation == 0);
	store_rebirth(group, &kept);
	group_annex_reset(group);
	group_raft_start(group, NULL);
	forget_leader(group);
	group_resend(group);
	group_spares_clear(group);
	log_event(group->options.log, LOG_INFO, group->now, "group", "reborn incarnation=%016llx",
		(unsigned long long)group->self.incarnation);
	adopt(group, &kept);
	for (size_t i = 0; i < group->query_count; i++) {
		group->query[i].read = 0;
		group->query[i].index = 0;
		group->query[i].passed = group->query[i].level == QUERY_LOCAL;
	}
}

static void tell_members(struct group *group, const struct id *ours, const struct surrender *to)
{
	struct group_message message = {.kind = MESSAGE_DISSOLVED, .lineage = *ours, .index = to->position,
		.root = to->lineage};

	TABLE_EACH (const struct group_peer, peer, &group->peers)
		if (peer->up && id_equal(&peer->hello.lineage, ours))
			group_say(group, &peer->id, LANE_CONTROL, &message);
}

void group_dissolved(struct group *group, const struct surrender *to, bool is_complete)
{
	struct id ours = *raft_lineage(group->raft);

	lineage_note_dissolved(&group->lineage, &ours, to);
	tell_members(group, &ours, to);
	group_end(group, &(struct ending){.next = to->lineage, .is_complete = is_complete});
}

/* ---- histories that cannot go on ---- */

/* We are a learner of a lineage from which we never received anything, so any other one is as good. */
bool group_has_nothing(const struct group *group)
{
	return raft_last(group->raft) == 0 && id_is_zero(&group->leader) && !group->restoring;
}

/*
 * Whether we know that this voter will never speak in our lineage again. Its peer lives on as another incarnation, or
 * as the same one in another lineage, which it can have entered only if it never had ours.
 */
static bool is_lost(const struct group *group, const struct member *voter)
{
	const struct group_peer *peer = id_table_get(&group->peers, &voter->peer);

	if (peer == NULL || !peer->up)
		return false;
	return peer->hello.incarnation != voter->incarnation || (!id_is_zero(&peer->hello.lineage)
		&& !id_equal(&peer->hello.lineage, raft_lineage(group->raft)));
}

static bool cannot_agree(const struct group *group, const struct voters *voters)
{
	const struct member *survivor = raft_pair_survivor(group->raft, voters);
	size_t lost = 0;

	if (survivor)
		return is_lost(group, survivor);

	for (size_t i = 0; i < voters->count; i++)
		lost += is_lost(group, &voters->member[i]);
	if (voters->pair != 0)
		return lost == 2;
	return voters->count > 0 && voters->count - lost < voters_majority(voters);
}

static bool is_at_its_end(const struct group *group, uint64_t index)
{
	const struct configuration *configuration = group_configuration(group, index);

	return cannot_agree(group, &configuration->incoming) || cannot_agree(group, &configuration->outgoing);
}

/* The commit index may be stale. But a configuration is appended only after the one before it is committed (C1, C3). */
static uint64_t known_commit(const struct group *group)
{
	uint64_t written, commit = raft_commit(group->raft);

	(void)raft_configuration(group->raft, raft_last(group->raft), &written);
	return written > commit ? written - 1 : commit;
}

/*
 * Our history lost against another while we were down, and nobody remembers. We infer it: so many of its voters now
 * live as another incarnation or in another lineage that it can never have a majority again. The same is true if they
 * lost their disks, and then our copy may be the only one.
 */
bool group_was_left_behind(const struct group *group)
{
	/* After a restart we do not know what was committed. */
	return raft_last(group->raft) > 0 && !group->restoring && is_at_its_end(group, raft_last(group->raft))
		&& (raft_commit(group->raft) == 0 || is_at_its_end(group, known_commit(group)));
}

void group_life_receive(struct group *group, struct group_peer *peer, const struct group_message *message)
{
	bool is_of_ours = group_has_lineage(group) && id_equal(&message->lineage, raft_lineage(group->raft));

	if (message->kind == MESSAGE_BIRTH_ASK && is_of_ours)
		return;   /* our hello says that we have it */
	if (group->is_named)
		genesis_receive(&group->genesis, group->now, &peer->id, message);
}

/* ---- the end ---- */

static void leave_now(struct group *group)
{
	if (group->left)
		return;
	group->left = true;
	group_tell(group, GROUP_LEFT);
}

void group_removed(struct group *group)
{
	if (group->leaving)
		leave_now(group);
}

static bool is_alone(const struct group *group)
{
	TABLE_EACH (const struct group_peer, peer, &group->peers)
		if (peer->in_raft)
			return false;
	return true;
}

static bool counts(const struct group *group)
{
	if (!group_has_lineage(group) || raft_last(group->raft) == 0)
		return false;
	return configuration_has(group_configuration(group, raft_last(group->raft)), &group->self)
		|| configuration_has(group_configuration(group, raft_commit(group->raft)), &group->self);
}

void group_leave(struct group *group, msec now)
{
	if (group->leaving)
		return;
	group->now = now;
	group->leaving = true;
	group->leave_by = now + GROUP_LEAVE_MAX;
	group->dirty = true;
	if (is_alone(group) || !counts(group) || group->ending.is_archiving)
		leave_now(group);
	else
		raft_leave(group->raft, now);
}

/* ---- sessions that nobody uses ---- */

struct idle {
	uint64_t used;
	msec since;
};

void group_idle_fini(struct group *group)
{
	number_table_free_all(&group->idle);
}

void group_expire_session(struct group *group, uint64_t session, uint64_t used)
{
	struct proposal proposal = {.kind = ENTRY_SESSION_EXPIRE};
	struct buffer payload = {0};
	uint64_t index;

	expiry_encode(&(struct expiry){session, used}, &payload);
	proposal.payload = blob_from_buffer(&payload);
	if (raft_propose(group->raft, group->now, &proposal, &index) != OK)
		return;   /* it is proposed again later */
}

static void look_at_session(struct group *group, uint64_t session)
{
	uint64_t used = sessions_used(&group->replica.sessions, session);
	struct idle *idle = number_table_get(&group->idle, session);

	if (idle == NULL) {
		idle = memory_new(sizeof *idle);
		*idle = (struct idle){used, group->now};
		number_table_put(&group->idle, session, idle);
	} else if (idle->used != used) {
		*idle = (struct idle){used, group->now};
	} else if (group->now >= idle->since + GROUP_SESSION_IDLE) {
		group_expire_session(group, session, used);
		idle->since = group->now;
	}
}

static void forget_gone(struct group *group)
{
	for (size_t i = group->idle.count; i-- > 0;) {
		uint64_t session = group->idle.slot[i].key;

		if (sessions_used(&group->replica.sessions, session) == 0)
			memory_free(number_table_remove(&group->idle, session));
	}
}

static void expire_sessions(struct group *group)
{
	const struct number_table *sessions = &group->replica.sessions.by_id;

	if (group->now < group->idle_at)
		return;
	group->idle_at = group->now + GROUP_SESSION_EVERY;
	if (!group_is_operational(group) || group->replica.frozen) {
		group_idle_fini(group);
		return;
	}
	forget_gone(group);
	for (size_t i = 0; i < sessions->count; i++)
		look_at_session(group, sessions->slot[i].key);
}

/* ---- time ---- */

/*
 * How long a command that was never sent waits for a leader: two rounds of an election. That is less than people wait
 * for an answer, so they hear that the command was certainly not carried out.
 */
static msec patience(const struct group *group)
{
	return msec_max(PATIENCE_MIN, 2 * group->options.terms.timing.election_timeout);
}

static bool is_stuck(const struct group *group)
{
	return !group->online || group->replica.frozen || group->halted;
}

enum error group_late_refusal(const struct group *group, msec waited)
{
	if (!is_stuck(group) || waited < patience(group))
		return OK;
	return group->replica.frozen || group->ending.is_archiving ? ERROR_FROZEN : ERROR_NOT_LEADER;
}

static void refuse_late(struct group *group)
{
	enum error reason = group_late_refusal(group, patience(group));

	if (reason == OK)
		return;
	handle_refuse(&group->handle, group->now - patience(group) + 1, reason);
	group_forward_refuse(group, group->now - patience(group) + 1, reason);
}

void group_life_tick(struct group *group)
{
	if (group->is_named)
		genesis_tick(&group->genesis, group->now);
	handle_tick(&group->handle, group->now);
	if (group->now >= group_forward_deadline(group))
		group_forward_again(group);
	refuse_late(group);
	expire_sessions(group);
	if (group->now >= group->note_dead_at) {
		group->note_dead_at = MSEC_NEVER;
		group_note_dead(group);
	}
	if (group->leaving && group->now >= group->leave_by)
		leave_now(group);
}

bool group_life_turn(struct group *group)
{
	struct id lineage = *raft_lineage(group->raft);
	bool moved;

	if (group->halted || group->left)
		return false;
	if (group->diverged) {
		group_end(group, &(struct ending){.next = lineage, .is_diverged = true});
		return true;
	}
	moved = take_genesis(group);
	if (!group_has_lineage(group))
		group_join_or_begin(group);
	return group_meeting_turn(group) || moved;
}

msec group_life_deadline(const struct group *group)
{
	msec at = msec_min(group->is_named ? genesis_deadline(&group->genesis) : MSEC_NEVER,
		handle_deadline(&group->handle));
	msec waiting = msec_min(handle_waiting_since(&group->handle), group_forward_waiting_since(group));

	at = msec_min(at, group_forward_deadline(group));
	at = msec_min(at, msec_min(group->idle_at, group->note_dead_at));
	if (group->leaving && !group->left)
		at = msec_min(at, group->leave_by);
	if (is_stuck(group) && waiting != MSEC_NEVER)
		at = msec_min(at, waiting + patience(group));
	return at;
}
