/*
 * report_test.c - a node reports its groups and streams on request, also to clients.
 */
#include "tests/unit/node/lone.h"

#include "mesh/access/host_certificate.h"
#include "node/node_access.h"
#include "node/presence.h"
#include "consensus/state/log_state.h"
#include "tests/unit/node/join.h"

#define STREAM "logs"
#define GUEST 2
#define ALL (REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_STREAMS)

static void join(struct world *world, size_t n)
{
	struct group_options options = {.terms = {.key = id_hash(bytes_of_text("the key")), .timing = raft_timing_lan},
		.state = log_state_new(),
		.incarnation = n + 1};
	struct node_group group = {.name = "our group", .options = &options};
	struct group *joined;
	enum error error = node_group_join(world->node[n].node, world->now, &group, &joined);

	assert_int_equal(error, OK);
}

/* Node 0 has a group and produces, node 1 consumes, and a client has node 0's catalog. */
static struct world *running_world(void)
{
	struct world *world = world_new(3);
	struct producer *producer;

	world->node[GUEST].guest = true;
	for (size_t n = 0; n < 3; n++)
		world_start(world, n);
	world_bootstrap(world, 1, 0);
	join(world, 0);
	producer = node_produce(world->node[0].node, world->now, STREAM, &(struct producer_options){.max_stall = MSEC_NEVER});
	node_consume(world->node[1].node, world->now, STREAM, &(struct consumer_options){.record_max = 1000});
	node_ask(world->node[GUEST].node, world->now, &(struct dial){.count = 1, .address = {world->node[0].address[0]}});
	world_run(world, 8000);
	node_write(world->node[0].node, world->now, producer, world_batch(0, 10), 10);
	world_run(world, 100);
	return world;
}

/* Requests a report from node n and returns it. The report must fit in one message. */
static struct report_message ask(struct world *world, size_t n, link_id *link, uint64_t parts)
{
	struct world_node *guest = &world->node[GUEST];
	struct report_message message;
	enum error error;

	buffer_clear(&guest->records);
	*link = node_report_ask(guest->node, world_id(world, n), *link, parts);
	world_run(world, 100);
	error = report_decode(buffer_bytes(&guest->records), &message);
	assert_int_equal(error, OK);
	assert_int_equal(message.kind, REPORT_TELL);
	assert_int_equal(message.rest, REPORT_COMPLETE);
	return message;
}

static struct report_item next(struct report_message *message, enum report_kind kind)
{
	struct report_item item;

	assert_true(report_next_item(message, &item));
	assert_int_equal(item.kind, kind);
	return item;
}

