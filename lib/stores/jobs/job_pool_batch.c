/*
 * job_pool_batch.c - forms batches from the waiting jobs, in the order of their claims; see work/batch_rule.h.
 */
#include <stdlib.h>

#include "core/base/memory.h"
#include "stores/jobs/job_pool_internal.h"

/* Among many jobs, some renewal is always in flight. So a batch may start while one is this many msec overdue. */
#define RENEWAL_SLACK 1000

uint64_t job_pool_batch_limit(const struct job_pool *pool, const struct job_slot *slot)
{
	const struct batch_options *options = &pool->options.batch;
	struct buffer text = {0};

	if (options->size <= 1 || slot->is_suspect)
		return 1;
	type_print(pool->options.shape.type[PART_VALUE], buffer_bytes(&slot->part[PART_VALUE]), &text);
	bool would_split = batch_would_split(options, buffer_bytes(&text));

	buffer_fini(&text);
	return would_split ? 1 : batch_limit(options->size, slot->attempt - 1, slot->attempts_max);
}

static size_t count_commands(const struct job_pool *pool)
{
	size_t count = 0;

	for (const struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++)
		count += slot->state >= JOB_RUNNING && slot->state <= JOB_SWEEPING && !slot->is_follower;
	return count;
}

/* A suspect is last, because it runs only when the pool has no other job. */
static int compare_claims(const void *a, const void *b)
{
	const struct job_slot *one = *(const struct job_slot *const *)a, *other = *(const struct job_slot *const *)b;

	if (one->is_suspect != other->is_suspect)
		return one->is_suspect ? 1 : -1;
	return (one->claim > other->claim) - (one->claim < other->claim);
}

static size_t list_waiting(const struct job_pool *pool, struct job_slot **out)
{
	size_t count = 0;

	for (struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++)
		if (slot->state == JOB_WAITING && !slot->timing.is_lost)
			out[count++] = slot;
	qsort((void *)out, count, sizeof(struct job_slot *), compare_claims);
	return count;
}

/* Returns how many of the waiting jobs start now, as one batch. */
static size_t form(struct job_pool *pool, msec now, struct job_slot *const *waiting, size_t count)
{
	struct work_batch batch = {0};
	bool may_run = true;

	for (size_t i = 0; i < count; i++) {
		struct batch_record record = {.limit = waiting[i]->batch_limit, .size = waiting[i]->part[PART_VALUE].size};

		if (!batch_join(&batch, &record))
			break;
	}
	msec start_at = batch_start_at(&batch, &pool->options.batch, waiting[0]->claimed_at);
	bool may_grow = !batch.is_full && !breaker_is_open(&pool->breaker) && job_pool_claims_left(pool) > 0;

	count = batch.count;
	batch_fini(&batch);
	if (may_grow && now < start_at) {
		pool->batch_at = start_at;
		pool->has_waited = true;
	}
	if (may_grow && (now < start_at || pool->window > 0)) /* the queue may have more */
		return 0;
	for (size_t i = 0; i < count && may_run; i++)
		may_run = job_pool_may_run(pool, now, waiting[i], RENEWAL_SLACK);
	if (may_run && pool->has_waited && waiting[0]->backoff > 0) { /* a queue with the commands of 0.7 has no pause */
		pool->check_at = pool->check_at != MSEC_NEVER ? pool->check_at : now;
		return 0;
	}
	return may_run ? count : 0;
}

static struct job_slot *start_batch(struct job_pool *pool, msec now)
{
	struct job_slot **waiting = memory_new(pool->options.slots * sizeof(struct job_slot *));
	size_t count = list_waiting(pool, waiting);

	count = count > 0 ? form(pool, now, waiting, count) : 0;
	for (size_t i = 0; i < count; i++) {
		job_pool_run(pool, now, waiting[i]);
		pool->check_at = MSEC_NEVER;
		waiting[i]->is_follower = i > 0;
		waiting[i]->next = i + 1 < count ? waiting[i + 1] : NULL;
	}
	struct job_slot *first = count > 0 ? waiting[0] : NULL;

	memory_free((void *)waiting);
	return first;
}

static struct job_slot *earliest_waiting(const struct job_pool *pool, uint64_t after_claim)
{
	struct job_slot *found = NULL;

	for (struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++)
		if (slot->state == JOB_WAITING && slot->claim > after_claim && (found == NULL || slot->claim < found->claim))
			found = slot;
	return found;
}

/* Jobs start in the order of their claims, so none overtakes a job that only awaits a renewal. */
static struct job_slot *start_single(struct job_pool *pool, msec now)
{
	for (struct job_slot *slot = earliest_waiting(pool, 0); slot != NULL; slot = earliest_waiting(pool, slot->claim)) {
		if (job_pool_start(pool, now, slot))
			return slot;
		if (!slot->timing.is_lost && !lease_client_may_begin(&slot->timing, now))
			break;
	}
	return NULL;
}

struct job_slot *job_pool_start_next(struct job_pool *pool, msec now)
{
	uint64_t size = pool->options.batch.size;

	pool->batch_at = MSEC_NEVER;
	if (size == 0)
		return start_single(pool, now);
	bool has_runner = count_commands(pool) < pool->options.slots / size;
	struct job_slot *first = has_runner ? start_batch(pool, now) : NULL;
	bool waits = job_pool_count(pool, JOB_WAITING, JOB_WAITING) > 0;

	pool->has_waited |= waits && !has_runner;
	pool->poll_at = waits && pool->is_governed ? msec_min(pool->poll_at, now + JOB_PAUSE_POLL) : MSEC_NEVER;
	return first;
}

size_t job_batch_count(const struct job_slot *first)
{
	size_t count = 0;

	for (; first != NULL; first = first->next)
		count++;
	return count;
}

bool job_batch_is_sweeping(const struct job_slot *first, bool *is_done)
{
	*is_done = true;
	for (const struct job_slot *slot = first; slot != NULL; slot = slot->next) {
		if (slot->state != JOB_SWEEPING || first->is_follower)
			return false;
		*is_done &= slot->verdict == JOB_DONE;
	}
	return true;
}
