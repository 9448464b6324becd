/*
 * policy_wait.h - decides whom a node serves while it starts. It may have missed a revocation, and the hello of a named peer
 * (-p) brings the current policy.
 *
 * A revoked host may itself be a named peer, so an answer counts only for the clients of other hosts. The wait ends for all
 * when every named peer has answered or failed, or after POLICY_WAIT_MAX. The owner asks only about links that carry data.
 */
#ifndef ACCESS_POLICY_WAIT_H
#define ACCESS_POLICY_WAIT_H

#include "mesh/access/host_certificate.h"
#include "core/base/address.h"
#include "core/base/table.h"
#include "core/base/time.h"

#define POLICY_WAIT_MAX 5000 /* msec */

/* The owner sets the first three members. In a zero-initialised one, the wait is over. Certificates are borrowed. */
struct policy_wait {
	msec until;
	size_t named; /* how many peers */
	const struct host_certificate *own;
	const struct host_certificate *witness; /* of the first other host that answered; NULL: none */
	struct number_table settled; /* the named peers that have answered or failed */
	struct id_table nodes; /* the nodes that answered */
};

struct policy_answer {
	struct id peer;
	struct address from;
	const struct host_certificate *certificate; /* NULL: none that is valid */
};

/* Reports the hello of a node. It is ignored unless it matches `dial`, which is the named peer with this number. */
void policy_wait_answer(struct policy_wait *wait, size_t number, const struct dial *dial, const struct policy_answer *answer);
void policy_wait_skip(struct policy_wait *wait, size_t number); /* no answer will come from this named peer */
bool policy_wait_is_over(const struct policy_wait *wait, msec now);
/* Returns whether this peer has to wait. certificate: NULL if it has none. */
bool policy_wait_holds(const struct policy_wait *wait, msec now, const struct id *peer,
	const struct host_certificate *certificate);
void policy_wait_fini(struct policy_wait *wait);

#endif
