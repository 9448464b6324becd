/* send_ahead.c - see send_ahead.h. */
#include "stores/jobs/send_ahead.h"

#include "core/base/minmax.h"

static struct send_ahead advanced_to(const struct send_ahead *pace, msec now)
{
	msec period = now / SEND_AHEAD_PERIOD;

	if (period == pace->period)
		return *pace;
	return (struct send_ahead){.period = period, .finished_before = period == pace->period + 1 ? pace->finished : 0};
}

void send_ahead_count(struct send_ahead *pace, msec now)
{
	*pace = advanced_to(pace, now);
	pace->finished++;
}

uint64_t send_ahead_limit(const struct send_ahead *pace, msec now, uint64_t most)
{
	struct send_ahead recent = advanced_to(pace, now);

	return u64_min(u64_max(u64_max(recent.finished, recent.finished_before), 1), most);
}
