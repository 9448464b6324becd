/* failure_texts.c - see failure_texts.h. */
#include "streams/ledger/failure_texts.h"

#include <string.h>

#include "core/base/check.h"
#include "core/wire/limits.h"
#include "core/work/retry_policy.h"
#include "streams/records/record_id.h"

#define HEAD_SIZE 10
#define DETAIL_SIZE 10 /* without the host */
#define HAS_DETAIL 0x8000u

struct item {
	uint64_t offset;
	struct failure_cause cause;
	struct bytes encoded;
};

/* Returns its size; 0: it is malformed. */
static size_t read_detail(struct bytes in, struct failure_cause *out)
{
	if (in.size < DETAIL_SIZE)
		return 0;
	uint64_t time = bytes_get_be64(in.data + 1);
	size_t host_size = in.data[DETAIL_SIZE - 1];

	if (in.data[0] > 1 || time == 0 || time > INT64_MAX || host_size > ENTRY_HOST_MAX || host_size > in.size - DETAIL_SIZE)
		return 0;
	out->is_retried = in.data[0];
	out->time = (msec)time;
	out->host = bytes_of(in.data + DETAIL_SIZE, host_size);
	return DETAIL_SIZE + host_size;
}

/* Returns false at the end, or at a malformed item. */
static bool next_item(struct bytes *rest, struct item *out)
{
	if (rest->size < HEAD_SIZE)
		return false;
	struct failure_cause cause = {0};
	size_t size = bytes_get_be16(rest->data + 8) % HAS_DETAIL, at = HEAD_SIZE;
	bool has_detail = bytes_get_be16(rest->data + 8) >= HAS_DETAIL;

	if (has_detail)
		at += read_detail(bytes_of(rest->data + at, rest->size - at), &cause);
	if ((has_detail ? at == HEAD_SIZE : size == 0) || size > WORK_ERROR_MAX || size > rest->size - at)
		return false;
	cause.text = bytes_of(rest->data + at, size);
	*out = (struct item){bytes_get_be64(rest->data), cause, bytes_of(rest->data, at + size)};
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

bool failure_texts_have_times(struct bytes list)
{
	struct item item;

	while (next_item(&list, &item))
		if (item.cause.time != 0)
			return true;
	return false;
}

struct failure_cause failure_texts_get(struct bytes list, uint64_t offset)
{
	struct item item;

	return find(list, offset, &item) ? item.cause : (struct failure_cause){0};
}

static void remove_item(struct buffer *list, const struct item *item)
{
	size_t at = (size_t)(item->encoded.data - list->data);

	list->size -= item->encoded.size;
	memmove(list->data + at, list->data + at + item->encoded.size, list->size - at);
}

/* A wave of retries must not displace the causes that an operator needs. */
static bool make_room(struct buffer *list, bool is_retried)
{
	struct bytes counted = buffer_bytes(list), rest = counted, oldest = counted;
	struct item item;

	if (skip_items(&counted) < FAILURE_TEXTS_MAX)
		return true;
	while (next_item(&rest, &item)) {
		if (item.cause.is_retried) {
			remove_item(list, &item);
			return true;
		}
	}
	if (!is_retried && next_item(&oldest, &item))
		remove_item(list, &item);
	return !is_retried;
}

void failure_texts_set(struct buffer *list, uint64_t offset, struct failure_cause cause)
{
	struct item item;

	ASSERT(cause.time >= 0 && cause.host.size <= ENTRY_HOST_MAX && (cause.time > 0 || !cause.is_retried));
	if (find(buffer_bytes(list), offset, &item))
		remove_item(list, &item);
	struct bytes text = work_error_cut(cause.text);

	if ((text.size == 0 && cause.time == 0) || !make_room(list, cause.is_retried))
		return;
	uint8_t *head = buffer_extend(list, HEAD_SIZE);

	bytes_put_be64(head, offset);
	bytes_put_be16(head + 8, (uint16_t)(text.size + (cause.time > 0 ? HAS_DETAIL : 0)));
	if (cause.time > 0) {
		uint8_t *detail = buffer_extend(list, DETAIL_SIZE);

		detail[0] = cause.is_retried;
		bytes_put_be64(detail + 1, (uint64_t)cause.time);
		detail[DETAIL_SIZE - 1] = (uint8_t)cause.host.size;
		buffer_append(list, cause.host);
	}
	buffer_append(list, text);
}

void failure_texts_select(struct bytes list, failure_test *is_current, const void *self, struct buffer *out)
{
	struct item item;

	while (next_item(&list, &item))
		if (is_current(self, item.offset, item.cause.is_retried))
			buffer_append(out, item.encoded);
}

void failure_texts_prune(struct buffer *list, struct bytes mask, failure_test *is_current, const void *self)
{
	struct bytes rest = buffer_bytes(list);
	struct item item;

	list->size = 0;
	for (size_t n = 0; next_item(&rest, &item); n++) {
		if (record_mask_has(mask, n) || !is_current(self, item.offset, item.cause.is_retried))
			continue;
		if (list->data + list->size != item.encoded.data)
			memmove(list->data + list->size, item.encoded.data, item.encoded.size);
		list->size += item.encoded.size;
	}
}

static bool skip_prefix(struct bytes *list, struct bytes prefix)
{
	if (prefix.size > list->size || !bytes_equal(prefix, bytes_of(list->data, prefix.size)))
		return false;
	if (prefix.size > 0)
		*list = bytes_of(list->data + prefix.size, list->size - prefix.size);
	return true;
}

struct bytes failure_texts_compare(struct bytes earlier, struct bytes later, struct buffer *mask)
{
	struct item item;

	if (skip_prefix(&later, earlier))
		return later;
	for (size_t n = 0; next_item(&earlier, &item); n++)
		if (!skip_prefix(&later, item.encoded))
			record_mask_set(mask, n);
	return later;
}

bool failure_texts_next_offset(struct bytes *rest, uint64_t *out)
{
	struct item item;

	if (!next_item(rest, &item))
		return false;
	*out = item.offset;
	return true;
}
