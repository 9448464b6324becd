/*
 * pqueue_workers.h - what a queue infers about its workers, so that a failing worker or a fatal job harms no other job.
 *
 * A worker describes itself in the holder id of each claim, which version 0.4 treats as random:
 *
 *      number of the claim [8], id of the worker [16], "worker1" [7], enum worker_yield [1]
 *
 * A claim that yields to another worker is answered with DONE and no job. If the lease of a worker with several jobs expires,
 * all of them become suspects, and their attempts do not count. A worker must run a suspect alone.
 */
#ifndef COLLECTIONS_PQUEUE_WORKERS_H
#define COLLECTIONS_PQUEUE_WORKERS_H

#include "core/base/id.h"

#define WORKER_SUSPECT (UINT64_C(1) << 32)   /* added to the attempt in the result of a tagged holder's claim */

/* The jobs that a claim leaves to another active worker, unless that one yields too. */
enum worker_yield { YIELD_NOTHING, YIELD_RETRIES, YIELD_ALL };

void pqueue_tag_holder(struct id *holder, enum worker_yield yield);
void pqueue_advance_holder(struct id *holder, uint64_t claims); /* adds to the number of the claim */

#endif
