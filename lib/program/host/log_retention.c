/*
 * log_retention.c - see log_retention.h.
 *
 * Old commands are compacted into an empty snapshot, through the same replicated path as a state machine's snapshot
 * (state/log_base.h). So every member drops the same commands, and a new member starts with the retained ones.
 */
#include "program/host/log_retention.h"

#include <string.h>

#include "consensus/state/log_state.h"

#define BATCH_MIN 64           /* commands; each compaction costs a log entry and a snapshot */
#define BATCH_SIZE_MIN (64u << 10)

struct log_retention log_retention_parse(const char *text)
{
	struct log_retention retention = {.commands = 0};
	bool is_size = text && text[strspn(text, "0123456789")] != '\0';
	uint64_t number = 0;

	if (text && options_size(text, &number) != OK)
		usage_error("--keep: '%s' is neither a number of commands nor a size (64K, 1M)", text);
	if (text && number == 0)
		usage_error("--keep: the log must retain at least one command");
	if (is_size && number > LOG_RETENTION_SIZE_MAX)
		usage_error("--keep: the limit is 256M, because members hold the log in memory");
	*(is_size ? &retention.bytes : &retention.commands) = number;
	return retention;
}

static bool exceeds(uint64_t now, uint64_t limit, uint64_t batch_min)
{
	uint64_t batch = limit / 4 > batch_min ? limit / 4 : batch_min;

	return limit > 0 && now > limit && now - limit >= batch;
}

bool log_retention_turn(const struct log_retention *retention, struct group *group, msec now)
{
	const struct state *state = group ? group_state(group) : NULL;
	struct group_status status;

	if (!group ||
		(!exceeds(log_state_count(state), retention->commands, BATCH_MIN) &&
			!exceeds(log_state_size(state), retention->bytes, BATCH_SIZE_MIN)))
		return false;
	group_status(group, &status);
	if (status.role != RAFT_IS_LEADER || group_is_folding(group))
		return false;
	return group_fold(group, now, log_state_excess(state, retention->commands, retention->bytes), bytes_of(NULL, 0));
}
