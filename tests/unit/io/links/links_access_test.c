/*
 * links_access_test.c - admission, policies and revocation over QUIC.
 */
#include "certified.h"
#include "pair.h"

#include "io/quic/quic_internal.h"
#include "io/quic/relay.h"

#define ANY_PORT "127.0.0.1:0"

struct host {
	struct side *side;
	struct access *access;
	uint64_t reviewed; /* the generation */
	bool is_slow;      /* it never calls links_review_access */
	size_t checks;
	struct peer_check last;
};

static struct {
	struct pair pair;
	uv_check_t review;
	struct test_ca ca, other;
	struct host host[SIDES_MAX];
} scene;

static void on_peer_check(void *self, const struct peer_check *check)
{
	struct host *host = &scene.host[(struct side *)self - scene.pair.side];

	host->checks++;
	host->last = *check;
}

/* Does what the runtime does in each turn. */
static void review_all(uv_check_t *check)
{
	(void)check;
	for (size_t i = 0; i < scene.pair.count; i++) {
		struct host *host = &scene.host[i];

		if (!host->access || host->is_slow || host->reviewed == access_generation(host->access))
			continue;
		host->reviewed = access_generation(host->access);
		links_review_access(host->side->links);
	}
}

static int open_scene(void **state)
{
	(void)state;
	memset(&scene, 0, sizeof scene);
	pair_init(&scene.pair);
	uv_check_init(&scene.pair.loop, &scene.review);
	uv_check_start(&scene.review, review_all);
	ca_init(&scene.ca, "ca", true);
	ca_init(&scene.other, "other ca", true);
	return 0;
}

static int close_scene(void **state)
{
	(void)state;
	uv_close((uv_handle_t *)&scene.review, NULL);
	pair_fini(&scene.pair);
	for (size_t i = 0; i < scene.pair.count; i++)
		access_free(scene.host[i].access);
	ca_fini(&scene.ca);
	ca_fini(&scene.other);
	return 0;
}

/* Takes `access`, which may be NULL. */
static struct host *add(struct access *access)
{
	struct host *host = &scene.host[scene.pair.count];
	const char seed[] = {(char)('a' + scene.pair.count), '\0'};

	host->side = pair_add(&scene.pair, seed, "net", ANY_PORT, NULL);
	host->side->links->options.access = host->access = access;
	host->side->links->options.on_peer_check = on_peer_check;
	return host;
}

static struct host *add_certified(uint32_t serial)
{
	return add(host_of(&scene.ca, NULL, serial));
}

static struct note *dial_path(struct host *from, enum protocol protocol, struct dial dial)
{
	struct note *note = note_of(from->side, connect_to(from->side, protocol, &dial));

	UNTIL(&scene.pair, note->linked || note->unlinked);
	return note;
}

static struct note *dial_host(struct host *from, const struct host *to)
{
	return dial_path(from, PROTOCOL_STREAMS, dial_to(to->side));
}

/* Both ends of a link that has carried a message. */
struct ends {
	struct note *near, *far;
};

static struct ends link_path(struct host *from, struct host *to, struct dial dial)
{
	struct note *far = &to->side->note[to->side->note_count];
	struct note *near = dial_path(from, PROTOCOL_STREAMS, dial);

	assert_int_equal(near->reason, OK);
	links_send(from->side->links, near->id, message_of(10));
	UNTIL(&scene.pair, far->received == 1);
	return (struct ends){near, far};
}

static struct ends link_hosts(struct host *from, struct host *to)
{
	return link_path(from, to, dial_to(to->side));
}

static void expect_closed(struct ends ends, enum error near, enum error far)
{
	UNTIL(&scene.pair, ends.near->unlinked && ends.far->unlinked);
	assert_int_equal(ends.near->reason, near);
	assert_int_equal(ends.far->reason, far);
}

static void expect_working(struct host *from, struct ends ends)
{
	size_t before = ends.far->received;

	links_send(from->side->links, ends.near->id, message_of(10));
	UNTIL(&scene.pair, ends.far->received > before);
}

static void adopt(struct host *host, struct bytes policy)
{
	assert_int_equal(access_adopt(host->access, policy), ADOPTION_DONE);
	review_all(NULL);
}

static struct connection *first_connection(const struct host *host)
{
	return LIST_OF(host->side->links->connections.next, struct connection, node);
}

static void send_as_policy(struct host *from, struct bytes policy)
{
	quic_stream_send(first_connection(from)->hello.stream, blob_copy(policy));
}

