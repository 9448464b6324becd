/* ready_jobs.c - see ready_jobs.h. */
#include "stores/jobs/ready_jobs.h"

#include "core/base/minmax.h"
#include "stores/collections/change.h"

#define UNKNOWN UINT64_MAX
#define FREE_MISSES 1 /* every worker finds the queue empty once before it is idle */
#define DOUBLINGS 4 /* from the first backoff to the longest */

void ready_jobs_assume(struct ready_jobs *self)
{
	*self = (struct ready_jobs){.has_changed = true, .most = UNKNOWN};
}

void ready_jobs_on_claim(struct ready_jobs *self)
{
	self->has_changed = false;
	self->most = 0;
}

/* The end of a pause reports only one of its jobs as put. */
void ready_jobs_on_empty(struct ready_jobs *self, uint64_t withheld)
{
	self->misses++;
	if (withheld > 0)
		self->most = UNKNOWN;
}

/* A removal that precedes the claim in the log may concern a job that was not counted. The bound holds from the claim on. */
void ready_jobs_on_change(struct ready_jobs *self, struct bytes change)
{
	struct change decoded;

	if (change_decode(change, &decoded) != OK) {
		ready_jobs_assume(self);
	} else if (decoded.op == CHANGE_PUT) {
		self->has_changed = true;
		self->most += self->most != UNKNOWN;
	} else if (decoded.op == CHANGE_REMOVE) {
		self->most -= self->most != UNKNOWN && self->most > 0;
	}
}

bool ready_jobs_may_exist(const struct ready_jobs *self)
{
	return self->has_changed && self->most > 0;
}

/* Several jobs need several workers, so they shorten the backoff. */
msec ready_jobs_backoff(const struct ready_jobs *self, uint64_t random)
{
	if (self->misses <= FREE_MISSES)
		return 0;
	uint64_t half = (READY_JOBS_BACKOFF_MAX / 2) >> u64_less(DOUBLINGS, self->misses - FREE_MISSES - 1);

	return (msec)((half + random % half) / (self->most != UNKNOWN ? u64_max(self->most, 1) : 1));
}
