/*
 * send_queue.c - keeps items in blocks of 64, so that their prefixes never move.
 *
 * Each item costs both sides a STREAM frame, which is far more than copying a small message. So small messages that wait
 * together are packed into one item, with their prefixes. One that comes alone, or is large, is not copied.
 */
#include "io/quic/send_queue.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/frame.h"

#include <string.h>

#define BLOCK_ITEMS 64
#define SMALL_MAX 512    /* bytes of a message that is packed */
#define PACK_MAX 16384   /* bytes of a pack: it is released only as a whole, and counted in 16 bits */

struct send_item {
	uint8_t prefix[FRAME_PREFIX_SIZE];
	uint16_t prefix_size;
	uint16_t packed;         /* a pack, which is ours alone: the bytes of its messages, without prefixes */
	struct blob *message;
};

struct send_block {
	struct send_block *next;
	struct send_item item[BLOCK_ITEMS];
};

static struct send_item *item_of(struct send_block *block, uint64_t number)
{
	return &block->item[number % BLOCK_ITEMS];
}

static size_t item_size(const struct send_item *item)
{
	return item->prefix_size + blob_size(item->message);
}

static void push(struct send_queue *queue, struct blob *message, uint16_t prefix_size)
{
	ASSERT(blob_size(message) > 0 && blob_size(message) <= UINT32_MAX);
	if (!queue->last || (queue->end % BLOCK_ITEMS == 0 && queue->end != queue->acked)) {
		struct send_block *block = memory_new(sizeof *block);
		if (queue->last)
			queue->last->next = block;
		else
			queue->first = block;
		queue->last = block;
	}
	if (queue->next == queue->end)
		queue->cursor = queue->last;
	struct send_item *item = item_of(queue->last, queue->end++);
	bytes_put_be32(item->prefix, (uint32_t)blob_size(message));
	item->prefix_size = prefix_size;
	item->packed = 0;
	item->message = message;
	queue->waiting += item_size(item);
}

/* Returns the last item if the message may join it, or NULL. An item that ngtcp2 has seen a part of must stay as it is. */
static struct send_item *companion_of(const struct send_queue *queue, const struct blob *message)
{
	if (blob_size(message) > SMALL_MAX || queue->next == queue->end)
		return NULL;
	struct send_item *last = item_of(queue->last, queue->end - 1);
	if (queue->waiting < item_size(last) || item_size(last) + FRAME_PREFIX_SIZE + blob_size(message) > PACK_MAX)
		return NULL;
	return last->packed > 0 || (last->prefix_size > 0 && blob_size(last->message) <= SMALL_MAX) ? last : NULL;
}

static void pack(struct send_item *item, struct blob *message)
{
	size_t size = blob_size(message), at = item->message->end, end = at + FRAME_PREFIX_SIZE + size;

	ASSERT(size > 0);
	if (end > item->message->capacity)
		item->message = blob_grow(item->message, 2 * end);
	bytes_put_be32(item->message->data + at, (uint32_t)size);
	memcpy(item->message->data + at + FRAME_PREFIX_SIZE, blob_bytes(message).data, size);
	item->message->end = end;
	item->packed = (uint16_t)(item->packed + size);
	blob_drop(message);
}

void send_queue_push(struct send_queue *queue, struct blob *message)
{
	struct send_item *last = companion_of(queue, message);

	if (!last) {
		push(queue, message, FRAME_PREFIX_SIZE);
		return;
	}
	if (last->packed == 0) {
		struct blob *first = last->message;

		*last = (struct send_item){.message = blob_new(0, SMALL_MAX)};
		pack(last, first);
	}
	queue->waiting += FRAME_PREFIX_SIZE + blob_size(message);
	pack(last, message);
}

void send_queue_push_raw(struct send_queue *queue, struct blob *bytes)
{
	push(queue, bytes, 0);
}

size_t send_queue_gather(const struct send_queue *queue, ngtcp2_vec *out, size_t most, size_t *total)
{
	struct send_block *block = queue->cursor;
	size_t count = 0, skip = queue->next_part;

	*total = 0;
	for (uint64_t i = queue->next; i < queue->end && count + 2 <= most; i++) {
		struct send_item *item = item_of(block, i);
		struct blob *message = item->message;
		if (skip < item->prefix_size) {
			out[count++] = (ngtcp2_vec){item->prefix + skip, item->prefix_size - skip};
			skip = item->prefix_size;
		}
		/* `skip` counts from the prefix's first byte. */
		size_t body = skip - item->prefix_size;
		out[count++] = (ngtcp2_vec){message->data + message->start + body, blob_size(message) - body};
		skip = 0;
		if ((i + 1) % BLOCK_ITEMS == 0)
			block = block->next;
	}
	for (size_t i = 0; i < count; i++)
		*total += out[i].len;
	return count;
}

void send_queue_advance(struct send_queue *queue, size_t bytes)
{
	ASSERT(bytes <= queue->waiting);
	queue->waiting -= bytes;
	queue->flying += bytes;
	while (bytes > 0) {
		size_t left = item_size(item_of(queue->cursor, queue->next)) - queue->next_part;
		if (bytes < left) {
			queue->next_part += bytes;
			return;
		}
		bytes -= left;
		queue->next_part = 0;
		queue->next++;
		if (queue->next % BLOCK_ITEMS == 0)
			queue->cursor = queue->cursor->next;
	}
}

/* Called when the first block is fully acknowledged. Moves on to the next one, or reuses it if the queue is empty. */
static void leave_block(struct send_queue *queue)
{
	struct send_block *used = queue->first;

	if (used == queue->last) {
		ASSERT(queue->acked == queue->end);
		return;
	}
	queue->first = used->next;
	memory_free(used);
}

size_t send_queue_acknowledge(struct send_queue *queue, uint64_t bytes)
{
	size_t released = 0;

	ASSERT(bytes <= queue->flying);
	queue->flying -= bytes;
	while (bytes > 0) {
		struct send_item *item = item_of(queue->first, queue->acked);
		size_t left = item_size(item) - queue->acked_part;
		if (bytes < left) {
			queue->acked_part += (size_t)bytes;
			return released;
		}
		bytes -= left;
		released += item->prefix_size > 0 ? blob_size(item->message) : item->packed;
		blob_drop(item->message);
		item->message = NULL;
		queue->acked_part = 0;
		queue->acked++;
		if (queue->acked % BLOCK_ITEMS == 0)
			leave_block(queue);
	}
	return released;
}

/* Drops whole items only. One that is partly in packets stays, because its first bytes may have to be retransmitted. */
void send_queue_forget_waiting(struct send_queue *queue)
{
	uint64_t keep = queue->next + (queue->next_part > 0);
	struct send_block *block = queue->cursor;

	for (uint64_t i = queue->next; i < queue->end; i++) {
		struct send_item *item = item_of(block, i);
		if (i >= keep) {
			blob_drop(item->message);
			item->message = NULL;
		}
		if ((i + 1) % BLOCK_ITEMS == 0)
			block = block->next;
	}
	queue->end = keep;
	queue->waiting = 0;
}

void send_queue_fini(struct send_queue *queue)
{
	while (queue->first) {
		struct send_block *block = queue->first;
		for (size_t i = 0; i < BLOCK_ITEMS; i++)
			blob_drop(block->item[i].message);
		queue->first = block->next;
		memory_free(block);
	}
	*queue = (struct send_queue){0};
}
