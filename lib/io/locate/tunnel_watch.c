/*
 * tunnel_watch.c - see tunnel_watch.h.
 */
#include "io/locate/tunnel_watch.h"

#define PROBES 3
#define INTERVAL 2500   /* msec */
#define LATE 500        /* msec; after a check this late, answers may be waiting in the pipe */
#define OUTAGE_MAX 60000   /* msec; the idle timeout of a connection without a path */
#define REJOIN_MAX 10000   /* msec from the greeting until the peers have been found and dialled again */

void tunnel_watch_sent(struct tunnel_watch *watch, msec now)
{
	if (watch->due == 0)
		watch->due = now + INTERVAL;
}

/* Probes are counted, because the clock also advances while this process is suspended. */
enum tunnel_action tunnel_watch_check(struct tunnel_watch *watch, msec now)
{
	if (watch->due == 0 || now < watch->due)
		return TUNNEL_WAIT;
	if (watch->probes < PROBES)
		watch->probes++;
	else if (!watch->is_deferred && now > watch->due + LATE)
		watch->is_deferred = true;
	else
		return TUNNEL_RESTART;
	watch->due = now + INTERVAL;
	return TUNNEL_PROBE;
}

void tunnel_outage_begin(struct tunnel_outage *outage, msec now)
{
	outage->recovers_until = now + OUTAGE_MAX;
}

void tunnel_outage_end(struct tunnel_outage *outage, msec now)
{
	if (outage->recovers_until != 0)
		outage->recovers_until = now + REJOIN_MAX;
}
