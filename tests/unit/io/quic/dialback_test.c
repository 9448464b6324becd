/*
 * dialback_test.c - a member tests whether other nodes can reach it.
 */
#include "translator.h"

#include "io/quic/dialback.h"
#include "io/quic/quic_internal.h"

struct scene {
	struct pair pair;
	struct side *member, *other;
	struct translator translator;
};

/* Connects the two through a simulated firewall that admits either only replies or everything. */
static void scene_init(struct scene *scene, bool only_answers)
{
	memset(scene, 0, sizeof *scene);
	pair_init_two(&scene->pair, NULL, &scene->member, &scene->other);
	const struct address at = links_address(scene->other->links);
	struct dial dial = dial_to(scene->other);
	translator_open(&scene->translator, &scene->pair.loop, &at);
	scene->translator.only_answers = only_answers;
	dial.address[0] = translator_address(&scene->translator);
	link_id link = connect_to(scene->member, PROTOCOL_ANNOUNCE, &dial);
	UNTIL(&scene->pair, note_of(scene->member, link)->linked && scene->other->note_count == 1);
}

static void scene_fini(struct scene *scene)
{
	translator_close(&scene->translator);
	pair_fini(&scene->pair);
}

static void received_probe_means_open(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, false);
	struct quic *quic = links_endpoint(scene.member->links);
	assert_int_equal(dialback_result(quic), DIALBACK_UNKNOWN);
	dialback_start(quic, &scene.other->keys.public_key);
	UNTIL(&scene.pair, dialback_result(quic) == DIALBACK_OPEN);
	assert_int_equal(quic->knocking.requests, 1);
	dialback_start(quic, &scene.other->keys.public_key);   /* the result is cached */
	assert_false(quic->knocking.is_pending);
	dialback_reset(quic);
	assert_int_equal(dialback_result(quic), DIALBACK_UNKNOWN);
	scene_fini(&scene);
}

static void lost_probes_mean_blocked(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, true);
	struct quic *quic = links_endpoint(scene.member->links);
	dialback_start(quic, &scene.other->keys.public_key);
	UNTIL(&scene.pair, dialback_result(quic) == DIALBACK_BLOCKED);
	assert_int_equal(quic->knocking.requests, DIALBACK_PROBES_MAX);
	scene_fini(&scene);
}

/* Older versions and unconnected peers do not reply. */
static void no_reply_means_unknown(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, true);
	struct quic *quic = links_endpoint(scene.member->links);
	dialback_start(quic, &scene.member->keys.public_key);
	UNTIL(&scene.pair, !quic->knocking.is_pending);
	assert_int_equal(dialback_result(quic), DIALBACK_UNKNOWN);
	scene_fini(&scene);
}

/* Repeated requests produce only a few small packets. */
static void probes_are_rate_limited(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, true);
	struct quic *quic = links_endpoint(scene.member->links);
	for (int i = 0; i < 100; i++)
		relay_send(quic, scene.other->keys.public_key.byte, RELAY_DIALBACK,
			bytes_of(quic->knocking.nonce, DIALBACK_NONCE_SIZE));
	UNTIL(&scene.pair, scene.translator.kept_out == DIALBACK_PROBES_MAX);
	pair_run(&scene.pair, 20);
	assert_int_equal(scene.translator.kept_out, DIALBACK_PROBES_MAX);
	scene_fini(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(received_probe_means_open),
		cmocka_unit_test(lost_probes_mean_blocked),
		cmocka_unit_test(no_reply_means_unknown),
		cmocka_unit_test(probes_are_rate_limited),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
