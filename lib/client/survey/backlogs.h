/*
 * backlogs.h - collects the backlog (lag) of consumer groups from the reports of producers (REPORT_OF_BACKLOG).
 */
#ifndef CLIENT_BACKLOGS_H
#define CLIENT_BACKLOGS_H

#include "node/node.h"

#define COLLECTOR_LABEL "collector-" /* followed by the short id of the collector */

/* One consumer group at one producer. See struct group_backlog for the numbers. */
struct backlog_row {
	struct id stream;
	struct id group;                   /* zero: the producer has no group */
	struct id producer;
	char label[ENTRY_NAME_MAX + 1];    /* the group's name; empty: unknown */
	uint64_t members, offset, records, bytes, in_flight, failed;
	msec oldest_age;
	bool is_archive;
};

struct backlogs {        /* zero-initialised: empty */
	struct backlog_row *row;
	size_t count, capacity;
};

void backlogs_fini(struct backlogs *backlogs);       /* leaves it empty and valid */

/* Copies a REPORT_BACKLOG item. A label that does not hash to the group's id is omitted, unless it is a collector's. */
void backlogs_add(struct backlogs *backlogs, const struct id *producer, const struct report_backlog *item);
/* Sorts by stream, group and producer. A label from one producer is copied to the other rows of that group. */
void backlogs_sort(struct backlogs *backlogs);
/*
 * Leaves one row for each stream and group, with the sums over its producers. `members` and `oldest_age` are maxima, because a
 * member connects to every producer. `producer` and `offset` are those of the first producer.
 */
void backlogs_sum(struct backlogs *backlogs);

/* Returns the name of the row's stream, borrowed from the catalog, or NULL if the producer does not publish it. */
const char *backlogs_stream_name(const struct catalog *catalog, const struct backlog_row *row);
/* Returns the row's label, which is empty if it is unknown, or "-" if the producer has no group. */
const char *backlogs_group_name(const struct backlog_row *row);

#endif
