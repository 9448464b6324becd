/*
 * profile.h - a description of one history, as its members send it to the members of other histories, and the rules that
 * compare two of them. lineage.h has the protocol.
 */
#ifndef GROUPS_PROFILE_H
#define GROUPS_PROFILE_H

#include "core/base/blob.h"
#include "core/base/id.h"
#include "core/base/time.h"

struct cbor;

struct profile {
	struct id lineage;
	uint64_t position;    /* commands in the history */
	struct id state_hash; /* at that position; zero: not known */
	uint64_t index;       /* entries that the sender has applied */
	uint64_t echo; /* confirmed: the highest `index` received from the addressee's history before the read started */
	uint8_t voters;
	bool on_disk; /* false only if all members are known to be in memory */
	bool has_leader;
	bool confirmed; /* it comes from the leader, after a linearizable read */
	bool frozen;
	bool redirects; /* the sender redirects its clients to another history */
	bool ending; /* the sender is leaving the history, and has not been able to archive it yet */
	bool restored; /* it continues the data of an earlier history; only streams record that */
	bool is_heir; /* see heir.h */
};

/* One CBOR array. Items that a later version appends are skipped. If anything is wrong, `in` fails. */
void profile_put(struct buffer *out, const struct profile *profile);
struct profile profile_get(struct cbor *in);

/* Returns msec since 1970, or 0 for a history that an older version created. */
msec profile_created(const struct profile *profile);
/* Whether `a` sorts before `b` (by commands, then by id). Only the weaker history gives way automatically. */
bool profile_is_weaker(const struct profile *a, const struct profile *b);
/* The veto: whether `ours` may give way to `other` without an operator's order. */
bool profile_may_give_way(const struct profile *ours, const struct profile *other);
/* Whether `a` is the heir of `b`, and so serves clients even without a leader. */
bool profile_is_heir_of(const struct profile *a, const struct profile *b);
/* Whether `a` serves clients in a conflict with `b`, if both have a leader. Exactly one of the two does. */
bool profile_takes_precedence(const struct profile *a, const struct profile *b);

#endif
