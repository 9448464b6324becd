/*
 * log_retention.c - see log_retention.h.
 *
 * Old commands are compacted into an empty snapshot, through the same replicated path as a state machine's snapshot
 * (replica/log_base.h). So every member drops the same commands, and a new member starts with the retained ones.
 */
#include "cmd/member/log_retention.h"

#include <string.h>

#include "replica/log_state.h"

#define PORTION_MIN 64           /* commands; each compaction costs a log entry and a snapshot */
#define PORTION_SIZE_MIN (64u << 10)

struct log_keep log_keep_read(const char *text)
{
	struct log_keep keep = {.commands = 0};
	bool is_size = text && text[strspn(text, "0123456789")] != '\0';
	uint64_t number = 0;

	if (text && options_size(text, &number) != OK)
		usage_error("--keep: '%s' is neither a number of commands nor a size (64K, 1M)", text);
	if (text && number == 0)
		usage_error("--keep: the log must retain at least one command");
	if (is_size && number > LOG_KEEP_SIZE_MAX)
		usage_error("--keep: the limit is 256M, because members hold the log in memory");
	*(is_size ? &keep.bytes : &keep.commands) = number;
	return keep;
}

static bool is_over(uint64_t now, uint64_t most, uint64_t portion_min)
{
	uint64_t portion = most / 4 > portion_min ? most / 4 : portion_min;

	return most > 0 && now > most && now - most >= portion;
}

bool log_keep_turn(const struct log_keep *keep, struct group *group, msec now)
{
	const struct state *state = group ? group_state(group) : NULL;
	struct group_status status;

	if (!group ||
		(!is_over(log_state_count(state), keep->commands, PORTION_MIN) &&
			!is_over(log_state_size(state), keep->bytes, PORTION_SIZE_MIN)))
		return false;
	group_status(group, &status);
	if (status.role != RAFT_IS_LEADER || group_is_folding(group))
		return false;
	return group_fold(group, now, log_state_excess(state, keep->commands, keep->bytes), bytes_of(NULL, 0));
}
