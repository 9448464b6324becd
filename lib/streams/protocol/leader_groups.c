/*
 * leader_groups.c - commits and restores the consumer groups of a replicated stream.
 *
 * A group has at most one checkpoint in flight. Each one reserves the offsets up to a horizon, and only reserved records are
 * delivered. The next leader therefore marks the records below the horizon as redelivered, and not the whole backlog. The
 * reservation grows with the group's speed, and is renewed when half of it is used.
 *
 * Only the records that the account notes as changed are compared with the last checkpoint. After the end of the upgrade, a
 * checkpoint is proposed as a patch if that has fewer items. One that has to be resent is proposed whole.
 */
#include "streams/protocol/leader.h"

#include <stdlib.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "streams/protocol/streams_internal.h"

#define RESERVE_MIN 64 /* records */
#define RESERVE_MAX (1u << 22)
#define RESERVE_GROWTH 8 /* times the progress since the last checkpoint */
#define DUE_STEP 1000 /* msec; stored due times are rounded up to this, so that neighbours form a run */
#define RESEND_AFTER 1000 /* msec */
#define REJOIN_WITHIN 3000 /* msec after which a restored group stores that its members have not returned */

/* Claims may have opened records that are not reserved. */
bool crew_is_committed(const struct crew *crew, msec now)
{
	return !crew->producer->options.is_leader ||
		(now < crew->commit.valid_until && crew_has_committed_edit(crew, crew->commit.edits) &&
			(crew->account->cursor <= crew->commit.horizon || !crew_has_callers(crew)));
}

uint64_t crew_note_edit(struct crew *crew)
{
	return ++crew->commit.edits;
}

bool crew_has_committed_edit(const struct crew *crew, uint64_t ticket)
{
	return ticket <= crew->commit.committed_edits;
}

uint64_t crew_horizon(const struct crew *crew)
{
	return crew->producer->options.is_leader ? crew->commit.horizon : UINT64_MAX;
}

void crew_note_failed(struct crew *crew, struct open_record *record)
{
	checkpoint_records_add(&crew->commit.failed,
		(struct checkpoint_record){.offset = record->offset,
			.attempts = record->attempts,
			.status = record->status,
			.state = CHECKPOINT_FAILED});
	crew->account->failed = crew->commit.failed.count;
	account_finish(crew->account, record);
}

/* ---- committing ---- */

static uint8_t state_of(const struct open_record *record)
{
	if (record->block != BLOCK_NONE)
		return CHECKPOINT_FAILED;
	if (record->is_leased)
		return CHECKPOINT_LEASED;
	return record->is_suspect ? CHECKPOINT_SUSPECT : CHECKPOINT_OPEN;
}

/* A held record names its member, which gets it back from the next leader. So does one that waits after its link ended. */
static struct checkpoint_record stored_form(const struct crew *crew, const struct open_record *record)
{
	uint8_t shared = crew->producer->storable & SKILL_V0_9 ? record->shared : 0; /* otherwise those runs are forgotten */
	struct checkpoint_record stored = {.offset = record->offset,
		.holder = record->is_held ? record->member : record->holder,
		.attempts = record->attempts - record->shared + shared,
		.status = record->status,
		.state = state_of(record),
		.shared = shared};

	if (open_record_waits(record) && stored.holder == 0 && stored.state == CHECKPOINT_OPEN) {
		stored.state = CHECKPOINT_WAITING;
		stored.due = ((uint64_t)record->due_date + DUE_STEP - 1) / DUE_STEP * DUE_STEP;
	}
	return stored;
}

static void list_records_from(const struct crew *crew, uint64_t offset, struct checkpoint_records *out)
{
	const struct checkpoint_records *failed = &crew->commit.failed;
	struct list *open = &crew->account->open, *node = offset > 0 ? open : open->next;
	size_t at = checkpoint_records_below(failed, offset);

	while (node->prev != open && open_record_of(node->prev)->offset >= offset)
		node = node->prev;
	for (; node != open; node = node->next) {
		const struct open_record *record = open_record_of(node);

		while (at < failed->count && failed->record[at].offset < record->offset)
			checkpoint_records_add(out, failed->record[at++]);
		checkpoint_records_add(out, stored_form(crew, record));
	}
	while (at < failed->count)
		checkpoint_records_add(out, failed->record[at++]);
}

