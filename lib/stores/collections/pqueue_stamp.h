/*
 * pqueue_stamp.h - the wall clock in a pqueue: fencing tokens, the keys of added jobs, and the time of a failure.
 *
 * A state has no clock. So the member that accepts such a command wraps it in a stamp with its own time (`prepare` in
 * state/state.h).
 *
 * Tokens and keys are serial numbers from one counter, which each stamp raises to its time in microseconds. The counter never
 * falls within a history, whatever the clocks do. A history that replaces another continues above it, unless its clock is
 * behind by more than the time between the two. Until its first stamp, a queue has no counter, and tokens are log positions.
 *
 * The counter is in snapshots and in the hash. It is not in backups, which versions without stamps must be able to read.
 */
#ifndef COLLECTIONS_PQUEUE_STAMP_H
#define COLLECTIONS_PQUEUE_STAMP_H

#include "core/base/time.h"
#include "stores/values/type.h"

/* Msec since 1970: the years 2001 and 2255. Between them, a serial number has 16 digits and is exact as a double. */
#define PQUEUE_WALL_MIN INT64_C(1000000000000)
#define PQUEUE_WALL_MAX INT64_C(9000000000000)
#define PQUEUE_SERIALS_PER_MSEC 1000

/* Wraps a command, and has its result. An empty one only raises the counter. wall is clamped to the range above. */
void pqueue_stamp(struct buffer *out, msec wall, struct bytes command);

/* Appends the key with this serial number, in stored form. type: any but TYPE_BOOL. */
void pqueue_serial_key(enum type type, uint64_t serial, struct buffer *out);

#endif
