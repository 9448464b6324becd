/*
 * black_hole.h - detects that a path has stopped carrying large packets (RFC 8899 section 4.3). No I/O.
 *
 *      open --- sent data stays unacknowledged ---> capped --- the cap expires ---> open
 *
 * ngtcp2 only ever raises the packet size of a path. The caller therefore limits packets to BLACK_HOLE_CAP bytes while the
 * connection is capped. Lifting the cap restores the old size without a probe, so each cap lasts twice as long as the last.
 *
 * A path that drops even packets of that size cannot carry QUIC, but keep-alive packets still pass, so it never falls silent.
 * Such a path is called blocked, and the layer above replaces it.
 */
#ifndef QUIC_BLACK_HOLE_H
#define QUIC_BLACK_HOLE_H

#include <stdint.h>

#include "core/base/time.h"

#define BLACK_HOLE_CAP 1200   /* bytes of UDP payload that every QUIC path carries */
#define BLOCKAGE_INTERVAL 20  /* msec */

struct black_hole {           /* zero-initialised is open */
	msec capped_until;
	msec cap_time;        /* length of the last cap; 0: none yet */
	msec due;             /* the last result of black_hole_check */
	bool is_deferred;     /* the last check ran late and decided nothing */
};

struct black_hole_path {
	msec stalled_since;   /* the longest that any stream has waited for an acknowledgement; MSEC_NEVER: none waits */
	msec probe_timeout;   /* RFC 9002 section 6.2.1 */
};

/* Caps the connection if it has stalled. Returns when to call again; MSEC_NEVER: after the next large packet. */
msec black_hole_check(struct black_hole *hole, msec now, struct black_hole_path path);
bool black_hole_is_capped(const struct black_hole *hole, msec now);

struct blockage {             /* zero-initialised is not blocked */
	msec since;           /* when the stall began; 0: not blocked */
	msec steady_since;    /* the peer's packets have arrived without a long pause since then */
	msec heard_at;        /* of the last call */
};

struct blockage_path {
	struct black_hole_path stall;
	uint64_t flying;      /* unacknowledged bytes of all streams */
	msec stall_min;       /* the shortest stall that counts */
};

/* Call when a packet has arrived; calls may be up to BLOCKAGE_INTERVAL apart. Returns whether the path has become blocked. */
bool black_hole_heard(struct blockage *blockage, msec now, const struct blockage_path *path);

#endif
