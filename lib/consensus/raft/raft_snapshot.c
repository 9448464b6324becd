/*
 * raft_snapshot.c - the log and snapshots: what may be forgotten, and what an installed snapshot replaces.
 */
#include "consensus/raft/raft_internal.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "consensus/raft/raft_tuning.h"

struct entry_head raft_snapshot_head(const struct snapshot_meta *meta)
{
	return (struct entry_head){.index = meta->index, .term = meta->term, .position = meta->position,
		.chain = meta->chain};
}

void raft_compact(struct raft *raft, const struct snapshot_meta *meta, uint64_t first)
{
	ASSERT(meta->index <= raft->applied);
	ASSERT(first <= meta->index + 1);
	if (meta->index >= raft->meta.index) {
		raft->meta = *meta;
		raft_config_rebased(raft, meta);
	}
	if (first <= raft->log.base.index + 1)
		return;
	raft_log_compact(&raft->log, first);
	if (raft->handed < first - 1)
		raft->handed = first - 1;
	if (raft->durable < first - 1)
		raft->durable = first - 1;
}

static uint64_t last_evictable(const struct raft *raft)
{
	uint64_t last = u64_min(raft->applied, raft->durable);

	for (size_t i = 0; raft->role == RAFT_IS_LEADER && i < raft->peers.count; i++) {
		if (raft_peer_at(raft, i)->up)
			last = u64_min(last, raft_peer_at(raft, i)->match);
	}
	return last;
}

uint64_t raft_log_size(const struct raft *raft)
{
	return raft->log.size + raft->log.count * RAFT_ENTRY_COST;
}

void raft_evict(struct raft *raft, uint64_t size_max, uint64_t lagging_max)
{
	struct raft_log *log = &raft->log;

	if (raft->install)
		return;   /* the next PERSIST deletes the stored entries up to the base */
	while (raft_log_size(raft) > size_max && log->base.index < last_evictable(raft))
		raft_log_compact(log, log->base.index + 2);
	while (raft_log_size(raft) > lagging_max && log->base.index < u64_min(raft->applied, raft->durable))
		raft_log_compact(log, log->base.index + 2);
}

static bool holds(const struct raft *raft, const struct snapshot_meta *meta)
{
	const struct log_entry *entry = raft_log_entry(&raft->log, meta->index);

	return entry && entry->head.term == meta->term && chain_equal(&entry->head.chain, &meta->chain);
}

/*
 * Entries after the snapshot stay if our entry at its index is the same (dissertation 5.1), because they may have been
 * acknowledged. If that entry differs or is missing, nothing after it belongs to a history that was committed.
 */
bool raft_install(struct raft *raft, msec now, const struct snapshot_meta *meta)
{
	struct entry_head base = raft_snapshot_head(meta);

	raft->now = now;
	if (raft->stopped || meta->index <= raft->commit)
		return false;
	/*
	 * The snapshot's content was committed in its last term or later, so a leader of an older term has
	 * nothing more to tell us.
	 */
	if (meta->term > raft->hard.term)
		raft_become_follower(raft, meta->term, &(struct member){0});
	else if (raft->role != RAFT_FOLLOWER)
		raft_become_follower(raft, raft->hard.term, &(struct member){0});
	if (holds(raft, meta)) {
		raft_log_compact(&raft->log, meta->index + 1);
	} else {
		/* Our entry came from a leader that has been replaced since. We must believe nothing more that it says. */
		if (raft_log_last(&raft->log) >= meta->index)
			raft_become_follower(raft, raft->hard.term + 1, &(struct member){0});
		if (raft->commit < raft_log_last(&raft->log))
			raft_truncate(raft, raft->commit + 1);
		raft_log_reset(&raft->log, &base);
		raft->discards++;
		raft->handed = meta->index;
	}
	raft->meta = *meta;
	raft_config_rebased(raft, meta);
	raft_know_voters(raft);
	raft->commit = raft->applied = meta->index;
	raft->install = true;
	if (raft->handed < meta->index)
		raft->handed = meta->index;
	raft_configured(raft, &raft->configured[0]);
	raft_follower_installed(raft);
	return true;
}

bool raft_is_installing(const struct raft *raft)
{
	return raft->install;
}
