/*
 * stats.h - prints on stderr what a pipe has done so far: one line for everything and one per channel, or one JSON
 * object.
 *
 *     mosaik-produce: stats records=12 bytes=340 consumers=1 seconds=2.001
 *     mosaik-produce: channel peer=0b1f... state=running records=12 bytes=340 lag=0
 *
 *     {"program":"mosaik-produce","records":12,...,"channels":[{"peer":"0b1f...",...}]}
 */
#ifndef CMD_STATS_H
#define CMD_STATS_H

#include "core/base/bytes.h"
#include "core/base/id.h"
#include "core/base/time.h"

struct common;

struct stats {
	struct buffer text;
	const char *program;
	bool is_json;
	bool in_channels;
};

struct stats stats_begin(const char *program, bool is_json);
/* Add fields: before the first channel, to the whole; after that, to the channel begun last. */
void stats_number(struct stats *stats, const char *name, uint64_t value);
void stats_word(struct stats *stats, const char *name, const char *value);
void stats_seconds(struct stats *stats, const char *name, msec span);
void stats_channel(struct stats *stats, const struct id *peer);
/* Writes everything at once, and frees it. */
void stats_print(struct stats *stats);

/*
 * A single line on a terminal that is overwritten again and again: "1234 records, 5.2 MiB, 3.1 MiB/s, 2 consumers".
 * It is shown only in the foreground, and only while nothing else is printed on that terminal: no data, nothing that the
 * end of a pipe or another job makes of it, no statistics and no log.
 */
struct progress {
	msec due;                    /* MSEC_NEVER: never shown */
	msec last;
	uint64_t last_bytes;
};

struct progress_now {
	uint64_t records;
	uint64_t bytes;
	size_t peers;
	const char *peers_are;       /* "consumers" */
};

/* data_fd: where records come from, or go to. */
struct progress progress_begin(const struct common *common, int data_fd, msec now);
struct progress progress_none(void);
void progress_show(struct progress *progress, msec now, const struct progress_now *is);
void progress_end(struct progress *progress);

#endif
