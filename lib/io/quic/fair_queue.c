/*
 * fair_queue.c - see fair_queue.h. Deficit round robin (Shreedhar, Varghese 1995) behind a token bucket.
 */
#include "io/quic/fair_queue.h"

#include "core/base/check.h"
#include "core/base/memory.h"

#include <string.h>

#define BURST (20 * NSEC_PER_MSEC)   /* token bucket depth; lets us catch up after a late wakeup */
#define PACE NSEC_PER_MSEC           /* packets due within this interval are sent together */
#define QUANTUM 1500                 /* bytes added to a flow's deficit in each round */
#define CAPACITY_MIN (4 * (size_t)QUANTUM)

struct fair_queue_flow {
	struct list node;
	struct list packets;
	size_t bytes;
	size_t deficit;
	uint8_t prefix[RELAY_PREFIX_SIZE];
};

static struct bytes prefix_bytes(const uint8_t *prefix)
{
	return bytes_of(prefix, RELAY_PREFIX_SIZE);
}

void fair_queue_init(struct fair_queue *queue, uint64_t secret)
{
	*queue = (struct fair_queue){.rate = 0};
	list_init(&queue->active);
	routes_init(&queue->by_prefix, secret);
}

static void free_flow(struct fair_queue *queue, struct fair_queue_flow *flow)
{
	routes_remove(&queue->by_prefix, prefix_bytes(flow->prefix), flow);
	list_remove(&flow->node);
	memory_free(flow);
}

/* Removes the first packet of the first flow. */
static struct fair_queue_packet *dequeue(struct fair_queue *queue)
{
	struct fair_queue_flow *flow = LIST_OF(queue->active.next, struct fair_queue_flow, node);
	struct fair_queue_packet *packet = LIST_OF(flow->packets.next, struct fair_queue_packet, node);

	list_remove(&packet->node);
	flow->bytes -= packet->size;
	queue->backlog -= packet->size;
	if (list_is_empty(&flow->packets))
		free_flow(queue, flow);
	return packet;
}

void fair_queue_fini(struct fair_queue *queue)
{
	while (!list_is_empty(&queue->active))
		memory_free(dequeue(queue));
	ASSERT(queue->backlog == 0 && queue->by_prefix.count == 0);
	routes_fini(&queue->by_prefix);
}

static void charge(struct fair_queue *queue, nsec now, size_t size)
{
	if (queue->free_at + BURST < now)
		queue->free_at = now - BURST;
	queue->free_at += size * NSEC_PER_SEC / queue->rate;
}

bool fair_queue_bypass(struct fair_queue *queue, nsec now, size_t size)
{
	if (!list_is_empty(&queue->active) || now < queue->free_at)
		return false;
	charge(queue, now, size);
	return true;
}

/* A new flow may queue one packet, unless the backlog has reached twice the capacity. */
static bool has_room(const struct fair_queue *queue, const struct fair_queue_flow *flow, size_t size)
{
	size_t capacity = (size_t)(queue->rate / (NSEC_PER_SEC / FAIR_QUEUE_DELAY)), senders = queue->by_prefix.count + !flow;

	if (capacity < CAPACITY_MIN)
		capacity = CAPACITY_MIN;
	return flow ? flow->bytes + size <= capacity / senders : queue->backlog < 2 * capacity;
}

void fair_queue_push(struct fair_queue *queue, const uint8_t *from, const uint8_t *to, uint8_t ecn, struct bytes data)
{
	struct fair_queue_flow *flow = routes_get(&queue->by_prefix, prefix_bytes(from));
	struct fair_queue_packet *packet;

	if (!has_room(queue, flow, data.size))
		return;
	if (!flow) {
		flow = memory_new(sizeof *flow);
		list_init(&flow->packets);
		memcpy(flow->prefix, from, RELAY_PREFIX_SIZE);
		list_append(&queue->active, &flow->node);
		routes_put(&queue->by_prefix, prefix_bytes(from), flow);
	}
	packet = memory_new(sizeof *packet + data.size);
	memcpy(packet->from, from, RELAY_PREFIX_SIZE);
	memcpy(packet->to, to, RELAY_PREFIX_SIZE);
	memcpy(packet->data, data.data, data.size);
	packet->ecn = ecn;
	packet->size = data.size;
	list_append(&flow->packets, &packet->node);
	flow->bytes += data.size;
	queue->backlog += data.size;
}

struct fair_queue_packet *fair_queue_pop(struct fair_queue *queue, nsec now)
{
	if (list_is_empty(&queue->active) || now < queue->free_at)
		return NULL;
	for (;;) {
		struct fair_queue_flow *flow = LIST_OF(queue->active.next, struct fair_queue_flow, node);
		size_t size = LIST_OF(flow->packets.next, struct fair_queue_packet, node)->size;

		if (size <= flow->deficit) {
			flow->deficit -= size;
			charge(queue, now, size);
			return dequeue(queue);
		}
		flow->deficit += QUANTUM;
		list_move(&queue->active, &flow->node);
	}
}

nsec fair_queue_deadline(const struct fair_queue *queue, nsec now)
{
	if (list_is_empty(&queue->active))
		return 0;
	return queue->free_at > now + PACE ? queue->free_at : now + PACE;
}
