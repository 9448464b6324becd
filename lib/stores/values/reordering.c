/*
 * reordering.c - see reordering.h.
 */
#include "stores/values/reordering.h"

#include <string.h>

#include "core/base/memory.h"

struct reordered_list {
	struct reordering_range range;
	size_t first_item, items;
};

/* The text before the reordering, from the offset `base` on. */
struct original {
	const uint8_t *data;
	size_t base;
};

void reordering_fini(struct reordering *reordering)
{
	memory_free(reordering->list);
	memory_free(reordering->item);
	*reordering = (struct reordering){0};
}

struct reordering_mark reordering_mark(const struct reordering *reordering, const struct buffer *text)
{
	return (struct reordering_mark){.offset = text->size, .lists = reordering->lists};
}

void reordering_add_list(struct reordering *reordering, const struct reordering_range *range)
{
	reordering->list = memory_grow(reordering->list, &reordering->lists_room, reordering->lists + 1,
		sizeof *reordering->list);
	reordering->list[reordering->lists++] = (struct reordered_list){.range = *range, .first_item = reordering->items};
}

void reordering_add_item(struct reordering *reordering, const struct reordering_range *item)
{
	reordering->item = memory_grow(reordering->item, &reordering->items_room, reordering->items + 1,
		sizeof *reordering->item);
	reordering->item[reordering->items++] = *item;
	reordering->list[reordering->lists - 1].items++;
}

/* Works backwards, because the last list noted in a range is an outermost one. Recurses as deep as the lists are nested. */
static void write_range(const struct reordering *reordering, const struct original *original, struct reordering_range range,
	uint8_t *out)
{
	const uint8_t *in = original->data + (range.start.offset - original->base);

	while (range.end.lists > range.start.lists) {
		const struct reordered_list *list = &reordering->list[range.end.lists - 1];
		size_t at = list->range.start.offset - range.start.offset;

		for (size_t i = 0; i < list->items; i++) {
			const struct reordering_range *item = &reordering->item[list->first_item + i];

			if (i > 0)
				out[at++] = ',';
			write_range(reordering, original, *item, out + at);
			at += item->end.offset - item->start.offset;
		}
		memcpy(out + at, in + at, range.end.offset - list->range.end.offset);
		range.end = list->range.start;
	}
	memcpy(out, in, range.end.offset - range.start.offset);
}

void reordering_apply(struct reordering *reordering, struct reordering_mark start, struct buffer *text)
{
	struct buffer copy = {0};

	if (reordering->lists == start.lists)
		return;
	buffer_append(&copy, bytes_of(text->data + start.offset, text->size - start.offset));
	write_range(reordering, &(struct original){.data = copy.data, .base = start.offset},
		(struct reordering_range){start, reordering_mark(reordering, text)}, text->data + start.offset);
	buffer_fini(&copy);
	reordering->items = reordering->list[start.lists].first_item;
	reordering->lists = start.lists;
}
