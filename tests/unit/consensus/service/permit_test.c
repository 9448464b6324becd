/*
 * permit_test.c - every request against every verb, with peers that do not check their own permissions.
 */
#include "shop.h"

#include "mesh/access/host_certificate.h"
#include "consensus/state/log_state.h"
#include "consensus/state/settings_wire.h"
#include "stores/collections/collection.h"
#include "streams/replica/stream_query.h"
#include "streams/replica/stream_request.h"
#include "consensus/service/permit.h"
#include "consensus/service/unit.h"

static const struct access_target target = {"map", "conf"};

static struct host_certificate certificate_with(const char *permission)
{
	return (struct host_certificate){.serial = 1,
		.name = "host",
		.permission_count = 1,
		.permission = {bytes_of_text(permission)}};
}

static bool is_member_command(struct bytes command)
{
	return bytes_equal(command, bytes_of_text("pause"));
}

static void protect(struct mesh *mesh, size_t n, const struct group *group)
{
	permit_set(mesh->node[n].groups, group_id(group),
		&(struct group_permit){target, .is_member_command = is_member_command});
}

/* Takes all facts. Returns whether the request, or the whole link, was refused. */
static bool was_refused(struct shop *shop)
{
	struct client_fact fact;
	bool is_refused = false;

	while (client_next_fact(shop->client, &fact)) {
		is_refused |= fact.reason == ERROR_NO_PERMISSION;
		blob_drop(fact.message);
	}
	return is_refused;
}

/* The request travels with the proof if the client may send it early. */
static void expect_verdict(const struct group_permit *permit, const char *permission, struct client_request request,
	bool is_allowed)
{
	struct host_certificate certificate = certificate_with(permission ? permission : "");
	struct shop shop = shop_closed();
	struct state fake = shop.group->state;

	client_free(shop.client);
	shop.client = shop.mesh->node[CALLER].client = client_new(&(struct client_options){.self = shop.mesh->node[CALLER].id,
		.group = *group_id(shop.group),
		.key = mesh_key(),
		.is_key_public = true});
	shop.group->state = settings_is_edit(request.bytes) ? collection_new(&(struct collection_shape){0}) : log_state_new();
	permit_set(shop.mesh->node[MEMBER].groups, group_id(shop.group), permit);
	shop.mesh->node[CALLER].certificate = permission ? &certificate : NULL;
	request.ticket = 1;
	request.peer = shop.mesh->node[SECOND].id;
	dial(shop.mesh, CALLER);
	assert_int_equal(client_ask(shop.client, shop.mesh->now, &request, shop.out), OK);
	run(&shop, 300);
	if (was_refused(&shop) == is_allowed)
		fail_msg("request %d with %s", (int)request.kind, permission ? permission : "no certificate");
	assert_int_equal(shop.group->commands, is_allowed && request.kind == REQUEST_PROPOSE && request.unit == 0);
	assert_true(is_allowed || (shop.group->query.ticket == 0 && id_is_zero(&shop.group->dead)));
	shop.group->state.ops->free(shop.group->state.self);
	shop.group->state = fake;
	shop_free(&shop);
}

