/*
 * dialback_test.c - a member tests whether other nodes can reach it.
 */
#include "translator.h"

#include "quic/dialback.h"
#include "quic/quic_internal.h"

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

static void a_knock_that_arrives_says_that_others_reach_us(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, false);
	struct quic *quic = links_endpoint(scene.member->links);
	assert_int_equal(knock_verdict(quic), KNOCK_UNKNOWN);
	knock_begin(quic, &scene.other->keys.public_key);
	UNTIL(&scene.pair, knock_verdict(quic) == KNOCK_OPEN);
	assert_int_equal(quic->knocking.asked, 1);
	knock_begin(quic, &scene.other->keys.public_key);   /* the result is cached */
	assert_false(quic->knocking.is_asking);
	knock_forget(quic);
	assert_int_equal(knock_verdict(quic), KNOCK_UNKNOWN);
	scene_fini(&scene);
}

static void knocks_that_do_not_arrive_say_that_others_do_not(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, true);
	struct quic *quic = links_endpoint(scene.member->links);
	knock_begin(quic, &scene.other->keys.public_key);
	UNTIL(&scene.pair, knock_verdict(quic) == KNOCK_CLOSED);
	assert_int_equal(quic->knocking.asked, KNOCKS_MAX);
	scene_fini(&scene);
}

/* Older versions and unconnected peers do not reply. */
static void silence_says_nothing(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, true);
	struct quic *quic = links_endpoint(scene.member->links);
	knock_begin(quic, &scene.member->keys.public_key);
	UNTIL(&scene.pair, !quic->knocking.is_asking);
	assert_int_equal(knock_verdict(quic), KNOCK_UNKNOWN);
	scene_fini(&scene);
}

/* Repeated requests produce only a few small packets. */
static void a_member_knocks_a_few_times_only(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, true);
	struct quic *quic = links_endpoint(scene.member->links);
	for (int i = 0; i < 100; i++)
		relay_send(quic, scene.other->keys.public_key.byte, RELAY_ASK, bytes_of(quic->knocking.code, KNOCK_CODE_SIZE));
	UNTIL(&scene.pair, scene.translator.kept_out == KNOCKS_MAX);
	pair_run(&scene.pair, 20);
	assert_int_equal(scene.translator.kept_out, KNOCKS_MAX);
	scene_fini(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_knock_that_arrives_says_that_others_reach_us),
		cmocka_unit_test(knocks_that_do_not_arrive_say_that_others_do_not),
		cmocka_unit_test(silence_says_nothing),
		cmocka_unit_test(a_member_knocks_a_few_times_only),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
