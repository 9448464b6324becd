/*
 * timing.c - see timing.h.
 */
#include "cmd/shared/options/timing.h"

#include "cmd/shared/options/options.h"
#include "consensus/raft/raft_tuning.h"
#include "core/base/text.h"

unsigned timing_reluctance(const char *text)
{
	uint64_t factor;

	if (!text || *text == '\0')
		return text ? RAFT_RELUCTANCE_DEFAULT : 0;
	if (!text_number(bytes_of_text(text), RAFT_RELUCTANCE_MAX, &factor) || factor < RAFT_RELUCTANCE_DEFAULT)
		usage_error("--reluctant: '%s' is not a number from %d to %d", text, RAFT_RELUCTANCE_DEFAULT,
			RAFT_RELUCTANCE_MAX);
	return (unsigned)factor;
}

void timing_check(bool lan, bool wan)
{
	if (lan && wan)
		usage_error("--lan and --wan exclude each other");
}
