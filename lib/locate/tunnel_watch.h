/*
 * tunnel_watch.h - decides when the command of a tunnel has stalled, for example because its TCP connection is dead. No I/O.
 *
 * The far end ignores unknown frames, so a ping would get no answer. QUIC's own packets to the far node serve as probes. A
 * single packet proves nothing, because an acknowledgement or a close is never answered; only retransmissions count.
 */
#ifndef LOCATE_TUNNEL_WATCH_H
#define LOCATE_TUNNEL_WATCH_H

#include <stdbool.h>

#include "base/time.h"

#define TUNNEL_WATCH_SILENCE 10000   /* msec */

struct tunnel_watch {                /* zero it whenever anything arrives through the tunnel */
	unsigned probes;             /* unanswered packets that were at least a second apart */
	msec first_at, last_at;      /* of those */
	msec due;		    /* when to call tunnel_watch_has_stalled; 0: not at all */
	bool is_deferred;            /* a check ran late and decided nothing */
};

/* A packet was sent to the node at the far end. Returns whether this has set watch->due. */
bool tunnel_watch_sent(struct tunnel_watch *watch, msec now);
/* If it returns false and watch->due is not 0, call it again then. */
bool tunnel_watch_has_stalled(struct tunnel_watch *watch, msec now);

#endif
