/* cursor_check.c - see cursor_check.h. */
#include "node/cursor_check.h"

struct consumer_options cursor_check_options(const struct consumer_options *reader, struct resume_cursor cursor)
{
	return (struct consumer_options){.producers = reader->producers,
		.record_max = reader->record_max,
		.from = {ORIGIN_RECORD, cursor.offset - 1},
		.to = {.kind = LIMIT_END},
		.peeks = true,
		.wants_stamps = true};
}

static enum cursor_verdict judge_batch(struct resume_cursor cursor, const struct streams_fact *batch)
{
	struct bytes rest = batch->records, record;

	if (batch->sequence != cursor.offset - 1 || !records_next(&rest, &record))
		return CURSOR_NOT_RETAINED;
	struct resume_cursor found = resume_cursor_after(batch->sequence, (uint64_t)batch->stamp.produced, record);

	return found.checksum == cursor.checksum ? CURSOR_MATCHES : CURSOR_CHANGED;
}

enum cursor_verdict cursor_check_judge(struct resume_cursor cursor, const struct streams_fact *fact)
{
	switch ((int)fact->kind) {
	case CONSUMER_SUBSCRIBED:
		if (fact->sequence == cursor.offset - 1)
			return CURSOR_UNDECIDED;
		return fact->sequence < cursor.offset ? CURSOR_REMOVED : CURSOR_NOT_RETAINED;
	case CONSUMER_BATCH:
		return judge_batch(cursor, fact);
	case CONSUMER_GAP:
	case CONSUMER_DAMAGED:
		return CURSOR_NOT_RETAINED;
	case CONSUMER_OVERSIZED:
		return CURSOR_OVERSIZED;
	case CONSUMER_ENDED:
		return CURSOR_REMOVED;
	default:
		return CURSOR_UNDECIDED;
	}
}
