/*
 * cell_wire.h - builders for the commands and queries of a cell, ready to be proposed or asked.
 *
 * Each function appends one command or query to a buffer. Answers are results (result.h). Values are
 * in their stored form (type.h).
 */
#ifndef COLLECTIONS_CELL_WIRE_H
#define COLLECTIONS_CELL_WIRE_H

#include "core/base/bytes.h"

/* Commands. */
void cell_set(struct buffer *out, struct bytes value);           /* DONE; count 1: it was empty; 0: with the old value */
void cell_clear(struct buffer *out);                             /* DONE, or NOTHING: it was empty */

struct cell_swap {
	bool has_expected;               /* else: the cell must be empty */
	bool has_replacement;            /* else: the cell is cleared */
	struct bytes expected;
	struct bytes replacement;
};
/* DONE: the cell was as expected; count is 1 unless it was empty and stays so. MISMATCH: with the present value, if any. */
void cell_cas(struct buffer *out, const struct cell_swap *swap);

/* Queries. */
void cell_get(struct buffer *out);                               /* DONE with the value, or NOTHING */

#endif
