/* backup_order.c - see backup_order.h. */
#include "client/backup/backup_order.h"

#include "core/base/memory.h"

struct precedence {
	size_t earlier, later;
};

struct sorting {
	const struct queue *rules;
	bool *is_visited;
	size_t *sorted;
	size_t count;
};

void backup_order_add_stage(struct backup_order *order, size_t source, bool is_work_queue, struct bytes target)
{
	for (size_t i = 0; i < order->count; i++)
		if (order->store[i].shape.kind == BACKUP_STREAM && bytes_equal(bytes_of_text(order->store[i].name), target))
			*(struct precedence *)queue_put(&order->rules, sizeof(struct precedence)) = is_work_queue
				? (struct precedence){source, i}
				: (struct precedence){i, source};
}

static void visit(struct sorting *sorting, size_t index)
{
	const struct precedence *rule = sorting->rules->item;

	if (sorting->is_visited[index])
		return;
	sorting->is_visited[index] = true;
	for (size_t i = 0; i < sorting->rules->count; i++)
		if (rule[i].later == index)
			visit(sorting, rule[i].earlier);
	sorting->sorted[sorting->count++] = index;
}

size_t *backup_order_finish(struct backup_order *order)
{
	struct sorting sorting = {.rules = &order->rules,
		.is_visited = memory_new((order->count + 1) * sizeof(bool)),
		.sorted = memory_new((order->count + 1) * sizeof(size_t))};

	for (size_t i = 0; i < order->count; i++)
		visit(&sorting, i);
	memory_free(sorting.is_visited);
	queue_fini(&order->rules);
	return sorting.sorted;
}
