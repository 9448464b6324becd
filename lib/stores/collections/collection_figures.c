/*
 * collection_figures.c - counts the content of a collection for reports. The cost is linear in the number of leases of a queue.
 */
#include "stores/collections/pqueue_internal.h"

#include "core/base/minmax.h"
#include "stores/collections/lease.h"

void collection_figures(const void *self, struct state_figures *out)
{
	const struct collection *collection = self;

	out->entries = tree_count(&collection->tree);
	if (collection->shape.kind != COLLECTION_PQUEUE)
		return;
	out->jobs_ready = tree_count(&collection->order);
	out->jobs_age = (uint64_t)waits_longest(collection);
	out->jobs_lost = collection->evictions;
	out->jobs_finished = collection->mode != QUEUE_UNGOVERNED ? collection->finished : STATE_FIGURE_NONE;
	out->is_on_hold = collection->mode == QUEUE_ON_HOLD;
	out->jobs_running = out->jobs_failed = out->jobs_retrying = 0;
	for (uint64_t at = 0; at < tree_count(&collection->holds); at++) {
		struct bytes key = tree_entry_key(tree_at(&collection->holds, at));
		struct lease lease;

		if (tree_get(&collection->tree, key) == NULL || !hold_find(collection, key, &lease))
			continue;
		out->jobs_running += lease.state == LEASE_ACTIVE;
		out->jobs_failed += lease.state == LEASE_FAILED;
		out->jobs_retrying += pqueue_awaits_retry(collection, key);
	}
	out->jobs_delayed = u64_less(out->entries, out->jobs_ready + out->jobs_running + out->jobs_failed);
}
