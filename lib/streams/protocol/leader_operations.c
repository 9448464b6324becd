/*
 * leader_operations.c - performs the operations of ledger/group_operation.h in a live consumer group; see leader.h.
 *
 * An operation and its receipt enter the same checkpoint, so a later leader has both or neither. The group delivers nothing
 * until that checkpoint is committed (crew_note_edit), so an operation that is lost has started no record.
 */
#include "streams/protocol/leader.h"

#include "core/base/minmax.h"
#include "streams/protocol/streams_internal.h"

#define RESULTS_MAX 256 /* of one group, that wait for a commit */

struct pending_result {
	uint64_t request;
	uint64_t ticket; /* of crew_note_edit */
	struct group_result result;
	uint64_t target; /* of a rewind; UINT64_MAX: this request has not moved the group */
	unsigned flags; /* of the operation */
};

/* ---- failed records ---- */

static void reset_attempts(struct account *account, struct open_record *record)
{
	account_set_block(account, record, BLOCK_NONE);
	record->attempts = record->shared = 0;
	record->status = 0;
	record->holder = 0;
	record->is_suspect = false;
	record->is_marked = true;
}

/* In an ordered group, the failed records are open. */
static uint64_t clear_blocking(struct crew *crew, const struct group_operation *operation)
{
	uint64_t count = 0;

	LIST_EACH_SAFE (node, after, &crew->account->open) {
		struct open_record *record = open_record_of(node);

		if (record->block == BLOCK_NONE || !group_operation_selects(operation, record->offset))
			continue;
		count++;
		if (operation->kind == OPERATION_DISMISS) {
			account_finish(crew->account, record);
			continue;
		}
		reset_attempts(crew->account, record);
		if (record->size > 0)
			crew_make_ready(crew, record);
	}
	return count;
}

/* Opens records between those that are open, to be read from the disk. Frees the list. */
static void reopen(struct crew *crew, struct checkpoint_records *records)
{
	struct list *open = crew->account->open.next, *unloaded = crew->unloaded.next;

	for (size_t i = 0; i < records->count; i++) {
		const struct checkpoint_record *stored = &records->record[i];

		while (open != &crew->account->open && open_record_of(open)->offset < stored->offset)
			open = open->next;
		while (unloaded != &crew->unloaded && crew_record_of(unloaded)->offset < stored->offset)
			unloaded = unloaded->next;
		struct open_record *record = account_open_before(crew->account, open, stored->offset);

		record->attempts = stored->attempts;
		record->status = stored->status;
		record->is_marked = true;
		account_set_block(crew->account, record, stored->state == CHECKPOINT_FAILED ? BLOCK_ACTIVE : BLOCK_NONE);
		list_append(unloaded, &record->queue);
	}
	checkpoint_records_fini(records);
}

/* In any other group, they are only listed. */
static uint64_t clear_listed(struct crew *crew, const struct group_operation *operation)
{
	struct checkpoint_records *failed = &crew->commit.failed, retried = {.record = NULL};
	size_t all = failed->count;

	failed->count = 0;
	for (size_t i = 0; i < all; i++) {
		if (!group_operation_selects(operation, failed->record[i].offset))
			failed->record[failed->count++] = failed->record[i];
		else if (operation->kind == OPERATION_RETRY)
			checkpoint_records_add(&retried, (struct checkpoint_record){.offset = failed->record[i].offset});
	}
	crew->account->failed = failed->count;
	reopen(crew, &retried);
	return all - failed->count;
}

/* The failed records before the new offset stay failed. Returns the number of unfinished records that the group skips. */
static uint64_t move(struct crew *crew, msec now, uint64_t wanted, struct outbox *out)
{
	struct producer *producer = crew->producer;
	struct account *account = crew->account;
	struct checkpoint_records *failed = &crew->commit.failed, blocking = {.record = NULL};
	uint64_t offset = u64_max(u64_min(wanted, producer->next), producer_first(producer));

	crew_disconnect_members(crew, now, out); /* this can move the cursor back */
	uint64_t skipped = u64_less(offset, account->cursor);
	uint64_t finished = u64_min(account_first_needed(account), failed->count > 0 ? failed->record[0].offset : UINT64_MAX);

	crew->commit.rewound_from = u64_max(crew->commit.rewound_from, finished);
	crew->commit.rewind_edit = crew->commit.edits;
	LIST_EACH_OF (const struct open_record, record, place, &account->open) {
		if (record->offset < offset && record->block == BLOCK_NONE)
			skipped++;
		else if (record->offset < offset)
			checkpoint_records_add(&blocking,
				(struct checkpoint_record){.offset = record->offset,
					.attempts = record->attempts,
					.status = record->status,
					.state = CHECKPOINT_FAILED});
	}
	while (failed->count > 0 && failed->record[failed->count - 1].offset >= offset)
		failed->count--;
	account->failed = failed->count;
	(void)producer_change_group(producer->streams, now, producer,
		&(struct group_change){.name = account->name, .offset = offset}, out);
	reopen(crew, &blocking);
	return skipped;
}

