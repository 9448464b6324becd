/*
 * pqueue_waits.c - counts the ready jobs by the second of this member's clock in which they became ready. It is not replicated.
 *
 * Second 0 denotes content that was loaded before the state had a time; those jobs wait since `loaded_at`.
 */
#include <stdlib.h>
#include <string.h>

#include "stores/collections/pqueue_internal.h"

struct wait_bucket {   /* self->waits is an ascending array of these, none of them empty */
	uint64_t second, jobs;
};

static int compare_buckets(const void *a, const void *b)
{
	const struct wait_bucket *left = a, *right = b;

	return (left->second > right->second) - (left->second < right->second);
}

uint32_t waits_add(struct collection *self)
{
	struct wait_bucket fresh = {.second = (uint32_t)((self->now + 999) / 1000)}, *last = NULL;

	if (self->waits.size > 0)
		last = (void *)(self->waits.data + self->waits.size - sizeof fresh);
	if (last == NULL || last->second < fresh.second)
		last = memcpy(buffer_extend(&self->waits, sizeof fresh), &fresh, sizeof fresh);
	last->jobs++;
	return (uint32_t)last->second;
}

void waits_remove(struct collection *self, uint32_t second)
{
	struct buffer *all = &self->waits;
	struct wait_bucket wanted = {.second = second};
	struct wait_bucket *found = bsearch(&wanted, all->data, all->size / sizeof wanted, sizeof wanted, compare_buckets);

	ASSERT(found != NULL);
	if (--found->jobs > 0)
		return;
	all->size -= sizeof wanted;
	memmove(found, found + 1, all->size - (size_t)((uint8_t *)found - all->data));
}

msec waits_longest(const struct collection *self)
{
	const struct wait_bucket *first = (const void *)self->waits.data;

	if (self->waits.size == 0)
		return 0;
	return msec_max(0, self->now - (first->second > 0 ? (msec)first->second * 1000 : self->loaded_at));
}
