/*
 * health.h - the health of a group and the condition of its members. group_health.c observes them, and every command and metric
 * that reports health uses the result. Health is only reported: elections and changes of voters do not depend on it.
 */
#ifndef GROUPS_HEALTH_H
#define GROUPS_HEALTH_H

#include "core/base/time.h"
#include "consensus/raft/member.h"

#define HEALTH_PERIOD 2000        /* msec between health messages */
#define HEALTH_LOST_AFTER 3000    /* msec of impairment before a warning; a restart or a new connection takes less */
#define HEALTH_PATIENCE 6000      /* msec of silence, or of lag, after which a member no longer counts */
#define HEALTH_DELAY_MAX 10000    /* msec from a fault until every member that can be reached reports it */

/* The numbers are part of the protocol. A number that a later version adds is read as CONDITION_OTHER. */
enum member_condition {
	CONDITION_OK,             /* the member answers and can write; only such a voter counts as up */
	CONDITION_DOWN,           /* there is no connection to it */
	CONDITION_SILENT,         /* it is connected, but does not answer */
	CONDITION_DISK_FULL,
	CONDITION_DISK_STALLED,   /* a write to its disk has failed or has not finished in time */
	CONDITION_LAGGING,        /* it has not stored or applied older entries, or is fetching a snapshot */
	CONDITION_PARTITIONED,    /* it reaches the leader, but not every other voter */
	CONDITION_OTHER
};

const char *condition_word(enum member_condition condition);   /* "ok", "down", "silent", "disk-full", ... */
enum member_condition condition_of_number(uint64_t number);
bool condition_is_alive(enum member_condition condition);      /* the member's process answers */
bool condition_is_disk_fault(enum member_condition condition);
/*
 * Records one observation of a member, and returns whether it has been impaired for HEALTH_LOST_AFTER.
 * impaired_at: updated to the first of its consecutive observations as impaired. It starts as MSEC_NEVER.
 */
bool condition_observe_loss(msec *impaired_at, msec now, enum member_condition condition);

enum health_level {
	HEALTH_DOWN,              /* no leader, or no quorum that can write */
	HEALTH_WEAK,              /* degraded: a voter is not up, the voters are changing, or histories are in conflict */
	HEALTH_GOOD
};

const char *health_word(enum health_level level);       /* "down", "weak", "good" */

struct health {
	enum health_level level;
	uint8_t survives;         /* how many more voters may stop, whichever they are, without stopping the group */
	enum member_condition own;       /* of the member that reports */
	bool is_estimate; /* derived from the counts in a plain status, which include silent voters and full disks */
};

struct group_status;

/* The health that follows from the counts in a status alone. */
struct health health_estimate(const struct group_status *status);
/* Whether the member has a leader that can commit. */
bool health_accepts_writes(const struct group_status *status);
/* Whether status `a` of a group should be reported rather than status `b` from another member. */
bool health_is_fresher(const struct group_status *a, const struct group_status *b);

#endif
