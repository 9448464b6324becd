/*
 * backlogs.h - collects everything that holds records: consumer groups, spools, followers of files and queues.
 */
#ifndef CLIENT_BACKLOGS_H
#define CLIENT_BACKLOGS_H

#include "node/node.h"

#define COLLECTOR_LABEL "collector-" /* followed by the short id of the collector */

/* One consumer group at one producer, or another holder. See struct report_backlog. A number may be REPORT_UNKNOWN. */
struct backlog_row {
	struct id stream;
	struct id group;                   /* zero: the producer has no group */
	struct id producer;
	char label[ENTRY_NAME_MAX + 1];    /* the group's name; empty: unknown */
	uint64_t members, offset, records, bytes, in_flight, failed;
	msec oldest_age; /* negative: unknown */
	bool is_archive, is_on_hold;
	uint64_t finished; /* of a consumer group; see struct group_backlog */
	uint64_t lost, blocked;
	uint64_t kept; /* of `failed`: still in a producer's journal */
	uint64_t damaged_files; /* at most `lost` */
	msec sync_time;
	uint64_t retrying; /* jobs of a queue; `records` includes them */
	uint64_t delayed; /* they wait for a time. `records` includes those of a group, and of a queue only `retrying` */
	uint64_t schedules_failed; /* of a queue */
	enum backlog_kind kind;
	enum backlog_stall stall;
	struct group_delay delay;
	struct id awaited; /* the consumer of DELAY_SLOW_CONSUMER */
	enum report_fate fate;
	uint64_t version, epoch;
	struct holder_counts dismissed; /* `lost` and `failed` do not include these */
	char name[ENTRY_NAME_MAX + 1];     /* of the stream or queue; empty: see backlogs_stream_name */
	char detail[ENTRY_NAME_MAX + 1];
};

struct backlogs {        /* zero-initialised: empty */
	struct backlog_row *row;
	size_t count, capacity;
};

void backlogs_fini(struct backlogs *backlogs);       /* leaves it empty and valid */

struct backlog_row *backlogs_append(struct backlogs *backlogs, const struct backlog_row *row); /* returns the copy */
/* Copies a BACKLOG or HOLDER item. A group's label that does not hash to its id is omitted, unless it is a collector's. */
void backlogs_add(struct backlogs *backlogs, const struct id *producer, const struct report_backlog *item);
bool backlogs_is_newer(const struct backlog_row *row, const struct backlog_row *other); /* two copies of one holder */
bool backlogs_is_stalled(const struct backlog_row *row);
bool backlogs_is_routine(const struct backlog_row *row); /* a follower that stopped cleanly, with nothing waiting or lost */
bool backlogs_is_finished(const struct backlog_row *row); /* it has nothing to report, so backlogs_sum omits it */
/* Sorts by stream, group and producer. A label from one producer is copied to the other rows of that group. */
void backlogs_sort(struct backlogs *backlogs);
/*
 * Leaves one row for each stream and group, with the sums over its producers. `members` and `oldest_age` are maxima, because a
 * member connects to every producer. `producer` and `offset` are those of the first producer. Of a spool or a follower,
 * only the newest report counts, and none if the holder has stopped and holds nothing.
 */
void backlogs_sum(struct backlogs *backlogs);

bool backlogs_has_stream(const struct backlogs *backlogs, const struct id *stream); /* a producer or leader has reported it */
/* Returns the name of the row's stream, borrowed from the catalog, or NULL if the producer does not publish it. */
const char *backlogs_stream_name(const struct catalog *catalog, const struct backlog_row *row);
/* Returns the row's label, which is empty if it is unknown, or "-" if the producer has no group. */
const char *backlogs_group_name(const struct backlog_row *row);
uint64_t backlogs_ready(const struct backlog_row *row); /* of `records`: neither running nor delayed; or REPORT_UNKNOWN */
uint64_t backlogs_oldest_seconds(const struct backlog_row *row); /* or REPORT_UNKNOWN */
/* Whether the label of a holder belongs to another row now. */
bool backlogs_is_superseded(const struct backlogs *backlogs, const struct backlog_row *row);
const char *backlogs_kind_word(enum backlog_kind kind);

#endif
