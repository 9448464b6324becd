/*
 * job_claim.h - takes a job of any size from a pqueue under a lease, and returns it. Functions return an exit status, and
 * report failures to the user.
 */
#ifndef CMD_JOB_CLAIM_H
#define CMD_JOB_CLAIM_H

#include "cmd/lease/lease_renewer.h"
#include "collections/collection.h"

struct job_claim {
	struct lease_renewer renewer;
	const struct collection_shape *shape;    /* borrowed */
	struct buffer priority, value;           /* in stored form; the key is in the renewer */
	uint64_t attempt;                        /* from 1 */
	uint64_t version;                        /* of the store when the job was taken */
};

void job_claim_init(struct job_claim *claim, struct remote *remote, const struct collection_shape *shape);
void job_claim_fini(struct job_claim *claim);

struct job_choice {
	bool highest, last_key;                  /* as for lease_claim */
	uint32_t attempts_max;                   /* 0: no limit */
};
/* Takes a job whose lease has enough time left to start the work. EXIT_NO: the queue is empty. */
int job_claim_take(struct job_claim *claim, const struct job_choice *choice);
/* Reports that older replicas cannot lease the next job. */
int job_claim_too_large(void);
/* Returns the job to the queue; see lease_requeue. */
int job_claim_return(struct job_claim *claim, uint32_t delay, bool undone, struct lease_renewer_answer *out);

/*
 * `take` without CMD, for a job that is too large for the result of a command: claims, reads and removes it. Appends the
 * result that pqueue_take_min or pqueue_take_max would have had. *version: of the removal.
 */
int job_claim_remove(struct job_claim *claim, bool highest, struct buffer *result, uint64_t *version);

#endif
