/*
 * once_wire.h - builders for the commands and queries of a once, ready to be proposed or asked.
 *
 * Each function appends one command or query to a buffer. Answers are results (result.h). Values are
 * in their stored form (type.h).
 */
#ifndef COLLECTIONS_ONCE_WIRE_H
#define COLLECTIONS_ONCE_WIRE_H

#include "core/base/bytes.h"

void once_set(struct buffer *out, struct bytes value);           /* DONE: this value won. MISMATCH: with the value set before */
void once_get(struct buffer *out);                               /* query: DONE with the value, or NOTHING */

#endif
