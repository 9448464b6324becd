/*
 * log_retention.h - retention of a plain log: --keep N or --keep SIZE. The leader's setting applies. Old commands are dropped
 * in batches of a quarter of the retention, so the log is often somewhat longer.
 */
#ifndef CMD_MEMBER_LOG_KEEP_H
#define CMD_MEMBER_LOG_KEEP_H

#include "cmd/session/session.h"

#define LOG_KEEP_SIZE_MAX ((uint64_t)256 << 20)

struct log_keep {
	uint64_t commands, bytes;        /* the minimum retained; both 0: everything */
};

/* text: NULL retains everything. Exits on a usage error. */
struct log_keep log_keep_read(const char *text);
/* Call once per turn. Returns true if a compaction started; participant_turn must then follow. */
bool log_keep_turn(const struct log_keep *keep, struct group *group, msec now);

#endif
