/*
 * inbox_reporter.h - elects one process to report an inbox that has no producer, and decides when it may stop.
 *
 * The reporter holds an open file description lock on the file `enqueued`, so a child process inherits the role. Other
 * writers leave their records to it. It counts again after it has released the lock, so it misses none of them.
 */
#ifndef JOURNAL_INBOX_REPORTER_H
#define JOURNAL_INBOX_REPORTER_H

#include "disk/journal/inbox_census.h"

enum inbox_duty {
	INBOX_DUTY_NONE, /* a producer runs, or the inbox is empty */
	INBOX_DUTY_OURS, /* the caller must close `lock` */
	INBOX_DUTY_TAKEN, /* another process reports */
	INBOX_DUTY_LATE, /* other processes report, and have had no answer in time */
	INBOX_DUTY_IMPOSSIBLE /* census.error has the reason */
};

struct inbox_reporter {
	struct journal_label label;
	unsigned attempts; /* for one count; at least 1. Beside a late reporter, the election sets it to 1 */
	bool (*post)(void *self, const struct inbox_census *census); /* blocks; returns whether a server has confirmed it */
	void *self;
	/* Set by inbox_reporter_elect. */
	struct inbox_census census;
	int lock;
};

enum inbox_duty inbox_reporter_elect(struct inbox_reporter *reporter);
/* Both need INBOX_DUTY_OURS. The first one tells other writers, until a post succeeds, not to rely on us. */
void inbox_reporter_mark_late(const struct inbox_reporter *reporter);
/* Posts until a server has the current count, another process takes over, the inbox is gone or the attempts are used up. */
void inbox_reporter_run(struct inbox_reporter *reporter);

#endif
