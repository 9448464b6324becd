/*
 * job_claim.h - connects a job pool (jobs/job_pool.h) to a remote. Functions that return an exit status report their failures.
 */
#ifndef CMD_JOB_CLAIM_H
#define CMD_JOB_CLAIM_H

#include "program/client/remote.h"
#include "program/lease/lease_holder.h"
#include "stores/jobs/job_pool.h"

struct job_claim {
	struct remote *remote;   /* borrowed */
	struct job_pool pool;
	struct lease_holder holder;
};

/* Fills in the holder and the host of options.take. */
void job_claim_init_pool(struct job_claim *claim, struct remote *remote, struct job_pool_options options);
void job_claim_init(struct job_claim *claim, struct remote *remote, const struct collection_shape *shape); /* one slot */
void job_claim_fini(struct job_claim *claim);

/* Sends the requests that are due, without waiting. */
void job_claim_send(struct job_claim *claim);
/* Like remote_take, and passes the fact to the pool. */
bool job_claim_receive(struct job_claim *claim, struct client_fact *fact);
/* Returns the exit status for the pool's fault; EXIT_YES: it has none. */
int job_claim_fault(const struct job_claim *claim);

/* ---- a pool with one slot: requests block, and fail as those of any other verb ---- */

/* Sends requests until the slot is RUNNING. EXIT_NO: the queue is empty. */
int job_claim_take(struct job_claim *claim);
/* After EXIT_NO: prints the reason, unless the queue is empty or reports none. */
void job_claim_explain_empty(struct job_claim *claim);
/* Sends the request that is due, and waits for its answer. is_idempotent: see remote_set_idempotent. EXIT_NO: none is due. */
int job_claim_ask(struct job_claim *claim, bool is_idempotent);
/*
 * `take` without CMD, for a job that is too large for the result of a command: claims, reads and removes it. Appends the
 * result that pqueue_take_min or pqueue_take_max would have had. *version: of the removal.
 */
int job_claim_remove(struct job_claim *claim, bool highest, struct buffer *result, uint64_t *version);

#endif