/* ---- admission ---- */

static void links_carry_the_certificate_of_the_peer(void **state)
{
	struct host *a = add_certified(1), *b = add_certified(2);

	(void)state;
	links_set_hello(b->side->links, bytes_of_text("entry"));
	struct ends ends = link_hosts(a, b);
	assert_string_equal(ends.near->certificate->name, "host2");
	assert_string_equal(ends.far->certificate->name, "host1");
	assert_true(a->checks == 1 && a->last.outcome == OK && !a->last.is_client);
	assert_true(b->checks == 1 && b->last.outcome == OK && b->last.is_client);
	assert_true(id_equal(&b->last.peer, &a->side->keys.public_key));
	assert_int_equal(b->last.from.port, links_address(a->side->links).port);
}

static void peers_without_host_files_are_reported_too(void **state)
{
	struct host *a = add(NULL), *b = add(NULL);
	struct ends ends = link_hosts(a, b);

	(void)state;
	assert_true(a->checks == 1 && b->checks == 1);
	links_report_peers(a->side->links);
	assert_true(a->checks == 2 && a->last.outcome == OK);
	assert_true(!ends.near->certificate && !ends.far->certificate);
}

static void add_uncertified(struct host *out[2])
{
	out[0] = add(NULL);
	out[1] = add(host_of(&scene.other, NULL, 3));
}

static void enforcing_mode_refuses_peers_without_a_certificate(void **state)
{
	struct host *strict = add_certified(1), *peer[2];

	(void)state;
	scene.ca.policy.is_enforcing = scene.other.policy.is_enforcing = false;
	scene.ca.policy.version = 0;
	(void)ca_publish(&scene.ca);
	(void)ca_publish(&scene.other);
	add_uncertified(peer);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(dial_host(peer[i], strict)->reason, ERROR_NO_CERTIFICATE);
		assert_int_equal(strict->last.outcome, ERROR_PEER_UNCERTIFIED);
		assert_int_equal(dial_host(strict, peer[i])->reason, ERROR_PEER_UNCERTIFIED);
	}
	assert_int_equal(strict->checks, 4);
	assert_int_equal(strict->side->met, 0);
}

static void permissive_mode_admits_them_until_it_ends(void **state)
{
	struct host *peer[2];
	struct ends ends[2];

	(void)state;
	scene.ca.policy.is_enforcing = scene.other.policy.is_enforcing = false;
	(void)ca_publish(&scene.ca);
	(void)ca_publish(&scene.other);
	struct host *a = add_certified(1);
	add_uncertified(peer);
	for (size_t i = 0; i < 2; i++) {
		ends[i] = link_hosts(a, peer[i]);
		assert_null(ends[i].near->certificate);
	}
	scene.ca.policy.is_enforcing = true;
	adopt(a, ca_publish(&scene.ca));
	for (size_t i = 0; i < 2; i++)
		expect_closed(ends[i], ERROR_PEER_UNCERTIFIED, ERROR_NO_CERTIFICATE);
}

/* With another binding key, the host signs what belongs to another connection, and still seals it correctly. */
static void a_signature_for_another_connection_is_refused(void **state)
{
	(void)state;
	scene.ca.policy.is_enforcing = false;
	(void)ca_publish(&scene.ca);
	struct host *a = add_certified(1), *thief = add_certified(2);
	thief->side->links->keys.host_binding.byte[0] ^= 1;
	assert_int_equal(dial_host(thief, a)->reason, ERROR_BAD_CERTIFICATE);
	assert_true(a->checks == 1 && a->last.outcome == ERROR_BAD_CERTIFICATE);
	assert_int_equal(a->side->met, 0);
}

/* The acceptor's key changes after it has admitted the dialer, and before it signs. */
static void change_binding(void *self, const struct peer_check *check)
{
	(void)check;
	((struct side *)self)->links->keys.host_binding.byte[0] ^= 1;
}

static void a_dialer_refuses_such_a_signature_too(void **state)
{
	struct host *a = add_certified(1), *thief = add_certified(2);

	(void)state;
	thief->side->links->options.on_peer_check = change_binding;
	assert_int_equal(dial_host(a, thief)->reason, ERROR_BAD_CERTIFICATE);
	assert_true(a->checks == 1 && a->last.outcome == ERROR_BAD_CERTIFICATE);
	assert_int_equal(a->side->met, 0);
}

