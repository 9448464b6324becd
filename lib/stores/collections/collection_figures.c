/*
 * collection_figures.c - counts the content of a collection for reports.
 */
#include "stores/collections/pqueue_internal.h"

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
	out->jobs_running = control_count(collection, PQUEUE_RUNNING_JOBS);
	out->jobs_failed = control_count(collection, PQUEUE_FAILED_JOBS);
	out->jobs_delayed = control_count(collection, PQUEUE_DELAYED_JOBS);
	out->jobs_retrying = collection->held.retrying + collection->held.of_tag[LEASE_BACKOFF];
	out->schedules_failed = collection->plans.failures;
}
