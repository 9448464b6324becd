/*
 * turns.h - a lock with a timeout, for work that is only more economical if threads do it one at a time.
 *
 * A holder can hang on its disk, so a turn becomes overdue after 0.5 s. Other threads then continue without it.
 */
#ifndef OS_TURNS_H
#define OS_TURNS_H

#include <stdbool.h>

enum turn {
	TURN_SPARSE, /* see allocator_sparse_begin */
	TURN_COPY, /* of a store's file, for which LMDB allocates 2 MiB */
	TURNS
};

bool turn_take(enum turn turn); /* false: the current turn is overdue */
void turn_end(enum turn turn); /* only after turn_take has returned true */

#endif
