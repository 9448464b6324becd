/*
 * census.h - what a CA command learns from the nodes, and what it decides from that. There is no I/O here.
 *
 *     census_list, census_answer and census_add_*    for the catalog and the reports
 *     census_decide                                  merges the findings and the goal into the CA's policy and records
 *     census_state, census_is_complete               judge the delivery of that policy
 *
 * A stolen host may lie. A node is therefore identified by the certificate of its connection, never by its report. Policies
 * count from any source because they are signed, but only a trusted node can end enforcement. Other statements count only from
 * a trusted node: one whose certificate is neither revoked nor about to be.
 */
#ifndef ACCESS_CENSUS_H
#define ACCESS_CENSUS_H

#include "mesh/access/ca_records.h"
#include "core/base/address.h"
#include "core/base/table.h"
#include "core/base/time.h"

#define CENSUS_ITEMS_MAX 4096 /* sightings and voters that are taken from one node */
#define CENSUS_SERIALS_AHEAD 1024 /* how far a reported serial number may exceed the known certificates and still be recorded */

struct census_goal {
	const char *name; /* revoke the certificates with this name; borrowed; NULL: none */
	uint32_t serial; /* revoke this one; 0: none */
	enum { CENSUS_KEEP_MODE, CENSUS_ENFORCE, CENSUS_PERMIT } mode;
};

/* A peer that a node has seen in the last day, and since it started. */
struct census_sighting {
	const struct census_node *reporter;
	uint32_t serial; /* 0: it had no certificate */
	char name[HOST_NAME_LENGTH_MAX + 1];
	struct id peer; /* zero: a client, or unknown */
	struct address address;
	bool is_client;
	msec age;
};

struct census_sightings {
	struct census_sighting *item;
	size_t count, capacity;
};

struct census_vote {
	const struct census_node *reporter;
	struct id group;
};

struct census_node {
	struct id peer;
	char *host; /* as it calls itself, for messages; NULL: unknown */
	bool is_listed; /* in a catalog */
	struct id_table listers; /* struct census_node: those whose catalog has it */
	bool has_sent_catalog;
	bool has_replicas; /* set by the caller if its catalog entry lists a group */
	bool has_answered;
	bool has_refused; /* set by the caller if it refused the CA's certificate; unsigned, so only for messages */
	bool is_witness; /* see census_add_witness */
	bool has_other_ca, has_other_enforcing_ca;
	const struct host_certificate *certificate; /* borrowed; NULL: none of this CA */
	struct access_policy *policy; /* NULL: it has reported no valid one */
	uint64_t stored_version;
	size_t items; /* taken from its report */
	struct census_sightings seen; /* of this node, by others */
	struct census_vote *vote; /* the groups in which others report it as a voter */
	size_t votes, vote_capacity;
};

struct census {
	const struct crypto *crypto;
	struct census_goal goal;
	struct access_policy known; /* all policies, merged; only census_decide settles its mode */
	struct id_table nodes; /* struct census_node, by peer id */
	struct census_sightings sightings;
	const struct census_node *witness; /* the latest; NULL: none */
	bool has_overflowed; /* set by the caller once its catalog was full, and so may have lost nodes */
};

void census_init(struct census *census, const struct crypto *crypto, const struct access_policy *own,
	const struct census_goal *goal);
void census_fini(struct census *census);

/* Adds a node of a catalog. host: empty if unknown. */
struct census_node *census_list(struct census *census, const struct id *peer, struct bytes host);
/* Records that the catalog of `lister` has `peer`. Ignored after an overflow, which bounds the memory. */
void census_add_listing(struct census *census, const struct id *lister, const struct id *peer);
/* Records that the whole catalog of this trusted node has been added. No witness counts after an overflow. */
void census_add_witness(struct census *census, struct census_node *node);
/* Ignores an invalid policy. peer: zero for one of unknown origin. */
void census_add_policy(struct census *census, const struct id *peer, struct bytes policy, uint64_t stored_version);
/* These two take only a node's first report. The sighting's `reporter` is ignored. */
void census_add_sighting(struct census *census, const struct id *reporter, const struct census_sighting *sighting);
void census_add_voter(struct census *census, const struct id *reporter, const struct id *group, const struct id *voter,
	struct bytes host);