static void each_request_needs_its_verb(void **state)
{
	enum { NONE, READ, WRITE, SERVE };
	const struct {
		const char *permission;
		int level;
	} hosts[] = {{"serve:map/other", NONE}, {"serve:set/conf", NONE}, {"work:*/*", NONE}, {"read:map/conf", READ},
		{"write:map/c*", WRITE}, {"serve:map/conf", SERVE}, {"all", SERVE}, {NULL, SERVE}};
	const struct {
		struct client_request request;
		int level;
	} requests[] = {
		{{.kind = REQUEST_QUERY}, READ},
		{{.kind = REQUEST_QUERY, .snapshot = SNAPSHOT_BEGIN}, READ},
		{{.kind = REQUEST_STATUS}, READ},
		{{.kind = REQUEST_HEALTH}, READ},
		{{.kind = REQUEST_HISTORIES}, READ},
		{{.kind = REQUEST_FOLLOW, .what = FOLLOW_CHANGES}, READ},
		{{.kind = REQUEST_PROPOSE, .bytes = bytes_of_text("put")}, WRITE},
		{{.kind = REQUEST_PROPOSE, .bytes = bytes_of_text("put"), .feed = true}, WRITE},
		{{.kind = REQUEST_PROPOSE, .bytes = bytes_of_text("put"), .unit = unit_position(1, 2)}, WRITE},
		{{.kind = REQUEST_PROPOSE, .bytes = bytes_of_text("pause")}, SERVE},
		{{.kind = REQUEST_PROPOSE, .bytes = bytes_of_text("pause"), .unit = unit_position(1, 2)}, SERVE},
		{{.kind = REQUEST_PROPOSE, .bytes = bytes_of_text("\x82\x18\xff\xa0")}, SERVE}, /* an edit of settings */
		{{.kind = REQUEST_LEAVE}, SERVE},
		{{.kind = REQUEST_ADMIN, .verb = VERB_DECLARE_DEAD}, SERVE},
		{{.kind = REQUEST_ADMIN, .verb = VERB_DISCARD}, SERVE},
		{{.kind = REQUEST_ADMIN, .verb = VERB_TRANSFER}, SERVE},
	};

	(void)state;
	for (size_t h = 0; h < sizeof hosts / sizeof *hosts; h++)
		for (size_t r = 0; r < sizeof requests / sizeof *requests; r++)
			expect_verdict(&(struct group_permit){target, .is_member_command = is_member_command},
				hosts[h].permission, requests[r].request, hosts[h].level >= requests[r].level);
}

static void each_request_to_a_stream_needs_its_verb(void **state)
{
	enum { READ = 1, WRITE = 2, WORK = 4, SERVE = 8 };
	static const char *const permission[] = {"read:stream/s", "write:stream/s", "work:stream/s", "serve:stream/s",
		"peek:stream/s"};
	static const struct group_permit permit = {{"stream", "s"}, stream_command_needs_serve,
		.needs_read = stream_query_needs_read, .needs_work = stream_command_needs_work,
		.is_work_query = stream_request_is};
	static const struct {
		unsigned allowed;
		struct stream_command command;
		struct stream_query query;
		struct stream_request to_leader;
	} rows[] = {{WRITE | SERVE, .command.kind = STREAM_APPEND}, {WORK | SERVE, .command.kind = STREAM_PUT_GROUP},
		{SERVE, .command = {STREAM_PUT_GROUP, .term = 2}}, {SERVE, .command.kind = STREAM_TRIM},
		{SERVE, .command.kind = STREAM_RESTORE_BEGIN}, {READ | WRITE | WORK | SERVE, .query.kind = STREAM_QUERY_INFO},
		{READ | WORK | SERVE, .query.kind = STREAM_QUERY_RECORDS},
		{WRITE | SERVE, .command.kind = STREAM_APPEND_NUMBERED}, {SERVE, .command.kind = STREAM_SET_MARK},
		{WRITE | SERVE, .command.kind = STREAM_APPEND_STAGED}, {WRITE | SERVE, .command.kind = STREAM_COPY_MARK},
		{READ | WRITE | WORK | SERVE, .query.kind = STREAM_QUERY_MARKS},
		{READ | WORK | SERVE, .query.kind = STREAM_QUERY_ITEMS}, {WORK | SERVE, .to_leader.id = 1}};

	(void)state;
	for (size_t r = 0; r < sizeof rows / sizeof *rows; r++) {
		struct client_request request = {.kind = rows[r].command.kind == 0 ? REQUEST_QUERY : REQUEST_PROPOSE};
		struct buffer encoded = {0};

		if (rows[r].to_leader.id != 0)
			stream_request_encode(&rows[r].to_leader, &encoded);
		else if (request.kind == REQUEST_QUERY)
			stream_query_encode(&rows[r].query, &encoded);
		else
			stream_command_encode(&rows[r].command, &encoded);
		request.bytes = buffer_bytes(&encoded);
		for (size_t h = 0; h < sizeof permission / sizeof *permission; h++)
			expect_verdict(&permit, permission[h], request, rows[r].allowed >> h & 1);
		buffer_fini(&encoded);
	}
}

