/*
 * runtime_loads.h - charges the states that threads are loading to the memory account, which belongs to the loop.
 */
#ifndef RUNTIME_RUNTIME_LOADS_H
#define RUNTIME_RUNTIME_LOADS_H

#include <stdint.h>

/* Changes one load's charge from *charged to `bytes`, and updates *charged. It must end at 0. Any thread may call it. */
void runtime_loads_charge(uint64_t *charged, uint64_t bytes);

struct runtime;
void runtime_loads_review(struct runtime *runtime); /* updates the account at once; call it before a loaded state is added */

#endif
