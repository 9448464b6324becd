/* vote_settings.c - see vote_settings.h. */
#include "program/options/vote_settings.h"

#include "program/options/options.h"
#include "consensus/raft/raft_tuning.h"
#include "core/base/text.h"

void vote_settings_check(const struct vote_settings *vote, const char *data)
{
	if (vote->is_kept && !data)
		usage_error("--keep-vote needs --data DIR: a replica in memory loses its vote when it stops");
	if (vote->is_kept && vote->never)
		usage_error("--keep-vote does not apply to a replica that never votes");
	if (vote->is_kept && vote->leaves)
		usage_error("--keep-vote and --leave exclude each other");
	if (!data && !vote->in_memory && !vote->never)
		usage_error("add --data DIR to keep the data on disk, or --in-memory if a stop may lose it");
}

bool vote_settings_keeps_vote(const struct vote_settings *vote, const char *data)
{
	return data && !vote->never && !vote->leaves;
}

unsigned vote_settings_reluctance(const char *text)
{
	uint64_t factor;

	if (!text || *text == '\0')
		return text ? RAFT_RELUCTANCE_DEFAULT : 0;
	if (!text_number(bytes_of_text(text), RAFT_RELUCTANCE_MAX, &factor) || factor < RAFT_RELUCTANCE_DEFAULT)
		usage_error("--reluctant: '%s' is not a number from %d to %d", text, RAFT_RELUCTANCE_DEFAULT,
			RAFT_RELUCTANCE_MAX);
	return (unsigned)factor;
}
