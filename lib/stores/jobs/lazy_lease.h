/*
 * lazy_lease.h - the end of the lease that the guardian of a persistent command enforces.
 *
 * Each change wakes the guardian, which costs more than a short job. So a later end is passed on with a short delay while the
 * present one is far off. The enforced end is never later than the wanted one.
 */
#ifndef JOBS_LAZY_LEASE_H
#define JOBS_LAZY_LEASE_H

#include "core/base/time.h"

#define LAZY_LEASE_DELAY 100 /* msec between two extensions */
#define LAZY_LEASE_MARGIN 5000 /* msec; a lease that ends sooner is extended at once */

struct lazy_lease { /* starts zeroed */
	msec until, changed_at;
	bool is_behind;
};

/* Returns the end to enforce. wanted: MSEC_NEVER between jobs. */
msec lazy_lease_update(struct lazy_lease *lease, msec now, msec wanted);
msec lazy_lease_deadline(const struct lazy_lease *lease); /* of the next update */

#endif
