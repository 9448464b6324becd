/*
 * fair_queue.c - see fair_queue.h. Deficit round robin (Shreedhar, Varghese 1995) behind a token bucket.
 */
#include "quic/fair_queue.h"

#include "base/check.h"
#include "base/memory.h"

#include <string.h>

#define BURST (20 * NSEC_PER_MSEC)         /* token bucket depth; lets us catch up after a late wakeup */
#define PACE NSEC_PER_MSEC                 /* packets due within this interval are sent together */
#define QUANTUM 1500         /* bytes added to a flow's deficit in each round */
#define ROOM_MIN (4 * (size_t)QUANTUM)

struct relay_line {
	struct list node;
	struct list parcels;
	size_t bytes;
	size_t credit;
	uint8_t name[RELAY_NAME_SIZE];
};

static struct bytes name_of(const uint8_t *name)
{
	return bytes_of(name, RELAY_NAME_SIZE);
}

void relay_lines_init(struct relay_lines *lines, uint64_t secret)
{
	*lines = (struct relay_lines){.rate = 0};
	list_init(&lines->busy);
	routes_init(&lines->by_name, secret);
}

static void end(struct relay_lines *lines, struct relay_line *line)
{
	routes_remove(&lines->by_name, name_of(line->name), line);
	list_remove(&line->node);
	memory_free(line);
}

/* Removes the first packet of the first flow. */
static struct relay_parcel *take(struct relay_lines *lines)
{
	struct relay_line *line = LIST_OF(lines->busy.next, struct relay_line, node);
	struct relay_parcel *parcel = LIST_OF(line->parcels.next, struct relay_parcel, node);

	list_remove(&parcel->node);
	line->bytes -= parcel->size;
	lines->waiting -= parcel->size;
	if (list_is_empty(&line->parcels))
		end(lines, line);
	return parcel;
}

void relay_lines_fini(struct relay_lines *lines)
{
	while (!list_is_empty(&lines->busy))
		memory_free(take(lines));
	ASSERT(lines->waiting == 0 && lines->by_name.count == 0);
	routes_fini(&lines->by_name);
}

static void pay(struct relay_lines *lines, nsec now, size_t size)
{
	if (lines->free_at + BURST < now)
		lines->free_at = now - BURST;
	lines->free_at += size * NSEC_PER_SEC / lines->rate;
}

bool relay_lines_pass(struct relay_lines *lines, nsec now, size_t size)
{
	if (!list_is_empty(&lines->busy) || now < lines->free_at)
		return false;
	pay(lines, now, size);
	return true;
}

/* A new flow may queue one packet, unless the backlog has reached twice the capacity. */
static bool has_room(const struct relay_lines *lines, const struct relay_line *line, size_t size)
{
	size_t room = (size_t)(lines->rate / (NSEC_PER_SEC / RELAY_WAIT)), senders = lines->by_name.count + !line;

	if (room < ROOM_MIN)
		room = ROOM_MIN;
	return line ? line->bytes + size <= room / senders : lines->waiting < 2 * room;
}

void relay_lines_join(struct relay_lines *lines, const uint8_t *from, const uint8_t *to, uint8_t ecn, struct bytes data)
{
	struct relay_line *line = routes_get(&lines->by_name, name_of(from));
	struct relay_parcel *parcel;

	if (!has_room(lines, line, data.size))
		return;
	if (!line) {
		line = memory_new(sizeof *line);
		list_init(&line->parcels);
		memcpy(line->name, from, RELAY_NAME_SIZE);
		list_append(&lines->busy, &line->node);
		routes_put(&lines->by_name, name_of(from), line);
	}
	parcel = memory_new(sizeof *parcel + data.size);
	memcpy(parcel->from, from, RELAY_NAME_SIZE);
	memcpy(parcel->to, to, RELAY_NAME_SIZE);
	memcpy(parcel->data, data.data, data.size);
	parcel->ecn = ecn;
	parcel->size = data.size;
	list_append(&line->parcels, &parcel->node);
	line->bytes += data.size;
	lines->waiting += data.size;
}

struct relay_parcel *relay_lines_next(struct relay_lines *lines, nsec now)
{
	if (list_is_empty(&lines->busy) || now < lines->free_at)
		return NULL;
	for (;;) {
		struct relay_line *line = LIST_OF(lines->busy.next, struct relay_line, node);
		size_t size = LIST_OF(line->parcels.next, struct relay_parcel, node)->size;

		if (size <= line->credit) {
			line->credit -= size;
			pay(lines, now, size);
			return take(lines);
		}
		line->credit += QUANTUM;
		list_remove(&line->node);
		list_append(&lines->busy, &line->node);
	}
}

nsec relay_lines_due(const struct relay_lines *lines, nsec now)
{
	if (list_is_empty(&lines->busy))
		return 0;
	return lines->free_at > now + PACE ? lines->free_at : now + PACE;
}
