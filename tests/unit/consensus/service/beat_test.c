/*
 * beat_test.c - periodic messages of many groups travel as one, and arrive unchanged and in order.
 */
#include <stdio.h>

#include "consensus/service/beat_wire.h"
#include "mesh.h"

#define GROUPS 20
#define SIZE 48 /* bytes of a message; its last two are a counter */

struct hosts {
	struct mesh *mesh;
	struct group *sender[GROUPS], *receiver[GROUPS];
};

static struct hosts connect_hosts(uint64_t seed)
{
	struct hosts hosts = {.mesh = mesh_new(2, seed)};
	struct mesh *mesh = hosts.mesh;

	for (size_t i = 0; i < GROUPS; i++) {
		char name[16];

		snprintf(name, sizeof name, "group %zu", i);
		hosts.sender[i] = mesh_join(mesh, 0, name);
		hosts.receiver[i] = mesh_join(mesh, 1, name);
		groups_peer_found(mesh->node[0].groups, mesh->now, &hosts.sender[i]->id, &mesh->node[1].id, SKILLS_OF_0_8);
	}
	mesh_run(mesh, 1000);
	return hosts;
}

static void say(struct hosts *hosts, size_t index, enum group_topic topic, unsigned counter)
{
	uint8_t message[SIZE] = {(uint8_t)index, [SIZE - 2] = (uint8_t)(counter >> 8), (uint8_t)counter};
	struct group *group = hosts->sender[index];

	fake_send(group, &hosts->mesh->node[1].id, LANE_CONTROL, blob_copy(bytes_of(message, SIZE)));
	group->effect[group->effects - 1].topic = topic;
}

static const struct fake_peer *heard(struct hosts *hosts, size_t index)
{
	return fake_peer(hosts->receiver[index], &hosts->mesh->node[0].id);
}

static unsigned counter_at(struct hosts *hosts, size_t index)
{
	return (unsigned)heard(hosts, index)->last[SIZE - 2] << 8 | heard(hosts, index)->last[SIZE - 1];
}

/* Lets every group send one message, checks its arrival, and returns the number of messages on the links. */
static uint64_t send_all(struct hosts *hosts, enum group_topic topic, unsigned counter)
{
	uint64_t before = groups_count(hosts->mesh->node[0].groups).messages_sent;
	unsigned received[GROUPS];

	for (size_t i = 0; i < GROUPS; i++) {
		received[i] = heard(hosts, i)->messages;
		say(hosts, i, topic, counter);
	}
	mesh_turn(hosts->mesh, 0);
	mesh_run(hosts->mesh, 500);
	for (size_t i = 0; i < GROUPS; i++) {
		assert_int_equal(heard(hosts, i)->messages, received[i] + 1);
		assert_int_equal(heard(hosts, i)->last[0], i);
		assert_int_equal(counter_at(hosts, i), counter);
	}
	assert_false(hosts->mesh->violated);
	return groups_count(hosts->mesh->node[0].groups).messages_sent - before;
}

static void settle(struct hosts *hosts, enum group_topic topic, unsigned counter)
{
	assert_int_equal(send_all(hosts, topic, counter), GROUPS);
	assert_int_equal(send_all(hosts, topic, counter), GROUPS);
	assert_int_equal(send_all(hosts, topic, counter), 1);
}

static void a_changed_heartbeat_is_sent_in_full(void **state)
{
	struct hosts hosts = connect_hosts(1);

	(void)state;
	settle(&hosts, TOPIC_HEARTBEAT, 1);
	settle(&hosts, TOPIC_HEARTBEAT, 2);
	mesh_free(hosts.mesh);
}

static void a_time_travels_in_the_beat(void **state)
{
	struct hosts hosts = connect_hosts(1);

	(void)state;
	settle(&hosts, TOPIC_CLOCK, 1);
	for (unsigned time = 2; time < 2000; time *= 3)
		assert_int_equal(send_all(&hosts, TOPIC_CLOCK, time), 1);
	mesh_free(hosts.mesh);
}

static void a_silent_group_is_not_vouched_for(void **state)
{
	struct hosts hosts = connect_hosts(1);

	(void)state;
	settle(&hosts, TOPIC_HEARTBEAT, 1);
	for (size_t i = 1; i < GROUPS; i++)
		say(&hosts, i, TOPIC_HEARTBEAT, 1);
	mesh_turn(hosts.mesh, 0);
	mesh_run(hosts.mesh, 500);
	assert_int_equal(heard(&hosts, 0)->messages, 3);
	assert_int_equal(heard(&hosts, 1)->messages, 4);
	mesh_free(hosts.mesh);
}

