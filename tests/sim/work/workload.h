/*
 * workload.h - lets a simulated group replicate one collection: its commands, and the judge of their results.
 *
 * The content after every position of every lineage is kept as the model (work.h) has it. So each result and each
 * answer is compared with the content at exactly its position, whichever member gives it and however that member got
 * its state.
 *
 * Each command begins with the name of its operation, which the replicated state removes again. What the leader makes of time gets
 * a name when it is made.
 */
#ifndef TESTS_SIM_WORKLOAD_H
#define TESTS_SIM_WORKLOAD_H

#include "core/base/rng.h"
#include "consensus/state/state.h"
#include "tests/sim/work/linear.h"

struct workload;

/*
 * Draws what a seed replicates. Returns NULL for the cells of states.h, else a collection. name: "cells", "map", ...
 * to choose one; NULL: any.
 */
struct workload *workload_draw(uint64_t seed, const char *name, size_t ballast);
bool workload_knows(const char *name);
/*
 * To be called before anything else, if at all: operations know when they are sent, because *now (usec) is read whenever one is made,
 * and some seeds have entries that are held or go in time.
 */
void workload_follow(struct workload *workload, const int64_t *now);
void workload_free(struct workload *workload);               /* NULL is fine */
const char *workload_name(const struct workload *workload);  /* "pqueue"; NULL: "cells" */

/* Where versions are mixed, every eighth command counts as new in the latest one. A replica of the previous one ignores it. */
enum workload_version { WORKLOAD_UNIFORM, WORKLOAD_PREVIOUS, WORKLOAD_LATEST };
/* An empty replica; released by its ops. */
struct state workload_state(struct workload *workload, enum workload_version version);
/* The same with the content after `position` commands of a lineage (a small number). */
struct state workload_state_at(struct workload *workload, size_t lineage, uint64_t position);

/* Draws an operation, remembers it under its name and appends it to out. lineage: the one that is asked; SIZE_MAX: none. */
void workload_command(struct workload *workload, struct rng *rng, size_t lineage, uint64_t name, struct buffer *out);
void workload_query(struct workload *workload, struct rng *rng, size_t lineage, uint64_t name, struct buffer *out);

bool workload_read_name(struct bytes command, uint64_t *name);
bool workload_is_void(uint64_t name);                        /* it was one of those below, from who led before; it does nothing */
bool workload_is_due(uint64_t name);                         /* the leader made it, and nobody hears its result */
/*
 * Records that the command of that name is at that position, the next one that any member of the lineage applies. Returns NULL, or
 * what is wrong about that.
 */
const char *workload_applied(struct workload *workload, size_t lineage, uint64_t position, uint64_t name);
/* Returns whether the result is correct: for a command at its position, for a query with the content there. */
bool workload_judge(const struct workload *workload, size_t lineage, uint64_t position, uint64_t name, struct bytes result);
/* Returns whether a replica holds the whole content of the lineage; also asserts its invariants. */
bool workload_is_content(struct workload *workload, size_t lineage, const struct state *state);
/* How many entries of a lineage somebody holds, or go in time. */
size_t workload_temporary(const struct workload *workload, size_t lineage);
/* How many ended by time, in all lineages: holds and rests; times to live. */
struct work_ended {
	uint64_t released, expired;
};
struct work_ended workload_ended(const struct workload *workload);

/* What a client was told, for linear_check. returned LINEAR_PENDING: it was told nothing. */
struct work_told {
	uint64_t client;
	int64_t invoked, returned;
	struct bytes result;
};
void workload_tell(struct workload *workload, uint64_t name, const struct work_told *told);
const struct linear_history *workload_history(struct workload *workload);    /* to be called when everything was told */

#endif
