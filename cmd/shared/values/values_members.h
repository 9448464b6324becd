/*
 * values_members.h - sorts the members of a JSON entry in one pass, and finds those that `load` would drop.
 *
 * A store accepts its own parts, "mosaik" (values_state.h), and what its verbs print beside an entry, such as "revision". Any
 * other member may be data, as in {"sensor":"t1","value":21}.
 */
#ifndef CMD_VALUES_MEMBERS_H
#define CMD_VALUES_MEMBERS_H

#include "cmd/shared/values/values.h"

/* The first members are in the order of enum part. */
enum entry_member {
	MEMBER_PART,
	MEMBER_PART_B64 = MEMBER_PART + PARTS,
	MEMBER_STATE = MEMBER_PART_B64 + PARTS,
	MEMBER_INDEX,
	MEMBER_REVISION,
	MEMBER_OP,
	MEMBER_VERSION,
	MEMBER_LAST,
	MEMBER_CURSOR,
	MEMBER_JOB_STATE,
	MEMBER_READY_AT,
	MEMBER_TRY,
	MEMBER_HOST,
	MEMBER_HOST_B64,
	MEMBER_STATUS,
	MEMBER_FAILED_AT,
	MEMBER_LAST_ERROR,
	MEMBER_LAST_ERROR_B64,
	MEMBER_LEASE,
	MEMBER_TOKEN,
	MEMBER_VALID_MS,
	ENTRY_MEMBERS
};

/* Everything points into the object. */
struct entry_members {
	struct bytes value[ENTRY_MEMBERS]; /* JSON; empty: absent */
	struct bytes foreign; /* the name of the first other member; data is NULL if there is none */
};

struct entry_object {
	struct buffer
		text; /* in the stored form of values/document.h. Empty: the line has only its parts, and `members` is unset */
	struct entry_members members;
};

/* object: in the stored form of values/document.h. */
void values_members_find(struct bytes object, struct entry_members *out);
/* Returns false, with the reason and a remedy in `problem`, if a store of this kind would drop or misread a member. */
bool values_members_check(enum collection_kind kind, const struct entry_members *members, char problem[VALUES_PROBLEM_SIZE]);

#endif