static void the_largest_entry_and_policies_fit_a_hello(void **state)
{
	struct blob *entry = message_of(ENTRY_SIZE_MAX);

	(void)state;
	(void)ca_revoke(&scene.ca, HOST_SERIAL_MAX);
	(void)ca_revoke(&scene.other, HOST_SERIAL_MAX);
	struct host *a = add(host_of(&scene.ca, &scene.other, 1)), *b = add(host_of(&scene.ca, &scene.other, 2));
	links_set_hello(a->side->links, blob_bytes(entry));
	links_set_hello(b->side->links, blob_bytes(entry));
	blob_drop(entry);
	assert_non_null(link_hosts(a, b).far->certificate);
	assert_int_equal(a->side->hello_size, ENTRY_SIZE_MAX);
}

/* ---- revocation ---- */

static void a_policy_travels_along_a_chain_and_closes_connections(void **state)
{
	struct host *a = add_certified(1), *b = add_certified(2), *c = add_certified(3), *stolen = add_certified(4);
	struct ends first = link_hosts(a, b), second = link_hosts(c, b), last = link_hosts(stolen, c);

	(void)state;
	adopt(a, ca_revoke(&scene.ca, 4));
	expect_closed(last, ERROR_REVOKED, ERROR_PEER_REVOKED);
	assert_int_equal(c->last.outcome, ERROR_PEER_REVOKED);
	expect_working(a, first);
	expect_working(c, second);
	assert_int_equal(dial_host(stolen, b)->reason, ERROR_REVOKED);
	assert_int_equal(dial_host(b, stolen)->reason, ERROR_PEER_REVOKED);
}

static void a_hello_carries_a_newer_policy_in_both_directions(void **state)
{
	struct host *a = add_certified(1), *b = add_certified(2), *c = add_certified(3);

	(void)state;
	adopt(b, ca_revoke(&scene.ca, 9));
	(void)link_hosts(a, b);
	(void)link_hosts(b, c);
	assert_true(policy_version(a->access, 0) == 2 && policy_version(c->access, 0) == 2);
}

static void adopt_during_hello(void *self, const struct peer_check *check)
{
	(void)self;
	(void)check;
	adopt(&scene.host[0], ca_revoke(&scene.ca, 9));
}

static void a_policy_that_is_adopted_during_the_hellos_is_sent(void **state)
{
	struct host *a = add_certified(1), *b = add_certified(2);

	(void)state;
	b->side->links->options.on_peer_check = adopt_during_hello;
	(void)link_hosts(a, b);
	UNTIL(&scene.pair, policy_version(b->access, 0) == 2);
}

static void nothing_is_delivered_between_adoption_and_review(void **state)
{
	struct host *a = add_certified(1), *stolen = add_certified(2), *lost = add_certified(3);
	struct ends ends = link_hosts(stolen, a), other = link_hosts(lost, a);
	const struct dial dial = dial_to(a->side);

	(void)state;
	a->is_slow = true;
	(void)ca_revoke(&scene.ca, 2);
	adopt(a, ca_revoke(&scene.ca, 3));
	links_send(stolen->side->links, ends.near->id, message_of(10));
	links_send(lost->side->links, connect_to(lost->side, PROTOCOL_STREAMS, &dial), message_of(10));
	expect_closed(ends, ERROR_REVOKED, ERROR_PEER_REVOKED);
	expect_closed(other, ERROR_REVOKED, ERROR_PEER_REVOKED);
	assert_int_equal(ends.far->received, 1);
	assert_int_equal(a->side->note_count, 2);
}

static uint64_t window_left(const struct host *host)
{
	return ngtcp2_conn_get_max_data_left(first_connection(host)->quic->conn);
}

static void a_policy_overtakes_stalled_links(void **state)
{
	struct host *a = add_certified(1), *b = add_certified(2);
	struct blob *part = message_of(65536);

	(void)state;
	b->side->hoard = true;
	for (size_t i = 0; i <= WINDOW_CONNECTION / WINDOW_LINK; i++) {
		link_id link = dial_host(a, b)->id;

		for (size_t sent = 0; sent < WINDOW_LINK; sent += blob_size(part))
			links_send(a->side->links, link, blob_keep(part));
	}
	UNTIL(&scene.pair, window_left(a) <= WINDOW_UNPROVEN);
	pair_run(&scene.pair, 50);
	/* Together, these policies are larger than the part of the window that is reserved for them. */
	for (uint32_t i = 0; i < 64; i++) {
		adopt(a, ca_revoke(&scene.ca, HOST_SERIAL_MAX - i));
		UNTIL(&scene.pair, policy_version(b->access, 0) == scene.ca.policy.version);
	}
	blob_drop(part);
}