static size_t count_stirred(struct hosts *hosts)
{
	size_t count = 0;

	for (struct id group; groups_next_stirred(hosts->mesh->node[1].groups, &group);)
		count++;
	return count;
}

static void only_news_wake_the_owner_of_a_group(void **state)
{
	struct hosts hosts = connect_hosts(1);

	(void)state;
	settle(&hosts, TOPIC_ANNEX, 1);
	assert_int_equal(count_stirred(&hosts), GROUPS);
	assert_int_equal(send_all(&hosts, TOPIC_ANNEX, 1), 1);
	assert_int_equal(count_stirred(&hosts), 1); /* the carrier */
	assert_int_equal(send_all(&hosts, TOPIC_ANNEX, 2), 1);
	assert_int_equal(count_stirred(&hosts), GROUPS);
	mesh_free(hosts.mesh);
}

static void the_beat_outlives_its_carrier_and_restarts_with_a_connection(void **state)
{
	struct hosts hosts = connect_hosts(1);
	struct mesh *mesh = hosts.mesh;

	(void)state;
	settle(&hosts, TOPIC_HEARTBEAT, 1);
	mesh_cut(mesh, 0, 1, ERROR_IDLE);
	mesh_new_session(mesh, 0, 1);
	mesh_run(mesh, 3000);
	settle(&hosts, TOPIC_HEARTBEAT, 1);
	for (size_t gone = 0; gone < GROUPS - 1; gone++) {
		for (size_t i = gone; i < GROUPS; i++)
			say(&hosts, i, TOPIC_HEARTBEAT, 1);
		unsigned before = heard(&hosts, GROUPS - 1)->messages;
		const struct id id = hosts.sender[gone]->id;

		groups_remove(mesh->node[0].groups, mesh->now, &id, &mesh->node[0].out);
		mesh_turn(mesh, 0);
		mesh_run(mesh, 500);
		assert_int_equal(heard(&hosts, GROUPS - 1)->messages, before + 1);
	}
	mesh_free(mesh);
}

/* The links of the mesh overtake each other. */
static void no_message_arrives_after_a_later_one(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 8; seed++) {
		struct hosts hosts = connect_hosts(seed);
		enum group_topic topic = seed % 2 ? TOPIC_CLOCK : TOPIC_HEALTH;
		unsigned sent[GROUPS] = {0}, seen[GROUPS] = {0};

		for (unsigned step = 0; step < 1500; step++) {
			size_t index = (size_t)rng_below(&hosts.mesh->rng, 4);

			sent[index] += rng_below(&hosts.mesh->rng, 4) == 0;
			if (rng_below(&hosts.mesh->rng, 5) == 0)
				say(&hosts, index, topic, sent[index]);
			mesh_turn(hosts.mesh, 0);
			mesh_run(hosts.mesh, 1);
			for (size_t i = 0; i < GROUPS; i++) {
				assert_in_range(counter_at(&hosts, i), seen[i], sent[i]);
				seen[i] = counter_at(&hosts, i);
			}
		}
		assert_false(hosts.mesh->violated);
		mesh_free(hosts.mesh);
	}
}

static void a_patch_beyond_its_message_is_malformed(void **state)
{
	struct hosts hosts = connect_hosts(1);
	struct beat_writer writer = {0};

	(void)state;
	settle(&hosts, TOPIC_CLOCK, 1);
	beat_wire_add(&writer, &(struct beat_repeat){.alias = 1, .offset = SIZE - 1, .patch = bytes_of_text("ab")});
	fake_send(hosts.sender[0], &hosts.mesh->node[1].id, LANE_CONTROL, beat_wire_finish(&writer, 100));
	mesh_turn(hosts.mesh, 0);
	mesh_run(hosts.mesh, 100);
	assert_true(hosts.mesh->violated);
	mesh_free(hosts.mesh);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_changed_heartbeat_is_sent_in_full),
		cmocka_unit_test(a_time_travels_in_the_beat), cmocka_unit_test(a_silent_group_is_not_vouched_for),
		cmocka_unit_test(only_news_wake_the_owner_of_a_group),
		cmocka_unit_test(the_beat_outlives_its_carrier_and_restarts_with_a_connection),
		cmocka_unit_test(no_message_arrives_after_a_later_one),
		cmocka_unit_test(a_patch_beyond_its_message_is_malformed)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
