/*
 * inflight.c - see inflight.h. Memory use is fixed. When the array of marks is full, acknowledged marks are dropped; if there
 * are none, every second mark is dropped.
 */
#include "streams/inflight.h"

#include "base/check.h"

static void make_room(struct transit *transit, uint64_t acknowledged)
{
	size_t passed = 0, kept = 0;

	while (passed < transit->count && transit->mark[passed].bytes <= acknowledged)
		transit->reached = transit->mark[passed++];
	for (size_t i = passed; i < transit->count; i += passed > 0 ? 1 : 2)
		transit->mark[kept++] = transit->mark[i];
	transit->count = kept;
}

void transit_send(struct transit *transit, size_t outstanding, size_t bytes, uint64_t records)
{
	ASSERT(outstanding <= transit->sent.bytes);
	if (records > 0 && transit->count == TRANSIT_MARKS)
		make_room(transit, transit->sent.bytes - outstanding);
	transit->sent.bytes += bytes;
	transit->sent.records += records;
	if (records > 0)
		transit->mark[transit->count++] = transit->sent;
}

uint64_t transit_records(const struct transit *transit, size_t outstanding)
{
	uint64_t reached = transit->reached.records;

	ASSERT(outstanding <= transit->sent.bytes);
	for (size_t i = 0; i < transit->count && transit->mark[i].bytes <= transit->sent.bytes - outstanding; i++)
		reached = transit->mark[i].records;
	return transit->sent.records - reached;
}
