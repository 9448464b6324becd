/*
 * tunnel_watch.c - see tunnel_watch.h.
 */
#include "locate/tunnel_watch.h"

#define PROBES 3
#define PROBE_SPACING 1000   /* msec */
#define ANSWER_WITHIN 3000   /* msec for the last probe */
#define LATE 500             /* msec; after a check this late, we were stalled, and the command may have been too */

bool tunnel_watch_sent(struct tunnel_watch *watch, msec now)
{
	if (watch->probes == PROBES || (watch->probes > 0 && now < watch->last_at + PROBE_SPACING))
		return false;
	/* After a long pause, the earlier packets were not being retransmitted. */
	if (watch->probes == 0 || now >= watch->last_at + TUNNEL_WATCH_SILENCE)
		*watch = (struct tunnel_watch){.first_at = now};
	watch->last_at = now;
	if (++watch->probes < PROBES)
		return false;
	watch->due = msec_max(watch->first_at + TUNNEL_WATCH_SILENCE, now + ANSWER_WITHIN);
	return true;
}

bool tunnel_watch_has_stalled(struct tunnel_watch *watch, msec now)
{
	if (watch->due == 0 || now < watch->due)
		return false;
	if (watch->is_deferred || now <= watch->due + LATE)
		return true;
	watch->is_deferred = true;
	watch->due = now + ANSWER_WITHIN;
	return false;
}
