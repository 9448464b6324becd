/*
 * inflight.c - see inflight.h. Memory use is fixed. When the array of marks is full, acknowledged marks are dropped; if there
 * are none, every second mark is dropped.
 */
#include "streams/records/inflight.h"

#include "core/base/check.h"

static void make_room(struct inflight *inflight, uint64_t acknowledged)
{
	size_t passed = 0, kept = 0;

	while (passed < inflight->count && inflight->mark[passed].bytes <= acknowledged)
		inflight->acked = inflight->mark[passed++];
	for (size_t i = passed; i < inflight->count; i += passed > 0 ? 1 : 2)
		inflight->mark[kept++] = inflight->mark[i];
	inflight->count = kept;
}

void inflight_send(struct inflight *inflight, size_t outstanding, size_t bytes, uint64_t records)
{
	ASSERT(outstanding <= inflight->sent.bytes);
	if (records > 0 && inflight->count == INFLIGHT_MARKS)
		make_room(inflight, inflight->sent.bytes - outstanding);
	inflight->sent.bytes += bytes;
	inflight->sent.records += records;
	if (records > 0)
		inflight->mark[inflight->count++] = inflight->sent;
}

uint64_t inflight_records(const struct inflight *inflight, size_t outstanding)
{
	uint64_t acked = inflight->acked.records;

	ASSERT(outstanding <= inflight->sent.bytes);
	for (size_t i = 0; i < inflight->count && inflight->mark[i].bytes <= inflight->sent.bytes - outstanding; i++)
		acked = inflight->mark[i].records;
	return inflight->sent.records - acked;
}
