/*
 * leader_groups.c - commits and restores the consumer groups of a replicated stream.
 *
 * A group has at most one checkpoint in flight. Each one reserves the offsets up to a horizon, and only reserved records are
 * delivered. The next leader therefore marks the records below the horizon as redelivered, and not the whole backlog. The
 * reservation grows with the group's speed, and is renewed when half of it is used.
 */
#include "streams/protocol/leader.h"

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

void crew_list_records(const struct crew *crew, struct checkpoint_records *out)
{
	const struct checkpoint_records *failed = &crew->commit.failed;
	size_t at = 0;

	LIST_EACH (node, &crew->account->open) {
		const struct open_record *record = open_record_of(node);

		while (at < failed->count && failed->record[at].offset < record->offset)
			checkpoint_records_add(out, failed->record[at++]);
		checkpoint_records_add(out, stored_form(crew, record));
	}
	while (at < failed->count)
		checkpoint_records_add(out, failed->record[at++]);
}

/* errors: NULL, or it gets the texts of the records that are still failed. */
static void encode(const struct crew *crew, struct buffer *out, struct buffer *errors)
{
	const struct account *account = crew->account;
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

	crew_list_records(crew, &checkpoint.records);
	if (errors != NULL)
		checkpoint_select_errors(&checkpoint, errors);
	checkpoint_encode(&checkpoint, out);
	checkpoint_records_fini(&checkpoint.records);
}

static void confirm(struct crew *crew, msec now, struct outbox *out)
{
	struct crew_commit *commit = &crew->commit;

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
	struct buffer previous = commit->encoded, errors = {0};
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
	commit->encoded = (struct buffer){0};
	encode(crew, &commit->encoded, &errors);
	buffer_fini(&commit->errors);
	commit->errors = errors;
	if (!renews_leases && !needs_proof && bytes_equal(buffer_bytes(&previous), buffer_bytes(&commit->encoded)))
		confirm(crew, now, out);
	else
		commit->next_version = rng_next(&crew->producer->streams->keys) >> 1 | 1;
	buffer_fini(&previous);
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
			put(self,
				&(struct stored_group){crew->account->name, commit->next_version,
					buffer_bytes(&commit->encoded)},
				commit->version);
			commit->due = now + RESEND_AFTER;
		}
		due = msec_min(due, commit->due);
	}
	return due;
}

static bool has_uncommitted_changes(const struct crew *crew)
{
	struct buffer encoded = {0};

	if (is_in_flight(crew) || crew->commit.members != crew_attendance(crew) || is_awaited(&crew->commit))
		return true;
	if (crew_attendance(crew) == 0)
		return crew->commit.due != MSEC_NEVER;
	encode(crew, &encoded, NULL);
	bool differs = !bytes_equal(buffer_bytes(&encoded), buffer_bytes(&crew->commit.encoded));

	buffer_fini(&encoded);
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

bool leader_on_checkpoint(struct producer *producer, msec now, const struct stored_group *group, struct outbox *out)
{
	struct group_checkpoint checkpoint = {.cursor = producer_first(producer), .exposed = producer->next};
	struct crew *crew = crew_find(producer, &group->name);

	if (crew != NULL && group->version == crew->commit.version)
		return true;
	if (crew != NULL && group->version == crew->commit.next_version) {
		confirm(crew, now, out);
		return true;
	}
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
