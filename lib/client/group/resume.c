/*
 * resume.c - see resume.h.
 */
#include "client/group/resume.h"

void resume_init(struct resume *resume, uint64_t first)
{
	/* A follow from 0 would begin with the newest change that the member has. */
	*resume = (struct resume){.at = first > 0 ? first : 1};
}

uint64_t resume_restart(struct resume *resume)
{
	resume->skip = resume->delivered;
	return resume->at;
}

bool resume_accept(struct resume *resume, uint64_t version)
{
	if (version < resume->at)
		return false;      /* this member lags the previous one, and replays changes as it catches up */
	if (version > resume->at) {
		*resume = (struct resume){.at = version, .delivered = 1};
		return true;
	}
	if (resume->skip > 0) {
		resume->skip--;
		return false;
	}
	resume->delivered++;
	return true;
}
