/* replica_life_check.c - the invariants of replica_life.h, which hold between its calls. */
#include "stores/hosting/replica_life.h"

static void check_life(const struct replica_life *life)
{
	bool is_wanted = life->phase == LIFE_OPENING || life->phase == LIFE_SERVED;

	ASSERT(life->is_configured || life->source == SOURCE_LINE);
	ASSERT(!life->has_correction || (life->source == SOURCE_LINE && !replica_life_is_open(life)));
	ASSERT(!replica_life_is_placed(life) || life->must_join);
	ASSERT(!life->is_drained || (life->host->drain != DRAIN_OFF && !is_wanted));
	ASSERT(!life->handover.is_done || (life->handover.voters > 0 && !is_wanted));
	ASSERT(life->handover.voters == 0 || life->source >= SOURCE_FOUNDING);
	ASSERT(life->phase != LIFE_TOO_LARGE || (life->shortage.phase != SHORTAGE_NONE && life->backoff > 0));
	ASSERT(life->backoff == 0 || life->backoff >= LIFE_RETRY_MIN);
}

void life_host_check(const struct life_host *host)
{
	size_t opening = 0, buffered = 0;

	LIST_EACH_OF (const struct replica_life, life, place, &host->lives) {
		ASSERT(life->host == host);
		check_life(life);
		opening += life->phase == LIFE_OPENING;
		buffered += life->phase == LIFE_OPENING && life->slow_at != MSEC_NEVER;
	}
	ASSERT(opening == host->opening && buffered == host->buffered);
	ASSERT(opening <= host->opening_max);
}
