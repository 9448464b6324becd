/* pool_retirement.h - what `node drain` and `node remove` decide about each placed store of their host. */
#ifndef POOL_POOL_RETIREMENT_H
#define POOL_POOL_RETIREMENT_H

#include "core/base/table.h"
#include "stores/pool/pool_request.h"

/* Whether the pool moves a replica off a drained host. If not, a forced drain leaves the store without a replacement. */
enum pool_prospect {
	PROSPECT_MOVES,
	PROSPECT_AWAITS_HOST, /* the handover needs another host of the store, which is down */
	PROSPECT_NO_RECORD,
	PROSPECT_HAS_LINES,
	PROSPECT_NO_TARGET
};

/* The registry must have a planner. */
enum pool_prospect pool_retirement_prospect(const struct registry *registry, uint64_t generation, const struct id *drained);

/* Whether a destruction would wait for this host, although the registry can record its release. */
bool pool_retirement_is_awaited(const struct registry *registry, uint64_t generation, const struct id *drained);
/* Whether drains have released all hosts of the store. None releases the last copy of any data. */
bool pool_retirement_is_released(const struct pool_record *record);

/* Returns a host that is down, and for which the record still waits; else NULL. The registry must have a planner. */
const struct pool_host *pool_retirement_absent_host(const struct registry *registry, const struct pool_record *record);

/* removed: its keys are peers. Returns a removed host that has the store, if no other host has a complete copy; else NULL. */
const struct pool_host *pool_retirement_last_copy(const struct pool_record *record, const struct id_table *removed);

#endif
