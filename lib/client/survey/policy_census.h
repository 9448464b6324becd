/*
 * policy_census.h - compares the access policies that nodes report (REPORT_OF_ACCESS).
 */
#ifndef CLIENT_POLICY_CENSUS_H
#define CLIENT_POLICY_CENSUS_H

#include "mesh/access/access.h"
#include "core/base/table.h"
#include "node/report_wire.h"

#define POLICY_FINDING_SIZE 160

struct policy_census_entry;

/* A zero-initialised one is empty. */
struct policy_census {
	struct id_table policies; /* struct access_policy, by the hash of the encoding; each signature is checked once */
	struct id_table newest;   /* by CA: the one of `policies` with the highest version */
	struct policy_census_entry *entry;
	size_t count, capacity;
};

void policy_census_fini(struct policy_census *census);

/* Ignores other kinds of items, and policies with a wrong signature. */
void policy_census_add(struct policy_census *census, const struct id *peer, const struct report_item *item);
/* Adds this process's own policies, with a zero peer id. `access` may be NULL. */
void policy_census_add_own(struct policy_census *census, const struct access *access);

struct policy_finding {
	enum { POLICY_BEHIND, POLICY_CONFLICTS, POLICY_UNSTORED } kind;
	struct id peer;                 /* zero: this process */
	char text[POLICY_FINDING_SIZE]; /* continues a sentence whose subject is the node */
};

/* Returns the next policy that is not the newest, or is not stored. *at starts at 0. */
bool policy_census_next(const struct policy_census *census, size_t *at, struct policy_finding *out);

#endif
