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
#ifndef COLLECTIONS_SILENCE_H
#define COLLECTIONS_SILENCE_H

#include "base/table.h"
#include "base/time.h"

struct silence {
	struct id_table seen;        /* by the hash of the lease's name */
	uint64_t at;                 /* the position of the scan; the caller advances it */
	uint64_t look;               /* the number of the current scan */
	bool looks;
	msec look_at;                /* when the next scan starts: periodically, or when a lease expires */
};

struct silence_holder {
	struct bytes name;           /* of the leased key or lock; borrowed */
	struct id holder;            /* unique among all holders that this name has had */
	uint64_t renewals;
	msec span;                   /* allowed between renewals */
};

/* Starts a scan if one is due. Returns whether a scan is in progress. */
bool silence_looks(struct silence *silence, msec now);
/* Returns whether the holder's lease has expired. Call it once per scan for every holder. */
bool silence_is_over(struct silence *silence, msec now, const struct silence_holder *holder);
/* Ends a complete scan, and forgets the holders that it did not see. */
void silence_end(struct silence *silence);
void silence_forget(struct silence *silence);        /* forgets all holders */

#endif
