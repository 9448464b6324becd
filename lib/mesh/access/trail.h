/*
 * trail.h - selects the admissions and refusals that a node logs: the first of each certificate and IP address in a day.
 *
 * Each certificate has its own limit, so no host can push another out of the log. Peers without one share a limit.
 */
#ifndef ACCESS_TRAIL_H
#define ACCESS_TRAIL_H

#include "mesh/access/host_certificate.h"
#include "core/base/address.h"
#include "core/base/table.h"
#include "core/base/time.h"

#define TRAIL_DAY ((msec)24 * 3600 * 1000)
#define TRAIL_ADDRESSES_MAX 1024 /* in a day, for one certificate and outcome */

/* A zero-initialised one is empty. */
struct trail {
	struct id_table subjects; /* certificate and outcome -> struct id_table of addresses */
	msec day_ends_at;
};

enum trail_verdict { TRAIL_SKIP, TRAIL_LOG, TRAIL_LOG_LAST /* the limit is now reached */ };

/* certificate: NULL if the peer has none. outcome: OK, or the reason for the refusal. */
enum trail_verdict trail_add(struct trail *trail, msec now, const struct host_certificate *certificate,
	const struct address *from, enum error outcome);
void trail_fini(struct trail *trail);

#endif
