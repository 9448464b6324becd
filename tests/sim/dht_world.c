/*
 * dht_world.c - see dht_world.h. Nodes have addresses from 198.18.0.1 on; lying nodes return hosts in 203.0.113.0/24.
 */
#include "tests/sim/dht_world.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "mesh/dht/bencode.h"

#define KNOWN 32    /* size of a routing table: half nearest nodes, half random ones */
#define NAMED 8     /* nodes in a response */
#define ITEMS_MAX 64
#define DATAGRAMS_MAX 4096
#define TOKEN_PERIOD 300000
#define RATE_WINDOW 10000
#define RECENT_MAX 64
#define LATENCY 80  /* msec, at most */

struct stored {
	struct krpc_id place;
	struct krpc_item item;
	uint8_t value[KRPC_VALUE_MAX];
};

struct sim_node {
	struct krpc_node is;
	enum { HONEST, DEAD, LYING } kind;
	size_t known[KNOWN];
	struct stored *item;
	size_t item_count;
	msec recent[RECENT_MAX]; /* ring of arrival times */
	size_t arrivals;
};

struct datagram {
	msec at;
	struct address from;
	struct dht_packet packet;
};

struct dht_world {
	struct dht_world_options options;
	struct rng rng;
	msec now;
	struct sim_node node[DHT_WORLD_NODES_MAX];
	struct dht_world_client client[DHT_WORLD_CLIENTS_MAX];
	size_t client_count;
	struct datagram *datagram[DATAGRAMS_MAX];
	size_t datagram_count;
	size_t packets, stray, router_queries, peak;
};

static int compare_distance(const struct krpc_id *to, const struct krpc_id *a, const struct krpc_id *b)
{
	for (size_t i = 0; i < KRPC_ID_SIZE; i++) {
		int to_a = a->byte[i] ^ to->byte[i], to_b = b->byte[i] ^ to->byte[i];

		if (to_a != to_b)
			return to_a - to_b;
	}
	return 0;
}

/* Finds up to `count` nodes nearest to the target in the table of `from`, or among all if NULL. Returns how many. */
static size_t find_nearest(const struct dht_world *world, const struct krpc_id *target, const struct sim_node *from,
	size_t *out, size_t count)
{
	size_t size = from ? KNOWN : world->options.nodes, found = 0;

	for (size_t i = 0; i < size; i++) {
		size_t one = from ? from->known[i] : i, at = found;

		while (at > 0 && compare_distance(target, &world->node[one].is.id, &world->node[out[at - 1]].is.id) < 0)
			at--;
		if (at == count)
			continue;
		found += found < count;
		memmove(out + at + 1, out + at, (found - at - 1) * sizeof *out);
		out[at] = one;
	}
	return found;
}

struct dht_world *dht_world_new(const struct dht_world_options *options)
{
	struct dht_world *world = memory_new(sizeof *world);

	ASSERT(options->nodes > 0 && options->nodes <= DHT_WORLD_NODES_MAX);
	world->options = *options;
	rng_init(&world->rng, options->seed);
	for (size_t i = 0; i < options->nodes; i++) {
		struct sim_node *node = &world->node[i];
		const uint8_t ip[4] = {198, 18, (uint8_t)(i / 250), (uint8_t)(i % 250 + 1)};
		uint64_t roll = rng_below(&world->rng, 100);

		address_set_ipv4(&node->is.address, ip);
		node->is.address.port = 6881;
		for (size_t j = 0; j < KRPC_ID_SIZE; j++)
			node->is.id.byte[j] = (uint8_t)rng_next(&world->rng);
		if (i >= DHT_WORLD_ROUTERS && roll < options->dead)
			node->kind = DEAD;
		else if (i >= DHT_WORLD_ROUTERS && roll < options->dead + options->lying)
			node->kind = LYING;
	}
	for (size_t i = 0; i < options->nodes; i++) {
		struct sim_node *node = &world->node[i];
		size_t near = find_nearest(world, &node->is.id, NULL, node->known, KNOWN / 2);

		for (; near < KNOWN; near++)
			node->known[near] = rng_below(&world->rng, options->nodes);
	}
	return world;
}

void dht_world_free(struct dht_world *world)
{
	for (size_t i = 0; i < world->options.nodes; i++)
		memory_free(world->node[i].item);
	for (size_t i = 0; i < world->datagram_count; i++)
		memory_free(world->datagram[i]);
	memory_free(world);
}

struct address dht_world_router(const struct dht_world *world, size_t number)
{
	return world->node[number % world->options.nodes].is.address;
}

void dht_world_add(struct dht_world *world, const struct dht_world_client *client)
{
	ASSERT(world->client_count < DHT_WORLD_CLIENTS_MAX);
	world->client[world->client_count++] = *client;
}

void dht_world_remove(struct dht_world *world, const void *self)
{
	for (size_t i = world->client_count; i-- > 0;)
		if (world->client[i].self == self)
			world->client[i] = world->client[--world->client_count];
}

