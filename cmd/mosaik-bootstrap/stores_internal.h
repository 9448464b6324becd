/*
 * stores_internal.h - what the parts of stores.h share.
 *
 *      stores.c          turns, facts, surveys and the shutdown
 *      stores_driver.c   the operations of stores/hosting/replica_life.h
 *      stores_config.c   adds the stores of serve lines and of the pool
 *      stores_health.c   faults, and whether the stores can serve
 */
#ifndef BOOTSTRAP_STORES_INTERNAL_H
#define BOOTSTRAP_STORES_INTERNAL_H

#include "cmd/mosaik-bootstrap/stores.h"
#include "program/kinds/store_host.h"
#include "node/store_schedule.h"
#include "stores/hosting/replica_life.h"

#define STORES_EACH(store, stores) LIST_EACH_OF (struct served_store, store, life.place, &(stores)->replicas.lives)

struct served_store {
	struct store_host host; /* first: see store_host_options */
	struct replica_life life;
	struct stores *stores;
	struct scheduled_store scheduled;
	msec active_until;
	struct takeover *takeover;   /* LIFE_TAKEN_OVER */
	struct supervisor *machine;  /* NULL: the store is closed, or has no CMD */
	enum fault_code fault;       /* as last reported */
	int open_status;             /* the exit status of the last attempt to open it */
	bool differs;                /* that line differs from `line` */
	const char *conflict;        /* with that line; NULL: none */
	struct store_line corrected; /* see replica_life.has_correction; kind NULL: none */
	uint64_t replayed;           /* the position at replayed_at */
	msec replayed_at;
};

struct stores {
	struct session *session;
	const char *data;
	struct life_host replicas;
	struct store_schedule schedule;
	msec stop_at;                /* deadline of the shutdown; MSEC_NEVER: not stopping */
	bool has_checked_labels;
	struct key_watch *key;
	struct stores_setup *setup;
	struct memory_claim buffers; /* of the stores that are being opened */
	struct store_census *census; /* NULL: no batch is being opened; see begin_batch */
	struct id_set lines;         /* the groups of the serve lines that have no key file */
	struct id_set adopted;       /* see stores_set_adopted */
	bool has_other_key;          /* `data` had a key of `serve` at the time of the census */
};

/* ---- stores_driver.c ---- */

extern const struct life_ops stores_driver;

/* Stores that must queue to be opened share the work that grows with their number: directory searches and forks. */
void stores_begin_batch(struct stores *stores);
void stores_end_batch(struct stores *stores);
void stores_remove(struct served_store *store); /* frees a store that replica_life.h has removed */
void stores_free(struct served_store *store);

/* ---- stores_config.c ---- */

void stores_warn_of_ignored_line(struct served_store *store); /* if it has one */
void stores_warn_of_new_options(const struct served_store *store);
void stores_list_configured(const struct stores *stores); /* see configured_stores.h */
bool stores_lacks_expect(const struct served_store *store);

/* ---- stores_health.c ---- */

#define NAME_IS_PLACED (-1) /* an open_status that is no exit status */
#define SLOW_OPEN ", and is large or waits for its disk"

bool stores_awaits_expect(const struct served_store *store);
void stores_set_fault(struct served_store *store); /* sets or clears it in the node's health report */
void stores_review_fault(struct served_store *store); /* clears one that ends without an event */
void stores_set_conflict_fault(const struct served_store *store);

static inline uint64_t generation_of(const struct served_store *store)
{
	return store->host.line.adoption != 0 ? store->host.line.adoption : store->host.line.generation;
}

static inline bool is_open(const struct served_store *store)
{
	return replica_life_is_open(&store->life);
}

#endif