void crew_list_records(const struct crew *crew, struct checkpoint_records *out)
{
	list_records_from(crew, 0, out);
}

static int compare_changes(const void *a, const void *b)
{
	uint64_t first = ((const struct record_change *)a)->offset, second = ((const struct record_change *)b)->offset;

	return (first > second) - (first < second);
}

/* Lists the offsets at which a record may have changed, and the records that they have now. */
static void list_changes(const struct crew *crew, struct ranges *examined, struct checkpoint_records *out)
{
	const struct record_changes *changes = &crew->account->changes;
	struct record_change *sorted = memory_copy(changes->change, changes->count * sizeof *sorted);

	if (changes->count > 1)
		qsort(sorted, changes->count, sizeof *sorted, compare_changes);
	for (size_t i = 0; i < changes->count && sorted[i].offset < changes->from; i++) {
		const struct checkpoint_record *failed = checkpoint_records_find(&crew->commit.failed, sorted[i].offset);

		ranges_add(examined, sorted[i].offset, sorted[i].offset + 1);
		if (sorted[i].record != NULL)
			checkpoint_records_add(out, stored_form(crew, sorted[i].record));
		else if (failed != NULL)
			checkpoint_records_add(out, *failed);
	}
	memory_free(sorted);
	ranges_add(examined, changes->from, UINT64_MAX);
	list_records_from(crew, changes->from, out);
}

static void check_changes(const struct crew *crew)
{
	const struct record_changes *changes = &crew->account->changes;
	const struct checkpoint_records *taken = &crew->account->taken.records, *failed = &crew->commit.failed;
	size_t count = checkpoint_records_below(failed, changes->from);

	LIST_EACH_OF (const struct open_record, record, place, &crew->account->open) {
		if (record->offset >= changes->from)
			break;
		const struct checkpoint_record stored = stored_form(crew, record);
		const struct checkpoint_record *earlier = checkpoint_records_find(taken, record->offset);

		ASSERT(earlier != NULL && (record->change != 0 || checkpoint_record_equal(earlier, &stored)));
		count++;
	}
	for (size_t i = 0; i < changes->count; i++)
		count += changes->change[i].record == NULL && changes->change[i].offset < changes->from &&
			checkpoint_records_find(failed, changes->change[i].offset) == NULL;
	ASSERT(count == checkpoint_records_below(taken, changes->from));
}

void leader_check_changes(const struct producer *producer)
{
	for (const struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew))
		check_changes(crew);
}

/* Returns the patch from the last checkpoint taken. It borrows from the group. */
static struct checkpoint_patch find_patch(const struct crew *crew)
{
	const struct account *account = crew->account;
	struct ranges examined = {};
	struct group_checkpoint checkpoint = {.label = bytes_of_text(account->label != NULL ? account->label : ""),
		.criteria = criteria_bytes(account->criteria),
		.errors = buffer_bytes(&crew->commit.errors),
		.receipts = buffer_bytes(&crew->commit.receipts),
		.hosts = crew->producer->storable & SKILL_V0_9 ? buffer_bytes(&crew->commit.hosts) : bytes_of(NULL, 0),
		.mode = account->mode,
		.stage = crew_stage_stored(crew),
		.is_on_hold = account->is_on_hold,
		.lessees = buffer_bytes(&account->lessees),
		.cursor = account->cursor,
		.exposed = u64_max(account->exposed, crew->commit.next_horizon),
		.rewound_from = crew->commit.rewound_from,
		.missed = account->missed,
		.lost = account->lost,
		.epoch = account->epoch,
		.members = crew_member_count(crew)};

	list_changes(crew, &examined, &checkpoint.records);
	struct checkpoint_patch patch = checkpoint_patch_find(&crew->account->taken, &checkpoint, &examined);

	checkpoint_records_fini(&checkpoint.records);
	ranges_fini(&examined);
	return patch;
}

