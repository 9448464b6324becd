/*
 * lock_trust.h - decides whether a lock client may send commands to a lock server. This prevents split brain.
 *
 * A command may start only in a history that has more than half of the named servers. A server counts once, and only as a
 * voter or as a standby with log entries. An observer does not count (lock_server.h), nor does a voter that has moved to
 * another history.
 *
 * A client whose command has started may renew and release without that majority, in the history that granted its lease, unless
 * more named servers are elsewhere. A renewal needs a quorum of that history, and starts no command.
 */
#ifndef LOCKS_LOCK_TRUST_H
#define LOCKS_LOCK_TRUST_H

#include "consensus/member/group.h"

struct lock_evidence { /* all pointers are borrowed */
	/* What the server has reported. Only it and the leader know the entries of a standby. */
	struct id server;
	const struct group_status *status;
	const struct group_member *member;
	size_t members;

	const struct id *named; /* the lock servers that the client names; zero: the key is not known */
	size_t count;
	/* Returns whether the catalog shows this server in another history than the reported one. */
	bool (*is_elsewhere)(const struct lock_evidence *evidence, const struct id *server);
	const void *self;
	bool has_lease; /* see lock_client_on_history */
};

enum lock_verdict {
	LOCK_TRUSTED,
	LOCK_TRUSTED_BY_HOLDER, /* the majority is missing, so no other client would be granted the lock */
	LOCK_NO_MAJORITY,
	LOCK_NO_QUORUM, /* the server has no leader, or its leader cannot commit */
	LOCK_READ_ONLY /* the server is an observer, for example while it is drained */
};

enum lock_verdict lock_trust_judge(const struct lock_evidence *evidence);

static inline bool lock_trust_accepts(enum lock_verdict verdict)
{
	return verdict == LOCK_TRUSTED || verdict == LOCK_TRUSTED_BY_HOLDER;
}

/* The parts of the verdict, for messages. */
bool lock_trust_counts(const struct lock_evidence *evidence, const struct id *server);
bool lock_trust_has_majority(const struct lock_evidence *evidence); /* true without named servers */
bool lock_trust_has_quorum(const struct lock_evidence *evidence);
bool lock_trust_is_from_observer(const struct lock_evidence *evidence);

#endif
