/*
 * skew.c - see skew.h.
 */
#include "client/survey/skew.h"

#include "mesh/discovery/announce.h"

#define REPORT_DELAY 2000   /* msec by which a report in transit may lower the estimate from the uptime */

/* Returns the longest time between two announcements of a node. */
static msec entry_age_max(size_t peers)
{
	msec interval = msec_max(ANNOUNCE_INTERVAL, ANNOUNCE_INTERVAL * (msec)peers / ANNOUNCE_SMALL);

	return msec_min(interval, ANNOUNCE_INTERVAL_MAX) + ANNOUNCE_JITTER_MAX;
}

bool skew_needs_uptime(const struct skew_evidence *evidence, size_t peers)
{
	return evidence->by_entry < -SKEW_MAX && evidence->by_entry >= -SKEW_MAX - entry_age_max(peers);
}

msec skew_judge(const struct skew_evidence *evidence, size_t peers)
{
	if (!skew_needs_uptime(evidence, peers))
		return evidence->by_entry > SKEW_MAX || evidence->by_entry < -SKEW_MAX ? evidence->by_entry : 0;
	/* An estimate below the lower bound is outdated. */
	if (!evidence->has_uptime || evidence->by_uptime < evidence->by_entry - REPORT_DELAY)
		return 0;
	return evidence->by_uptime < -SKEW_MAX ? evidence->by_uptime : 0;
}