/* Applies the patch to the image, and encodes whichever of them is to be proposed. */
static void encode(struct crew *crew, const struct checkpoint_patch *patch)
{
	struct crew_commit *commit = &crew->commit;
	struct checkpoint_image *taken = &crew->account->taken;
	struct group_checkpoint whole = patch->later;
	bool may_patch = crew->producer->storable & SKILL_V0_9 && crew->stage == NULL && checkpoint_patch_fits(patch, taken);

	checkpoint_patch_apply(patch, taken);
	whole.records = taken->records;
	whole.errors = buffer_bytes(&taken->errors);
	if (may_patch && patch->later.records.count + patch->removed.count < whole.records.count)
		checkpoint_patch_encode(patch, &commit->encoded);
	else
		checkpoint_encode(&whole, &commit->encoded);
}

static void confirm(struct crew *crew, msec now, struct outbox *out)
{
	struct crew_commit *commit = &crew->commit;

	buffer_fini(&commit->encoded);
	if (commit->version != commit->next_version)
		commit->proven_at = commit->encoded_at;
	commit->lessees = commit->next_lessees;
	commit->committed_edits = commit->next_edits;
	commit->committed_requests = commit->next_requests;
	commit->version = commit->next_version;
	commit->horizon = commit->next_horizon;
	commit->valid_until = commit->encoded_at + CHECKPOINT_AGE_MAX;
	commit->due = commit->members > 0 ? commit->encoded_at + CHECKPOINT_EVERY : MSEC_NEVER;
	if (commit->rewound_from != 0 && crew_has_committed_edit(crew, commit->rewind_edit)) {
		commit->rewound_from = 0;
		commit->due = now;
	}
	if (crew_attendance(crew) > 0)
		crew_feed(crew, now, out);
}

/* The half that is left when it is renewed still fills the batches of all members. */
static uint64_t reservation(const struct crew *crew)
{
	uint64_t progress = crew->commit.members > 0 ? u64_less(crew->account->cursor, crew->commit.cursor) : 0;
	uint64_t least = RESERVE_MIN;

	LIST_EACH_OF (const struct subscription, worker, member_place, &crew->members)
		least += worker->work == WORK_IN_BATCHES ? 2 * u64_min(worker->credit.min, CHECKPOINT_RECORDS_MAX) : 0;
	return crew->workers > 0 ? u64_max(least, u64_min(progress, RESERVE_MAX / RESERVE_GROWTH) * RESERVE_GROWTH) : 0;
}

/* Whether an edit or a request waits for a checkpoint that has not been taken. */
static bool is_awaited(const struct crew_commit *commit)
{
	return commit->next_edits != commit->edits || commit->next_requests != commit->requests;
}

/* Encodes the group. If it has changed, or if its leases or an edit need a proof of leadership, that is a version to commit. */
static void take_checkpoint(struct crew *crew, msec now, struct outbox *out)
{
	struct crew_commit *commit = &crew->commit;
	bool needs_proof = is_awaited(commit);
	bool renews_leases = crew_is_ordered(crew) && crew->workers > 0 && now - commit->proven_at >= MEMBER_LEASE_RENEW_EVERY;

	commit->next_lessees = crew->lessees_added;
	commit->next_edits = commit->edits;
	commit->next_requests = commit->requests;
	commit->next_horizon = crew->account->cursor + reservation(crew);
	if (crew->scan.has_unsent)
		commit->next_horizon = u64_min(commit->next_horizon, crew->scan.unsent_from);
	crew->scan.has_moved = false;
	commit->horizon = u64_min(commit->horizon, commit->next_horizon);
	commit->cursor = crew->account->cursor;
	commit->members = crew_attendance(crew);
	commit->has_new_members = false;
	commit->encoded_at = commit->due = now;
	struct checkpoint_patch patch = find_patch(crew);
	bool is_needed = renews_leases || needs_proof || !checkpoint_patch_is_empty(&patch, &crew->account->taken);

	if (is_needed)
		encode(crew, &patch);
	checkpoint_patch_fini(&patch);
	account_forget_changes(crew->account);
	buffer_fini(&commit->errors);
	buffer_append(&commit->errors, buffer_bytes(&crew->account->taken.errors));
	if (is_needed)
		commit->next_version = rng_next(&crew->producer->streams->keys) >> 1 | 1;
	else
		confirm(crew, now, out);
	crew_memory_settle(crew);
}

static bool is_in_flight(const struct crew *crew)
{
	return crew->commit.next_version != crew->commit.version;
}

