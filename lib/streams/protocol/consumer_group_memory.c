/*
 * consumer_group_memory.c - keeps the open records of a leader's consumer groups within the memory pool.
 *
 * A group's allowance is the share of its members, or more while half of the pool stays free. Half of it is for the index of
 * the open records, and limits how far the group reads ahead. The other half is for their copies, which can be read again.
 * Without any allowance, a group still opens CREW_RECORDS_MIN records, so it never waits for another group.
 */
#include "core/base/minmax.h"
#include "streams/protocol/streams_internal.h"

#define GROUP_OVERHEAD 1024 /* bytes for a label and the smallest tables */
#define GROUP_SIZE (sizeof(struct crew) + sizeof(struct account) + GROUP_OVERHEAD)

/* Fractions of the allowance. Records that are read again are needed first, so other copies leave room for them. */
#define COPIES_SHARE 4
#define PRELOAD_SHARE 2

static uint64_t allowance_of(const struct crew *crew)
{
	const struct memory_account *memory = crew->producer->memory;
	uint64_t room = memory_account_room(memory);

	if (room == 0 || room == UINT64_MAX)
		return room;
	uint64_t available = room + crew->records_claim.bytes;
	uint64_t share = leader_memory_share(crew->producer) * crew_attendance(crew);

	return u64_max(u64_min(share, available), u64_less(available, memory_account_pool(memory) / 2));
}

void crew_memory_begin(struct crew *crew)
{
	if (crew->producer->memory == NULL)
		return;
	crew->allowance = allowance_of(crew);
	if (crew->allowance == UINT64_MAX)
		return;
	LIST_EACH_OF (struct subscription, worker, member_place, &crew->members)
		worker->window = u64_min(worker->window, leader_memory_window(worker));
}

void crew_limit_copy(struct crew *crew, struct open_record *record)
{
	if (crew->account->loaded_bytes > crew->allowance / COPIES_SHARE)
		account_drop_copy(crew->account, record);
}

bool crew_may_preload(const struct crew *crew)
{
	return crew->account->loaded_bytes < crew->allowance / PRELOAD_SHARE;
}

/* The newest records are needed last. */
static void drop_copies(struct account *group, uint64_t keep)
{
	for (struct list *node = group->open.prev; group->loaded_bytes > keep; node = node->prev)
		account_drop_copy(group, open_record_of(node));
}

/* Would the record have the same state if it were opened again? */
static bool is_untouched(const struct account *group, const struct open_record *record)
{
	return record->holder == 0 && record->attempts == 0 && record->status == 0 && record->block == BLOCK_NONE &&
		!record->is_suspect && record->is_marked == (record->offset < group->exposed);
}

/* Moves the cursor back over the records that were only read ahead. */
static void undo_read_ahead(struct account *group)
{
	while (group->open_count > 0) {
		struct open_record *last = open_record_of(group->open.prev);

		if (last->offset + 1 != group->cursor || !is_untouched(group, last))
			return;
		group->cursor--;
		account_finish(group, last);
	}
}

static void release_records(struct crew *crew)
{
	struct account *group = crew->account;

	crew->asks = false;
	record_cursor_fini(&crew->fresh);
	undo_read_ahead(group);
	drop_copies(group, 0);
	if (group->keys.queues.count == 0)
		number_table_fini(&group->keys.queues);
}

static uint64_t fixed_size(const struct crew *crew)
{
	const struct crew_commit *commit = &crew->commit;

	return GROUP_SIZE + checkpoint_image_memory(&crew->account->taken) + commit->encoded.capacity +
		crew->account->changes.capacity * sizeof(struct record_change) +
		commit->failed.capacity * sizeof *commit->failed.record + commit->errors.capacity + commit->receipts.capacity +
		crew_leases_memory(crew) + criteria_memory(crew->account->criteria) + crew_stage_memory(crew);
}

void crew_memory_settle(struct crew *crew)
{
	struct producer *producer = crew->producer;
	struct account *group = crew->account;

	if (producer->memory == NULL)
		return;
	if (crew_attendance(crew) == 0)
		release_records(crew);
	leader_memory_drop_page(producer, &crew->fresh);
	if (group->loaded_bytes > 0 && leader_memory_is_short(producer->memory))
		drop_copies(group, allowance_of(crew) / COPIES_SHARE);
	memory_claim_set(&crew->records_claim, account_index_memory(group) + group->loaded_bytes + crew_callers_memory(crew));
	memory_claim_set(&crew->fixed_claim, fixed_size(crew));
	LIST_EACH (node, &crew->members)
		permit_release_unused(crew_member_of(node));
}

bool crew_memory_admits_group(const struct producer *producer)
{
	struct memory_claim trial;

	memory_claim_init(&trial, producer->memory, CLAIM_FIXED, NULL);
	memory_claim_set(&trial, GROUP_SIZE);
	bool fits = memory_account_excess(producer->memory) == 0;

	memory_claim_fini(&trial);
	return fits;
}
