/*
 * tunnel_watch.h - decides when the command of a tunnel has stalled, for example because its TCP connection is dead. No I/O.
 *
 * An unanswered packet proves nothing: its receiver may be down, or it may need no answer. So the node at the far end, which
 * runs in the command's own process, is probed every 2.5 s. After 10 s in which nothing has arrived, the command has stalled.
 */
#ifndef LOCATE_TUNNEL_WATCH_H
#define LOCATE_TUNNEL_WATCH_H

#include "core/base/time.h"

struct tunnel_watch {   /* zero it whenever anything arrives through the tunnel */
	msec due;       /* when to call tunnel_watch_check; 0: nothing is unanswered */
	unsigned probes;
	bool is_deferred;   /* a check ran late and decided nothing */
};

enum tunnel_action { TUNNEL_WAIT, TUNNEL_PROBE, TUNNEL_RESTART };

void tunnel_watch_sent(struct tunnel_watch *watch, msec now);   /* a packet to any address */
enum tunnel_action tunnel_watch_check(struct tunnel_watch *watch, msec now);

/* A restart cuts every connection through the tunnel, which says nothing about the peers. */
struct tunnel_outage {
	msec recovers_until;   /* until then, a lost peer may be alive and not yet reached again; 0: no restart so far */
};

void tunnel_outage_begin(struct tunnel_outage *outage, msec now);   /* a command that had greeted has ended */
void tunnel_outage_end(struct tunnel_outage *outage, msec now);     /* a command has greeted */

#endif
