/*
 * stores.h - the stores of which a bootstrap node runs a replica, for --serve or for the pool.
 *
 * stores/hosting/replica_life.h decides when each opens, leaves and closes.
 * All replicas use the node's key and one data directory. They remain members when the node stops: they still count for the
 * quorum, and they need no new copy of the data after a restart.
 */
#ifndef BOOTSTRAP_STORES_H
#define BOOTSTRAP_STORES_H

#include "stores/hosting/drain_survey.h"
#include "cmd/mosaik-bootstrap/key_watch.h"
#include "program/session/session.h"
#include "stores/pool/pool_retirement.h"
#include "stores/pool/pool_step.h"

struct served_store;
struct store_host;
struct store_line;
struct stores;

struct stores_setup {
	const char *config;   /* the configuration file; NULL: none */
	int list_fd;          /* see configured_stores.h; the owner closes it */
	uint8_t expect;       /* for lines without --expect; 0: none */
	bool requires_expect; /* a store without either is only joined */
	/* A store of stores_add has been opened, or opened again. generation: 0 for the registry. */
	void (*on_opened)(void *self, uint64_t generation);
	enum pool_prospect (*find_prospect)(void *self, uint64_t generation); /* of this host's replica in a drain */
	bool (*is_awaited)(void *self, uint64_t generation); /* see pool_retirement_is_awaited */
	bool (*expects_copies)(void *self); /* see pool_agent_expects_copies */
	void *self;
};

/* data: the data directory. All arguments are borrowed. No store is served yet. */
struct stores *stores_new(struct session *session, const char *data, struct key_watch *key, struct stores_setup *setup);
/* Replaces the configuration with these --serve lines. An invalid line exits the process. */
void stores_configure(struct stores *stores, const struct texts *lines);
/* Opens the configured stores, each in its own thread, and starts to remove the others (member/group_removal.h). */
void stores_apply(struct stores *stores);
/* Returns whether the first attempt to open each configured store has finished. */
bool stores_are_tried(const struct stores *stores);
/* Returns whether a store is still replaying its log. One that has made no progress for 10 s no longer counts. */
bool stores_are_replaying(struct stores *stores, msec now);
/* Call it for every fact of the node. Returns whether the fact was for a store. Here and below, `stores` may be NULL. */
bool stores_on_fact(struct stores *stores, msec now, const struct node_fact *fact);
void stores_turn(struct stores *stores, msec now);
/* While a drain is on, each store is left as soon as that is safe, and stays closed. DRAIN_OFF opens it again. */
void stores_drain(struct stores *stores, enum drain_mode mode);
void stores_survey(const struct stores *stores, msec now, struct drain_survey *survey);
msec stores_deadline(const struct stores *stores);
/* Starts a graceful shutdown: transfers leadership and answers pending client requests. Call it once per turn until it returns
 * true, which takes at most HANDOVER_MAX msec. */
bool stores_stop(struct stores *stores, msec now);
/* Returns whether this node can serve all its configured stores now. Otherwise appends one line for each obstacle. */
bool stores_can_serve(const struct stores *stores, struct buffer *obstacles);
void stores_stats(struct stores *stores);
void stores_close(struct stores *stores); /* for session_options.closing */

uint8_t stores_largest_expect(const struct stores *stores); /* 0: no serve line has --expect */
size_t stores_count(const struct stores *stores);

/* ---- the registry and placed stores, which a reload leaves alone ---- */

/* Takes the line. With an adoption, it takes over the store of a serve line that has the same id, without closing it. */
struct served_store *stores_add(struct stores *stores, msec now, const struct store_line *line);
/* Sets whether the pool has an adopted copy with this id here. While it has, stores_configure ignores its serve line. */
void stores_set_adopted(struct stores *stores, const struct id *group, bool is_adopted);
bool stores_has_ignored_line(struct served_store *store);
/* Returns the store of a current serve line that is no reader, or NULL. */
struct served_store *stores_find_served(const struct stores *stores, const char *kind, const char *name);
bool stores_has_line(const struct stores *stores, const struct id *group); /* also a removed one that is still served */
/* From now on, the placed store never bootstraps. Unless it is moving here or away, it counts for stores_can_serve. */
void stores_set_founded(struct served_store *store, msec now, uint8_t replicas, bool is_moving);
void stores_hand_over(struct served_store *store, msec now, uint8_t voters); /* see pool_driver_ops.hand_over */
bool stores_was_closed_without_vote(const struct served_store *store); /* for lack of memory */
enum replica_fitness stores_fitness(const struct served_store *store);
enum pool_departure stores_departure(const struct served_store *store);
/* Closes and frees the store without leaving its group. Returns false, and does nothing, while it is being opened. */
bool stores_discard(struct served_store *store, msec now);
struct group *stores_group(const struct served_store *store); /* NULL: it is not served now, or `store` is NULL */
const struct store_host *stores_host(const struct served_store *store);
void stores_wake(struct served_store *store); /* call it after any request to its group */

#endif