static bool needs_checkpoint(const struct crew *crew, msec now)
{
	const struct crew_commit *commit = &crew->commit;

	return now >= commit->due || commit->has_new_members || commit->members != crew_attendance(crew) ||
		is_awaited(commit) ||
		(crew->workers > 0 && crew->account->cursor > commit->cursor + (commit->horizon - commit->cursor) / 2);
}

static void propose(struct crew *crew, checkpoint_sink *put, void *self)
{
	struct crew_commit *commit = &crew->commit;
	bool is_resent = commit->due != commit->encoded_at;
	struct buffer whole = {};

	if (is_resent && checkpoint_is_patch(buffer_bytes(&commit->encoded)) &&
		checkpoint_image_encode(&crew->account->taken, &whole)) {
		buffer_fini(&commit->encoded);
		commit->encoded = whole;
		crew_memory_settle(crew);
	}
	put(self, &(struct stored_group){crew->account->name, commit->next_version, buffer_bytes(&commit->encoded)},
		commit->version);
}

msec leader_put_checkpoints(struct producer *producer, msec now, checkpoint_sink *put, void *self, struct outbox *out)
{
	msec due = MSEC_NEVER;

	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		struct crew_commit *commit = &crew->commit;

		if (crew_attendance(crew) == 0)
			crew_leases_expire(crew, now);
		if (!crew_scan(crew))
			due = msec_min(due, now + 1);
		if (crew->scan.has_moved && !is_in_flight(crew))
			commit->due = msec_min(commit->due, commit->encoded_at + CHECKPOINT_EVERY);
		while (!is_in_flight(crew) && needs_checkpoint(crew, now))
			take_checkpoint(crew, now, out);
		if (is_in_flight(crew) && now >= commit->due) {
			propose(crew, put, self);
			commit->due = now + RESEND_AFTER;
		}
		due = msec_min(due, commit->due);
	}
	return due;
}

static bool has_uncommitted_changes(const struct crew *crew)
{
	if (is_in_flight(crew) || crew->commit.members != crew_attendance(crew) || is_awaited(&crew->commit))
		return true;
	if (crew_attendance(crew) == 0)
		return crew->commit.due != MSEC_NEVER;
	struct checkpoint_patch patch = find_patch(crew);
	bool differs = !checkpoint_patch_is_empty(&patch, &crew->account->taken);

	checkpoint_patch_fini(&patch);
	return differs;
}

static bool has_records_in_flight(const struct number_table *subscriptions)
{
	TABLE_EACH (const struct subscription, subscription, subscriptions)
		if (subscription->held_count > 0 || subscription->outstanding > 0 || subscription->lags)
			return true;
	return false;
}

bool leader_is_busy(const struct producer *producer)
{
	if (has_records_in_flight(&producer->subscriptions) || has_records_in_flight(&producer->peekers))
		return true;
	for (const struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew))
		if (has_uncommitted_changes(crew))
			return true;
	return false;
}

/* ---- restoring ---- */

static void restore_record(struct account *account, const struct checkpoint_record *stored)
{
	struct open_record *record = account_open(account, stored->offset, bytes_of(NULL, 0));

	if (stored->state == CHECKPOINT_WAITING)
		record->due_date = (msec)u64_min(stored->due, INT64_MAX / 2);
	else
		record->holder = stored->holder;
	record->attempts = stored->attempts;
	record->shared = stored->shared;
	record->status = stored->status;
	record->is_marked = true;
	record->is_leased = stored->state == CHECKPOINT_LEASED && stream_holder_ttl(stored->holder) > 0;
	record->is_suspect = stored->state == CHECKPOINT_SUSPECT;
	account_set_block(account, record, stored->state == CHECKPOINT_FAILED ? BLOCK_ACTIVE : BLOCK_NONE);
}

/* A scan opens records that no member has seen; see crew_scan. */
static void restore_unsent(struct crew *crew)
{
	struct account *account = crew->account;

	LIST_EACH_OF (struct open_record, record, place, &account->open) {
		if (account->criteria == NULL || record->offset < account->exposed || record->holder != 0 ||
			record->attempts > 0)
			continue;
		record->is_marked = record->is_suspect;
		crew->scan.has_unsent = crew_attendance(crew) == 0;
		crew->scan.unsent_from = account->exposed;
	}
}

