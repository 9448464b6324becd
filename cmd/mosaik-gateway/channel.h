/*
 * channel.h - the gateway's clients of groups (group/group_client.h), on one node and one catalog.
 *
 * Requests share a channel where they can. A shared channel is retired at its first failure: its users keep it, and the next
 * request starts a new search. So a failure never outlasts its cause, and a write that has timed out is not resent for long.
 */
#ifndef GATEWAY_CHANNEL_H
#define GATEWAY_CHANNEL_H

#include "core/base/heap.h"
#include "client/group/group_client.h"
#include "program/client/catalog_client.h"
#include "program/api/api_request.h"

enum channel_use {
	CHANNEL_READS, /* shared */
	CHANNEL_WRITES, /* shared; that of a collection has a session */
	CHANNEL_CLAIMS, /* the same, and it follows the store's changes */
	CHANNEL_TAILS, /* shared; it follows the status of a stream, which changes with each batch */
	CHANNEL_PRIVATE /* for a snapshot or a follow, of which a link has only one */
};

struct channel_pool {
	struct catalog_client *catalog;
	struct id *key; /* of -k */
	size_t keys;
	char lock_group[ID_TEXT_SIZE]; /* its id, so that the search of each lock request does not read all stores */
	struct list channels;
	struct number_table by_link; /* a cache: channels by their last_link */
	struct id_table shared;
	struct heap timers;
	bool (*on_report)(struct channel_pool *pool, const struct node_fact *fact); /* returns whether it took the message */
	msec fetched_at; /* when the last request for the catalog ended */
	msec connected_until; /* until when its answer shows that the network can be reached */
	enum { DAEMONS_NEVER_SEEN, DAEMONS_LISTED, DAEMONS_GONE } daemons; /* those with a pool, in the last answer */
};

struct channel { /* users may read it, and may use the client of a private one */
	struct list place;
	struct group_client client;
	struct channel_pool *pool;
	enum channel_use use;
	unsigned kind; /* see api_request */
	char name[API_NAME_MAX + 1];
	struct id id; /* in pool->shared */
	uintptr_t last_link; /* the address of the link that had the last fact */
	size_t key; /* index in pool->key; after the last one: the public key */
	struct catalog_fetch fetch; /* only collects the client's wishes, which the pool merges into the real one */
	msec catalog_due; /* when the client gets the old catalog if no new one has come; MSEC_NEVER: it wants none */
	struct heap_node timer;
	struct list users;
	msec idle_since;
	struct collection_shape shape; /* of a store, once a member was connected */
	uint64_t skills; /* of all members, at the last connection */
	struct api_error failure; /* final */
};

struct channel_user {
	/* Filled in by the user. The callbacks must not leave the channel for another user. */
	void (*wake)(struct channel_user *user); /* the channel has connected or failed, or a call has its answer */
	void (*on_fact)(struct channel_user *user, const struct client_fact *fact); /* any other than that answer; borrowed */

	struct channel *channel; /* NULL: none */
	struct list place;
	enum { CHANNEL_USER_IDLE, CHANNEL_USER_CALLING, CHANNEL_USER_ANSWERED } state;
	struct group_call call;
};

/* catalog: borrowed, and open before the pool is used. Exits if a key file is invalid. */
void channel_pool_init(struct channel_pool *pool, struct catalog_client *catalog, const struct texts *key_paths);
void channel_pool_fini(struct channel_pool *pool); /* all users have left */
void channel_pool_receive(struct channel_pool *pool); /* delivers the node's facts */
msec channel_pool_tick(struct channel_pool *pool); /* call it last before the loop sleeps; returns when it is due again */
/* Returns why the gateway cannot serve, as a static text, or NULL if it can. Frequent calls make the result more recent. */
const char *channel_pool_check(struct channel_pool *pool);

struct access_target channel_target(unsigned kind, const char *name);
void channel_join(struct channel_pool *pool, const struct api_request *request, enum channel_use use,
	struct channel_user *user);
void channel_leave(struct channel_user *user); /* abandons its call; does nothing without a channel */
bool channel_has_leader(const struct channel *channel); /* a member is connected, and has not reported that it lacks one */
/* Like remote_has_capabilities, and notices an upgrade of the members. */
bool channel_has_capabilities(struct channel *channel, uint64_t skills);
void channel_retire(struct channel *channel);
void channel_touch(struct channel *channel); /* after direct use of its client */

/* One call at a time. The request's bytes are borrowed until the answer. */
void channel_call(struct channel_user *user, const struct client_request *request, msec deadline);
/* Returns false if there is no answer. The caller drops out->message. For out->reason, see group_client_end_call. */
bool channel_take_answer(struct channel_user *user, struct client_fact *out);

#endif
