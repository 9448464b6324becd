/*
 * balance_test.c - only a few leaders move at once.
 */
#include <stdio.h>

#include "mesh.h"

#define GROUPS 30

/* Ticks every group, and returns how many have started a transfer so far. */
static unsigned tick_all(struct mesh *mesh, struct group **group, msec after)
{
	unsigned moves = 0;

	for (size_t i = 0; i < GROUPS; i++)
		group[i]->due = mesh->now + after;
	mesh_turn(mesh, 0);
	mesh_run(mesh, after);
	for (size_t i = 0; i < GROUPS; i++)
		moves += group[i]->transferred;
	return moves;
}

static void the_next_move_waits_for_a_new_leader_or_a_timeout(void **state)
{
	struct mesh *mesh = mesh_new(1, 1);
	struct group *group[GROUPS];

	(void)state;
	for (size_t i = 0; i < GROUPS; i++) {
		char name[16];

		snprintf(name, sizeof name, "group %zu", i);
		group[i] = mesh_join(mesh, 0, name);
		group[i]->leads = group[i]->is_misplaced = true;
	}
	assert_int_equal(tick_all(mesh, group, 500), LEADER_MOVES_MAX);
	assert_int_equal(tick_all(mesh, group, 500), LEADER_MOVES_MAX);
	for (size_t i = 0; i < GROUPS; i++)
		group[i]->leads = group[i]->is_misplaced;
	assert_int_equal(tick_all(mesh, group, 500), 2 * LEADER_MOVES_MAX);
	assert_int_equal(tick_all(mesh, group, 5000), 3 * LEADER_MOVES_MAX);
	mesh_free(mesh);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_next_move_waits_for_a_new_leader_or_a_timeout)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
