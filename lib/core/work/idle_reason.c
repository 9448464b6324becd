/* idle_reason.c - see idle_reason.h. */
#include "core/work/idle_reason.h"

static const struct {
	const char *name, *text;
} reasons[] = {
	[IDLE_UNKNOWN] = {"unknown", "version 0.8 reports no reason"},
	[IDLE_EMPTY] = {"empty", "no work is left"},
	[IDLE_FAILED] = {"failed", "the remaining work has failed, or is blocked by a failure"},
	[IDLE_DELAYED] = {"delayed", "the remaining work is delayed"},
	[IDLE_RUNNING] = {"running", "the remaining work is running, or is blocked by running work"},
	[IDLE_BACKOFF] = {"backoff", "work waits for a retry"},
	[IDLE_WITHHELD] = {"withheld", "work is ready, but was not assigned to this worker"},
	[IDLE_ON_HOLD] = {"on-hold", "work is on hold until 'resume'"},
};

const char *idle_reason_name(enum idle_reason reason)
{
	return reasons[reason].name;
}

const char *idle_reason_text(enum idle_reason reason)
{
	return reasons[reason].text;
}
