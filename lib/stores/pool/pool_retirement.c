/* pool_retirement.c - see pool_retirement.h. */
#include "stores/pool/pool_retirement.h"

#include "stores/pool/pool_moves.h"
#include "stores/pool/pool_view.h"

static bool has_absent_host(const struct registry *registry, const struct pool_record *record)
{
	const struct pool_view view = pool_view_look(registry, NULL);

	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++)
		if (pool_host_stays(host) && !pool_view_find(&view, &host->peer))
			return true;
	return false;
}

enum pool_prospect pool_retirement_prospect(const struct registry *registry, uint64_t generation, const struct id *drained)
{
	struct pool_record record;

	if (!registry_get(registry, generation, &record))
		return PROSPECT_NO_RECORD;
	if (pool_record_has_line(&record, LINE_IGNORED))
		return PROSPECT_HAS_LINES;
	if (!move_can_spare(registry, &record, drained))
		return PROSPECT_NO_TARGET;
	return has_absent_host(registry, &record) ? PROSPECT_AWAITS_HOST : PROSPECT_MOVES;
}

bool pool_retirement_is_awaited(const struct registry *registry, uint64_t generation, const struct id *drained)
{
	struct pool_record record;

	if (!registry_get(registry, generation, &record))
		return false;
	size_t own = pool_record_find(&record, drained);

	return own < record.hosts && pool_host_is_awaited(&record.host[own]);
}

bool pool_retirement_is_released(const struct pool_record *record)
{
	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++)
		if (!host->is_released)
			return false;
	return record->hosts > 0;
}

const struct pool_host *pool_retirement_absent_host(const struct registry *registry, const struct pool_record *record)
{
	const struct pool_view view = pool_view_look(registry, NULL);

	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++)
		if (pool_host_is_awaited(host) && !pool_view_find(&view, &host->peer))
			return host;
	return NULL;
}

const struct pool_host *pool_retirement_last_copy(const struct pool_record *record, const struct id_table *removed)
{
	const struct pool_host *last = NULL;

	if (record->phase == POOL_FOUNDING || record->phase == POOL_DESTROYING)
		return NULL;
	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++) {
		if (host->state == POOL_HOST_JOINING)
			continue;
		if (id_table_get(removed, &host->peer))
			last = host;
		else if (host->state != POOL_HOST_REMOVED)
			return NULL;
	}
	return last;
}
