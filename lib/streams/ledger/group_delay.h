/*
 * group_delay.h - detects a consumer group that has members but does not advance. Nothing here is stored.
 *
 * A slow command looks like a hung one. So a wait counts only while other records wait too, and only once it is twice as long
 * as the slowest record that the group has acknowledged.
 */
#ifndef LEDGER_GROUP_DELAY_H
#define LEDGER_GROUP_DELAY_H

#include <stdint.h>

#include "core/base/time.h"

#define GROUP_DELAY_AFTER 300000 /* msec without an acknowledgement, at least */
#define GROUP_DELAY_KEY_AFTER 30000 /* the same if one key fills the group */
#define GROUP_DELAY_ATTEMPTS 5 /* after these, a record would have failed by default */

struct account;

/* Reports carry these numbers. If several kinds apply, the highest is reported. */
enum group_delay_kind {
	DELAY_NONE,
	DELAY_NO_PROGRESS,
	DELAY_RETRYING,
	DELAY_KEY_LIMIT,
	DELAY_FAILED_LIMIT, /* kept records fill the group */
	DELAY_SLOW_CONSUMER, /* the producer waits for a paused consumer, plain or not; group_delay_judge never returns it */
	DELAY_WAITING_LIMIT /* the group is full, mostly of records that wait for their next attempt, or of their keys */
};

struct group_delay {
	uint64_t kind; /* enum group_delay_kind */
	uint64_t offset; /* of the record that causes it */
	uint64_t amount; /* NO_PROGRESS, SLOW_CONSUMER: seconds. RETRYING: failed attempts. The limits: records */
};

struct group_delay_timer { /* starts zeroed */
	enum { DELAY_TIMER_IDLE, DELAY_TIMER_WAITING, DELAY_TIMER_ACKNOWLEDGED } state;
	msec since; /* WAITING: the start of the wait. ACKNOWLEDGED: the earliest assignment of those records */
	msec slowest;
};

/* A member has finished a record. group_delay_update must follow before the time advances. */
void group_delay_acknowledge(struct group_delay_timer *timer, msec assigned_at);
/* has_work: the group has members, and a record is in flight or waits for its retry. */
void group_delay_update(struct group_delay_timer *timer, msec now, bool has_work);

struct group_load {
	uint64_t waiting; /* unfinished records for which no command runs */
	uint64_t attempts_max; /* of the group; 0: no limit */
	bool is_full; /* the limit of open records holds back later ones */
};

/* Takes time in proportion to the open records. */
struct group_delay group_delay_judge(const struct account *account, msec now, const struct group_load *load);

#endif
