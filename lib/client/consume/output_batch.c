/* output_batch.c - see output_batch.h. */
#include "client/consume/output_batch.h"

#include "core/base/memory.h"
#include "streams/records/picking.h"
#include "streams/records/records.h"

struct boundaries output_batch_locate(const struct output_batch *batch, uint64_t bytes)
{
	struct boundary before = {.position = batch->position};
	struct bytes rest = batch->records, record;

	for (uint64_t index = 0; before.bytes < bytes && records_next(&rest, &record); index++) {
		struct boundary after;

		while (index / 8 < batch->picked.size && !picking_bit(batch->picked, index))
			index++;
		after = (struct boundary){before.bytes + batch->framed_size(&batch->format, record, batch->first + index),
			batch->position + index + 1, before.records + 1};
		if (after.bytes > bytes)
			return (struct boundaries){before, after};
		before = after;
	}
	return (struct boundaries){before, before};
}

void output_batch_free(struct output_batch *batch)
{
	if (batch == NULL)
		return;
	blob_drop(batch->message);
	memory_free(batch->format.metadata);
	memory_free(batch);
}
