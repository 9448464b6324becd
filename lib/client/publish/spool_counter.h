/*
 * spool_counter.h - the small files of numbers beside a spool's journal, and their format.
 *
 *      numbers [8 each, big-endian], checksum of the numbers [16]
 *
 * Version 0.5 ignores the checksum, and writes none. Its files are recognised by their exact size.
 */
#ifndef PUBLISHER_SPOOL_COUNTER_H
#define PUBLISHER_SPOOL_COUNTER_H

#include "core/base/checksum.h"

#define COUNTER_NUMBERS_MAX 6
#define COUNTER_SIZE_MAX (COUNTER_NUMBERS_MAX * sizeof(uint64_t) + CHECKSUM_SIZE) /* bytes */

enum counter_file {
	COUNTER_LOST, /* see spool_losses.h for this one and the next four */
	COUNTER_LOST_EPOCH,
	COUNTER_GAPS,
	COUNTER_GAPS_EPOCH,
	COUNTER_GROUP_LOSSES,
	COUNTER_CREATED, /* the first start with -i, in msec since 1970 */
	COUNTER_FOLLOWER, /* identifies the follower of files in reports; it is written after the first positions */
	COUNTER_ENQUEUED, /* see disk/journal/inbox_census.h */
	COUNTER_FIRST_RUN, /* appender.first_run */
	COUNTER_FRAMING, /* see disk/journal/journal_forms.h */
	COUNTER_FILES
};

struct spool_counter {
	uint64_t number[COUNTER_NUMBERS_MAX]; /* 0 where the file has none, or is damaged */
	enum { COUNTER_MISSING, COUNTER_UNCHECKED, COUNTER_VERIFIED, COUNTER_DAMAGED } state; /* ignored for writing */
};

/* The functions block. */
struct spool_counter_ops {
	struct spool_counter (*read)(void *self, enum counter_file file); /* an unreadable file is damaged */
	/* Atomic. Returns whether the file is synced. On a full disk, it succeeds only if the file exists. */
	bool (*write)(void *self, enum counter_file file, struct spool_counter counter);
	void (*remove)(void *self, enum counter_file file);
};

const char *spool_counter_name(enum counter_file file);
/* The result borrows `out`. */
struct bytes spool_counter_encode(enum counter_file file, struct spool_counter counter, uint8_t out[COUNTER_SIZE_MAX]);
struct spool_counter spool_counter_decode(enum counter_file file, struct bytes content);

#endif