static struct crew *restore(struct producer *producer, msec now, const struct id *name,
	const struct group_checkpoint *checkpoint)
{
	struct account *account = ledger_open_account(&producer->ledger, 0, NULL);
	struct checkpoint_records failed = {.record = NULL};

	account->is_group = true;
	account->name = *name;
	account->mode = checkpoint->mode;
	account->is_on_hold = checkpoint->is_on_hold;
	buffer_append(&account->lessees, checkpoint->lessees);
	account->cursor = u64_min(checkpoint->cursor, producer->next);
	account->exposed = u64_min(checkpoint->exposed, producer->next);
	account->missed = checkpoint->missed;
	account->epoch = checkpoint->epoch;
	account_set_label(account, checkpoint->label);
	enum error error = checkpoint->criteria.size > 0 ? criteria_new(checkpoint->criteria, &account->criteria) : OK;
	ASSERT(error == OK);
	for (size_t i = 0; i < checkpoint->records.count && checkpoint->records.record[i].offset < account->cursor; i++) {
		if (checkpoint->records.record[i].state == CHECKPOINT_FAILED && account->mode.order == ORDER_NONE)
			checkpoint_records_add(&failed, checkpoint->records.record[i]);
		else
			restore_record(account, &checkpoint->records.record[i]);
	}
	account->lost = checkpoint->lost + checkpoint_records_expire(&failed, producer_first(producer));
	account->failed = failed.count;
	struct crew *crew = crew_restore(producer, now, account);
	crew->commit.failed = failed;
	if (checkpoint->stage.target.size > 0)
		crew_stage_restore(crew, now, &checkpoint->stage);
	restore_unsent(crew);
	if (checkpoint->members > 0 && checkpoint->lessees.size == 0 && checkpoint->receipts.size == 0 &&
		!crew_is_ordered(crew))
		crew->commit.unlisted_until = now + MEMBER_LEASE_EXPIRY;
	buffer_append(&crew->commit.errors, checkpoint->errors);
	buffer_append(&crew->commit.hosts, checkpoint->hosts);
	buffer_append(&crew->commit.receipts, checkpoint->receipts);
	crew_memory_settle(crew);
	crew->commit.due = checkpoint->members > 0 || checkpoint->exposed > producer->next ? now + REJOIN_WITHIN : MSEC_NEVER;
	return crew;
}

bool leader_on_version(struct producer *producer, msec now, const struct stored_group *group, struct outbox *out)
{
	struct crew *crew = crew_find(producer, &group->name);

	if (crew == NULL || (group->version != crew->commit.version && group->version != crew->commit.next_version))
		return false;
	if (group->version != crew->commit.version)
		confirm(crew, now, out);
	return true;
}

bool leader_on_checkpoint(struct producer *producer, msec now, const struct stored_group *group, struct outbox *out)
{
	struct group_checkpoint checkpoint = {.cursor = producer_first(producer), .exposed = producer->next};
	struct crew *crew = crew_find(producer, &group->name);

	if (leader_on_version(producer, now, group, out))
		return true;
	(void)producer_change_group(producer->streams, now, producer,
		&(struct group_change){.name = group->name, .deletes = true}, out);
	if (group->version == 0)
		return true;
	bool is_valid = checkpoint_decode(group->checkpoint, &checkpoint) == OK;
	bool is_new = crew == NULL;
	checkpoint_finish_before(&checkpoint, u64_min(checkpoint.rewound_from, producer_first(producer)));
	crew = restore(producer, now, &group->name, &checkpoint);
	if (checkpoint.rewound_from != 0)
		crew->commit.due = now;
	if (is_new)
		crew_leases_inherit(crew, now);
	crew->commit.version = crew->commit.next_version = group->version;
	checkpoint_records_fini(&checkpoint.records);
	crews_expire(producer);
	window_update(producer);
	return is_valid;
}

bool leader_has_group(const struct producer *producer, const struct id *name)
{
	return crew_find(producer, name) != NULL;
}

bool leader_has_room_for_group(const struct producer *producer)
{
	size_t count = producer->absent_count;

	LIST_EACH (node, &producer->crews)
		count++;
	return count < STREAM_NAMES_MAX && crew_memory_admits_group(producer);
}
