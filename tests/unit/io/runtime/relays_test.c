/*
 * relays_test.c - the link that a node holds to a relay. Two runtimes with real sockets.
 */
#include "io/runtime/relays.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/keys/key.h"
#include "io/links/links_internal.h"
#include "io/runtime/runtime_internal.h"

#define PATIENCE 20000   /* msec */

struct host {
	struct keypair keys;
	struct runtime *runtime;
};

static struct host relay, client;

static void turn(void *self, msec now)
{
	(void)self;
	(void)now;
}

/* Each runtime has its own loop, so neither may sleep for long. */
static msec deadline(void *self)
{
	const struct host *host = self;

	return host->runtime ? runtime_now(host->runtime) + 2 : 0;
}

static void host_open(struct host *host, struct runtime_options options)
{
	static const struct program program = {turn, deadline, NULL};
	const char *what;

	key_random(&host->keys);
	options.identity = &host->keys;
	options.bind = "127.0.0.1:0";
	options.program_name = "relays_test";
	options.program = &program;
	options.self = host;
	assert_int_equal(runtime_open(&options, &host->runtime, &what), OK);
}

static void host_close(struct host *host)
{
	runtime_leave(host->runtime, 0);
	runtime_run(host->runtime);
	runtime_close(host->runtime);
}

static void run_until(bool (*condition)(void))
{
	msec end = runtime_now(client.runtime) + PATIENCE;

	while (!condition()) {
		assert_true(runtime_now(client.runtime) < end);
		runtime_wait(client.runtime);
		runtime_wait(relay.runtime);
	}
}

static struct connection *held_connection(void)
{
	struct id peer;

	LIST_EACH (node, &client.runtime->links->connections) {
		struct connection *connection = LIST_OF(node, struct connection, node);

		LIST_EACH (link, &connection->open)
			if (node_held_peer(client.runtime->node, LIST_OF(link, struct net_link, node)->id, &peer))
				return connection;
	}
	return NULL;
}

static bool lists_relay(void)
{
	return catalog_find(node_catalog(client.runtime->node), &relay.keys.public_key) != NULL;
}

static bool holds_relay(void)
{
	return held_connection() != NULL;
}

static bool relay_has_failed(void)
{
	return id_table_get(&client.runtime->relays.failed, &relay.keys.public_key) != NULL;
}

static void end_held_connection(enum error reason)
{
	run_until(holds_relay);
	links_connection_end(held_connection(), reason);
	assert_true(links_deliver(client.runtime->links));
}

static void a_relay_has_not_failed_when_its_connection_is_replaced(void **state)
{
	char address[ADDRESS_TEXT_SIZE], *peer = address;

	(void)state;
	host_open(&relay, (struct runtime_options){.relay_rate = 1 << 20});
	const struct address bound = links_address(relay.runtime->links);
	address_format(&bound, address);
	host_open(&client, (struct runtime_options){.peer = &peer, .peer_count = 1});
	run_until(lists_relay);
	struct dial dial = {.peer = {{1}}, .count = 1, .address = {address_through(&relay.keys.public_key)}};
	relays_open_paths(client.runtime, runtime_now(client.runtime), &dial);
	assert_int_equal(dial.count, 1);
	end_held_connection(ERROR_STALE);
	assert_false(relay_has_failed());
	end_held_connection(ERROR_REFUSED);
	assert_true(relay_has_failed());
	host_close(&client);
	host_close(&relay);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_relay_has_not_failed_when_its_connection_is_replaced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