static void a_node_reports_its_status(void **state)
{
	struct world *world = running_world();
	struct report_message message;
	struct report_item item;
	struct id stream = id_hash(bytes_of_text(STREAM));
	link_id link = 0;

	(void)state;
	node_set_traffic(world->node[0].node, &(struct node_traffic){.sent = 17, .received = 4, .connections = 3});
	node_set_trouble(world->node[0].node, "disk", "it fills up");
	node_set_trouble(world->node[0].node, "disk", "it is full");
	node_set_trouble(world->node[0].node, "fan", "it is loud");
	node_set_trouble(world->node[0].node, "fan", NULL);
	message = ask(world, 0, &link, ALL);
	item = next(&message, REPORT_NODE);
	assert_int_equal(item.node.peers, 2);
	assert_int_equal(item.node.neighbours, 1);
	assert_int_equal(item.node.sent, 17);
	assert_true(item.node.uptime >= 8000 && item.node.messages > 0);
	item = next(&message, REPORT_TROUBLE);
	assert_true(bytes_equal(item.trouble, bytes_of_text("it is full")));
	item = next(&message, REPORT_COUNTS);
	assert_int_equal(item.counted[COUNT_CONNECTIONS], 3);
	assert_int_equal(item.counted[COUNT_DISCOVERED], 1);
	assert_int_equal(item.counted[COUNT_DEPARTED], 0);
	item = next(&message, REPORT_GROUP);
	assert_true(item.group.status.online && item.group.status.voters == 1);
	assert_int_equal(item.group.members, 1);
	assert_int_equal(item.group.members_up, 1);
	assert_int_equal(next(&message, REPORT_SIZE).size.quota, UINT64_MAX);
	item = next(&message, REPORT_PRODUCER);
	assert_true(id_equal(&item.producer.stream, &stream));
	assert_int_equal(item.producer.records, 10);
	assert_int_equal(item.producer.subscribers, 1);
	item = next(&message, REPORT_SUBSCRIBER);
	assert_true(id_equal(&item.subscriber.peer, world_id(world, 1)));
	assert_int_equal(item.subscriber.records, 10);
	assert_false(report_next_item(&message, &item));
	node_set_trouble(world->node[0].node, "disk", NULL);
	message = ask(world, 0, &link, REPORT_OF_NODE);                /* on the same link */
	next(&message, REPORT_NODE);
	next(&message, REPORT_COUNTS);
	assert_false(report_next_item(&message, &item));
	assert_int_equal(world_wires(world, PROTOCOL_REPORT, GUEST, 0), 1);
	world_run(world, REPORT_IDLE + 1000);
	assert_int_equal(world_wires(world, PROTOCOL_REPORT, GUEST, 0), 0);
	assert_int_not_equal(world_last(world, GUEST, NODE_REPORT).report.reason, OK);
	assert_int_equal(world->violations, 0);
	world_free(world);
}

static void a_node_reports_the_peers_that_it_was_given(void **state)
{
	struct world *world = running_world();
	struct dial absent = {.count = 1};
	struct report_message message;
	struct report_item item;
	link_id link = 0;

	(void)state;
	assert_int_equal(address_parse("192.0.2.99:6677", &absent.address[0]), OK);
	(void)node_add_bootstrap(world->node[1].node, world->now, &absent);
	world_run(world, 20000);
	message = ask(world, 1, &link, REPORT_OF_SEEDS);
	assert_false(next(&message, REPORT_SEED).seed.is_missed);
	item = next(&message, REPORT_SEED);
	assert_true(item.seed.is_missed && bytes_equal(item.seed.address, bytes_of_text("192.0.2.99:6677")));
	assert_int_not_equal(item.seed.failure, OK);
	assert_false(report_next_item(&message, &item));
	world_free(world);
}

static void a_node_reports_its_connections(void **state)
{
	struct world *world = running_world();
	struct report_message message;
	struct report_item item;
	link_id link = 0;

	(void)state;
	message = ask(world, 0, &link, REPORT_OF_LINKS);
	assert_false(report_next_item(&message, &item));   /* no driver has reported a connection yet */
	node_set_way(world->node[0].node, world_id(world, 1), WAY_RELAYED);
	node_set_rtt(world->node[0].node, world_id(world, 1), 4321);
	message = ask(world, 0, &link, REPORT_OF_LINKS);
	item = next(&message, REPORT_LINK);
	assert_true(id_equal(&item.link.peer, world_id(world, 1)));
	assert_int_equal(item.link.way, WAY_RELAYED);
	assert_int_equal(item.link.rtt_us, 4321);
	node_set_way(world->node[0].node, world_id(world, 1), WAY_NONE);
	message = ask(world, 0, &link, REPORT_OF_LINKS);
	assert_false(report_next_item(&message, &item));
	world_free(world);
}

static void a_consumer_reports_its_producers(void **state)
{
	struct world *world = running_world();
	struct report_message message;
	struct report_item item;
	link_id link = 0;

	(void)state;
	message = ask(world, 1, &link, REPORT_OF_STREAMS);
	next(&message, REPORT_CONSUMER);
	item = next(&message, REPORT_CHANNEL);
	assert_true(id_equal(&item.channel.peer, world_id(world, 0)));
	assert_int_equal(item.channel.state, CHANNEL_RUNNING);
	assert_int_equal(item.channel.records, 10);
	assert_false(report_next_item(&message, &item));
	node_report_end(world->node[GUEST].node, link);
	world_run(world, 100);
	assert_int_equal(world_wires(world, PROTOCOL_REPORT, GUEST, 1), 0);
	world_free(world);
}

