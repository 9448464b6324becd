/* batch_rule.c - see batch_rule.h. */
#include "core/work/batch_rule.h"

#include "core/base/minmax.h"
#include "core/base/text.h"

uint64_t batch_limit(uint64_t size, uint64_t attempts_used, uint64_t attempts_max)
{
	bool is_last = attempts_max > 0 && attempts_used >= attempts_max - 1;

	return is_last || attempts_used >= 64 ? 1 : u64_max(size >> attempts_used, 1);
}

bool batch_would_split(const struct batch_options *options, struct bytes record)
{
	return options->delimiter.size > 0 && record.size > 0 &&
		text_has(bytes_of(record.data, record.size - 1), (char)options->delimiter.data[0]);
}

/* The limits must be equal, so that a new record does not share the fate of one that has failed before. */
static bool may_join(const struct work_batch *batch, const struct batch_record *record)
{
	return !batch->is_full && record->limit == batch->limit && record->size <= BATCH_BYTES_MAX - batch->size &&
		(!record->has_key || number_table_get(&batch->keys, record->key) == NULL);
}

bool batch_join(struct work_batch *batch, const struct batch_record *record)
{
	if (batch->count > 0 && !may_join(batch, record)) {
		batch->is_full = true;
		return false;
	}
	if (record->has_key)
		number_table_put(&batch->keys, record->key, batch);
	batch->count++;
	batch->limit = record->limit;
	batch->size += record->size;
	batch->is_full = batch->count >= batch->limit || batch->size >= BATCH_BYTES_MAX;
	return true;
}

void batch_fini(struct work_batch *batch)
{
	number_table_fini(&batch->keys);
	*batch = (struct work_batch){.count = 0};
}

msec batch_start_at(const struct work_batch *batch, const struct batch_options *options, msec first_at)
{
	return batch->is_full ? 0 : msec_after(first_at, options->wait);
}

/* A rejection blames the data and not an outage, so the smaller batches need no backoff. */
struct work_failure batch_failure(struct work_failure failure, uint64_t count)
{
	if (failure.is_rejected && count > 1) {
		failure.is_rejected = false;
		failure.delay = 0;
	}
	return failure;
}
