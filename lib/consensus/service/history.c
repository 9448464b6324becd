/*
 * history.c - see history.h. The ring doubles until it holds HISTORY_EVENTS_MAX; its capacity is a power of two.
 */
#include "consensus/service/history.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/search.h"

#define CAPACITY_FIRST 64
#define SHORT_MAX (16u << 10) /* bytes of an event that is copied into a chunk */
#define CHUNK_MAX (128u << 10) /* bytes */

static struct history_event *slot(const struct history *history, uint64_t number)
{
	return &history->event[number & (history->capacity - 1)];
}

size_t history_event_size(const struct history_event *event)
{
	return HISTORY_EVENT_COST + event->bytes.size;
}

static void drop_first(struct history *history)
{
	struct history_event *event = slot(history, history->first++);

	history->bytes -= history_event_size(event);
	/* Other events of this position may still be here, but a reader could not know whether it has seen all of them. */
	if (event->position > history->floor)
		history->floor = event->position;
	blob_drop(event->owner);
}

static void grow(struct history *history)
{
	struct history old = *history;

	history->capacity = old.capacity ? 2 * old.capacity : CAPACITY_FIRST;
	history->event = memory_new(history->capacity * sizeof *history->event);
	for (uint64_t n = old.first; n < old.next; n++)
		*slot(history, n) = *slot(&old, n);
	memory_free(old.event);
}

/*
 * Events outlive the entries that were allocated beside them. With one allocation each, they would split the heap of a cleared
 * store into tens of thousands of free areas, which malloc sorts and releases in long pauses.
 */
static void move_to_chunk(struct history *history, struct history_event *event)
{
	struct blob *chunk = history->chunk;

	if (!chunk || chunk->capacity - chunk->end < event->bytes.size) {
		blob_drop(chunk);
		chunk = history->chunk = blob_new(0, u64_min(history->bytes / 4 + event->bytes.size, CHUNK_MAX));
	}
	event->bytes.data = memcpy(chunk->data + chunk->end, event->bytes.data, event->bytes.size);
	event->owner = chunk;
	chunk->end += event->bytes.size;
}

void history_fini(struct history *history)
{
	history_clear(history, 0);
	blob_drop(history->chunk);
	memory_free(history->event);
	*history = (struct history){0};
}

void history_add(struct history *history, const struct history_event *event)
{
	size_t limit = HISTORY_BYTES_MAX - history->withheld;

	while (history->first < history->next && (history->next - history->first >= HISTORY_EVENTS_MAX ||
							 history->bytes + history_event_size(event) > limit))
		drop_first(history);
	if (history->next - history->first == history->capacity)
		grow(history);
	ASSERT(event->position >= history->floor);
	struct history_event *stored = slot(history, history->next++);

	*stored = *event;
	if (event->bytes.size > 0 && event->bytes.size <= SHORT_MAX)
		move_to_chunk(history, stored);
	if (stored->owner)
		(void)blob_keep(stored->owner);
	history->bytes += history_event_size(event);
}

bool history_set_limit(struct history *history, uint64_t limit)
{
	uint64_t first = history->first;

	history->withheld = HISTORY_BYTES_MAX - u64_min(limit, HISTORY_BYTES_MAX);
	while (history->next - history->first > 1 && history->bytes > limit) /* follows may not have the last event yet */
		drop_first(history);
	return history->first > first;
}

void history_shrink(struct history *history, uint64_t size)
{
	uint64_t first = history->first;

	while (history->bytes > size)
		drop_first(history);
	if (history->first == first && history->capacity <= u64_max(4 * (history->next - first), CAPACITY_FIRST))
		return;
	struct history old = *history;

	*history = (struct history){.first = old.first, .next = old.first, .floor = old.floor};
	for (uint64_t n = old.first; n < old.next; n++)
		history_add(history, slot(&old, n));
	history->withheld = old.withheld;
	history_fini(&old);
}

void history_clear(struct history *history, uint64_t floor)
{
	while (history->first < history->next)
		drop_first(history);
	history->floor = floor;
}

const struct history_event *history_at(const struct history *history, uint64_t number)
{
	ASSERT(number >= history->first && number < history->next);
	return slot(history, number);
}

uint64_t history_find(const struct history *history, uint64_t position)
{
	uint64_t low = history->first, high = history->next;

	SEARCH_FIRST(low, high, middle, slot(history, middle)->position < position);
	return low;
}