static void a_producer_reports_the_backlog_of_a_group(void **state)
{
	struct world *world = world_new(3);
	struct id stream = id_hash(bytes_of_text(STREAM)), group = id_hash(bytes_of_text("workers"));
	struct report_message message;
	struct report_item item;
	struct producer *producer;
	link_id link = 0;

	(void)state;
	world->node[GUEST].guest = true;
	for (size_t n = 0; n < 3; n++)
		world_start(world, n);
	world_bootstrap(world, 1, 0);
	producer = node_produce(world->node[0].node, world->now, STREAM, &(struct producer_options){.max_stall = MSEC_NEVER});
	node_consume(world->node[1].node, world->now, STREAM,
		&(struct consumer_options){.record_max = 1000, .crew = group, .room = 3, .label = "workers"});
	node_ask(world->node[GUEST].node, world->now, &(struct dial){.count = 1, .address = {world->node[0].address[0]}});
	world_run(world, 8000);
	node_write(world->node[0].node, world->now, producer, world_batch(0, 10), 10);
	world_run(world, 1000);
	message = ask(world, 0, &link, REPORT_OF_BACKLOG);
	item = next(&message, REPORT_BACKLOG);
	assert_true(id_equal(&item.backlog.stream, &stream) && id_equal(&item.backlog.group, &group));
	assert_int_equal(item.backlog.members, 1);
	assert_int_equal(item.backlog.offset, 0);
	assert_int_equal(item.backlog.records, 10);
	assert_int_equal(item.backlog.in_flight, 3);
	assert_true(bytes_equal(item.backlog.label, bytes_of_text("workers")));
	assert_true(item.backlog.bytes > 0);
	assert_in_range(item.backlog.oldest_age, 1000, 1100);
	assert_int_equal(item.backlog.failed, 0);
	assert_false(report_next_item(&message, &item));
	world_free(world);
}

/* Encodes and decodes one item. The result borrows from *blob, which the caller drops. */
static enum error round_trip(const struct report_item *item, struct blob **blob, struct report_message *out)
{
	struct buffer items = {0};

	report_put_item(&items, item);
	*blob = report_encode_tell(REPORT_COMPLETE, 1, buffer_bytes(&items));
	buffer_fini(&items);
	return report_decode(blob_bytes(*blob), out);
}

static void a_backlog_item_keeps_every_field(void **state)
{
	static const char *const labels[] = {"workers", ""};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct report_item sent = {.kind = REPORT_BACKLOG,
			.backlog = {.stream = {{1}},
				.group = {{2}},
				.label = bytes_of_text(labels[i]),
				.members = 3,
				.offset = 4,
				.records = 5,
				.bytes = 6,
				.in_flight = 7,
				.failed = 8,
				.delay = {i == 0 ? DELAY_RETRYING : DELAY_NONE, i == 0 ? 9 : 0, i == 0 ? 10 : 0},
				.oldest_age = REPORT_SPAN_MAX}};
		struct report_message message;
		struct report_item item;
		struct blob *blob;

		assert_int_equal(round_trip(&sent, &blob, &message), OK);
		item = next(&message, REPORT_BACKLOG);
		assert_true(id_equal(&item.backlog.stream, &sent.backlog.stream) &&
			id_equal(&item.backlog.group, &sent.backlog.group));
		assert_true(bytes_equal(item.backlog.label, sent.backlog.label));
		assert_memory_equal(&item.backlog.delay, &sent.backlog.delay, sizeof sent.backlog.delay);
		assert_true(item.backlog.members == 3 && item.backlog.offset == 4 && item.backlog.records == 5 &&
			item.backlog.bytes == 6);
		assert_true(
			item.backlog.in_flight == 7 && item.backlog.failed == 8 && item.backlog.oldest_age == REPORT_SPAN_MAX);
		blob_drop(blob);
	}
}

