/*
 * node_probe_test.c - a catalog entry alone does not stop a store: its peer must also have the permission.
 */
#include "tests/unit/node/world.h"

#include "node/node_probe.h"
#include "consensus/state/log_state.h"
#include "tests/unit/io/links/certified.h"
#include "tests/unit/node/join.h"
#include "tests/unit/mesh/tickets/ticket_office.h"

enum { OTHER, OURS };

struct scene {
	struct world *world;
	struct test_ca ca;
	struct access *access;
	struct host_certificate certificate; /* of OTHER */
};

static void scene_init(struct scene *scene, const char *permission)
{
	scene->certificate = (struct host_certificate){.permission_count = 1, .permission = {bytes_of_text(permission)}};
	ca_init(&scene->ca, "ca", true);
	scene->access = host_of(&scene->ca, NULL, 1);
	scene->world = world_new(2);
	scene->world->node[OURS].access = scene->access;
	scene->world->node[OTHER].certificate = &scene->certificate;
	world_start(scene->world, OTHER);
	world_run(scene->world, 1000);
	world_start(scene->world, OURS);
	world_bootstrap(scene->world, OURS, OTHER);
}

static void scene_fini(struct scene *scene)
{
	world_free(scene->world);
	access_free(scene->access);
	ca_fini(&scene->ca);
}

static struct group *join(struct world *world, size_t n, struct node_group wanted)
{
	struct group_options options = {.terms = {.key = id_hash(bytes_of_text("the key")), .timing = raft_timing_lan},
		.state = log_state_new(),
		.incarnation = n + 1,
		.expect = 1};
	struct group *group = NULL;

	if (wanted.policy)
		options.terms.rules = ticket_policy_digest(wanted.policy);
	wanted.options = &options;
	wanted.permit.target = (struct access_target){"group", wanted.name};
	assert_int_equal(node_group_join(world->node[n].node, world->now, &wanted, &group), OK);
	return group;
}

static bool is_online(const struct group *group)
{
	struct group_status status;

	group_status(group, &status);
	return status.online;
}

static void add_ticket(struct world *world, size_t n, const struct keypair *issuer)
{
	struct buffer token = {0};

	ticket_office_issue(&token, issuer, world_id(world, n), WORLD_WALL / 1000, WORLD_WALL / 1000 + 3600);
	assert_true(node_add_ticket(world->node[n].node, world->now, buffer_bytes(&token)));
	buffer_fini(&token);
}

static bool bootstraps_beside_an_invalid_ticket(const char *permission)
{
	struct keypair issuer = ticket_office(1), forger = ticket_office(2);
	struct jwt_rule rule = {.algorithm = JWT_EDDSA, .key = issuer.public_key, .issuer = "office"};
	struct ticket_policy policy = {.rule = {ticket_rule_new(&rule)}, .count = 1};
	const struct group *group;
	struct scene scene;
	bool result;

	scene_init(&scene, permission);
	add_ticket(scene.world, OTHER, &forger);
	add_ticket(scene.world, OURS, &issuer);
	(void)join(scene.world, OTHER, (struct node_group){.name = "p", .policy = &policy});
	world_run(scene.world, 1000);
	group = join(scene.world, OURS, (struct node_group){.name = "p", .policy = &policy});
	world_run(scene.world, 30000);
	result = is_online(group);
	scene_fini(&scene);
	ticket_policy_fini(&policy);
	return result;
}

static void an_invalid_ticket_blocks_a_bootstrap_only_with_serve(void **state)
{
	(void)state;
	assert_false(bootstraps_beside_an_invalid_ticket("serve:group/p"));
	assert_true(bootstraps_beside_an_invalid_ticket("write:group/p"));
}

static bool is_name_refused(const char *permission, bool is_silent)
{
	const struct group *group;
	struct scene scene;
	bool result;

	scene_init(&scene, permission);
	(void)join(scene.world, OTHER, (struct node_group){.name = "other"});
	world_run(scene.world, 1000);
	scene.world->node[OTHER].cut_off = is_silent; /* its gossip link stays */
	group = join(scene.world, OURS, (struct node_group){.name = "ours", .checks_name = true});
	world_run(scene.world, 30000);
	result = world_facts(scene.world, OURS, NODE_GROUP_NAME) > 0;
	assert_true(result || is_online(group));
	scene_fini(&scene);
	return result;
}

static void another_name_is_fatal_only_after_its_peer_has_shown_serve(void **state)
{
	(void)state;
	assert_true(is_name_refused("all", false));
	assert_false(is_name_refused("read:group/*", false));
	assert_false(is_name_refused("read:group/*", true));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_invalid_ticket_blocks_a_bootstrap_only_with_serve),
		cmocka_unit_test(another_name_is_fatal_only_after_its_peer_has_shown_serve),
	};

	return cmocka_run_group_tests_name("node probe", tests, NULL, NULL);
}