static void an_old_policy_changes_nothing_and_cannot_be_repeated(void **state)
{
	struct host *a = add_certified(1), *b = add_certified(2);
	struct blob *old = blob_copy(buffer_bytes(&scene.ca.encoded));

	(void)state;
	b->is_slow = true;
	adopt(b, ca_revoke(&scene.ca, 3));
	struct ends ends = link_hosts(a, b);
	uint64_t generation = access_generation(b->access);
	a->is_slow = true;
	send_as_policy(a, blob_bytes(old));
	send_as_policy(a, blob_bytes(old));
	expect_closed(ends, ERROR_MALFORMED, ERROR_MALFORMED);
	assert_int_equal(access_generation(b->access), generation);
	assert_true(access_policy_revokes(access_current_policy(b->access, 0), 3));
	blob_drop(old);
}

static void a_forged_or_foreign_policy_closes_the_connection(void **state)
{
	struct host *a = add_certified(1), *b = add_certified(2);
	struct ends ends = link_hosts(a, b);

	(void)state;
	(void)ca_revoke(&scene.ca, 3);
	scene.ca.encoded.data[scene.ca.encoded.size - 1] ^= 1;
	send_as_policy(a, buffer_bytes(&scene.ca.encoded));
	expect_closed(ends, ERROR_BAD_CERTIFICATE, ERROR_BAD_CERTIFICATE);
	ends = link_hosts(a, b);
	send_as_policy(a, ca_revoke(&scene.other, 3));
	expect_closed(ends, ERROR_MALFORMED, ERROR_MALFORMED);
	assert_int_equal(policy_version(b->access, 0), 1);
}

static void two_cas_admit_either_and_revoke_their_own(void **state)
{
	struct host *both = add(host_of(&scene.ca, &scene.other, 1)), *twin = add(host_of(&scene.ca, &scene.other, 2));
	struct host *old = add_certified(3), *new = add(host_of(&scene.other, NULL, 3));
	struct ends from_old = link_hosts(old, both), to_new = link_hosts(both, new), to_twin = link_hosts(both, twin);

	(void)state;
	assert_int_equal(dial_host(old, new)->reason, ERROR_NO_CERTIFICATE);
	adopt(twin, ca_revoke(&scene.ca, 3));
	expect_closed(from_old, ERROR_REVOKED, ERROR_PEER_REVOKED);
	expect_working(both, to_new);
	/* The permissions of a link never change, so a peer whose other certificate now applies must connect again. */
	assert_true(id_equal(&to_twin.near->certificate->ca, &scene.other.key.public_key));
	adopt(new, ca_revoke(&scene.other, 2));
	expect_closed(to_twin, ERROR_STALE, ERROR_UNEXPECTED_CLOSE);
	assert_true(id_equal(&link_hosts(both, twin).near->certificate->ca, &scene.ca.key.public_key));
}

/* ---- relays ---- */

static struct dial through(const struct host *relay, const struct host *peer)
{
	const struct address named = address_through(&relay->side->keys.public_key);
	const struct id *id = &peer->side->keys.public_key;

	return (struct dial){.peer = *id, .count = 1, .address = {relay_path(&named, id)}};
}

/* Links a to b through the relay. Hole punching is switched off, because it would soon make the path direct. */
static struct ends link_relayed(struct host *a, struct host *relay, struct host *b)
{
	struct quic *endpoint = links_endpoint(relay->side->links);

	relay_set_rate(endpoint, 1 << 20);
	(void)link_hosts(a, relay);
	(void)link_hosts(b, relay);
	assert_true(relay_is_connected(endpoint, &b->side->keys.public_key));
	for (size_t i = 0; i < endpoint->relay.count; i++)
		endpoint->relay.entry[i].introduced_at = UINT64_MAX / 2;
	return link_path(a, b, through(relay, b));
}