static void an_unprintable_label_or_age_is_malformed(void **state)
{
	const struct report_item items[] = {{.kind = REPORT_BACKLOG, .backlog = {.label = bytes_of_text("two\nlines")}},
		{.kind = REPORT_BACKLOG, .backlog = {.oldest_age = REPORT_SPAN_MAX + 1}}};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct report_message message;
		struct blob *blob;

		assert_int_equal(round_trip(&items[i], &blob, &message), ERROR_MALFORMED);
		blob_drop(blob);
	}
}

/* Items and fields of a later version. */
static void unknown_items_and_fields_are_skipped(void **state)
{
	struct buffer items = {0};
	struct report_message message;
	struct report_item item;
	struct blob *blob;
	enum error error;

	(void)state;
	cbor_put_array(&items, 2);
	cbor_put_uint(&items, REPORT_KINDS + 5);
	cbor_put_map(&items, 0);
	cbor_put_array(&items, 4);
	cbor_put_uint(&items, REPORT_CONSUMER);
	cbor_put_id(&items, &(struct id){{7}});
	cbor_put_text(&items, bytes_of_text("new"));
	cbor_put_array(&items, 0);
	blob = report_encode_tell(REPORT_TRUNCATED, 2, buffer_bytes(&items));
	error = report_decode(blob_bytes(blob), &message);
	assert_int_equal(error, OK);
	assert_int_equal(message.rest, REPORT_TRUNCATED);
	item = next(&message, REPORT_CONSUMER);
	assert_int_equal(item.consumed_stream.byte[0], 7);
	assert_false(report_next_item(&message, &item));
	blob->end--;
	error = report_decode(blob_bytes(blob), &message);
	assert_int_equal(error, ERROR_MALFORMED);
	blob_drop(blob);
	buffer_fini(&items);
}

/* Keepalives only maintain the connection, so their responses are not delivered. */
static void keepalives_to_a_relay_produce_no_facts(void **state)
{
	struct world *world = running_world();
	struct world_node *guest = &world->node[GUEST];
	const struct id *relay = world_id(world, 0);
	link_id link = 0;

	(void)state;
	buffer_clear(&guest->records);
	for (int i = 0; i < 3; i++) {
		node_hold(guest->node, relay);
		world_run(world, REPORT_KEEPALIVE);
	}
	assert_int_equal(guest->records.size, 0);
	(void)ask(world, 0, &link, REPORT_OF_NODE);
	node_let_go(guest->node, relay);
	node_let_go(guest->node, relay);
	world_run(world, 100);
	(void)ask(world, 0, &link, REPORT_OF_NODE);
	world_free(world);
}

/* Returns whether the node closed the link. */
static bool is_refused(struct lone *lone, link_id id, uint64_t parts)
{
	struct blob *request = report_encode_ask(parts);
	struct effect effect;
	bool is_closed = false;

	node_linked(lone->node, lone->now, PROTOCOL_REPORT, &(struct link){.id = id, .peer = fake_pair(1).public_key});
	assert_int_equal(node_received(lone->node, lone->now, PROTOCOL_REPORT, id, request), OK);
	blob_drop(request);
	while (node_next_effect(lone->node, &effect)) {
		is_closed = is_closed || (effect.kind == EFFECT_CLOSE && effect.reason == ERROR_NO_CAPACITY);
		effect_drop(&effect);
	}
	return is_closed;
}

static void held_links_have_a_higher_limit_than_readers(void **state)
{
	struct lone *lone = lone_new();
	link_id id = 1;

	(void)state;
	for (size_t i = 0; i <= REPORT_READERS_MAX; i++, id += 2)
		assert_int_equal(is_refused(lone, id, REPORT_OF_NODE), i == REPORT_READERS_MAX);
	node_unlinked(lone->node, lone->now, PROTOCOL_REPORT, id - 2, ERROR_NO_CAPACITY);
	node_unlinked(lone->node, lone->now, PROTOCOL_REPORT, 1, OK);
	assert_false(is_refused(lone, id, REPORT_OF_NODE));
	for (size_t i = REPORT_READERS_MAX; i <= REPORT_LINKS_MAX; i++) {
		id += 2;
		assert_int_equal(is_refused(lone, id, 0), i == REPORT_LINKS_MAX);
	}
	lone_free(lone);
}

