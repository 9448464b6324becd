/*
 * catalog_fetch.h - decides when a client requests the catalog, and from which nodes.
 *
 *              ask_at, no open link                    response, if persistent
 *      IDLE ---------------------------> FULL ------------------------------------> INCREMENTAL
 *       ^ |                               | response, or failure with backoff         ^     | response, or failure
 *       | +-------------------------------|---------- ask_at, the link is open -------+     |
 *       +---------------------------------+-------------------------------------------------+
 *
 * A full request goes to the seeds (-p and the nodes of this host), which only the driver knows. It also goes to some peers of
 * the last response, so that the client outlives its seeds. Each request takes the next few, because some may be gone.
 */
#ifndef CLIENT_CATALOG_FETCH_H
#define CLIENT_CATALOG_FETCH_H

#include "node/node.h"

struct catalog_fetch {
	/* Filled in by the driver. */
	struct node *node;    /* a guest; borrowed */
	msec started_at;
	msec retry_until;     /* a failure after this time and after `grace_until` is final */
	bool is_persistent;   /* the link stays open (node_stay), so later requests are incremental */
	struct id pinned;     /* the only node to contact; zero: any node */

	/* OVERDUE is set by a driver that passes on the previous catalog because the response is late. That ends no search. */
	enum { CATALOG_FETCH_IDLE, CATALOG_FETCH_FULL, CATALOG_FETCH_INCREMENTAL, CATALOG_FETCH_OVERDUE } state;
	msec ask_at; /* time of the next request; MSEC_NEVER: none is scheduled */
	msec grace_until; /* set while a group client replaces a lost member, or a name is being looked up */
	bool is_partial; /* see catalog_fetch_widen; cleared when a member is found */
	size_t answers;
	msec answered_at;
	struct id member; /* the node that responded last */
	struct id preferred; /* a peer that is known to be up, for the next full request; zero: none */
	size_t cursor; /* in the catalog: where the peers of the next full request start */
	enum error failure; /* why the last request failed */
};

enum catalog_fetch_action {
	CATALOG_FETCH_WAIT, /* for a fact, or until catalog_fetch_deadline */
	CATALOG_FETCH_ASK_PINNED, /* send the request to `pinned` */
	CATALOG_FETCH_ASK_SEEDS /* send the request to the seeds, then call catalog_fetch_ask_peers */
};
enum catalog_fetch_action catalog_fetch_next(struct catalog_fetch *fetch, msec now);
msec catalog_fetch_deadline(const struct catalog_fetch *fetch);
/* Sends the request to peers of the last response, and returns their number. */
size_t catalog_fetch_ask_peers(struct catalog_fetch *fetch, msec now);

/* For NODE_LISTED. Returns whether the catalog is now complete. */
bool catalog_fetch_on_response(struct catalog_fetch *fetch, msec now, const struct id *peer);
/* For NODE_LIST_FAILED, or if there is no node to contact. Returns false if the failure is final. */
bool catalog_fetch_on_failure(struct catalog_fetch *fetch, msec now, enum error reason);
/*
 * The node that answered may be cut off, and list too few others. From now on, each request is a full one, and the responses
 * add up. The first call extends `grace_until`, so that the other seeds have time to respond.
 */
void catalog_fetch_widen(struct catalog_fetch *fetch, msec now);
/* Whether only nodes that have just started, and that serve no store, are listed, while another node has yet to respond. */
bool catalog_fetch_awaits_others(const struct catalog_fetch *fetch, msec now);
/* Whether the node that answered has just started, so that its catalog may still be incomplete. */
bool catalog_fetch_is_new(const struct catalog_fetch *fetch, msec now);
/* Whether some node has yet to respond or fail. A response after the first is no event, but adds to the catalog. */
bool catalog_fetch_has_open_requests(const struct catalog_fetch *fetch);
/* In a network with a pool, a store may have been created a moment ago, on a host whose news has yet to arrive. */
bool catalog_fetch_awaits_gossip(const struct catalog_fetch *fetch, msec now);

#endif
