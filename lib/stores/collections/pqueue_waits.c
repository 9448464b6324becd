/*
 * pqueue_waits.c - counts the ready jobs by the second of this member's clock in which they became ready. It is not replicated.
 *
 * Second 0 denotes content that was loaded before the state had a time; those jobs wait since `loaded_at`.
 */
#include "stores/collections/pqueue_waits.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/checksum.h"
#include "core/base/minmax.h"
#include "stores/collections/pqueue_internal.h"

#define SECOND_AT_ZERO INT32_MAX /* restored jobs can be older than the clock */
#define SAMPLED_AFTER 1000 /* msec */
#define HASH_SIZE 8
#define SAMPLE_SIZE 16

struct wait_bucket {   /* self->waits is an ascending queue of these, none of them empty */
	uint64_t second, jobs;
};

static int compare_buckets(const void *a, const void *b)
{
	const struct wait_bucket *left = a, *right = b;

	return (left->second > right->second) - (left->second < right->second);
}

static uint32_t second_of(msec time)
{
	return (uint32_t)(msec_max(time + (msec)SECOND_AT_ZERO * 1000, 1000) / 1000);
}

static msec time_of(const struct collection *self, uint64_t second)
{
	return second > 0 ? ((msec)second - SECOND_AT_ZERO) * 1000 : self->loaded_at;
}

static struct wait_bucket *buckets_of(const struct collection *self)
{
	return queue_first(&self->waits, sizeof(struct wait_bucket));
}

static size_t count_buckets(const struct collection *self)
{
	return self->waits.count - self->waits.first;
}

static struct wait_bucket *find_bucket(const struct collection *self, uint64_t second)
{
	const struct wait_bucket wanted = {.second = second};

	return bsearch(&wanted, buckets_of(self), count_buckets(self), sizeof wanted, compare_buckets);
}

uint64_t waits_size(const struct collection *self)
{
	return self->waits.capacity * sizeof(struct wait_bucket);
}

uint32_t waits_add(struct collection *self)
{
	struct wait_bucket fresh = {.second = self->now > 0 ? second_of(self->now + 999) : 0}, *last = NULL;

	if (count_buckets(self) > 0)
		last = buckets_of(self) + count_buckets(self) - 1;
	if (last == NULL || last->second < fresh.second)
		last = memcpy(queue_put(&self->waits, sizeof fresh), &fresh, sizeof fresh);
	last->jobs++;
	return (uint32_t)last->second;
}

/* The shorter side closes the gap, so the oldest and the newest jobs leave in constant time. */
void waits_remove(struct collection *self, uint32_t second)
{
	struct wait_bucket *first = buckets_of(self), *found = find_bucket(self, second), taken;

	ASSERT(found != NULL);
	if (--found->jobs > 0)
		return;
	size_t before = (size_t)(found - first), after = count_buckets(self) - before - 1;

	if (before <= after) {
		memmove(first + 1, first, before * sizeof *first);
		(void)queue_take(&self->waits, &taken, sizeof taken);
	} else {
		memmove(found, found + 1, after * sizeof *found);
		self->waits.count--;
	}
}

msec waits_longest(const struct collection *self)
{
	msec longest = 0;

	for (size_t i = 0; i < 2 && i < count_buckets(self); i++) /* second 0 need not be the earliest */
		longest = msec_max(longest, self->now - time_of(self, buckets_of(self)[i].second));
	return longest;
}

/* ---- restarts ---- */

static uint32_t second_of_job(const struct tree_entry *job)
{
	return bytes_get_be32(tree_entry_value(job).data);
}

void pqueue_waits_sample(const struct state *queue, msec wall_ahead, size_t size_max, struct buffer *out)
{
	const struct collection *self = queue->self;
	uint64_t ready = tree_count(&self->order), count = u64_min(ready, size_max / SAMPLE_SIZE);

	for (uint64_t i = 0; i < count; i++) {
		const struct tree_entry *job = tree_at(&self->order, i * (ready - 1) / u64_max(count - 1, 1));
		struct checksum hash = checksum_of(tree_entry_key(job));
		msec since = time_of(self, second_of_job(job));

		if (self->now - since < SAMPLED_AFTER)
			continue;
		buffer_append(out, bytes_of(hash.byte, HASH_SIZE));
		bytes_put_be64(buffer_extend(out, SAMPLE_SIZE - HASH_SIZE), (uint64_t)(since + wall_ahead + 999) / 1000);
	}
}

static void backdate(struct collection *self, const struct tree_entry *job, msec since)
{
	struct wait_bucket wanted = {.second = second_of(since), .jobs = 1}, *found;
	uint8_t value[4];

	if (since >= time_of(self, second_of_job(job)))
		return;
	found = find_bucket(self, wanted.second);
	if (found)
		found->jobs++;
	else
		*(struct wait_bucket *)queue_put(&self->waits, sizeof wanted) = wanted;
	qsort(buckets_of(self), count_buckets(self), sizeof wanted, compare_buckets);
	waits_remove(self, second_of_job(job));
	bytes_put_be32(value, (uint32_t)wanted.second);
	tree_entry_drop(tree_put(&self->order, tree_entry_key(job), bytes_of(value, sizeof value)));
}

void pqueue_waits_restore(const struct state *queue, msec wall_ahead, struct bytes sample)
{
	struct collection *self = queue->self;

	for (uint64_t rank = 0; sample.size > 0 && rank < tree_count(&self->order); rank++) {
		struct checksum hash = checksum_of(tree_entry_key(tree_at(&self->order, rank)));

		for (size_t at = 0; at + SAMPLE_SIZE <= sample.size; at += SAMPLE_SIZE)
			if (memcmp(hash.byte, sample.data + at, HASH_SIZE) == 0)
				backdate(self, tree_at(&self->order, rank),
					(msec)u64_min(bytes_get_be64(sample.data + at + HASH_SIZE), UINT32_MAX) * 1000 -
						wall_ahead);
	}
}
