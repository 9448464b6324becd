/*
 * backup_match_test.c - which saved store goes into which served store.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/backup/backup_match.h"

/* Two saved queues "q" with the ids 01... and 02..., and room for two served ones. */
struct scene {
	struct backup_store saved[2];
	struct backup_target served[2];
	struct backup backup;
	struct id key;
	struct backup_request request;
};

static void scene_init(struct scene *scene, uint8_t first_key, uint8_t second_key)
{
	static char name[] = "pqueue:q";
	static char *const operand[] = {name};

	*scene = (struct scene){.backup = {scene->saved, 2}, .key = {{first_key}}};
	scene->saved[0] = (struct backup_store){.shape.kind = COLLECTION_PQUEUE,
		.name = "q",
		.id = {{1}},
		.key = {{first_key}}};
	scene->saved[1] = (struct backup_store){.shape.kind = COLLECTION_PQUEUE,
		.name = "q",
		.id = {{2}},
		.key = {{second_key}}};
	scene->request = (struct backup_request){.backup = &scene->backup,
		.operand = operand,
		.operands = 1,
		.key = &scene->key,
		.keys = first_key != 0,
		.target = scene->served};
}

static void serve(struct scene *scene, uint8_t id, uint8_t key)
{
	scene->served[scene->request.targets++] = (struct backup_target){.shape.kind = COLLECTION_PQUEUE,
		.name = "q",
		.id = {{id}},
		.is_key_known = true,
		.key = {{key}}};
}

static enum backup_match match(const struct scene *scene, size_t saved)
{
	const struct backup_target *target;

	return backup_match(&scene->request, &scene->saved[saved], &target);
}

static void a_key_selects_its_store_but_not_with_all(void **unused)
{
	struct scene scene;

	(void)unused;
	scene_init(&scene, 7, 0);
	serve(&scene, 3, 7);
	serve(&scene, 4, 0);
	assert_int_equal(match(&scene, 0), MATCH_FOUND);
	assert_int_equal(match(&scene, 1), MATCH_SKIPPED);
	scene.request.operands = 0;
	assert_int_equal(match(&scene, 1), MATCH_FOUND);
	scene.request.keys = 0;
	assert_int_equal(match(&scene, 0), MATCH_NO_KEY);
}

static void another_store_needs_both_ids(void **unused)
{
	struct scene scene;

	(void)unused;
	for (uint8_t id = 2; id <= 3; id++) {
		scene_init(&scene, 7, 7);
		serve(&scene, id, id == 2 ? 7 : 0); /* the second saved store, or one without the key */
		scene.request.saved_id = "01";
		assert_int_equal(match(&scene, 0), MATCH_OTHER_STORE);
		scene.request.target_id = "0";
		assert_int_equal(match(&scene, 0), MATCH_FOUND);
	}
}

static void ids_resolve_what_keys_cannot(void **unused)
{
	struct scene scene;

	(void)unused;
	scene_init(&scene, 0, 0);
	serve(&scene, 3, 0);
	assert_int_equal(match(&scene, 0), MATCH_SEVERAL_SAVED);
	scene.request.saved_id = "02";
	assert_int_equal(match(&scene, 0), MATCH_SKIPPED);
	assert_int_equal(match(&scene, 1), MATCH_FOUND);
	serve(&scene, 4, 0);
	assert_int_equal(match(&scene, 1), MATCH_SEVERAL_TARGETS);
	scene.request.target_id = "04";
	assert_int_equal(match(&scene, 1), MATCH_FOUND);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_selects_its_store_but_not_with_all),
		cmocka_unit_test(another_store_needs_both_ids),
		cmocka_unit_test(ids_resolve_what_keys_cannot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
