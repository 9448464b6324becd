/*
 * entry_members.h - sorts the members of a JSON entry in one pass, and finds those that `load` would drop.
 *
 * A store accepts its own parts, its state in "mosaik", and what its verbs print beside an entry, such as "revision". Any
 * other member may be data, as in {"sensor":"t1","value":21}.
 */
#ifndef ENTRIES_ENTRY_MEMBERS_H
#define ENTRIES_ENTRY_MEMBERS_H

#include "stores/collections/collection.h"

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

bool entry_members_is_known(struct bytes name); /* some kind of store prints it */
/* object: JSON. A name with an escape is foreign; the stored form of values/document.h has no needless ones. */
void entry_members_find(struct bytes object, struct entry_members *out);
bool entry_members_have(const struct entry_members *members, enum part part); /* as text or in base64 */
/* Returns the name of a member that a store of this kind would drop. Its data is NULL if there is none. */
struct bytes entry_members_dropped(enum collection_kind kind, const struct entry_members *members);
/* A line of `watch` is an entry only if its change creates one. Returns NULL if so, or else the name of that change. */
const char *entry_members_required_op(enum collection_kind kind, const struct entry_members *members);

#endif
