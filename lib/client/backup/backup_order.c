/* backup_order.c - see backup_order.h. */
#include "client/backup/backup_order.h"

#include "core/base/memory.h"

struct ordered_stage {
	size_t source, target;
	bool reads_work_queue;
};

struct sorting {
	const struct queue *stages;
	bool *is_visited;
	size_t *sorted;
	size_t count;
};

static void add_once(struct queue *stages, struct ordered_stage added)
{
	const struct ordered_stage *stage = stages->item;

	for (size_t i = 0; i < stages->count; i++)
		if (stage[i].source == added.source && stage[i].target == added.target)
			return;
	*(struct ordered_stage *)queue_put(stages, sizeof added) = added;
}

void backup_order_add_stage(struct backup_order *order, size_t source, bool is_work_queue, struct bytes target)
{
	for (size_t i = 0; i < order->count; i++)
		if (order->store[i].shape.kind == BACKUP_STREAM && bytes_equal(bytes_of_text(order->store[i].name), target))
			add_once(&order->stages, (struct ordered_stage){source, i, is_work_queue});
}

static struct ordered_stage stage_at(const struct queue *stages, size_t index)
{
	return ((const struct ordered_stage *)stages->item)[index];
}

/* Connects each stream that retains its records to the streams that it feeds through work queues. */
static void bypass_work_queues(struct queue *stages)
{
	for (size_t i = 0; i < stages->count; i++)
		for (size_t j = 0; j < stages->count; j++) {
			struct ordered_stage first = stage_at(stages, i), second = stage_at(stages, j);

			if (!first.reads_work_queue && second.reads_work_queue && second.source == first.target)
				add_once(stages, (struct ordered_stage){.source = first.source, .target = second.target});
		}
}

static void visit(struct sorting *sorting, size_t index)
{
	if (sorting->is_visited[index])
		return;
	sorting->is_visited[index] = true;
	for (size_t i = 0; i < sorting->stages->count; i++) {
		struct ordered_stage stage = stage_at(sorting->stages, i);

		if (index == (stage.reads_work_queue ? stage.target : stage.source))
			visit(sorting, stage.reads_work_queue ? stage.source : stage.target);
	}
	sorting->sorted[sorting->count++] = index;
}

size_t *backup_order_finish(struct backup_order *order)
{
	struct sorting sorting = {.stages = &order->stages,
		.is_visited = memory_new((order->count + 1) * sizeof(bool)),
		.sorted = memory_new((order->count + 1) * sizeof(size_t))};

	bypass_work_queues(&order->stages);
	for (size_t i = 0; i < order->count; i++)
		visit(&sorting, i);
	memory_free(sorting.is_visited);
	queue_fini(&order->stages);
	return sorting.sorted;
}
