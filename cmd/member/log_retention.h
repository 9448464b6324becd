/*
 * log_retention.h - how much of a plain log its members keep: --keep N, or --keep SIZE. What the leader was told counts. Older commands go in
 * portions, a quarter of what stays at a time, so there are often a few more.
 */
#ifndef CMD_MEMBER_LOG_KEEP_H
#define CMD_MEMBER_LOG_KEEP_H

#include "cmd/session/session.h"

#define LOG_KEEP_SIZE_MAX ((uint64_t)256 << 20)

struct log_keep {
	uint64_t commands, bytes;        /* at least so much stays; both 0: everything */
};

/* NULL: everything. A mistake ends the process. */
struct log_keep log_keep_read(const char *text);
/* To be called once a turn. Returns whether something goes: participant_turn has to follow. */
bool log_keep_turn(const struct log_keep *keep, struct group *group, msec now);

#endif
