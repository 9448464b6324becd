/*
 * roster.h - keeps the members of a group in the catalog of a long-running client, so that it can fail over to members that
 * joined after it started.
 *
 * The client requests its member's status every few seconds, on the link that it already has. It fetches the catalog only if
 * the status lists a member that the catalog lacks. A dead voter is in no catalog, so the fetches back off.
 */
#ifndef CLIENT_ROSTER_H
#define CLIENT_ROSTER_H

#include "client/group/catalog_fetch.h"

#define ROSTER_TICKET (UINT64_MAX - 2)   /* of the status requests */
#define ROSTER_INTERVAL 4000             /* msec between them */

struct roster {
	msec check_at;        /* readable: the next request; MSEC_NEVER: one is in flight, or the roster is not in use */
	struct id unlisted;   /* XOR of the members that the catalog lacked at the last check */
	msec fetch_at;        /* earliest time of another fetch for the same members */
	msec backoff;
};

/* Sends the status request on `link` if it is due. */
void roster_tick(struct roster *roster, msec now, struct catalog_fetch *fetch, struct client *link);
/* Takes the result with ROSTER_TICKET, and may schedule a fetch. */
void roster_on_result(struct roster *roster, msec now, struct catalog_fetch *fetch, const struct id *group,
	const struct client_fact *fact);

#endif
