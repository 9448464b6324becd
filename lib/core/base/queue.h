/*
 * queue.h - a growable FIFO queue, used for facts, effects and outcomes.
 *
 *      item   [ taken | taken | waiting | waiting | free | free ]
 *                               ^ first             ^ count         ^ capacity
 *
 * An empty queue restarts at index 0, so an owner that drains it after every call soon stops allocating. Otherwise taken slots
 * accumulate at the front. When they make up at least half of a full array, the waiting items are moved to the front, which
 * costs amortised constant time.
 */
#ifndef BASE_QUEUE_H
#define BASE_QUEUE_H

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"

#define QUEUE_KEPT_MAX (4u << 20) /* bytes */

/* Zero-initialised is empty and valid. All items have the same size, which is passed to every call. */
struct queue {
	void *item;      /* item[first .. count) are waiting */
	size_t first;
	size_t count;
	size_t capacity;
};

static inline bool queue_is_empty(const struct queue *queue)
{
	return queue->first == queue->count;
}

/* Appends a slot for the caller to fill in. The pointer is valid until the next call. */
static inline void *queue_put(struct queue *queue, size_t size)
{
	ASSERT(queue->first <= queue->count && queue->count <= queue->capacity);
	if (queue->count == queue->capacity && queue->first > 0 && queue->first >= queue->capacity / 2) {
		queue->count -= queue->first;
		memmove(queue->item, (char *)queue->item + queue->first * size, queue->count * size);
		queue->first = 0;
	}
	if (queue->count == queue->capacity)
		queue->item = memory_grow(queue->item, &queue->capacity, queue->count + 1, size);
	return (char *)queue->item + queue->count++ * size;
}

/* Returns the oldest item without removing it, or NULL if the queue is empty. */
static inline void *queue_first(const struct queue *queue, size_t size)
{
	return queue_is_empty(queue) ? NULL : (char *)queue->item + queue->first * size;
}

/* Moves the oldest item to *out. Returns false if the queue is empty. */
static inline bool queue_take(struct queue *queue, void *out, size_t size)
{
	if (queue_is_empty(queue))
		return false;
	memcpy(out, (char *)queue->item + queue->first++ * size, size);
	if (queue_is_empty(queue))
		queue->first = queue->count = 0;
	return true;
}

static inline void queue_fini(struct queue *queue)
{
	memory_free(queue->item);
	*queue = (struct queue){0};
}

/* Frees the array of an empty queue if a burst has grown it beyond QUEUE_KEPT_MAX. */
static inline void queue_trim(struct queue *queue, size_t size)
{
	if (queue_is_empty(queue) && queue->capacity * size > QUEUE_KEPT_MAX)
		queue_fini(queue);
}

#endif
