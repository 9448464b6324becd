/*
 * leader_link.h - blocking requests to the leaders of several groups, over one catalog client. Nothing here prints or exits.
 */
#ifndef CMD_CLIENT_LEADER_LINK_H
#define CMD_CLIENT_LEADER_LINK_H

#include "program/client/catalog_client.h"

/* Shared by all groups. */
struct leader_search {
	struct catalog_client *client;
	struct id_table silent; /* peers that did not answer, which are tried last; the caller releases it */
};

struct leader_link {
	/* Filled in by the caller. */
	struct id group;
	const struct id *key; /* candidates for the group's key; borrowed */
	size_t key_count;
	struct access_target target; /* borrowed: members need `serve` on it */

	size_t key_at;               /* the candidate in use */
	struct client_status status; /* of the last member that answered; no members if none did; the caller releases it */
	struct client_refusal refusal; /* by a member in the last leader_link_status; empty: none */
};

/* Updates `status` from the leader. The errors are those of group_client_init_direct. */
MUST_CHECK enum error leader_link_status(struct leader_search *search, struct leader_link *link);
/* Sends a request to the member that `status` is from, and returns its outcome. */
enum error leader_link_send(struct leader_search *search, struct leader_link *link, struct client_request request);
/* The same, and appends the bytes of the answer to *answer, unless that is NULL. */
enum error leader_link_ask(struct leader_search *search, struct leader_link *link, struct client_request request,
	struct buffer *answer);
/* Returns whether the peer has shown a host certificate without `serve` on the group. */
bool leader_link_is_barred(struct leader_search *search, struct leader_link *link, const struct id *peer);

#endif
