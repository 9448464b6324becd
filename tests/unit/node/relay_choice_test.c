/*
 * relay_choice_test.c - the choice of home relays and fallback relays.
 */
#include "tests/unit/node/relay_catalog.h"

#include "node/relay_choice.h"

#define PEERS 12
#define PEER (PEERS - 1)
#define DRAWS 300

/* This node has only an IPv4 address. */
struct scene {
	struct catalog *catalog;
	struct dial ours;
	struct rng rng;
	struct relay_state state[PEERS];
	struct relay_choice choice;
};

static unsigned number_of(const struct id *peer)
{
	for (unsigned i = 0; i < PEERS; i++) {
		const struct id id = id_of(i);

		if (id_equal(&id, peer))
			return i;
	}
	fail();
	return 0;
}

static struct relay_state state_of(void *self, const struct id *relay)
{
	return ((const struct scene *)self)->state[number_of(relay)];
}

static void scene_init(struct scene *scene)
{
	*scene = (struct scene){.catalog = relay_catalog_new(), .ours = {.peer = id_of(0), .count = 1}};
	assert_int_equal(address_parse("198.51.100.1:1", &scene->ours.address[0]), OK);
	rng_init(&scene->rng, 1);
	scene->choice = (struct relay_choice){scene->catalog, &scene->ours, &scene->rng, state_of, scene};
}

/* Returns 0 if there is none. */
static unsigned home(const struct scene *scene, bool is_first)
{
	const struct card *card = relay_choice_home(&scene->choice, is_first);

	return card ? number_of(&card->peer) : 0;
}

static bool keeps(const struct scene *scene, unsigned number)
{
	const struct id id = id_of(number);

	return relay_choice_keeps(&scene->choice, &id);
}

static void home_relays_are_spread_evenly(void **state)
{
	struct scene scene;
	unsigned chosen[PEERS] = {0};

	(void)state;
	scene_init(&scene);
	for (unsigned i = 1; i <= 4; i++)
		enlist(scene.catalog, i, AS_RELAY, "203.0.113.1:1", NULL);
	enlist(scene.catalog, 5, AS_MEMBER, "203.0.113.1:1", NULL);
	scene.state[1].is_connected = true;
	assert_int_equal(home(&scene, true), 1);
	scene.state[1].is_home = true;
	scene.state[2].is_connected = true;
	for (unsigned i = 0; i < DRAWS; i++)
		chosen[home(&scene, false)]++;
	assert_int_equal(chosen[2] + chosen[3] + chosen[4], DRAWS);
	for (unsigned i = 2; i <= 4; i++)
		assert_in_range(chosen[i], DRAWS / 4, DRAWS / 2);
	relay_catalog_free(scene.catalog);
}

static void a_home_relay_is_replaced_only_by_a_better_one(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	enlist(scene.catalog, 1, AS_RELAY, "203.0.113.1:1", NULL);
	scene.state[1] = (struct relay_state){.is_home = true, .has_failed = true};
	assert_true(keeps(&scene, 1));
	enlist(scene.catalog, 2, AS_RELAY, "203.0.113.2:1", NULL);
	assert_false(keeps(&scene, 1));
	scene.state[1].has_failed = false;
	scene.state[2].is_connected = true;
	assert_true(keeps(&scene, 1));
	enlist(scene.catalog, 1, AS_MEMBER, "203.0.113.1:1", NULL);   /* restarted with --no-relay */
	assert_false(keeps(&scene, 1));
	assert_false(keeps(&scene, 3));
	relay_catalog_free(scene.catalog);
}

static void a_relay_behind_a_nat_is_a_last_resort(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	enlist(scene.catalog, 1, AS_RELAY, "10.0.0.1:1", THROUGH);
	scene.state[1].is_connected = true;
	assert_int_equal(home(&scene, true), 0);
	scene.state[1].is_outside = true;
	assert_int_equal(home(&scene, true), 1);
	enlist(scene.catalog, 2, AS_RELAY, "203.0.113.2:1", NULL);
	assert_int_equal(home(&scene, true), 2);
	relay_catalog_free(scene.catalog);
}

static void fallbacks_bridge_the_ip_families_and_leave_no_relay_out(void **state)
{
	struct scene scene;
	struct id out[RELAY_FALLBACKS_MAX];
	unsigned chosen[PEERS] = {0};

	(void)state;
	scene_init(&scene);
	for (unsigned i = 1; i <= 6; i++) {
		enlist(scene.catalog, i, AS_RELAY, "203.0.113.1:1", "[::1]:1");
		scene.state[i].is_connected = i <= 3;
	}
	enlist(scene.catalog, 7, AS_RELAY, "203.0.113.7:1", "[2001:db8:7::1]:1");
	enlist(scene.catalog, 8, AS_RELAY, "10.0.0.8:1", THROUGH);
	const struct card *peer = enlist(scene.catalog, PEER, AS_RELAY, "[2001:db8:9::1]:1", NULL);
	for (unsigned i = 0; i < DRAWS; i++) {
		assert_int_equal(relay_choice_fallbacks(&scene.choice, peer, out), RELAY_FALLBACKS_MAX);
		assert_int_equal(number_of(&out[0]), 7);
		assert_in_range(number_of(&out[1]), 1, 3);
		assert_in_range(number_of(&out[2]), 1, 6);
		assert_false(id_equal(&out[1], &out[2]));
		chosen[number_of(&out[2])]++;
	}
	for (unsigned i = 1; i <= 6; i++)
		assert_true(chosen[i] > 0);
	relay_catalog_free(scene.catalog);
}

static void the_relay_in_the_subnet_of_the_peer_comes_first_unless_it_failed(void **state)
{
	struct scene scene;
	struct id out[RELAY_FALLBACKS_MAX];

	(void)state;
	scene_init(&scene);
	const struct card *peer = enlist(scene.catalog, PEER, AS_MEMBER, "192.168.1.10:1", NULL);
	assert_int_equal(relay_choice_fallbacks(&scene.choice, peer, out), 0);
	enlist(scene.catalog, 1, AS_RELAY, "203.0.113.1:1", "192.168.2.5:1");
	enlist(scene.catalog, 2, AS_RELAY, "203.0.113.2:1", "192.168.1.5:1");
	scene.state[1].is_connected = true;
	assert_int_equal(relay_choice_fallbacks(&scene.choice, peer, out), 2);
	assert_int_equal(number_of(&out[0]), 2);
	scene.state[2].has_failed = true;
	assert_int_equal(relay_choice_fallbacks(&scene.choice, peer, out), 2);
	assert_int_equal(number_of(&out[0]), 1);
	relay_catalog_free(scene.catalog);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(home_relays_are_spread_evenly),
		cmocka_unit_test(a_home_relay_is_replaced_only_by_a_better_one),
		cmocka_unit_test(a_relay_behind_a_nat_is_a_last_resort),
		cmocka_unit_test(fallbacks_bridge_the_ip_families_and_leave_no_relay_out),
		cmocka_unit_test(the_relay_in_the_subnet_of_the_peer_comes_first_unless_it_failed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