static void a_node_reports_the_peers_of_the_last_day(void **state)
{
	const struct host_certificate web = {.serial = 3,
		.name = "web1",
		.permission_count = 2,
		.permission = {bytes_of_text("read:map/a b"), bytes_of_text("write:stream/logs")}};
	struct world *world = running_world();
	struct node *node = world->node[0].node;
	struct report_item item;
	link_id link = 0;

	(void)state;
	node_saw_peer(node, &(struct sighting){.address = {.ip = {8}}, .at = world->now - SIGHTING_AGE_MAX - 1});
	for (uint16_t port = 1; port < 4; port++)
		node_saw_peer(node,
			&(struct sighting){.address = {.ip = {9}, .port = port}, .is_client = true, .at = world->now - 5000});
	node_saw_peer(node,
		&(struct sighting){.certificate = &web, .peer = {{7}}, .address = {.ip = {9}, .detour = 1}, .at = world->now});
	struct report_message message = ask(world, 0, &link, REPORT_OF_ACCESS | REPORT_OF_SIGHTINGS);
	item = next(&message, REPORT_UNCERTIFIED);
	assert_true(item.sighting.is_client && address_equal(&item.sighting.address, &(struct address){.ip = {9}}));
	assert_in_range(item.sighting.age, 5000, 5100);
	item = next(&message, REPORT_CERTIFIED);
	assert_true(!item.sighting.is_client && item.sighting.certificate.serial == 3 && item.sighting.peer.byte[0] == 7 &&
		item.sighting.address.ip[0] == 0);
	assert_true(bytes_equal(item.sighting.certificate.name, bytes_of_text("web1")));
	assert_true(bytes_equal(item.sighting.certificate.permissions, bytes_of_text("read:map/a b\nwrite:stream/logs\n")));
	assert_false(report_next_item(&message, &item));
	world_free(world);
}

static void many_peers_of_one_kind_do_not_displace_the_others(void **state)
{
	const struct host_certificate quiet = {.serial = 1}, busy = {.serial = 2};
	struct sightings sightings = {0};

	(void)state;
	sightings_add(&sightings, &(struct sighting){.certificate = &quiet});
	for (int i = 1; i <= 2 * SIGHTINGS_CERTIFIED_MAX; i++) {
		const uint8_t high = (uint8_t)(i >> 8), low = (uint8_t)i;

		sightings_add(&sightings, &(struct sighting){.certificate = &busy, .peer = {{high, low}}, .at = i});
		sightings_add(&sightings, &(struct sighting){.address = {.ip = {0x20, high, low}}, .at = i});
	}
	assert_int_equal(sightings.certified.count, 1 + SIGHTINGS_PER_CERTIFICATE_MAX);
	assert_ptr_equal(sightings.certified.item[0].certificate, &quiet);
	assert_int_equal(sightings.uncertified.count, SIGHTINGS_UNCERTIFIED_MAX);
	for (size_t i = 0; i < sightings.uncertified.count; i++)
		assert_true(sightings.uncertified.item[i].at > 2 * SIGHTINGS_CERTIFIED_MAX - SIGHTINGS_UNCERTIFIED_MAX);
	sightings_fini(&sightings);
}

