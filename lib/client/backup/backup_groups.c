/* backup_groups.c - see backup_groups.h. */
#include "client/backup/backup_groups.h"

#include "streams/ledger/checkpoint.h"
#include "streams/replica/stream_state.h"

static bool has_losses(const struct group_checkpoint *group, uint64_t first)
{
	return checkpoint_summarize(group, first, first).lost > 0;
}

bool backup_groups_has_losses(struct bytes item, uint64_t first)
{
	struct stream_checkpoint stored;
	struct group_checkpoint group;

	if (!stream_state_decode_group(item, &stored) || checkpoint_decode(stored.bytes, &group) != OK)
		return false;
	bool has_lost = has_losses(&group, first);

	checkpoint_records_fini(&group.records);
	return has_lost;
}

static void forget_holders(struct group_checkpoint *group)
{
	group->members = group->stage.holder = 0;
	group->lessees = group->hosts = bytes_of(NULL, 0);
	for (size_t i = 0; i < group->records.count; i++) {
		struct checkpoint_record *record = &group->records.record[i];

		if (record->state == CHECKPOINT_LEASED)
			record->state = CHECKPOINT_OPEN;
		if (record->state != CHECKPOINT_WAITING)
			record->holder = 0;
		record->attempts -= record->shared; /* so that a stream can take it before the end of its upgrade */
		record->shared = 0;
	}
}

/* A stage has finished these records only if its target still has their output. */
static void finish_before(struct group_checkpoint *group, uint64_t end)
{
	if (has_losses(group, end))
		group->stage.confirmed.offset = end;
	checkpoint_finish_before(group, end);
}

void backup_groups_restore(struct bytes item, struct range finished, struct buffer *out)
{
	struct stream_checkpoint stored;
	struct group_checkpoint group;
	struct buffer encoded = {0};

	if (!stream_state_decode_group(item, &stored) || checkpoint_decode(stored.bytes, &group) != OK) {
		buffer_append(out, item);
		return;
	}
	forget_holders(&group);
	if (!has_losses(&group, finished.first))
		finish_before(&group, finished.end);
	checkpoint_encode(&group, &encoded);
	stored.bytes = buffer_bytes(&encoded);
	stream_state_encode_group(&stored, out);
	buffer_fini(&encoded);
	checkpoint_records_fini(&group.records);
}
