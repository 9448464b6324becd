/*
 * sum.h - adds a number to a stored value. A log command uses it, so its results must never change.
 *
 * Two integers add exactly, within the range of u64 for that type, and of i64 for any other. For the types f64 and json, any
 * other two numbers add as doubles.
 */
#ifndef VALUES_SUM_H
#define VALUES_SUM_H

#include "stores/values/type.h"

/*
 * Appends the stored form of the sum. before: a valid stored form; NULL: 0. by: a number as text.
 * Returns false, and appends nothing, if either is no number, or if the type cannot hold the sum.
 */
bool sum_add(enum type type, const struct bytes *before, struct bytes by, struct buffer *out);
/* Whether sum_add would add a nonzero JSON integer as a double although either term has a magnitude of 2^53 or more. */
bool sum_rounds_integer(enum type type, const struct bytes *before, struct bytes by);

#endif
