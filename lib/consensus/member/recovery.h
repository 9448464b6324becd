/*
 * recovery.h - the last resort when a majority of the voters is lost for ever: what one survivor has on its disk goes
 * on as another history. That is a lineage of its own, whose only voter is the survivor in a new life.
 *
 *      lineage L    ... entries | last            voters A B C, of which B and C are gone
 *      lineage L'   ... entries | last | CONFIGURATION {A'}
 *
 * All entries and the snapshot stay as they are, and with them positions and sessions. What was acknowledged after
 * `last` is lost. What is in the log without having been committed counts from now on. L is not told: if a majority of
 * it comes back after all, two histories meet (lineage.h), and the id of L' shows where they parted (lineage_id.h).
 * Any other members left of L have no say in L', because
 * their promises name L. They join as learners.
 */
#ifndef GROUPS_RECOVERY_H
#define GROUPS_RECOVERY_H

#include "consensus/state/state.h"
#include "consensus/raft/persist.h"

struct recovered {
	uint64_t index, term;            /* of the last entry */
	uint64_t position;               /* users' commands up to there */
	size_t voters;                   /* in force there */
	uint64_t next_offset;            /* as in state_figures */
	uint64_t first_offset, snapshot_offset; /* of a stream: only its journal has the records between them */
};

enum recovery {
	RECOVERY_POSSIBLE,
	RECOVERY_EMPTY,                  /* the store holds nothing of any history */
	RECOVERY_DISSOLVED               /* it gave way to another history, whose members have what counts */
};

struct recovery_input {
	const struct image *image;       /* what the store holds; that store must not be in use */
	struct id peer;                  /* its owner */
	uint64_t seed;                   /* random */
	/* An empty state of the group, borrowed and left empty. Without it (no ops), L never gives way to L' by itself. */
	struct state state;
};

/* POSSIBLE: *request is taken by the caller, and must be written to the store as one transaction before the next start. */
MUST_CHECK enum recovery recovery_fork(const struct recovery_input *input, struct recovered *out, struct persist **request);

#endif
