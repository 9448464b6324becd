/* failure_texts.c - see failure_texts.h. */
#include "streams/ledger/failure_texts.h"

#include <string.h>

#include "core/work/retry_policy.h"

#define HEAD_SIZE 10

struct item {
	uint64_t offset;
	struct bytes text, encoded;
};

/* Returns false at the end, or at a malformed item. */
static bool next_item(struct bytes *rest, struct item *out)
{
	size_t size = rest->size >= HEAD_SIZE ? bytes_get_be16(rest->data + 8) : 0;

	if (size == 0 || size > WORK_ERROR_MAX || size > rest->size - HEAD_SIZE)
		return false;
	*out = (struct item){bytes_get_be64(rest->data), bytes_of(rest->data + HEAD_SIZE, size),
		bytes_of(rest->data, HEAD_SIZE + size)};
	*rest = bytes_of(rest->data + out->encoded.size, rest->size - out->encoded.size);
	return true;
}

static size_t skip_items(struct bytes *rest)
{
	struct item item;
	size_t count = 0;

	while (next_item(rest, &item))
		count++;
	return count;
}

bool failure_texts_are_valid(struct bytes list)
{
	return skip_items(&list) <= FAILURE_TEXTS_MAX && list.size == 0;
}

static bool find(struct bytes list, uint64_t offset, struct item *out)
{
	while (next_item(&list, out))
		if (out->offset == offset)
			return true;
	return false;
}

struct bytes failure_texts_get(struct bytes list, uint64_t offset)
{
	struct item item;

	return find(list, offset, &item) ? item.text : bytes_of(NULL, 0);
}

static void remove_item(struct buffer *list, const struct item *item)
{
	size_t at = (size_t)(item->encoded.data - list->data);

	list->size -= item->encoded.size;
	memmove(list->data + at, list->data + at + item->encoded.size, list->size - at);
}

void failure_texts_set(struct buffer *list, uint64_t offset, struct bytes text)
{
	struct item item;

	if (find(buffer_bytes(list), offset, &item))
		remove_item(list, &item);
	if (text.size == 0)
		return;
	struct bytes counted = buffer_bytes(list), oldest = counted;

	if (skip_items(&counted) == FAILURE_TEXTS_MAX && next_item(&oldest, &item))
		remove_item(list, &item);
	text = work_error_cut(text);
	uint8_t *head = buffer_extend(list, HEAD_SIZE);

	bytes_put_be64(head, offset);
	bytes_put_be16(head + 8, (uint16_t)text.size);
	buffer_append(list, text);
}

void failure_texts_select(struct bytes list, failure_test *is_failed, const void *self, struct buffer *out)
{
	struct item item;

	while (next_item(&list, &item))
		if (is_failed(self, item.offset))
			buffer_append(out, item.encoded);
}
