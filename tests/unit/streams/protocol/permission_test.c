/*
 * permission_test.c - producers and consumers check each other's host certificates, and not their own.
 */
#include "mesh.h"

#include "mesh/access/host_certificate.h"
#include "core/wire/skill.h"

static struct host_certificate certificate_with(const char *permission)
{
	return (struct host_certificate){.serial = 1,
		.name = "host",
		.permission_count = 1,
		.permission = {bytes_of_text(permission)}};
}

/* Node 0 produces, and node 1 consumes. room: not 0 for a member of a consumer group. */
static void expect_verdict(size_t certified, const char *permission, uint64_t room, bool is_allowed)
{
	struct host_certificate certificate = certificate_with(permission);
	struct id stream = id_hash(bytes_of_text("logs"));
	struct mesh *mesh = mesh_new(2, 1);
	struct mesh_node *node = &mesh->node[1];
	struct producer *producer = producer_new(mesh->node[0].streams, mesh->now,
		&(struct producer_options){.stream = stream, .name = "logs", .max_stall = 30000, .linger = 5000});
	struct consumer *consumer = consumer_new(node->streams, mesh->now,
		&(struct consumer_options){.stream = stream,
			.name = "logs",
			.record_max = RECORD_MAX,
			.crew = stream,
			.room = room});

	mesh->node[certified].certificate = &certificate;
	consumer_producer_found(node->streams, mesh->now, consumer, &mesh->node[0].id, &node->out);
	mesh_run(mesh);
	if (producer_subscribers(producer) != (size_t)is_allowed)
		fail_msg("node %zu with %s, room %u", certified, permission, (unsigned)room);
	if (!is_allowed) {
		struct streams_fact lost = mesh_expect(mesh, 1, CONSUMER_LOST);

		assert_int_equal(lost.reason, ERROR_NO_PERMISSION);
		assert_int_equal(lost.was_there, certified == 1);
		assert_int_equal(producer_away(producer) + producer_waiting(producer) + consumer_unsettled(consumer), 0);
		mesh_expect_none(mesh, 0);
	}
	mesh_free(mesh);
}

static void each_role_needs_its_verb(void **state)
{
	const struct {
		const char *permission;
		bool reads, works, writes;
	} hosts[] = {
		{"peek:stream/logs", false, false, false},
		{"read:stream/logs", true, false, false},
		{"work:stream/lo*", true, true, false},
		{"write:stream/logs", false, false, true},
		{"work:stream/other", false, false, false},
		{"write:stream/other", false, false, false},
		{"serve:*/*", false, false, false},
		{"write:map/logs", false, false, false},
		{"all", true, true, true},
	};

	(void)state;
	for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++) {
		expect_verdict(1, hosts[i].permission, 0, hosts[i].reads);
		expect_verdict(1, hosts[i].permission, 4, hosts[i].works);
		expect_verdict(0, hosts[i].permission, 0, hosts[i].writes);
		expect_verdict(0, hosts[i].permission, 4, hosts[i].writes);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_role_needs_its_verb)};

	return cmocka_run_group_tests_name("stream permissions", tests, NULL, NULL);
}
