/*
 * incarnation.h - a tag in a member's incarnation (raft/member.h) that shows which version created it.
 *
 * Configurations store incarnations, so the tag tells a restarted member the capabilities of a voter that is down. Versions up
 * to 0.3 draw all 64 bits at random. A voter that is older despite its tag is excluded when it returns, and cannot diverge.
 */
#ifndef GROUPS_INCARNATION_H
#define GROUPS_INCARNATION_H

#include <stdbool.h>
#include <stdint.h>

#include "core/wire/skill.h"

#define INCARNATION_TAG_MASK UINT64_C(0xfffff)
#define INCARNATION_TAG UINT64_C(0x5a104)
#define INCARNATION_SKILLS (SKILLS_OF_CERTIFIED | SKILL_JOB_STAMPS) /* more capabilities need another tag */

static inline uint64_t incarnation_tagged(uint64_t random)
{
	return (random & ~INCARNATION_TAG_MASK) | INCARNATION_TAG;
}

static inline bool incarnation_is_tagged(uint64_t incarnation)
{
	return (incarnation & INCARNATION_TAG_MASK) == INCARNATION_TAG;
}

#endif
