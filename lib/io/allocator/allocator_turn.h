/*
 * allocator_turn.h - threads take turns at the large allocations of libraries.
 *
 * A thread can hang on its disk, so a turn is overdue after 0.5 s.
 */
#ifndef ALLOCATOR_ALLOCATOR_TURN_H
#define ALLOCATOR_ALLOCATOR_TURN_H

enum allocator_turn {
	TURN_SPARSE, /* see allocator_sparse.h */
	TURN_COPY, /* of a store's file, for which LMDB allocates 2 MiB */
	TURNS
};

bool allocator_turn_take(enum allocator_turn turn); /* false: the current turn is overdue; continue without one */
void allocator_turn_end(enum allocator_turn turn); /* only after allocator_turn_take has returned true */

#endif