static void a_relay_stops_forwarding_for_a_revoked_peer(void **state)
{
	struct host *stolen = add_certified(1), *relay = add_certified(2), *b = add_certified(3);
	struct ends ends = link_relayed(stolen, relay, b);
	struct quic *endpoint = links_endpoint(relay->side->links);

	(void)state;
	assert_string_equal(ends.far->certificate->name, "host1");
	adopt(relay, ca_revoke(&scene.ca, 1));
	uint64_t forwarded = relay_forwarded(endpoint);
	links_send(stolen->side->links, ends.near->id, message_of(10));
	UNTIL(&scene.pair, ends.far->unlinked);
	assert_int_equal(ends.far->reason, ERROR_PEER_REVOKED);
	assert_int_equal(ends.far->received, 1);
	assert_int_equal(relay_forwarded(endpoint), forwarded);
}

static void connections_through_a_revoked_relay_end(void **state)
{
	struct host *a = add_certified(1), *relay = add_certified(2), *b = add_certified(3);
	struct ends ends = link_relayed(a, relay, b);

	(void)state;
	adopt(a, ca_revoke(&scene.ca, 2));
	adopt(b, buffer_bytes(&scene.ca.encoded));
	expect_closed(ends, ERROR_STALE, ERROR_STALE);
}

static void a_policy_travels_over_a_relayed_connection(void **state)
{
	struct host *a = add_certified(1), *relay = add_certified(2), *b = add_certified(3);

	(void)state;
	relay->is_slow = true;
	(void)link_relayed(a, relay, b);
	adopt(a, ca_revoke(&scene.ca, 9));
	UNTIL(&scene.pair, policy_version(b->access, 0) == 2);
}

/* ---- rate limits ---- */

static void a_refused_dialer_slows_down(void **state)
{
	struct host *a = add_certified(1), *stranger = add(NULL);
	const struct dial dial = dial_to(a->side);
	uint64_t began = uv_hrtime();

	(void)state;
	stranger->side->redial = &dial;
	(void)connect_to(stranger->side, PROTOCOL_STREAMS, &dial);
	UNTIL(&scene.pair, a->checks == 9);
	assert_true(uv_hrtime() - began >= 500 * NSEC_PER_MSEC);
	stranger->side->redial = NULL;
}

/* All hosts of this test have the same IP address, as behind one NAT. Dials to a bare address have no pause. */
static void refusals_limit_one_port_and_not_its_neighbours(void **state)
{
	struct host *a = add_certified(1), *stranger = add(NULL), *neighbour = add_certified(2);
	const struct dial bare = {.count = 1, .address = {links_address(a->side->links)}};
	const struct quic *endpoint = links_endpoint(a->side->links);
	uint64_t began = uv_hrtime();

	(void)state;
	while (a->checks < 40)
		assert_int_equal(dial_path(stranger, PROTOCOL_STREAMS, bare)->reason, ERROR_NO_CERTIFICATE);
	assert_true(uv_hrtime() - began >= 700 * NSEC_PER_MSEC);
	assert_int_equal(endpoint->guesses.count, 0);
	assert_non_null(link_hosts(neighbour, a).far->certificate);
}

int main(void)
{
#define IN_SCENE(test) cmocka_unit_test_setup_teardown(test, open_scene, close_scene)
	const struct CMUnitTest tests[] = {
		IN_SCENE(links_carry_the_certificate_of_the_peer),
		IN_SCENE(peers_without_host_files_are_reported_too),
		IN_SCENE(enforcing_mode_refuses_peers_without_a_certificate),
		IN_SCENE(permissive_mode_admits_them_until_it_ends),
		IN_SCENE(a_signature_for_another_connection_is_refused),
		IN_SCENE(a_dialer_refuses_such_a_signature_too),
		IN_SCENE(the_largest_entry_and_policies_fit_a_hello),
		IN_SCENE(a_policy_travels_along_a_chain_and_closes_connections),
		IN_SCENE(a_hello_carries_a_newer_policy_in_both_directions),
		IN_SCENE(a_policy_that_is_adopted_during_the_hellos_is_sent),
		IN_SCENE(nothing_is_delivered_between_adoption_and_review),
		IN_SCENE(a_policy_overtakes_stalled_links),
		IN_SCENE(an_old_policy_changes_nothing_and_cannot_be_repeated),
		IN_SCENE(a_forged_or_foreign_policy_closes_the_connection),
		IN_SCENE(two_cas_admit_either_and_revoke_their_own),
		IN_SCENE(a_relay_stops_forwarding_for_a_revoked_peer),
		IN_SCENE(connections_through_a_revoked_relay_end),
		IN_SCENE(a_policy_travels_over_a_relayed_connection),
		IN_SCENE(a_refused_dialer_slows_down),
		IN_SCENE(refusals_limit_one_port_and_not_its_neighbours),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
