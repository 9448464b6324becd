/*
 * health.c - see health.h.
 */
#include "consensus/member/health.h"

#include "core/base/check.h"
#include "consensus/member/group.h"

const char *condition_word(enum member_condition condition)
{
	static const char *const words[] = {[CONDITION_OK] = "ok",
		[CONDITION_DOWN] = "down",
		[CONDITION_SILENT] = "silent",
		[CONDITION_DISK_FULL] = "disk-full",
		[CONDITION_DISK_STALLED] = "disk-stalled",
		[CONDITION_LAGGING] = "lagging",
		[CONDITION_PARTITIONED] = "partitioned",
		[CONDITION_OTHER] = "other"};

	ASSERT(condition <= CONDITION_OTHER);
	return words[condition];
}

enum member_condition condition_of_number(uint64_t number)
{
	return number < CONDITION_OTHER ? (enum member_condition)number : CONDITION_OTHER;
}

bool condition_is_alive(enum member_condition condition)
{
	return condition != CONDITION_DOWN && condition != CONDITION_SILENT;
}

bool condition_is_disk_fault(enum member_condition condition)
{
	return condition == CONDITION_DISK_FULL || condition == CONDITION_DISK_STALLED;
}

bool condition_observe_loss(msec *impaired_at, msec now, enum member_condition condition)
{
	*impaired_at = condition == CONDITION_OK ? MSEC_NEVER : msec_min(*impaired_at, now);
	return *impaired_at <= now - HEALTH_LOST_AFTER;
}

const char *health_word(enum health_level level)
{
	return level == HEALTH_GOOD ? "good" : level == HEALTH_WEAK ? "weak" : "down";
}

struct health health_estimate(const struct group_status *status)
{
	unsigned quorum = status->voters / 2u + 1;
	struct health health = {.level = HEALTH_DOWN, .is_estimate = true};

	if (!status->online || status->voters_up < quorum)
		return health;
	health.level = status->voters_up < status->voters || status->joint || status->frozen ? HEALTH_WEAK : HEALTH_GOOD;
	/* The counts do not cover the outgoing voters of a joint configuration. */
	health.survives = status->joint ? 0 : (uint8_t)(status->voters_up - quorum);
	return health;
}

bool health_accepts_writes(const struct group_status *status)
{
	return status->online && status->health.level != HEALTH_DOWN;
}

/* A member that is cut off reports HEALTH_DOWN, which says nothing about the others. */
bool health_is_fresher(const struct group_status *a, const struct group_status *b)
{
	if (a->online != b->online)
		return a->online;
	if (!a->online && (a->voters == 0) != (b->voters == 0))
		return a->voters > 0; /* an emptied member can learn the term before it has a configuration */
	if (a->term != b->term)
		return a->term > b->term;
	if ((a->role == RAFT_IS_LEADER) != (b->role == RAFT_IS_LEADER))
		return a->role == RAFT_IS_LEADER;
	return a->health.level != HEALTH_DOWN && b->health.level == HEALTH_DOWN;
}
