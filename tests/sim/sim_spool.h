/*
 * sim_spool.h - the simulated disk of a producer. It survives restarts of the node, and belongs to the node's key.
 *
 * A record is stored before it is delivered. The stored consumer offsets may be up to a second old. The content of a record
 * follows from its offset, so the disk does not hold it.
 */
#ifndef TESTS_SIM_SIM_SPOOL_H
#define TESTS_SIM_SIM_SPOOL_H

#include "node/node.h"

struct sim_spool {
	struct id owner;
	uint64_t life;             /* the incarnation written in the records */
	uint64_t next;             /* offset of the next record */
	struct stream_run run[STREAM_RUNS_MAX];
	size_t runs;
	struct buffer offsets;
	msec remembered;           /* when `places`, the consumer offsets, were written */
	bool was_clean;            /* `places` were stored at a graceful stop, and no producer has started since */
	struct buffer owed;        /* of the oracle: see struct sim_flow */
};

/* Called when the node of `owner` starts to produce. Returns the persisted log, which borrows from the spool. */
struct past sim_spool_open(struct sim_spool *spool, const struct id *owner, uint64_t life, uint64_t drawn);
void sim_spool_remember(struct sim_spool *spool, msec now, const struct producer *producer);   /* call periodically */
void sim_spool_close(struct sim_spool *spool, const struct producer *producer);                /* after producer_shut_down */
void sim_spool_fini(struct sim_spool *spool);

#endif
