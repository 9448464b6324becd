/*
 * job_pool_exchange.c - the request that acknowledges the finished jobs of a pool and claims their successors.
 *
 * The leases and the claims in the request and in its result are in the order of their slots.
 */
#include "stores/jobs/job_pool_internal.h"

#include "core/base/minmax.h"
#include "stores/collections/pqueue_control.h"

#define KEY_MAX 200 /* bytes; BATCH_HELD_MAX leases with such keys fit a command. Other jobs are acknowledged alone */

/* The queue applies its rules for a failing worker only to single claims. */
bool job_pool_exchanges(const struct job_pool *pool)
{
	return pool->options.exchanges && pool->is_governed && !breaker_is_open(&pool->breaker);
}

bool job_pool_joins_exchange(const struct job_pool *pool, const struct job_slot *slot)
{
	return slot->state == JOB_ACKNOWLEDGING && slot->ticket == 0 && slot->part[PART_KEY].size <= KEY_MAX &&
		slot->result.size == 0 && job_pool_exchanges(pool);
}

size_t job_pool_room(const struct job_pool *pool)
{
	size_t unused = 0, finished = 0;

	for (const struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++) {
		unused += slot->state == JOB_FREE;
		finished += job_pool_joins_exchange(pool, slot);
	}
	return u64_min(unused, u64_less(unused + finished, pool->options.spare));
}

void job_pool_put_exchange(struct job_pool *pool, msec now, struct job_slot *first, struct buffer *out)
{
	uint64_t most = first != NULL ? u64_min(job_pool_room(pool), job_pool_claims_left(pool)) : 0, count = 0;
	struct lease_take take = pool->options.take;
	struct buffer leases = {0};

	for (struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++) {
		if (job_pool_joins_exchange(pool, slot)) {
			pqueue_lease_put(&leases, buffer_bytes(&slot->part[PART_KEY]), &slot->holder);
			slot->form = JOB_SENT_IN_EXCHANGE;
		} else if (slot->state == JOB_FREE && count < most && slot >= first) {
			const struct lease_take own = job_pool_begin_claim(pool, now, slot);

			take = count++ == 0 ? own : take;
			slot->form = JOB_SENT_IN_EXCHANGE;
		}
	}
	pqueue_exchange(out, buffer_bytes(&leases), &take, count);
	buffer_fini(&leases);
}

static size_t count_with_ticket(const struct job_pool *pool, uint64_t ticket, enum job_state state)
{
	size_t count = 0;

	for (const struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++)
		count += slot->ticket == ticket && slot->state == state;
	return count;
}

/* Returns the number of jobs. */
static size_t hand_out(struct job_pool *pool, msec now, uint64_t ticket, struct bytes claims)
{
	size_t count = 0;

	for (struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++) {
		struct result job;

		if (slot->ticket != ticket || slot->state != JOB_CLAIMING)
			continue;
		if (pqueue_exchanged_next(&claims, &slot->version, &job)) {
			job_pool_on_result(pool, now, slot, &job);
			count++;
		} else {
			job_slot_enter(slot, JOB_FREE);
		}
	}
	return count;
}

/* After a failover, the acknowledgements have left the exchange, and are repeated. */
bool job_pool_on_exchange(struct job_pool *pool, msec now, uint64_t ticket, const struct result *result)
{
	bool has_claims = count_with_ticket(pool, ticket, JOB_CLAIMING) > 0, is_paused = result->outcome == OUTCOME_NOTHING;
	const struct ready_jobs before = pool->ready;
	const uint8_t *outcome = result->value[0].data;

	if (result->values != 2 || result->value[0].size < count_with_ticket(pool, ticket, JOB_ACKNOWLEDGING))
		return false;
	for (struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++)
		if (slot->ticket == ticket && slot->state == JOB_ACKNOWLEDGING)
			job_pool_on_result(pool, now, slot, &(struct result){.outcome = (enum outcome)(*outcome++)});
	if (!has_claims)
		return true;
	size_t jobs = hand_out(pool, now, ticket, result->value[1]);
	bool has_more = result->count > 0 && !is_paused;

	pool->window = has_more && pool->window > 0;
	if (has_more) {
		ready_jobs_assume(&pool->ready);
	} else if (jobs > 0) {
		pool->ready = (struct ready_jobs){.has_changed = before.has_changed, .most = before.most};
		pool->was_empty = true;
	} else {
		job_pool_on_empty(pool, now, result->count);
	}
	return true;
}
