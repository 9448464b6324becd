/*
 * level.c - see level.h.
 */
#include "core/wire/level.h"

#include "core/base/check.h"

/* The index is the level. Add a row for each release, and never change that of a published one. */
static const struct level_row {
	char release[8];
	uint64_t marker; /* every node announces it from this release on */
	uint64_t others; /* the other capabilities that the release added */
	uint64_t closed; /* not a capability: the node is a voter of a group below this level */
} levels[] = {
	{"0.4", 0, (SKILL_GATE - 1) | SKILL_REPLICATED, 0},
	{"0.5", SKILL_GATE, SKILL_POSTS | SKILL_ORDER | SKILL_ABOUT, SKILL_BIT(62)},
	{"0.6", SKILL_V0_6, 0, SKILL_BIT(60)},
	{"0.7", SKILL_V0_7, 0, SKILL_BIT(59)},
	{"0.8", SKILL_V0_8, 0, SKILL_BIT(58)},
};

#define LATEST ((unsigned)(sizeof levels / sizeof levels[0]) - 1)
_Static_assert(LATEST <= LEVEL_MAX, "the id of a history can record every level");

unsigned level_latest(void)
{
	return LATEST;
}

const char *level_release(unsigned level)
{
	ASSERT(level <= LATEST);
	return levels[level].release;
}

uint64_t level_capabilities(unsigned level)
{
	uint64_t skills = level_markers(level);

	for (unsigned i = 0; i <= level; i++)
		skills |= levels[i].others;
	return skills;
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

	while (level > 0 && (needs & (levels[level].marker | levels[level].others)) == 0)
		level--;
	return level;
}

unsigned level_supported(uint64_t skills)
{
	return level_announced(skills & ~level_closed_bits(0));
}

uint64_t level_closed_bits(unsigned level)
{
	uint64_t bits = 0;

	for (unsigned i = level + 1; i <= LATEST; i++)
		bits |= levels[i].closed;
	return bits;
}

unsigned level_announced(uint64_t skills)
{
	unsigned level = 0;

	while (level < LATEST && (skills & levels[level + 1].marker) != 0 && (skills & levels[level + 1].closed) == 0)
		level++;
	return level;
}
