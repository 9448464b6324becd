/*
 * states.h - a replicated state for tests: numbered cells. Each is a register with compare-and-swap, a counter or an
 * append list, depending on the commands that it gets. linear.h defines what its operations do.
 */
#ifndef TESTS_SIM_STATES_H
#define TESTS_SIM_STATES_H

#include "consensus/state/state.h"
#include "tests/sim/work/linear.h"

#define STATES_CELLS 64

/* ballast: additional bytes in every item of a snapshot, so that snapshots have many chunks; < 64 KiB. */
struct state states_new(size_t ballast);

void states_set(struct state *state, uint64_t cell, struct linear_state content);

/* name: any number but 0; it is part of the command, but the state does not use it. padding: additional bytes at the end. */
void states_command(const struct linear_op *op, uint64_t name, size_t padding, struct buffer *out);
/* Returns false if this is not a command. */
bool states_read_command(struct bytes command, struct linear_op *op, uint64_t *name);
void states_query(const struct linear_op *op, struct buffer *out);
/* Reads a result or an answer into op->result and op->chain. Returns false if it is neither. */
bool states_read_result(struct bytes result, struct linear_op *op);

#endif
