/*
 * memory_left.h - how much more memory this process can use before the system refuses it or kills the process.
 *
 * Unlike the memory account, this is measured. Other processes in the same cgroup are not counted. Any thread may call it.
 */
#ifndef OS_MEMORY_LEFT_H
#define OS_MEMORY_LEFT_H

#include <stdint.h>

/* In bytes; UINT64_MAX: unknown. resident_max: the limit of the cgroup or the host. The resource limits apply as well. */
uint64_t memory_left(uint64_t resident_max);

#endif
