/* checkpoint_edit.c - see checkpoint_edit.h. */
#include "tests/sim/checkpoint_edit.h"

uint64_t checkpoint_dismiss(struct group_checkpoint *checkpoint, uint64_t first, uint64_t end)
{
	struct checkpoint_records *records = &checkpoint->records;
	size_t all = records->count;

	records->count = 0;
	for (const struct checkpoint_record *record = records->record; all > 0 && record < records->record + all; record++)
		if (record->state != CHECKPOINT_FAILED || record->offset < first || record->offset >= end)
			records->record[records->count++] = *record;
	return all - records->count;
}

void checkpoint_rewind(struct group_checkpoint *checkpoint, uint64_t offset, uint64_t epoch)
{
	struct checkpoint_records *records = &checkpoint->records;
	size_t kept = 0;

	for (size_t i = 0; i < records->count; i++)
		if (records->record[i].state == CHECKPOINT_FAILED && records->record[i].offset < offset)
			records->record[kept++] = records->record[i];
	records->count = kept;
	checkpoint->cursor = offset;
	checkpoint->missed = 0;
	checkpoint->epoch = epoch | 1;
}

uint64_t checkpoint_retry(struct group_checkpoint *checkpoint, uint64_t first, uint64_t end)
{
	uint64_t count = 0;

	for (size_t i = 0; i < checkpoint->records.count; i++) {
		struct checkpoint_record *record = &checkpoint->records.record[i];

		if (record->state == CHECKPOINT_FAILED && record->offset >= first && record->offset < end) {
			*record = (struct checkpoint_record){.offset = record->offset};
			count++;
		}
	}
	return count;
}
