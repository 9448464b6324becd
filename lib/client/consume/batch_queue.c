/* batch_queue.c - see batch_queue.h. */
#include "client/consume/batch_queue.h"

void batch_queue_fini(struct batch_queue *queue)
{
	struct batched record;

	while (queue_take(&queue->records, &record, sizeof record))
		blob_drop(record.framed);
	batch_fini(&queue->next);
	queue_fini(&queue->records);
}

size_t batch_queue_count(const struct batch_queue *queue)
{
	return queue->records.count - queue->records.first;
}

static void fill(struct batch_queue *queue)
{
	const struct batched *oldest = queue_first(&queue->records, sizeof *oldest);

	while (queue->next.count < batch_queue_count(queue) && batch_join(&queue->next, &oldest[queue->next.count].rule))
		continue;
}

void batch_queue_put(struct batch_queue *queue, const struct batched *record)
{
	*(struct batched *)queue_put(&queue->records, sizeof *record) = *record;
	fill(queue);
}

msec batch_queue_start_at(const struct batch_queue *queue, const struct batch_options *options)
{
	const struct batched *oldest = queue_first(&queue->records, sizeof *oldest);

	return oldest != NULL ? batch_start_at(&queue->next, options, oldest->arrived_at) : MSEC_NEVER;
}

void batch_queue_take(struct batch_queue *queue, struct queue *out)
{
	for (uint64_t n = 0; n < queue->next.count; n++)
		(void)queue_take(&queue->records, queue_put(out, sizeof(struct batched)), sizeof(struct batched));
	batch_fini(&queue->next);
	fill(queue);
}
