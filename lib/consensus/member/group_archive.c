/*
 * group_archive.c - the end of a member's life in a history. A store is erased only after its content has been archived.
 *
 *      group_end  -->  archiving: the member takes no part in any history  -->  group_archived  -->  group_reborn
 *
 * The store is not written to while the member is archiving, so a restart finds the history as it was.
 *
 * An archive includes the entries that the member has not applied. After a restart these can be all of them, because the
 * stored commit index is only a hint. Some of them may never have been committed.
 */
#include "consensus/member/group_internal.h"

#include "core/base/backoff.h"
#include "core/base/check.h"

static const struct backoff retry_backoff = {.min = 1000, .max = 8000, .growth_percent = 100};

/* After this the replica no longer follows the committed log. */
static void apply_remaining(struct group *group)
{
	struct applied applied;

	while (!group->replica.dissolved && group->replica.index < raft_last(group->raft)) {
		replica_apply(&group->replica, raft_entry(group->raft, group->replica.index + 1), NULL, &applied);
		if (group->ending.is_archiving && applied.has_commands && !applied.refused && applied.verdict == SESSION_NEW)
			group_annex_commit(group, &applied);
	}
}

/* Takes the snapshot. Its content is released chunk by chunk, so that the state is never in memory twice. */
static void roll_back(struct replica *replica, struct snapshot *saved, const struct id *lineage)
{
	const struct state *state = &replica->state;
	struct restore restore;
	enum error error = OK;

	restore_begin(&restore, replica);
	for (struct blob *chunk; error == OK && (chunk = snapshot_next(saved)) != NULL; blob_drop(chunk)) {
		snapshot_forget(saved);
		while (state->ops->defragment != NULL && state->ops->defragment(state->self))
			continue;
		error = restore_chunk(&restore, blob_bytes(chunk));
	}
	if (error == OK)
		error = restore_end(&restore, snapshot_meta(saved), lineage);
	ASSERT(error == OK);
	restore_fini(&restore);
	snapshot_free(saved);
}

struct id group_hash_at_log_end(struct group *group)
{
	struct replica *replica = &group->replica;
	struct replica before = *replica;
	const struct snapshot_meta meta = {.index = replica->index, .term = replica->term, .position = replica->position};

	ASSERT(!group->restoring);
	/* A state cannot be copied, so it is frozen, advanced and restored. */
	struct snapshot *saved = snapshot_freeze(replica, &meta);

	apply_remaining(group);
	struct id hash = replica->state.ops->hash(replica->state.self);

	roll_back(replica, saved, &before.lineage);
	replica->frozen_index = before.frozen_index;
	replica->live_position = before.live_position;
	memcpy(replica->checkpoint, before.checkpoint, sizeof replica->checkpoint);
	return hash;
}

static void start_next_life(struct group *group)
{
	struct ending ending = group->ending;
	struct group_fact *fact;

	group->ending = (struct ending){0};
	if (ending.is_diverged) {
		if (group_is_known(group))
			group_tell(group, GROUP_DIVERGED)->position = group->replica.position;
		group_reborn(group, &ending.next);
		return;
	}
	/* An owner that has seen commands must be notified that positions restart, even if our replica is empty now. */
	if (group_is_known(group)) {
		fact = group_tell(group, GROUP_DISSOLVED);
		fact->lineage = ending.next;
		fact->position = group->replica.position;
	}
	handle_reborn(&group->handle, ending.is_complete);
	group_reborn(group, &ending.next);
	if (!ending.is_complete)
		group_forward_skipped(group);
}

static bool awaits_annex(const struct group *group)
{
	return group->annex.ops != NULL && !group->annex.status.is_archivable;
}

static void request_archive(struct group *group, msec retry_span)
{
	group->ending.retry_span = retry_span;
	group->ending.retry_at = group->now + retry_span;
	if (awaits_annex(group))
		return;
	struct group_fact *fact = group_tell(group, GROUP_ARCHIVE);

	fact->lineage = *raft_lineage(group->raft);
	fact->position = group->replica.position;
}

void group_end(struct group *group, const struct ending *ending)
{
	/* A member that is fetching a snapshot has no state, and the lock group has none worth keeping. */
	bool is_kept = group->options.durable && !group->options.always_merges, archives = is_kept && !group->restoring;

	/* Its store may have the last copy of committed entries. The next start reads the state from there. */
	if (is_kept && group->restoring && ending->is_diverged && raft_last(group->raft) > 0) {
		group_halt(group, ERROR_STALE);
		return;
	}
	group_tell_outcomes(group); /* results are reported before the end of their history */
	group->ending = *ending;
	group->ending.is_archiving = archives;
	if (archives && group->annex.ops != NULL)
		group->annex.ops->on_end(group->annex.self);
	if (archives)
		apply_remaining(group);
	if (!archives || group->replica.live_position == 0) {
		start_next_life(group);
		return;
	}
	group_snapshots_drop(group);
	request_archive(group, retry_backoff.min);
}

void group_archive_tick(struct group *group)
{
	if (group->now < group->ending.retry_at)
		return;
	if (group->ending.retry_span == 0) {
		request_archive(group, retry_backoff.min); /* the annex has just become ready */
		return;
	}
	group->ending.is_delayed = !awaits_annex(group) || group->annex.status.condition == CONDITION_DISK_FULL;
	group_meeting_soon(group);
	request_archive(group, backoff_next(&retry_backoff, group->ending.retry_span));
}

bool group_is_archiving(const struct group *group)
{
	return group->ending.is_archiving && !group->halted && !group->left;
}

struct archive_writer *group_archive(const struct group *group)
{
	ASSERT(group_is_archiving(group));
	return archive_writer_new(&group->replica);
}

void group_archive_begun(struct group *group)
{
	ASSERT(group_is_archiving(group));
	group->ending.retry_at = MSEC_NEVER;
}

void group_archive_failed(struct group *group, msec now)
{
	ASSERT(group_is_archiving(group));
	group->ending.retry_at = now + group->ending.retry_span;
}

void group_archived(struct group *group, msec now)
{
	ASSERT(group_is_archiving(group) && !awaits_annex(group));
	group->now = now;
	group->dirty = true;
	start_next_life(group);
}
