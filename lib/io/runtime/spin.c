/*
 * spin.c - see spin.h.
 */
#include "io/runtime/spin.h"

#include "core/base/minmax.h"

#define NEAR_MOST (2 * SPIN_EARNED)   /* leaves a reserve, so that one delayed turn does not end the polling */
#define MISSED 4                      /* near turns lost for one that was not: one poll in five may be in vain */
#define BACKOFF 4                     /* factor by which the pause after a crowd grows */
#define MEMORY 8                      /* turns over which their length is averaged */

/* SPIN_NEAR and SPIN_FAR, as they are for this host. */
static nsec near_of(const struct spin *spin)
{
	nsec near = SPIN_TURNS * spin->work;

	return near < SPIN_NEAR ? SPIN_NEAR : near < SPIN_NEAR_MAX ? near : SPIN_NEAR_MAX;
}

static nsec far_of(const struct spin *spin)
{
	return near_of(spin) * (SPIN_FAR / SPIN_NEAR);
}

void spin_wake(struct spin *spin, nsec now, size_t bytes)
{
	nsec gap = now - spin->rested_at;
	bool light = bytes <= SPIN_LIGHT;

	spin->woke_at = now;
	spin->not_far = light && gap <= far_of(spin) ? spin->not_far + 1 : 0;
	if (!light)
		spin->near = 0;
	else if (gap > near_of(spin))
		spin->near = spin->near > MISSED ? spin->near - MISSED : 0;
	else if (spin->near < NEAR_MOST)
		spin->near++;
}

static nsec patience(const struct spin *spin, nsec now)
{
	if (now < spin->not_before)
		return 0;
	if (spin->near >= SPIN_EARNED)
		return near_of(spin);
	return spin->not_far >= SPIN_EARNED && now % SPIN_PERIOD < SPIN_TRIAL ? far_of(spin) : 0;
}

nsec spin_rest(struct spin *spin, nsec now)
{
	nsec span = patience(spin, now);

	if (now - spin->woke_at <= SPIN_NEAR_MAX)   /* a longer one had other work, or lost its processor */
		spin->work = (spin->work * (MEMORY - 1) + now - spin->woke_at) / MEMORY;
	if (span > 0 && ++spin->calm > SPIN_CALM)
		spin->pause = 0;
	spin->rested_at = spin->looked_at = now;
	spin->until = now + span;
	return span;
}

bool spin_looks(struct spin *spin, nsec now)
{
	if (now - spin->looked_at > far_of(spin)) {
		spin->pause = spin->pause == 0 ? SPIN_CROWDED : u64_min(BACKOFF * spin->pause, SPIN_CROWDED_MAX);
		spin->calm = 0;
		spin->not_before = now + spin->pause;
		return false;
	}
	spin->looked_at = now;
	return now < spin->until;
}
