/*
 * relay_backlog.c - see relay_backlog.h.
 */
#include "io/quic/relay_backlog.h"

#include "core/base/memory.h"

#include <string.h>

static struct relay_waiting *take(struct relay_backlog *backlog, size_t index)
{
	struct relay_waiting *packet = backlog->packet[index];

	backlog->count--;
	for (size_t i = index; i < backlog->count; i++)
		backlog->packet[i] = backlog->packet[i + 1];
	return packet;
}

void relay_backlog_fini(struct relay_backlog *backlog)
{
	while (backlog->count > 0)
		memory_free(backlog->packet[--backlog->count]);
}

void relay_backlog_push(struct relay_backlog *backlog, nsec now, struct relay_route route, struct bytes packet)
{
	struct relay_waiting *waiting;
	size_t of_pair = 0, oldest = 0;

	if (packet.size > RELAY_BACKLOG_SIZE_MAX)
		return;
	for (size_t i = backlog->count; i-- > 0;) {
		const struct relay_route *known = &backlog->packet[i]->route;

		if (known->next_hop == route.next_hop && known->other == route.other) {
			of_pair++;
			oldest = i;
		}
	}
	if (of_pair == RELAY_BACKLOG_PER_PAIR || backlog->count == RELAY_BACKLOG_MAX)
		memory_free(take(backlog, oldest));
	waiting = memory_new(sizeof *waiting + packet.size);
	waiting->route = route;
	waiting->since = now;
	waiting->size = packet.size;
	memcpy(waiting->data, packet.data, packet.size);
	backlog->packet[backlog->count++] = waiting;
}

struct relay_waiting *relay_backlog_pop(struct relay_backlog *backlog, nsec now, uint64_t next_hop)
{
	while (backlog->count > 0 && now >= backlog->packet[0]->since + RELAY_BACKLOG_LIFETIME)
		memory_free(take(backlog, 0));
	for (size_t i = 0; i < backlog->count; i++)
		if (backlog->packet[i]->route.next_hop == next_hop)
			return take(backlog, i);
	return NULL;
}