static void a_client_sends_nothing_to_a_member_without_serve(void **state)
{
	struct host_certificate certificate = certificate_with("write:map/conf");
	struct shop shop = shop_closed();

	(void)state;
	client_free(shop.client);
	shop.client = shop.mesh->node[CALLER].client = client_new(&(struct client_options){.self = shop.mesh->node[CALLER].id,
		.group = *group_id(shop.group),
		.key = mesh_key(),
		.target = target,
		.is_key_public = true});
	shop.mesh->node[MEMBER].certificate = &certificate;
	dial(shop.mesh, CALLER);
	propose(&shop, 1, "secret");
	run(&shop, 300);
	expect_result(&shop, 1, ERROR_NOT_LEADER, "");
	assert_int_equal(next(&shop).reason, ERROR_NO_PERMISSION);
	assert_false(client_refusal(shop.client)->is_of_client);
	assert_int_equal(shop.mesh->node[MEMBER].consumed, 0);
	certificate = certificate_with("serve:map/conf");
	dial(shop.mesh, CALLER);
	run(&shop, 300);
	assert_int_equal(next(&shop).kind, CLIENT_UP);
	shop_free(&shop);
}

static void a_peer_without_serve_bonds_in_neither_direction(void **state)
{
	(void)state;
	for (size_t dialler = 0; dialler < 2; dialler++) {
		struct host_certificate certificate = certificate_with("write:map/conf");
		struct mesh *mesh = mesh_new(2, 1);
		struct group *group[] = {mesh_join(mesh, 0, "group"), mesh_join(mesh, 1, "group")};

		protect(mesh, 0, group[0]);
		mesh->node[1].certificate = &certificate;
		mesh_find(mesh, dialler, group[dialler], 1 - dialler);
		mesh_run(mesh, 5000);
		assert_true(mesh->node[dialler].dials > 0);
		assert_int_equal(fake_peer(group[0], &mesh->node[1].id)->ups, 0);
		assert_int_equal(fake_peer(group[1], &mesh->node[0].id)->ups, 0);
		mesh_free(mesh);
	}
}

static void a_barred_peer_is_not_awaited_until_it_has_serve(void **state)
{
	struct host_certificate certificate = certificate_with("read:map/conf");
	struct mesh *mesh = mesh_new(2, 1);
	struct group *group = mesh_join(mesh, 0, "group");
	struct fake_peer *peer = fake_peer(group, &mesh->node[1].id);

	(void)state;
	mesh_join(mesh, 1, "group");
	protect(mesh, 0, group);
	mesh->node[1].certificate = &certificate;
	mesh_find(mesh, 0, group, 1);
	assert_true(peer->expected);
	mesh_run(mesh, 300);
	assert_true(!peer->expected && permit_is_barred(mesh->node[0].groups, group_id(group), &peer->id));
	certificate = certificate_with("serve:map/conf");
	mesh_run(mesh, 3000);
	assert_true(peer->expected && peer->up);
	mesh_free(mesh);
}

static void a_group_without_a_target_needs_every_name(void **state)
{
	struct host_certificate certificate = certificate_with("serve:group/group");
	struct shop shop = shop_closed();

	(void)state;
	shop.mesh->node[CALLER].certificate = &certificate;
	dial(shop.mesh, CALLER);
	run(&shop, 300);
	assert_int_equal(next(&shop).reason, ERROR_NO_PERMISSION);
	assert_true(client_refusal(shop.client)->is_of_client);
	shop_free(&shop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_request_needs_its_verb),
		cmocka_unit_test(each_request_to_a_stream_needs_its_verb),
		cmocka_unit_test(a_client_sends_nothing_to_a_member_without_serve),
		cmocka_unit_test(a_peer_without_serve_bonds_in_neither_direction),
		cmocka_unit_test(a_barred_peer_is_not_awaited_until_it_has_serve),
		cmocka_unit_test(a_group_without_a_target_needs_every_name),
	};

	return cmocka_run_group_tests_name("permit", tests, NULL, NULL);
}
