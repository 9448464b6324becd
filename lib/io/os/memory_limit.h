/*
 * memory_limit.h - how much memory the system lets this process use, in bytes. UINT64_MAX means that no limit was found.
 */
#ifndef OS_MEMORY_LIMIT_H
#define OS_MEMORY_LIMIT_H

#include <stdint.h>

#include "core/base/bytes.h"

/* The smallest of the cgroup's limit, the resource limits and the machine's memory; at least 1. It can change at any time. */
uint64_t memory_limit_find(void);
/* What RLIMIT_DATA and RLIMIT_AS leave for data. Unlike the other limits, they also count pages that are not resident. */
uint64_t memory_limit_of_resources(void);
/* The smallest limit of our cgroup and its ancestors, in version 1 or 2. root: the prefix of /proc and /sys, normally "". */
uint64_t memory_limit_of_cgroup(const char *root);
/* The same for a list in the format of /proc/self/cgroup, which is borrowed. */
uint64_t memory_limit_of_list(const char *root, struct bytes list);
/* The total in /proc/meminfo, where LXC shows the limit of a container; without that file, the machine's memory. */
uint64_t memory_limit_of_host(const char *root);

#endif
