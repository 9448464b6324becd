/*
 * group_fetch.c - fetches a snapshot when our log does not reach back far enough. The leader is asked for an offer,
 * and every member that has the same snapshot for chunks of it (sync.h).
 */
#include "consensus/member/group_internal.h"

/* What we have. A snapshot must reach at least to where our log begins, or there would be a gap. */
static uint64_t have(const struct group *group)
{
	uint64_t before_log = raft_first(group->raft) > 0 ? raft_first(group->raft) - 1 : 0;

	return group->replica.index > before_log ? group->replica.index : before_log;
}

void group_snapshot_needed(struct group *group, uint64_t leader_first)
{
	group->leader_first = leader_first;
	group->lagging_term = raft_term(group->raft);
	if (group->needs_snapshot)
		return;
	group->needs_snapshot = true;
	group->ask_at = group->lagging_since = group->now;
}

static void set_restoring(struct group *group, bool is_restoring)
{
	group->restoring = is_restoring;
	raft_set_hollow(group->raft, is_restoring);
}

void group_fetch_offer(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	if (!group->needs_snapshot || message->meta.index <= have(group) || !id_equal(&peer->id, &group->leader))
		return;
	if (group->annex.ops != NULL && group->compared_term != raft_term(group->raft))
		return;   /* see group_annex_compared */
	/*
	 * Keep the present download while it makes progress. Keep it also if the offer is for the same snapshot:
	 * starting over would ask the same members for the same chunks.
	 */
	if (group->sync.active && (group->now < group->progress_at || (group->sync.meta.index == message->meta.index
			&& id_equal(&group->sync.meta.root, &message->meta.root))))
		return;
	if (sync_begin(&group->sync, &message->meta, message->bytes) != OK)
		return;
	group->sync.permitted = 0;
	restore_fini(&group->restore);
	group->was_known = group_is_known(group);
	restore_begin(&group->restore, &group->replica);
	set_restoring(group, true);
	group->progress_at = group->now + 2 * SYNC_TIMEOUT;
}

static void give_up_fetch(struct group *group)
{
	sync_stop(&group->sync);
	restore_fini(&group->restore);
	restore_begin(&group->restore, &group->replica);
	group->ask_at = group->now + GROUP_ASK_EVERY;
}

/* The snapshot may come from a leader whose successor has lost entries, and has sent us its own log meanwhile. */
static bool contradicts_log(const struct group *group, const struct snapshot_meta *meta)
{
	struct chain ours;

	return meta->index <= raft_commit(group->raft) && raft_chain(group->raft, meta->index, &ours)
		&& !chain_equal(&ours, &meta->chain);
}

static void fetched(struct group *group)
{
	struct snapshot_meta meta = group->sync.meta;
	struct id lineage = *raft_lineage(group->raft);

	if (contradicts_log(group, &meta) || restore_end(&group->restore, &meta, &lineage) != OK) {
		give_up_fetch(group);
		return;
	}
	sync_stop(&group->sync);
	restore_fini(&group->restore);
	group_require_content(group);
	group_snapshots_supersede(group, meta.index);
	raft_install(group->raft, group->now, &meta);   /* refused if our log has reached that far meanwhile: just as good */
	set_restoring(group, false);
	group->needs_snapshot = false;
	group_snapshot_kept(group, &meta);
	raft_applied(group->raft, meta.index);
	handle_restored(&group->handle, &group->replica.sessions);
	group_tell(group, GROUP_RESTORED)->position = meta.position;
	group_forward_skipped(group);
}

static bool take_chunks(struct group *group)
{
	struct blob *chunk;
	bool moved = false;

	while (group->chunks_storing < GROUP_CHUNKS_STORING && (chunk = sync_next_chunk(&group->sync)) != NULL) {
		enum error error = restore_chunk(&group->restore, blob_bytes(chunk));

		moved = true;
		group->progress_at = group->now + 2 * SYNC_TIMEOUT;
		group_store_chunk(group, group->sync.meta.index, group->sync.given - 1, chunk);
		if (error != OK) {
			give_up_fetch(group);
			return true;
		}
	}
	if (sync_is_done(&group->sync) && group_annex_await(group) <= group->annex.status.synced) {
		fetched(group);
		moved = true;
	}
	return moved;
}

/* A chunk that is requested again does not wait for memory, because the chunks after it cannot be released without it. */
static bool next_ask(struct group *group, struct sync_ask *out)
{
	if (sync_next_ask(&group->sync, group->now, out))
		return true;
	if (!sync_awaits_permission(&group->sync, group->now) || !group_flow_may_fetch(group))
		return false;
	group->sync.permitted++;
	return sync_next_ask(&group->sync, group->now, out);
}

static void ask_for_chunks(struct group *group)
{
	struct sync_ask ask;

	while (next_ask(group, &ask)) {
		struct group_message message = {.kind = MESSAGE_CHUNK_ASK, .lineage = *raft_lineage(group->raft),
			.index = group->sync.meta.index, .number = ask.number, .root = group->sync.meta.root};

		group_say(group, &ask.peer, LANE_BULK, &message);
	}
}

/*
 * We lead, so nobody offers us anything. Our log is what counts: if our replica reaches to where the log begins, we
 * need no snapshot. But if the replica was emptied to be filled from a snapshot whose sources are gone, we can do
 * nothing, and somebody else has to lead. That member may have the same problem, so we choose at random each time.
 */
static void lead_without(struct group *group)
{
	struct raft_progress progress;
	struct id successor = {{0}};
	uint64_t able = 0;

	group->needs_snapshot = group->restoring;
	for (size_t n = 0; group->restoring && raft_progress(group->raft, n, &progress); n++) {
		if (progress.up && progress.voter && progress.preference != PREFER_OBSERVER
			&& rng_below(&group->rng, ++able) == 0)
			successor = progress.member.peer;
	}
	if (able > 0)
		raft_transfer(group->raft, group->now, &successor);
}

/* Asks until something is offered, and again when an offered snapshot makes no progress. */
static void ask_for_offer(struct group *group)
{
	if (!group->needs_snapshot || group->now < group->ask_at || !group->online)
		return;
	if (group->sync.active && group->now < group->progress_at)
		return;
	group->ask_at = group->now + GROUP_ASK_EVERY;
	if (group->leads)
		lead_without(group);
	else
		group_say(group, &group->leader, LANE_BULK, &(struct group_message){.kind = MESSAGE_SNAPSHOT_ASK,
			.lineage = *raft_lineage(group->raft), .index = have(group)});
}

void group_fetch_chunk(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	struct sync_ask from = {peer->id, (uint32_t)message->number};

	if (message->number > UINT32_MAX || message->index != group->sync.meta.index)
		return;
	if (message->kind == MESSAGE_CHUNK_GONE || sync_chunk(&group->sync, group->now, &from, message->bytes) != OK)
		sync_gone(&group->sync, group->now, &from);
}

bool group_fetch_turn(struct group *group)
{
	bool moved;

	/* A later leader with a longer log has sent the entries. No snapshot would be newer than our state. */
	if (!group->restoring && raft_commit(group->raft) + 1 >= group->leader_first)
		group->needs_snapshot = false;
	sync_tick(&group->sync, group->now);
	moved = take_chunks(group);
	ask_for_chunks(group);
	ask_for_offer(group);
	return moved;
}

msec group_fetch_deadline(const struct group *group)
{
	msec at = sync_deadline(&group->sync);

	if (group->needs_snapshot && group->online)
		at = msec_min(at, group->sync.active && group->progress_at > group->ask_at ? group->progress_at
			: group->ask_at);
	return at;
}
