/* memory_shortage.h - why a store does not fit into the memory of its process. */
#ifndef HOSTING_MEMORY_SHORTAGE_H
#define HOSTING_MEMORY_SHORTAGE_H

#include <stdint.h>

enum shortage_phase { SHORTAGE_NONE, SHORTAGE_NEW, SHORTAGE_LOAD, SHORTAGE_FETCH, SHORTAGE_GROWTH };

/* In bytes; all zero: the store has enough memory. */
struct memory_shortage {
	enum shortage_phase phase;
	uint64_t needed; /* a lower bound */
	uint64_t limit, room; /* of the process, and what that left for the store */
	bool has_no_vote; /* that is certain */
};

#endif
