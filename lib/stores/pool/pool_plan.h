/* pool_plan.h - chooses the hosts of a new store. */
#ifndef POOL_POOL_PLAN_H
#define POOL_POOL_PLAN_H

#include "stores/pool/pool_reports.h"
#include "stores/pool/registry.h"

#define POOL_REPLICAS_DEFAULT 3

/* Why a daemon gets no replica of a store. Answers carry these numbers. */
enum pool_obstacle {
	OBSTACLE_NONE,
	OBSTACLE_DOWN,
	OBSTACLE_TAG,
	OBSTACLE_PERMISSION,
	OBSTACLE_DRAIN,
	OBSTACLE_ROOM,
	OBSTACLE_NAME, /* another daemon that fits has the same host name; only the plan sets this */
	POOL_OBSTACLES
};

/* One daemon of the pool. */
struct pool_candidate {
	struct id peer;
	char name[ENTRY_HOST_MAX + 1];
	char zone[ENTRY_HOST_MAX + 1]; /* all daemons without a zone share the empty one */
	uint64_t run;
	uint64_t free_disk; /* bytes */
	enum pool_obstacle obstacle;
	bool requests_repair; /* see pool_rollout.h */
	const struct pool_reports *reports; /* borrowed; NULL: it is down, or its card has none */
};

#define POOL_CENSUS_NAMES_SIZE 256

struct pool_census {
	uint64_t daemons[POOL_OBSTACLES]; /* how many have each obstacle */
	/* Their host names, as "a, b"; a cut list ends with "...". Empty for OBSTACLE_NONE, and from version 0.8. */
	char names[POOL_OBSTACLES][POOL_CENSUS_NAMES_SIZE];
	uint8_t replicas; /* that the store needs */
};

void pool_plan_count(struct pool_census *census, const struct pool_candidate *candidate, enum pool_obstacle obstacle);

bool pool_plan_is_twin(const struct pool_candidate *candidate, size_t at); /* an earlier one that fits has its name */

/*
 * Returns 3 if the pool has or expects three hosts, and otherwise 1. Hosts that are down count.
 * expect: the --expect of the daemon; 0: none.
 */
uint8_t pool_plan_default_replicas(const struct pool_candidate *candidate, size_t count, size_t expect);

/*
 * Fills in the hosts for record->spec.replicas. Each choice prefers the zone with the fewest replicas of this store, then the
 * host with the fewest replicas of all stores, then the most free disk. Returns false if too few hosts fit.
 */
bool pool_plan(const struct registry *registry, const struct pool_candidate *candidate, size_t count,
	struct pool_record *record, struct pool_census *census);

#endif
