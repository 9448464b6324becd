/* group_identity.h - computes the id of a group, for its members and for the clients of the pool. */
#ifndef CMD_OPTIONS_GROUP_IDENTITY_H
#define CMD_OPTIONS_GROUP_IDENTITY_H

#include "program/options/options.h"
#include "consensus/member/group.h"

struct ticket_policy;

/* With the signature of the state, it determines the id. The pointers are borrowed. */
struct group_identity {
	const char *kind, *name;
	const char *key_path; /* NULL: none; see group_key */
	const struct ticket_policy *policy; /* NULL: none */
	enum store_timing timing;
	uint8_t copies_min;
	uint64_t generation; /* 0: the store is served, or was adopted */
};

/* The result has the group's key, so the caller wipes it. */
struct group_terms group_identity_terms(const struct common *common, const struct group_identity *identity);
struct id group_identity_id(const struct common *common, const struct group_identity *identity, struct state empty); /* taken */

#endif