static void an_unprintable_permission_is_malformed(void **state)
{
	static const char *const texts[] = {"all\n", "all", "\033[2J\n", "all\n\n"};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		struct buffer items = {0};
		struct report_message message;

		report_put_item(&items,
			&(struct report_item){.kind = REPORT_CERTIFIED,
				.sighting = {.certificate.name = bytes_of_text("a"),
					.certificate.permissions = bytes_of_text(texts[i])}});
		struct blob *tell = report_encode_tell(REPORT_COMPLETE, 1, buffer_bytes(&items));
		assert_int_equal(report_decode(blob_bytes(tell), &message), i == 0 ? OK : ERROR_MALFORMED);
		blob_drop(tell);
		buffer_fini(&items);
	}
}

static void a_witness_reports_a_client_until_it_moves(void **)
{
	struct world *world = running_world();
	struct node *guest = world->node[GUEST].node;
	const struct report_client shown[] = {{CLIENT_ROLE_GATEWAY, .version = bytes_of_text("1"), .age = 7},
		{CLIENT_ROLE_WORKER, .version = bytes_of_text("1")}};
	link_id links[2] = {0};

	node_show_clients(guest, world->now, world_id(world, 0), shown, 2);
	world_run(world, 2 * REPORT_IDLE);
	struct report_message message = ask(world, 0, &links[0], REPORT_OF_GATEWAYS);

	assert_int_equal(message.count, 1);
	const struct report_client gateway = next(&message, REPORT_CLIENT).client;

	assert_true(id_equal(&gateway.peer, world_id(world, GUEST)));
	assert_in_range(gateway.age, 2 * REPORT_IDLE - 100, 2 * REPORT_IDLE + 100);
	assert_int_equal(ask(world, 0, &links[0], REPORT_OF_CLIENTS).count, 2);

	node_show_clients(guest, world->now, world_id(world, 0), shown, 1);
	world_run(world, 100);
	assert_int_equal(ask(world, 0, &links[0], REPORT_OF_CLIENTS).count, 1);

	node_show_clients(guest, world->now, world_id(world, 1), shown, 2);
	world_run(world, 100);
	assert_int_equal(ask(world, 0, &links[0], REPORT_OF_CLIENTS).count, 0);
	assert_int_equal(ask(world, 1, &links[1], REPORT_OF_CLIENTS).count, 2);
	world_free(world);
}

static void a_witness_keeps_a_bounded_list(void **)
{
	struct presence_set presence = {0};
	struct buffer item = {0};
	struct report_message post;
	size_t count = 0;

	report_put_item(&item, &(struct report_item){REPORT_CLIENT, .client.version = bytes_of_text("1")});
	struct blob *message = report_encode_post(1, buffer_bytes(&item));

	assert_int_equal(report_decode(blob_bytes(message), &post), OK);
	for (link_id id = 1; id < 4 * PRESENCE_SIZE_MAX / item.size; id += 2)
		presence_accept(&presence, 0, &(struct link){.id = id}, post);
	for (struct presence_cursor at = {0}; presence_next(&presence, 0, &at);)
		count++;
	assert_int_equal(count, PRESENCE_SIZE_MAX / item.size);
	presence_fini(&presence);
	blob_drop(message);
	buffer_fini(&item);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_reports_its_status),
		cmocka_unit_test(a_node_reports_the_peers_that_it_was_given),
		cmocka_unit_test(a_node_reports_its_connections),
		cmocka_unit_test(a_consumer_reports_its_producers),
		cmocka_unit_test(a_producer_reports_the_backlog_of_a_group),
		cmocka_unit_test(a_backlog_item_keeps_every_field),
		cmocka_unit_test(an_unprintable_label_or_age_is_malformed),
		cmocka_unit_test(unknown_items_and_fields_are_skipped),
		cmocka_unit_test(keepalives_to_a_relay_produce_no_facts),
		cmocka_unit_test(a_node_reports_the_peers_of_the_last_day),
		cmocka_unit_test(many_peers_of_one_kind_do_not_displace_the_others),
		cmocka_unit_test(an_unprintable_permission_is_malformed),
		cmocka_unit_test(a_witness_reports_a_client_until_it_moves),
		cmocka_unit_test(a_witness_keeps_a_bounded_list),
		cmocka_unit_test(held_links_have_a_higher_limit_than_readers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
