/*
 * timing.c - see timing.h.
 */
#include "cmd/shared/options/timing.h"

#include <stdlib.h>
#include <string.h>

#include "cmd/shared/options/options.h"
#include "consensus/raft/raft_tuning.h"

unsigned timing_reluctance(const char *text)
{
	unsigned long factor;

	if (!text || *text == '\0')
		return text ? RAFT_RELUCTANCE_DEFAULT : 0;
	factor = text[strspn(text, "0123456789")] == '\0' ? strtoul(text, NULL, 10) : 0;
	if (factor < RAFT_RELUCTANCE_DEFAULT || factor > RAFT_RELUCTANCE_MAX)
		usage_error("--reluctant: '%s' is not a number from %d to %d", text, RAFT_RELUCTANCE_DEFAULT,
			RAFT_RELUCTANCE_MAX);
	return (unsigned)factor;
}

void timing_check(bool lan, bool wan)
{
	if (lan && wan)
		usage_error("--lan and --wan exclude each other");
}
