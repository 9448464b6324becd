/*
 * pool_sim.h - daemons of a pool, with the real agent, registry and plan. Raft is modelled: a group commits while a majority of
 * its voters is open on one side of the network.
 */
#ifndef SIM_POOL_SIM_H
#define SIM_POOL_SIM_H

#include "core/base/rng.h"
#include "stores/pool/pool_agent.h"
#include "stores/pool/pool_request.h"

#define POOL_SIM_HOSTS 6
#define POOL_SIM_STORES 96 /* generations in one run */
#define POOL_SIM_TASKS 256 /* in flight at one host */
#define POOL_SIM_LOG 4096
#define POOL_SIM_REPAIR_AFTER 5000 /* msec */

/* The directory of one store on one host. */
struct sim_directory {
	uint64_t incarnation; /* 0: it does not exist */
	struct pool_placement placement;
	bool has_history, is_final;
	uint64_t writes;
	uint64_t configuration; /* the number of the voters that it last had */
	uint8_t voters; /* in that configuration; 0: it is not one of them */
};

struct sim_pool_disk {
	struct id key;
	struct sim_directory directory[POOL_SIM_STORES];
	struct buffer memory;
};

struct sim_replica {
	bool is_open, may_bootstrap, leads, must_finalize, is_observer;
	uint8_t handover;
	enum pool_departure departure;
};

struct sim_pool_task {
	enum { TASK_STORE, TASK_ERASE, TASK_REMEMBER, TASK_READ, TASK_PROPOSE } kind;
	msec due;
	struct pool_placement placement;
	struct buffer bytes;
};

struct sim_pool_host {
	struct pool_sim *sim;
	bool is_up, is_disk_full, is_drained;
	size_t side; /* of a partition */
	struct sim_pool_disk disk;
	struct pool_agent agent;
	struct sim_replica replica[POOL_SIM_STORES];
	struct sim_pool_task task[POOL_SIM_TASKS];
	size_t tasks;
	struct state registry;
	uint64_t history; /* of that replica */
	size_t applied;
	struct pool_planner planner;
};

struct sim_registry {
	uint64_t history; /* 0: this side has none */
	struct blob *entry[POOL_SIM_LOG];
	size_t count;
};

struct sim_voter {
	uint64_t incarnation;
	struct id key;
	bool is_dismissed;
};

/* The oracle's view of the generation with this index, plus 1. */
struct sim_store {
	struct pool_spec spec;
	uint8_t least_replicas; /* that were ever requested */
	unsigned bootstraps;
	struct sim_voter voter[POOL_REPLICAS_MAX];
	size_t voters;
	uint64_t configuration;
	uint64_t writes; /* confirmed */
	bool is_final;
	bool may_be_deleted; /* a forced destroy was requested */
	bool may_be_checked; /* another destroy was requested */
	bool is_destroyed; /* a destroy has succeeded */
	bool was_restored; /* a host has returned with a backup of it */
	bool has_moved, was_rewound; /* with both, its record may have omitted voters */
};

struct pool_sim {
	struct rng rng;
	msec now;
	const char *failure; /* NULL: none */
	struct sim_pool_host host[POOL_SIM_HOSTS];
	struct sim_registry registry[2]; /* by side */
	struct sim_store store[POOL_SIM_STORES];
	size_t stores;
	uint64_t handovers; /* that have ended */
	uint64_t serial; /* for keys, runs, incarnations and histories */
	struct pool_candidate candidate[POOL_SIM_HOSTS];
};

struct pool_sim *pool_sim_new(uint64_t seed); /* all hosts are up */
void pool_sim_free(struct pool_sim *sim);
void pool_sim_advance(struct pool_sim *sim, msec span);
void pool_sim_require(struct pool_sim *sim, bool holds, const char *failure);

void pool_sim_start(struct sim_pool_host *host);
void pool_sim_crash(struct sim_pool_host *host);
void pool_sim_wipe(struct sim_pool_host *host); /* it is down, and gets a new key */
void pool_sim_rewind_registry(struct pool_sim *sim, size_t side, size_t count); /* begins a history with so many entries */
void pool_sim_heal(struct pool_sim *sim, size_t kept_side); /* ends a partition, and discards the other registry */

bool pool_sim_write(struct pool_sim *sim, size_t store); /* returns whether it was confirmed */
/* Sends a query through this member, and a proposal if that is needed. POOL_FOUND: there was no quorum. */
enum pool_verdict pool_sim_request(struct sim_pool_host *host, struct pool_progress *progress);

#endif
