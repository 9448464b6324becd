/*
 * result.h - what a command did or what a query found, in one form for all collections.
 *
 *      [outcome, count, [value, ...]]        the values as in their stored form (type.h); [null]: left out, too long
 *      [outcome, count, [value, ...], revision]        only if the request asked for a revision, or is a claim
 */
#ifndef COLLECTIONS_RESULT_H
#define COLLECTIONS_RESULT_H

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/wire/limits.h"   /* COLLECTION_ENTRY_MAX */
#include "stores/values/type.h"

enum outcome {
	OUTCOME_DONE,            /* yes: done, found, swapped, won */
	OUTCOME_NOTHING,         /* no: absent, empty, out of range, or there already; nothing was changed */
	OUTCOME_MISMATCH,        /* a compare-and-swap that found something else, a `once` that was set before, a job's key in use */
	OUTCOME_TYPE,            /* refused: a key or value is not of the collection's type */
	OUTCOME_RANGE,           /* refused: an insertion beyond the end */
	OUTCOME_FULL,            /* refused: the queue is full, and no entry is lower */
	OUTCOME_LARGE,           /* refused: an entry above COLLECTION_ENTRY_MAX, or one to take that does not fit a result */
	OUTCOME_MALFORMED,       /* not a command of this collection */
	OUTCOMES
};

const char *outcome_name(enum outcome outcome);          /* "mismatch" */
bool outcome_is_refusal(enum outcome outcome);           /* neither yes nor no */

#define RESULT_VALUES_MAX 3

struct result {
	enum outcome outcome;
	uint64_t count;                                  /* its meaning depends on the command or query */
	struct bytes value[RESULT_VALUES_MAX];           /* borrowed */
	size_t values;
	bool left_out;                                   /* the values were too long for a result; `values` is 0 */
	uint64_t revision;                               /* see map_wire.h; of a claim, pqueue_terms_read; 0: none */
};

/* Appends a result. Leaves out the values if the result might otherwise be longer than `most` bytes. */
void result_put(struct buffer *out, const struct result *result, size_t most);
bool result_fits(const struct result *result, size_t most);
MUST_CHECK enum error result_decode(struct bytes encoded, struct result *out);     /* ERROR_MALFORMED */
/*
 * Whether a comparison failed only because value[0] spells a JSON number differently, such as 1.0 for 1. The comparison in the
 * log can never change, so the client repeats its command with value[0] in place of `expected`.
 */
bool result_respells(const struct result *result, enum type type, struct bytes expected);

#endif
