/*
 * local_health.c - see local_health.h.
 */
#include "mesh/discovery/local_health.h"

#include "core/base/check.h"

#define NODES_PER_POINT 12        /* of the limit, so that a network of up to this size has constant timers */
#define DELAY_PER_POINT 40        /* msec; a suspicion and its refutation have one second for up to 25 hops */
#define SUSPICIONS_PER_POINT 12   /* whose refutations every node may have to verify */
#define JOINS_PER_POINT 4
#define CROWD 32 /* nodes; the growth of a smaller network overloads no contact */
#define DELAY_HARMLESS 200 /* msec; a shorter one endangers no ping */
#define OVERLOADED_FOR 10000 /* msec after a late timer */
#define OVERLOADED_PER_POINT 800 /* msec for each point of the limit, if that is longer: a larger network settles later */
#define DECAY_INTERVAL 1500       /* msec in which a quarter of the score decays; the highest one lasts 15 s */

static void raise_to(struct local_health *health, msec now, uint64_t score)
{
	if (score < health->score)
		return;
	health->score = score < health->score_max ? (unsigned)score : health->score_max;
	health->decay_at = now + DECAY_INTERVAL;
}

/* The decay waits this long too, but then makes up for all time after OVERLOADED_FOR. */
static msec overloaded_for(const struct local_health *health)
{
	return msec_max(OVERLOADED_FOR, (msec)health->score_max * OVERLOADED_PER_POINT);
}

void local_health_advance(struct local_health *health, msec now, size_t nodes)
{
	size_t points = nodes > 0 ? (nodes - 1) / NODES_PER_POINT : 0;

	health->score_max = points < LOCAL_HEALTH_MULTIPLIER_MAX ? (unsigned)points : LOCAL_HEALTH_MULTIPLIER_MAX - 1;
	health->decay_at = msec_max(health->decay_at, health->overloaded_until - overloaded_for(health) + OVERLOADED_FOR);
	while (health->score > 0 && health->decay_at <= now && !local_health_is_overloaded(health, now)) {
		health->score = health->score * 3 / 4;
		health->decay_at += DECAY_INTERVAL;
	}
	if (nodes >= health->nodes + JOINS_PER_POINT && nodes >= CROWD)
		raise_to(health, now, health->score + (nodes - health->nodes) / JOINS_PER_POINT);
	if (nodes >= health->nodes + JOINS_PER_POINT || nodes < health->nodes)
		health->nodes = nodes;
}

void local_health_note_delay(struct local_health *health, msec now, msec delay)
{
	if (delay >= LOCAL_HEALTH_LATE && health->score_max > 0)
		health->overloaded_until = now + overloaded_for(health);
	if (delay >= DELAY_HARMLESS)
		raise_to(health, now, (uint64_t)delay / DELAY_PER_POINT);
}

void local_health_note_false_alarm(struct local_health *health, msec now)
{
	raise_to(health, now, health->score + 1);
}

void local_health_note_suspicions(struct local_health *health, msec now, size_t count)
{
	raise_to(health, now, count / SUSPICIONS_PER_POINT);
}

bool local_health_is_overloaded(const struct local_health *health, msec now)
{
	return now < health->overloaded_until;
}

unsigned local_health_multiplier(const struct local_health *health)
{
	ASSERT(health->score < LOCAL_HEALTH_MULTIPLIER_MAX);
	return 1 + health->score;
}
