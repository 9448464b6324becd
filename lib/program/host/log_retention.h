/*
 * log_retention.h - retention of a plain log: --keep N or --keep SIZE. The leader's setting applies. Old commands are dropped
 * in batches of a quarter of the retention, so the log is often somewhat longer.
 */
#ifndef CMD_LOG_RETENTION_H
#define CMD_LOG_RETENTION_H

#include "program/session/session.h"

#define LOG_RETENTION_SIZE_MAX ((uint64_t)256 << 20)

struct log_retention {
	uint64_t commands, bytes;        /* the minimum retained; both 0: everything */
};

/* text: NULL retains everything. Exits on a usage error. */
struct log_retention log_retention_parse(const char *text);
/* Call once per turn. Returns true if a compaction started; participant_turn must then follow. */
bool log_retention_turn(const struct log_retention *retention, struct group *group, msec now);

#endif