/* ---- requests ---- */

static struct group_result rewind_stage(struct crew *crew, uint64_t offset)
{
	if (u64_max(offset, producer_first(crew->producer)) < account_offset(crew->account))
		return (struct group_result){.verdict = OPERATION_FOLLOWS_MARK};
	return (struct group_result){.records = crew_stage_move(crew, u64_max(offset, producer_first(crew->producer)))};
}

static struct group_result perform(struct crew *crew, msec now, const struct group_operation *operation, struct outbox *out)
{
	struct account *account = crew->account;
	struct group_result result = {.verdict = OPERATION_DONE};

	switch (operation->kind) {
	case OPERATION_INSPECT:
		break;
	case OPERATION_PAUSE:
	case OPERATION_RESUME:
		account->is_on_hold = operation->kind == OPERATION_PAUSE;
		if (operation->flags & OPERATION_ASSUMES_DEAD)
			crew_leases_forget_lost(crew);
		break;
	case OPERATION_EDIT:
		account->mode.retry = group_operation_edit_policy(operation, account->mode.retry);
		if (operation->target.size > 0 && crew->stage != NULL)
			crew_stage_set_target(crew, now, operation->target);
		break;
	case OPERATION_RETRY:
	case OPERATION_DISMISS:
		if (!group_operation_spares_failed(operation))
			result.records = (crew_is_ordered(crew) ? clear_blocking : clear_listed)(crew, operation);
		result.lost = operation->kind == OPERATION_DISMISS && operation->is_for_all ? account->lost : 0;
		account->lost -= result.lost;
		break;
	case OPERATION_RETRY_NOW:
		result.records = crew_end_waits(crew, operation);
		break;
	case OPERATION_END_LEASES:
		result.records = crew_end_leases(crew, operation);
		break;
	case OPERATION_REWIND:
		if (crew->stage != NULL)
			return rewind_stage(crew, operation->offset);
		result.records = move(crew, now, operation->offset, out);
		result.lost = u64_less(producer_first(crew->producer), operation->offset);
		break;
	}
	return result;
}

/* A command outlives the link that delivered its record. That record may be held again, or be finished by another member. */
static bool may_have_carried_records(const struct crew *crew, msec now)
{
	return member_roster_has_carried(&crew->roster) || now < crew->commit.unlisted_until;
}

static uint64_t count_running(const struct crew *crew, msec now)
{
	return u64_max(crew->held + crew_leases_count_running(crew),
		may_have_carried_records(crew, now) || crew_stage_is_running(crew));
}

bool leader_operate(struct producer *producer, msec now, uint64_t request, const struct group_operation *operation,
	struct outbox *out)
{
	struct crew *crew = crew_find(producer, &operation->group);

	if (crew == NULL)
		return false;
	struct crew_commit *commit = &crew->commit;
	struct pending_result pending = {.request = request, .target = UINT64_MAX, .flags = operation->flags};

	if (commit->results.count - commit->results.first >= RESULTS_MAX)
		return true;
	pending.ticket = crew_note_edit(crew);
	if (operation->kind != OPERATION_INSPECT &&
		!group_receipts_find(buffer_bytes(&commit->receipts), request, operation->after, &pending.result)) {
		account_note_changes_from(crew->account, 0); /* also of commit.failed */
		pending.result = perform(crew, now, operation, out);
		pending.target = operation->kind == OPERATION_REWIND ? operation->offset : UINT64_MAX;
		if (pending.result.verdict == OPERATION_DONE)
			group_receipts_add(&commit->receipts, request, &pending.result);
	}
	pending.result.running = count_running(crew, now); /* a record that ends later may miss the checkpoint */
	*(struct pending_result *)queue_put(&commit->results, sizeof pending) = pending;
	crew_memory_settle(crew);
	return true;
}

void leader_report_results(struct producer *producer, msec now, result_sink *report, void *self)
{
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		struct pending_result *oldest, pending;

		while ((oldest = queue_first(&crew->commit.results, sizeof pending)) != NULL &&
			crew_has_committed_edit(crew, oldest->ticket) &&
			queue_take(&crew->commit.results, &pending, sizeof pending)) {
			pending.result.running = u64_max(pending.result.running, count_running(crew, now));
			pending.result.lost_members = member_roster_count_unknown(&crew->roster);
			pending.result.is_on_hold = crew->account->is_on_hold;
			if (pending.flags & OPERATION_NAMES_HOSTS)
				crew_list_running_hosts(crew, pending.result.hosts);
			if (pending.target < producer_first(producer)) /* only the commit protects the records */
				pending.result.lost = producer_first(producer) - pending.target;
			report(self, pending.request, &pending.result);
		}
	}
}
