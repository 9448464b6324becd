/*
 * group_overflow.h - the growth of a state that this member's budget did not bound.
 *
 * Admission does not protect a replica that fetches a snapshot, catches up or only observes. Its overflow is what its state has
 * gained since it was last within its ceiling. Data that was on disk at the start is no overflow, and neither a leader nor the
 * lock group has any. service/memory_overflow.h decides when a replica gives up.
 *
 * All sizes are in bytes.
 */
#ifndef MEMBER_GROUP_OVERFLOW_H
#define MEMBER_GROUP_OVERFLOW_H

#include "consensus/member/group.h"

uint64_t group_overflow(const struct group *group);
bool group_overflow_is_loading(const struct group *group); /* it applies the log that was on disk at the start */
bool group_overflow_is_fetching(const struct group *group); /* its state is a part of a snapshot, and not on disk */
/* Halts the group with ERROR_NO_CAPACITY, or returns false if it has halted. Its stored data remains valid. */
bool group_overflow_halt(struct group *group);

#endif
