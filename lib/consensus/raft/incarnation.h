/*
 * incarnation.h - a tag in a member's incarnation (raft/member.h), which only version 0.7 reads.
 *
 * Without it, a restarted member of 0.7 takes a voter that is down for one of 0.3, and refuses some commands of queues.
 */
#ifndef GROUPS_INCARNATION_H
#define GROUPS_INCARNATION_H

#include <stdint.h>

#define INCARNATION_TAG_MASK UINT64_C(0xfffff)
#define INCARNATION_TAG UINT64_C(0x5a104)

static inline uint64_t incarnation_tagged(uint64_t random)
{
	return (random & ~INCARNATION_TAG_MASK) | INCARNATION_TAG;
}

static inline bool incarnation_is_tagged(uint64_t incarnation)
{
	return (incarnation & INCARNATION_TAG_MASK) == INCARNATION_TAG;
}

#endif