/* Ends a report. certificate: verified on the connection, and borrowed until census_fini; NULL: none. */
void census_answer(struct census *census, const struct id *peer, const struct host_certificate *certificate);

bool census_trusts(const struct census *census, const struct census_node *node);
/* The latest sighting of this node by a trusted one; NULL: none. */
const struct census_sighting *census_last_seen(const struct census *census, const struct census_node *node);

/* The record of the certificate that the node has presented, or was last seen with; NULL: none. */
const struct ca_record *census_record_of(const struct census *census, const struct census_node *node,
	const struct ca_records *records);

struct census_serials {
	bool has[HOST_SERIAL_MAX + 1];
};
/*
 * Finds the certificates that the host `name` may also have: those seen at its address or inside it, and those named like
 * NAME-users. Untrusted reports count too, so the result is only for a warning.
 */
void census_related_serials(const struct census *census, const struct ca_records *records, const char *name,
	struct census_serials *out);
/* Finds the serial numbers that the records or trusted nodes know under several names. A restored CA issues such numbers. */
void census_shared_serials(const struct census *census, const struct ca_records *records, struct census_serials *out);

/* ---- the new policy ---- */

struct census_decision {
	bool has_new_records; /* the caller must store the records first, */
	bool has_new_policy; /* and then the policy */
	bool has_conflict; /* no single policy had all revocations and the mode; without a goal, the policy is left unchanged */
	bool has_taken_mode; /* the mode was taken from the nodes */
	size_t matches; /* certificates that the goal revokes, including those that were revoked before */
};

/*
 * Updates the CA's records and policy. It can be repeated, and then changes nothing unless there are new findings. The signer
 * recreates forgotten certificates that nodes have presented. ERROR_FULL: no higher version is left.
 *
 * A name does not revoke a shared serial number. A goal marks the records of nodes that lack the policy, as awaited for
 * replicas and as unconfirmed for others, until a node with that certificate has stored the policy or it is revoked.
 */
MUST_CHECK enum error census_decide(struct census *census, const struct access_signer *signer, struct ca_records *records,
	struct access_policy *policy, struct census_decision *out);

/* ---- its delivery ---- */

enum census_state {
	CENSUS_ABSENT, /* only mentioned, or silent and listed only by nodes that are not trusted */
	CENSUS_REVOKED,
	CENSUS_CURRENT, /* has stored the policy */
	CENSUS_UNSTORED, /* applies the policy, but has not stored it */
	CENSUS_BEHIND,
	CENSUS_SILENT,
	CENSUS_CONFLICTING, /* has a policy that this one cannot replace */
	CENSUS_UNCERTIFIED
};

enum census_state census_state(const struct census *census, const struct census_node *node, const struct access_policy *policy);
/* Whether the command cannot succeed while the node is in this state. */
bool census_is_missing(const struct census *census, enum census_state state, const struct access_policy *policy);
/* No node is missing, and the catalog of a trusted node shows that no node was hidden. */
bool census_is_complete(const struct census *census, const struct access_policy *policy);

/* ---- consequences ---- */

/* Whether enforcement has not begun on any trusted node, so that it could still lock hosts out. */
bool census_is_permissive(const struct census *census);
/* Whether enforcement could lock out this node. */
bool census_node_lacks_certificate(const struct census *census, const struct census_node *node);
/*
 * Fills an empty list with the latest sighting without a certificate for each address and role; the caller frees `item`.
 * It leaves out nodes whose address has since been used by a node with a certificate, as after a migration.
 */
void census_uncertified_peers(const struct census *census, struct census_sightings *out);
/* Whether the node is revoked, and has no certificate of a second CA that may still admit it. */
bool census_node_is_lost(const struct census *census, const struct census_node *node);
/* Adds the groups that have a revoked voter, and no quorum without it. The values of the table mean nothing. */
void census_lost_quorums(const struct census *census, struct id_table *groups);

#endif
