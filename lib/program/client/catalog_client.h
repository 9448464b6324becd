/*
 * catalog_client.h - fetches a network's catalog from one node, once or repeatedly, without joining the network.
 *
 *      catalog_client_open(&client);
 *      if (catalog_client_fetch(&client))                      blocks until the response arrives
 *              status = print(catalog_client_catalog(&client));
 *      return catalog_client_close_or_fail(&client, status);   prints an error if no node responded
 *
 * Blocking calls run the event loop, so they must not be called from a callback. -W, INT, TERM and HUP cancel the client: every
 * blocking call then fails, and the caller must close it.
 */
#ifndef CMD_CATALOG_CLIENT_H
#define CMD_CATALOG_CLIENT_H

#include "client/group/catalog_fetch.h"
#include "program/session/session.h"

enum catalog_traffic {
	TRAFFIC_BRIEF,      /* a few small messages, which share one connection */
	TRAFFIC_REPEATED,   /* the same, but the link stays open, so that later fetches are incremental */
	TRAFFIC_BULK        /* group members get dedicated connections with large packets */
};

/* For a client that also consumes a stream. Its node joins the network, so gossip maintains its catalog. */
struct catalog_joining {
	const struct keypair *identity; /* these three: see session_options */
	const char *data;
	size_t record_max;
	void (*on_stream)(void *self, const struct streams_fact *fact); /* takes fact->message; may be called during a wait */
	void *self;
};

struct catalog_client {
	/* Filled in by the caller. */
	struct common common;   /* a copy, so that one client can use other peers than the rest of the program */
	bool retries;           /* if no node is found or responds, retry until -W expires */
	enum catalog_traffic traffic;
	bool is_silent;         /* do not warn while no node responds; set after the first warning */
	bool lists_peers;       /* if no node responds, the error message lists the peers of -p */
	const char *named_by;   /* the source of those peers, if not -p; may be NULL */
	int *signalled;         /* if not NULL, INT, TERM and HUP are stored here and do not cancel the client */
	bool *reloads;          /* if not NULL, HUP only sets this */
	bool supervises;        /* the caller waits for a command to end, so the loop runs even after a cancellation */
	struct catalog_joining joining; /* zero: the node does not join */

	/* Request state. */
	struct session session;
	struct runtime *runtime;   /* of the session */
	struct node *node;
	struct catalog_fetch fetch;
	bool found_no_peer;        /* no node was found to send the request to */
	bool is_merging;           /* catalog_client_merge_all was called, so requests may end while none is due */
	struct id merged;          /* the last node that responded to such a request */
	const char *cause;         /* why the peers of -p are silent, if their addresses show it; otherwise NULL */
	bool is_refused;           /* it was cancelled because of host certificates, and has printed that */

	/* Wait state. */
	int over;             /* why the client was cancelled: EXIT_DEADLINE, 128 + a signal, ...; 0: not cancelled */
	bool has_fact;        /* `fact` holds a fact that the caller has not read yet */
	struct node_fact fact;
	bool wakes_on_fact;   /* a pending fact keeps the loop from sleeping */
	msec due;             /* when the current wait times out */
};

/* The first request is in flight on return. Exits if the node cannot start. */
void catalog_client_open(struct catalog_client *client);
/* Shuts down gracefully. Returns the exit status, or re-raises the signal that cancelled the client. */
int catalog_client_close(struct catalog_client *client, int status);
/* Like catalog_client_close, but prints an error and exits if no node ever responded. */
int catalog_client_close_or_fail(struct catalog_client *client, int status);
/* Prints why no node responded, and exits with this status. Call it after catalog_client_close. */
_Noreturn void catalog_client_fail(const struct catalog_client *client, int status);

/* Blocks until the next response has updated the catalog. Returns false if the client is cancelled; `over` has the reason. */
bool catalog_client_fetch(struct catalog_client *client);
/* The same for the first response only. Nodes that are still silent at `until` count as unavailable. */
bool catalog_client_fetch_until(struct catalog_client *client, msec until);
/*
 * After a response: adds the catalogs of all other seeds, and of the servers that they list. A node that is cut off lists
 * only its side, so a command that judges the whole network must not rely on one. Blocks for at most CATALOG_MERGE_WAIT.
 */
#define CATALOG_MERGE_WAIT 1000   /* msec */
void catalog_client_merge_all(struct catalog_client *client);
/* The same for one listed peer. Returns false if its response has not arrived by `until`. */
bool catalog_client_merge_from(struct catalog_client *client, const struct id *peer, msec until);
/* Schedules the next request. catalog_client_next reports its outcome. */
void catalog_client_fetch_at(struct catalog_client *client, msec at);
const struct catalog *catalog_client_catalog(const struct catalog_client *client);
/* Contacts only this peer. Call it before catalog_client_open. token: any form that -p accepts; borrowed. */
void catalog_client_pin(struct catalog_client *client, char **token);
/* After a response: sends later requests to this peer of the catalog, even behind a NAT, and keeps the link open. */
void catalog_client_switch_to(struct catalog_client *client, const struct id *peer);
/* Warns that no node has responded yet, with the reason. */
void catalog_client_warn(const struct catalog_client *client);
/* Writes "tried" and the addresses of -p that fit, without their peer ids. */
#define CATALOG_CLIENT_TRIED_SIZE 256
void catalog_client_write_tried(const struct texts *peers, char out[CATALOG_CLIENT_TRIED_SIZE]);
/* Returns why a dial to a listed peer of another host may have failed, or "" if the path is not in doubt. */
const char *catalog_client_path_cause(const struct catalog_client *client, const struct id *peer, enum error failure);

/* ---- for callers that wait for more than the catalog ---- */

enum catalog_client_event { CATALOG_CLIENT_NONE, CATALOG_CLIENT_FETCHED, CATALOG_CLIENT_FAILED, CATALOG_CLIENT_FACT };

/* Returns the next event without blocking. *fact is filled in for CATALOG_CLIENT_FACT. */
enum catalog_client_event catalog_client_next(struct catalog_client *client, struct node_fact *fact);
void catalog_client_drop_events(struct catalog_client *client); /* all that are pending */
/* Blocks until there may be an event, or until `until`. With `wakes_on_fact`, an unread fact also ends the wait. Returns false
 * if the client is cancelled. */
bool catalog_client_wait(struct catalog_client *client, bool wakes_on_fact, msec until);
/* The part of catalog_client_wait before it blocks, for a caller that waits in an outer runtime (runtime_nest). */
void catalog_client_prepare_wait(struct catalog_client *client, bool wakes_on_fact, msec until);
/* Cancels the client with this exit status. Only the first call has an effect. */
void catalog_client_cancel(struct catalog_client *client, int status);
msec catalog_client_now(const struct catalog_client *client);

#endif
