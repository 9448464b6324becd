/*
 * stream_state_floor.c - the retention `deletes_finished`, which makes a stream a work queue.
 *
 *      F1  The floor is the lowest cursor, or retained unfinished or failed record, of all committed checkpoints.
 *      F2  Nothing is finished while the stream has no group, or while a restore may still bring one.
 *      F3  Only a client creates a group, and never below the oldest record. The first group starts exactly there.
 *
 * Each checkpoint is decoded once, and again only when another deletion has passed its floor.
 */
#include "core/base/minmax.h"
#include "streams/ledger/checkpoint.h"
#include "streams/replica/stream_state_internal.h"

/* A leader restarts a group with a malformed checkpoint at the oldest record. */
uint64_t stream_state_floor_of(struct bytes stored, uint64_t first)
{
	struct group_checkpoint checkpoint;

	if (checkpoint_decode(stored, &checkpoint) != OK)
		return first;
	(void)checkpoint_records_expire(&checkpoint.records, first);
	uint64_t floor = checkpoint.records.count > 0 ? checkpoint.records.record[0].offset : checkpoint.cursor;

	checkpoint_records_fini(&checkpoint.records);
	return u64_max(floor, first);
}

static uint64_t floor_of_group(struct known_group *group, uint64_t first)
{
	const struct checkpoint_records *records = &group->image.records;

	if (group->item)
		return stream_state_floor_of(stream_state_checkpoint_of(group).bytes, first);
	size_t at = checkpoint_records_below(records, first);

	return at < records->count ? records->record[at].offset : u64_max(group->image.cursor, first);
}

uint64_t stream_state_find_floor(struct stream_state *state)
{
	const struct stream_summary *summary = &state->summary;
	uint64_t first = summary->extents.first, floor = summary->extents.next;

	if (!summary->retention.deletes_finished || state->groups.count == 0 || !id_is_zero(&summary->backup)) /* F2 */
		return first;
	for (size_t i = 0; i < state->groups.count && floor > first; i++) { /* F1 */
		struct known_group *group = state->groups.slot[i].value;

		if (group->floor == STREAM_FLOOR_UNKNOWN || group->floor < first)
			group->floor = floor_of_group(group, first);
		floor = u64_min(floor, group->floor);
	}
	return floor;
}

/* F3 */
bool stream_state_admits_group(const struct stream_state *state, const struct stream_command *put)
{
	const struct stream_extents *extents = &state->summary.extents;
	struct group_checkpoint checkpoint;

	if (!state->summary.retention.deletes_finished)
		return true;
	if (put->term != 0 || checkpoint_decode(put->bytes, &checkpoint) != OK)
		return false;
	checkpoint_records_fini(&checkpoint.records);
	return checkpoint.cursor >= extents->first &&
		checkpoint.cursor <= (state->groups.count > 0 ? extents->next : extents->first);
}
