/*
 * level.c - see level.h.
 */
#include "core/wire/level.h"

#include "core/base/check.h"

/* The index is the level. Add a row for each release, and never change that of a published one. */
static const struct level_row {
	uint64_t marker; /* every node announces it from this release on */
	uint64_t closed; /* see level_closed_bit */
} levels[] = {
	{0, 0},
	{SKILL_GATE, SKILL_BIT(62)},
	{SKILL_V0_6, SKILL_BIT(60)},
	{SKILL_V0_7, SKILL_BIT(59)},
	{SKILL_V0_8, SKILL_BIT(58)},
	{SKILL_V0_9, SKILL_BIT(57)},
};

#define LATEST ((unsigned)(sizeof levels / sizeof levels[0]) - 1)
static_assert(LATEST <= LEVEL_MAX, "the id of a history can record every level");

unsigned level_latest(void)
{
	return LATEST;
}

unsigned level_previous(void)
{
	return LATEST - 1;
}

uint64_t level_markers(unsigned level)
{
	uint64_t skills = 0;

	ASSERT(level <= LATEST);
	for (unsigned i = 0; i <= level; i++)
		skills |= levels[i].marker;
	return skills;
}

unsigned level_needed(uint64_t needs)
{
	unsigned level = LATEST;

	while (level > 0 && (needs & levels[level].marker) == 0)
		level--;
	return level;
}

bool level_is_upgraded(uint64_t skills)
{
	return level_needed(skills) == LATEST;
}

uint64_t level_closed_bit(unsigned level)
{
	ASSERT(level > 0 && level <= LATEST);
	return levels[level].closed;
}
