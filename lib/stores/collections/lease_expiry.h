/*
 * lease_expiry.h - detects expired leases on the leader, which scans all holders a few times a second.
 *
 *      while (lease_expiry_scan(&expiry, now) && (holder = holders[expiry.at++]))
 *              if (lease_expiry_check(&expiry, now, &holder))
 *                      return holder;               the next call resumes after it
 *      lease_expiry_end_scan(&expiry);
 *
 * A lease's timeout starts at the scan that first saw its current renewal count. A zero-initialised struct is empty and valid.
 */
#ifndef COLLECTIONS_LEASE_EXPIRY_H
#define COLLECTIONS_LEASE_EXPIRY_H

#include "core/base/table.h"
#include "core/base/time.h"

struct lease_expiry {
	struct id_table seen;        /* by the hash of the lease's name */
	uint64_t at;                 /* the position of the scan; the caller advances it */
	uint64_t scan;               /* the number of the current scan */
	bool is_scanning;
	msec scan_at;                /* when the next scan starts: periodically, or when a lease expires */
};

struct lease_expiry_holder {
	struct bytes name;   /* of the leased key or lock; borrowed */
	struct id holder;    /* unique among all holders that this name has had */
	uint64_t renewals;
	msec span;           /* allowed between renewals */
};

#define LEASE_LENGTH_MIN 1000 /* msec; the limits of a length that a holder chooses */
#define LEASE_LENGTH_MAX 3600000

/* Returns the span for a holder that relies on its lease for `length`. It allows for clocks that run at different rates. */
uint32_t lease_span(msec length);

/* Starts a scan if one is due. Returns whether a scan is in progress. */
bool lease_expiry_scan(struct lease_expiry *lease_expiry, msec now);
/* Returns whether the holder's lease has expired. Call it once per scan for every holder. */
bool lease_expiry_check(struct lease_expiry *lease_expiry, msec now, const struct lease_expiry_holder *holder);
/* Ends a complete scan, and forgets the holders that it did not see. */
void lease_expiry_end_scan(struct lease_expiry *lease_expiry);
void lease_expiry_reset(struct lease_expiry *lease_expiry);        /* forgets all holders */

#endif
