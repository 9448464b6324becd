/*
 * group_audit.h - a new leader finds out whether a rolled-back voter may have cost the log committed commands.
 *
 * Raft assumes that a voter keeps what it has acknowledged. A disk snapshot of a running member breaks that, and cannot be told
 * from a crash. A member is therefore *unsure* after a start that follows no clean stop, and after it has discarded entries.
 *
 * A new leader accepts no proposal and changes no voters until its term is *cleared*, in one of two ways:
 *
 *   1. Every quorum contains a sure voter whose log is a prefix of the leader's. Such a voter has discarded nothing, so the
 *      leader has all that it ever acknowledged, and each committed entry was acknowledged by one of them.
 *   2. After GROUP_AUDIT_ELECTIONS election timeouts, the leader commits the owner's *remedy*, which makes a loss harmless.
 *
 * A member is sure again once it has stored the log of a cleared term. A sole voter always clears its term.
 */
#ifndef GROUPS_GROUP_AUDIT_H
#define GROUPS_GROUP_AUDIT_H

#include "consensus/member/group.h"

#define GROUP_AUDIT_ELECTIONS 4

struct group_audit_options {
	bool is_sure; /* the store is new, or its last owner stopped cleanly while it was sure */
	struct bytes remedy; /* a command that the previous release knows; copied */
};

/* Call it once, before the group receives a message. Either all members of a group enable audits, or none. */
void group_audit_enable(struct group *group, const struct group_audit_options *options);
bool group_audit_is_sure(const struct group *group);
bool group_audit_is_cleared(const struct group *group); /* the current term; always true without audits */

#endif
