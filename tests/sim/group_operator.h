/*
 * group_operator.h - an operator of the simulated group, who makes mistakes and applies the repairs from the manual.
 *
 * Unlike the other faults, a mistake may destroy a quorum. group_oracle_archive.c checks the invariants that must still hold.
 */
#ifndef TESTS_SIM_GROUP_OPERATOR_H
#define TESTS_SIM_GROUP_OPERATOR_H

#include "tests/sim/group_sim.h"

struct group_operator {
	struct world *world;
	struct rng rng;
	unsigned mistakes;
	struct disk backup;
	size_t backup_of;      /* place; valid if the backup is not empty */
	struct id discarded;   /* the history that is being discarded after the heal; zero: none */
	usec healed_at;
	usec led_at;           /* when a leader was last seen after the heal */
};

void operator_init(struct group_operator *self, struct world *world);
void operator_fini(struct group_operator *self);
/* May make one mistake, if the world has `mistakes`, or may discard a history. Returns whether it acted. */
bool operator_act(struct group_operator *self);
/* Call repeatedly after the heal: upgrades members, resolves conflicts, and recovers from quorum loss. */
void operator_repair(struct group_operator *self);

#endif
