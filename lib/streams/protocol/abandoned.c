/* abandoned.c - see abandoned.h. */
#include "streams/protocol/abandoned.h"

#include "streams/protocol/streams_internal.h"

struct range producer_abandoned(const struct producer *producer)
{
	uint64_t lowest = ledger_lowest(&producer->ledger, PRESENCE_ABSENT);

	if (lowest == UINT64_MAX)
		return (struct range){0, 0};
	struct ranges unfinished = {.range = NULL};
	ledger_unfinished(&producer->ledger, &unfinished);
	ranges_remove(&unfinished, lowest, UINT64_MAX);
	struct range first = unfinished.count > 0 ? unfinished.range[0] : (struct range){0, 0};
	ranges_fini(&unfinished);
	return first;
}
