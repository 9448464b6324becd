/*
 * relay_demand_test.c - which members a relay dials on demand, how often, and for how long it holds them.
 */
#include "tests/unit/node/relay_catalog.h"

#include "node/relay_demand.h"

struct scene {
	struct catalog *catalog;
	struct relay_demand demand;
	bool is_used;
	unsigned released;
};

static bool was_used(void *self, const struct id *member)
{
	(void)member;
	return ((const struct scene *)self)->is_used;
}

static void release(void *self, const struct id *member)
{
	struct scene *scene = self;

	assert_false(relay_demand_holds(&scene->demand, member));
	scene->released++;
}

static const struct relay_demand_ops ops = {.was_used = was_used, .release = release};

static void scene_init(struct scene *scene, unsigned members)
{
	*scene = (struct scene){.catalog = relay_catalog_new()};
	for (unsigned i = 1; i <= members; i++)
		enlist(scene->catalog, i, AS_MEMBER, "192.0.2.1:1", NULL);
}

static void scene_fini(struct scene *scene)
{
	relay_demand_fini(&scene->demand);
	relay_catalog_free(scene->catalog);
}

static enum relay_verdict request(struct scene *scene, msec now, uint64_t requester, unsigned number)
{
	const struct id peer = id_of(number);
	struct id member = {{0}};
	enum relay_verdict verdict = relay_demand_request(&scene->demand, now, scene->catalog,
		(struct relay_request){.requester = requester, .peer = bytes_get_be64(peer.byte)}, &member);

	assert_true(verdict == RELAY_DEMAND_DIAL ? id_equal(&member, &peer) : id_is_zero(&member));
	return verdict;
}

static void only_live_members_of_the_catalog_are_dialled(void **state)
{
	struct scene scene;
	const struct id suspected = id_of(2);
	struct entry *goodbye = fake_goodbye(3, 1, 1000), *own = fake_entry(0, 1, 1);

	(void)state;
	scene_init(&scene, 3);
	catalog_put_self(scene.catalog, 0, own);
	assert_true(catalog_suspect(scene.catalog, 0, &suspected, &(struct version){.start = 1, .update = 1000}));
	assert_int_equal(catalog_put(scene.catalog, 0, goodbye), CATALOG_LEFT);
	for (unsigned i = 0; i <= 5; i++)
		assert_int_equal(request(&scene, 0, 1, i), i == 1 ? RELAY_DEMAND_DIAL : RELAY_DEMAND_REFUSE);
	assert_int_equal(request(&scene, 0, 2, 1), RELAY_DEMAND_WAIT);
	entry_drop(goodbye);
	entry_drop(own);
	scene_fini(&scene);
}

static void each_requester_is_rate_limited(void **state)
{
	struct scene scene;
	unsigned next = 1;

	(void)state;
	scene_init(&scene, RELAY_DEMAND_BURST + 3);
	while (next <= RELAY_DEMAND_BURST)
		assert_int_equal(request(&scene, 1000, 1, next++), RELAY_DEMAND_DIAL);
	relay_demand_review(&scene.demand, 1001, &ops, &scene);
	assert_int_equal(request(&scene, 1000 + RELAY_DEMAND_PACE - 1, 1, next), RELAY_DEMAND_REFUSE);
	assert_int_equal(request(&scene, 1000 + RELAY_DEMAND_PACE - 1, 1, 1), RELAY_DEMAND_WAIT);
	assert_int_equal(request(&scene, 1000 + RELAY_DEMAND_PACE, 1, next++), RELAY_DEMAND_DIAL);
	assert_int_equal(request(&scene, 1000 + RELAY_DEMAND_PACE, 1, next), RELAY_DEMAND_REFUSE);
	assert_int_equal(request(&scene, 1000 + RELAY_DEMAND_PACE, 2, next), RELAY_DEMAND_DIAL);
	scene_fini(&scene);
}

static void new_requesters_cannot_exhaust_memory(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, 1);
	for (uint64_t i = 0; i <= RELAY_DEMAND_REQUESTERS_MAX; i++)
		assert_int_equal(request(&scene, 0, i, 2), RELAY_DEMAND_REFUSE);
	assert_int_equal(scene.demand.requesters.count, RELAY_DEMAND_REQUESTERS_MAX);
	relay_demand_review(&scene.demand, RELAY_DEMAND_PACE, &ops, &scene);
	assert_int_equal(scene.demand.requesters.count, 0);
	scene_fini(&scene);
}

static void a_failed_member_is_not_dialled_again_at_once(void **state)
{
	struct scene scene;
	const struct id member = id_of(1);

	(void)state;
	scene_init(&scene, 1);
	assert_int_equal(request(&scene, 0, 1, 1), RELAY_DEMAND_DIAL);
	relay_demand_failed(&scene.demand, 10, &member);
	assert_false(relay_demand_holds(&scene.demand, &member));
	assert_int_equal(request(&scene, 9 + RELAY_DEMAND_RETRY, 2, 1), RELAY_DEMAND_REFUSE);
	assert_int_equal(request(&scene, 10 + RELAY_DEMAND_RETRY, 2, 1), RELAY_DEMAND_DIAL);
	assert_true(relay_demand_holds(&scene.demand, &member));
	scene_fini(&scene);
}

static void a_member_is_held_while_it_is_used(void **state)
{
	const msec idle = RELAY_DEMAND_IDLE;
	struct scene scene;

	(void)state;
	scene_init(&scene, 1);
	assert_int_equal(request(&scene, 0, 1, 1), RELAY_DEMAND_DIAL);
	scene.is_used = true;
	relay_demand_review(&scene.demand, idle, &ops, &scene);
	scene.is_used = false;
	relay_demand_review(&scene.demand, 2 * idle - 1, &ops, &scene);
	assert_int_equal(scene.released, 0);
	relay_demand_review(&scene.demand, 2 * idle, &ops, &scene);
	assert_int_equal(scene.released, 1);
	assert_int_equal(scene.demand.members.count, 0);
	scene_fini(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_live_members_of_the_catalog_are_dialled),
		cmocka_unit_test(each_requester_is_rate_limited),
		cmocka_unit_test(new_requesters_cannot_exhaust_memory),
		cmocka_unit_test(a_failed_member_is_not_dialled_again_at_once),
		cmocka_unit_test(a_member_is_held_while_it_is_used),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