static void post(struct dht_world *world, const struct address *from, const struct address *to, struct bytes text, msec delay)
{
	struct datagram *datagram;

	if (rng_below(&world->rng, 100) < world->options.loss)
		return;
	ASSERT(world->datagram_count < DATAGRAMS_MAX && text.size <= DHT_PACKET_MAX);
	datagram = world->datagram[world->datagram_count++] = memory_new(sizeof *datagram);
	*datagram = (struct datagram){.at = world->now + delay + 1 + (msec)rng_below(&world->rng, LATENCY),
		.from = *from,
		.packet = {.to = *to, .size = text.size}};
	memcpy(datagram->packet.data, text.data, text.size);
}

/* ---- nodes ---- */

static struct bytes string_of(struct bytes dictionary, const char *key)
{
	struct bytes value, string = {NULL, 0};

	if (bencode_find(dictionary, key, &value))
		(void)bencode_string(value, &string);
	return string;
}

static void put_peer(uint8_t *at, const struct address *address)
{
	memcpy(at, address->ip + 12, 4);
	at[4] = (uint8_t)(address->port >> 8);
	at[5] = (uint8_t)address->port;
}

/* Lying nodes return the same few hosts, each time under an id adjacent to the target. */
static void put_nodes(struct dht_world *world, const struct sim_node *node, const struct krpc_id *target, struct buffer *out)
{
	size_t near[NAMED], count = find_nearest(world, target, node, near, NAMED);
	uint8_t nodes[NAMED * KRPC_NODE_SIZE];

	for (size_t i = 0; i < count; i++) {
		struct krpc_node named = world->node[near[i]].is;

		if (node->kind == LYING) {
			const uint8_t ip[4] = {203, 0, 113, (uint8_t)rng_below(&world->rng, 10)};

			named.id = *target;
			named.id.byte[KRPC_ID_SIZE - 1] ^= (uint8_t)rng_next(&world->rng);
			address_set_ipv4(&named.address, ip);
		}
		memcpy(nodes + i * KRPC_NODE_SIZE, named.id.byte, KRPC_ID_SIZE);
		put_peer(nodes + i * KRPC_NODE_SIZE + KRPC_ID_SIZE, &named.address);
	}
	bencode_put_text(out, "nodes");
	bencode_put_string(out, bytes_of(nodes, count * KRPC_NODE_SIZE));
}

static struct stored *find_item(struct sim_node *node, const struct krpc_id *place)
{
	for (size_t i = 0; i < node->item_count; i++)
		if (memcmp(&node->item[i].place, place, sizeof *place) == 0)
			return &node->item[i];
	return NULL;
}

static bool is_valid_token(msec now, struct bytes token)
{
	return token.size == 1 && (uint8_t)(now / TOKEN_PERIOD - token.data[0]) <= 1;
}

/* Returns whether the item was stored. */
static bool store(msec now, struct sim_node *node, struct bytes arguments)
{
	struct bytes key = string_of(arguments, "k"), salt = string_of(arguments, "salt"),
		     signature = string_of(arguments, "sig"), sequence;
	struct krpc_item item = {.value = {NULL, 0}};
	struct bytes cas;
	struct krpc_id place;
	struct stored *stored;

	if (key.size != ID_SIZE || signature.size != sizeof item.signature.byte ||
		!is_valid_token(now, string_of(arguments, "token")) || !bencode_find(arguments, "seq", &sequence) ||
		!bencode_integer(sequence, &item.sequence) || !bencode_find(arguments, "v", &item.value))
		return false;
	memcpy(item.key.byte, key.data, key.size);
	memcpy(item.signature.byte, signature.data, signature.size);
	if (!krpc_is_signed(&crypto_ed25519, &item, salt))
		return false;
	place = krpc_target(&item.key, salt);
	stored = find_item(node, &place);
	if (bencode_find(arguments, "cas", &cas) &&
		(!stored || !bencode_integer(cas, &item.cas) || item.cas != stored->item.sequence))
		return false;
	if (!stored) {
		ASSERT(node->item_count < ITEMS_MAX);
		if (!node->item)
			node->item = memory_new(ITEMS_MAX * sizeof *node->item);
		stored = &node->item[node->item_count++];
	} else if (stored->item.sequence >= item.sequence) {
		return false;
	}
	stored->place = place;
	stored->item = item;
	memcpy(stored->value, item.value.data, item.value.size);
	return true;
}

static void put_item(const struct stored *stored, struct buffer *out, bool is_end)
{
	if (!is_end) {
		bencode_put_text(out, "k");
		bencode_put_string(out, bytes_of(stored->item.key.byte, ID_SIZE));
		return;
	}
	bencode_put_text(out, "seq");
	bencode_put_integer(out, stored->item.sequence);
	bencode_put_text(out, "sig");
	bencode_put_string(out, bytes_of(stored->item.signature.byte, sizeof stored->item.signature.byte));
}

static void count_arrival(struct dht_world *world, struct sim_node *node)
{
	size_t count = 0;

	node->recent[node->arrivals++ % RECENT_MAX] = world->now;
	for (size_t i = 0; i < node->arrivals && i < RECENT_MAX; i++)
		count += world->now - node->recent[i] <= RATE_WINDOW;
	if (count > world->peak)
		world->peak = count;
}

