/*
 * sim_spool.h - what the producer of a place has on its disk: it survives the node, and belongs to its identity.
 *
 * A record is there before anybody gets it. What the producer remembers of its readers is there up to a second ago. The records
 * themselves are what their numbers say, so a disk need not hold them.
 */
#ifndef TESTS_SIM_SIM_SPOOL_H
#define TESTS_SIM_SIM_SPOOL_H

#include "node/node.h"

struct sim_spool {
	struct id owner;
	uint64_t life;             /* as the records say it */
	uint64_t next;             /* number of the next record */
	struct stream_run run[STREAM_RUNS_MAX];
	size_t runs;
	struct buffer places;
	msec remembered;           /* when they were written */
	bool was_clean;            /* `places` were stored at a graceful stop, and no producer has started since */
	struct buffer owed;        /* of the oracle: see struct sim_flow */
};

/* The node of `owner` starts to produce. Returns what it finds, which borrows from the spool. */
struct past sim_spool_open(struct sim_spool *spool, const struct id *owner, uint64_t life, uint64_t drawn);
void sim_spool_remember(struct sim_spool *spool, msec now, const struct producer *producer);       /* now and then */
void sim_spool_close(struct sim_spool *spool, const struct producer *producer);   /* after producer_shut_down */
void sim_spool_fini(struct sim_spool *spool);

#endif
