/*
 * pqueue_gated.h - the rules of a pqueue that feature level 1 added.
 *
 * Clients send the same commands to every version. The member that accepts one wraps it only if one of these rules applies:
 *
 *      a push or addition   its delays end at a time of the voters' clocks, and its evictions are counted
 *      a claim              takes only a job without attempts; see pqueue_workers.h
 *      a release            does not count the attempt if the worker had other jobs; see there too
 *
 * The suspects and the count of evictions are in snapshots and in the hash, but not in backups.
 */
#ifndef COLLECTIONS_PQUEUE_GATED_H
#define COLLECTIONS_PQUEUE_GATED_H

#include "core/base/id.h"
#include "core/base/time.h"

/* Wraps a command, and has its result. wall: when its delays start, in msec since 1970; 0: at the next commit of time. */
void pqueue_gated(struct buffer *out, msec wall, struct bytes command);
/* Leader only: ends the delays that are due at `earliest`. Those without a due time continue from `latest`. */
void pqueue_commit_time(struct buffer *out, msec earliest, msec latest);
/* Resets the count of evictions. DONE; count: its previous value. */
void pqueue_dismiss(struct buffer *out);
/* Like lease_renew, but from now on the lease expires `span` msec after each renewal. */
void pqueue_renew_for(struct buffer *out, struct bytes key, const struct id *holder, uint32_t span);

#endif
