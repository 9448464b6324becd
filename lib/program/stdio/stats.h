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
#include "program/stdio/progress.h"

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

#endif