static void answer(struct dht_world *world, struct sim_node *node, const struct datagram *request)
{
	struct bytes packet = bytes_of(request->packet.data, request->packet.size), arguments = {NULL, 0}, target,
		     query = string_of(packet, "q");
	struct krpc_id place = {{0}};
	struct stored *stored = NULL;
	struct buffer out = {0};
	bool is_router_query = bytes_equal(query, bytes_of_text("find_node"));
	uint8_t seen[6];

	ASSERT(bencode_is_whole(packet) && bencode_find(packet, "a", &arguments));
	world->router_queries += is_router_query;
	count_arrival(world, node);
	put_peer(seen, &request->from);
	bencode_put_raw(&out, "d2:ip");
	bencode_put_string(&out, bytes_of(seen, sizeof seen));
	if (bytes_equal(query, bytes_of_text("put")) && !store(world->now, node, arguments)) {
		buffer_clear(&out);
		bencode_put_raw(&out, "d1:eli302e4:lesse");
	} else {
		bencode_put_raw(&out, "1:rd2:id");
		bencode_put_string(&out, bytes_of(node->is.id.byte, KRPC_ID_SIZE));
		target = string_of(arguments, "target");
		if (target.size == KRPC_ID_SIZE) {
			memcpy(place.byte, target.data, target.size);
			stored = bytes_equal(query, bytes_of_text("get")) ? find_item(node, &place) : NULL;
			if (stored)
				put_item(stored, &out, false);
			put_nodes(world, node, &place, &out);
			if (stored)
				put_item(stored, &out, true);
			bencode_put_text(&out, "token");
			bencode_put_string(&out, bytes_of(&(uint8_t){(uint8_t)(world->now / TOKEN_PERIOD)}, 1));
			if (stored) {
				bencode_put_raw(&out, "1:v");
				buffer_append(&out, bytes_of(stored->value, stored->item.value.size));
			}
		}
		bencode_put_raw(&out, "e");
	}
	bencode_put_raw(&out, "1:t");
	bencode_put_string(&out, string_of(packet, "t"));
	bencode_put_raw(&out, out.data[3] == 'e' ? "1:y1:ee" : "1:y1:re");
	post(world, &node->is.address, &request->from, buffer_bytes(&out),
		is_router_query ? world->options.router_delay : world->options.delay);
	buffer_fini(&out);
}

/* ---- time ---- */

static void deliver(struct dht_world *world, const struct datagram *datagram)
{
	for (size_t i = 0; i < world->client_count; i++)
		if (address_equal(&world->client[i].at, &datagram->packet.to))
			world->client[i].received(world->client[i].self, world->now, &datagram->from,
				bytes_of(datagram->packet.data, datagram->packet.size));
	for (size_t i = 0; i < world->options.nodes; i++)
		if (address_equal(&world->node[i].is.address, &datagram->packet.to) && world->node[i].kind != DEAD)
			answer(world, &world->node[i], datagram);
}

static void count(struct dht_world *world, const struct address *to)
{
	world->packets++;
	world->stray += to->ip[12] == 203;
}

static void serve_clients(struct dht_world *world)
{
	struct dht_packet packet;

	for (size_t i = 0; i < world->client_count; i++) {
		const struct dht_world_client *client = &world->client[i];

		if (client->deadline(client->self) <= world->now)
			client->tick(client->self, world->now);
		while (client->next_packet(client->self, &packet)) {
			count(world, &packet.to);
			post(world, &client->at, &packet.to, bytes_of(packet.data, packet.size), 0);
		}
	}
}

static msec next_event(const struct dht_world *world)
{
	msec next = MSEC_NEVER;

	for (size_t i = 0; i < world->datagram_count; i++)
		next = msec_min(next, world->datagram[i]->at);
	for (size_t i = 0; i < world->client_count; i++)
		next = msec_min(next, world->client[i].deadline(world->client[i].self));
	return next;
}

void dht_world_run(struct dht_world *world, msec until)
{
	for (;;) {
		msec next;

		serve_clients(world);
		next = next_event(world);
		if (next > until)
			break;
		world->now = msec_max(world->now, next);
		for (size_t i = world->datagram_count; i-- > 0;) {
			struct datagram *datagram = world->datagram[i];

			if (datagram->at > world->now)
				continue;
			world->datagram[i] = world->datagram[--world->datagram_count];
			deliver(world, datagram);
			memory_free(datagram);
		}
	}
	world->now = until;
}

msec dht_world_now(const struct dht_world *world)
{
	return world->now;
}

size_t dht_world_packets(const struct dht_world *world)
{
	return world->packets;
}

size_t dht_world_router_queries(const struct dht_world *world)
{
	return world->router_queries;
}

size_t dht_world_peak(const struct dht_world *world)
{
	return world->peak;
}

size_t dht_world_stray(const struct dht_world *world)
{
	return world->stray;
}
