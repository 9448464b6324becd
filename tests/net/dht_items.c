/*
 * dht_items.c - reads and writes BitTorrent DHT items with our client, over real UDP.
 *
 *     dht_items ROUTER NAME SALT [VALUE]
 *
 * ROUTER is the IP:PORT of a DHT node, and the key is derived from NAME. With VALUE, first replaces the item. Prints the seed
 * and the key in hex, the sequence number and the value (0 and nothing if there is no item). Exits with status 1 if no node
 * responds or stores the item.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "mesh/dht/bencode.h"
#include "mesh/dht/dht.h"
#include "io/udp/sockaddr.h"

static int udp;

static msec now(void)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (msec)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void send_all(struct dht *dht)
{
	struct dht_packet packet;

	while (dht_next_packet(dht, &packet)) {
		struct sockaddr_storage to;
		socklen_t size = sockaddr_from_address(&packet.to, AF_INET, &to);

		(void)sendto(udp, packet.data, packet.size, 0, (const struct sockaddr *)&to, size);
	}
}

static void receive(struct dht *dht)
{
	uint8_t packet[DHT_PACKET_MAX];
	struct sockaddr_storage from;
	socklen_t from_size = sizeof from;
	ssize_t size = recvfrom(udp, packet, sizeof packet, MSG_DONTWAIT, (struct sockaddr *)&from, &from_size);
	struct address address;

	if (size < 0)
		return;
	sockaddr_to_address(&from, &address);
	dht_received(dht, now(), &address, bytes_of(packet, (size_t)size));
}

/* Returns how many nodes responded. */
static size_t finish(struct dht *dht)
{
	struct dht_fact fact;

	for (;;) {
		struct pollfd wanted = {.fd = udp, .events = POLLIN};

		send_all(dht);
		while (dht_next_fact(dht, &fact))
			if (fact.kind != DHT_FOUND)
				return fact.count;
		(void)poll(&wanted, 1, (int)msec_max(0, dht_deadline(dht) - now()));
		receive(dht);
		dht_tick(dht, now());
	}
}

static void print(const struct keypair *pair, const struct krpc_item *item)
{
	char seed[ID_TEXT_SIZE], key[ID_TEXT_SIZE];
	struct bytes text = {NULL, 0};
	struct id as_id;

	memcpy(as_id.byte, pair->seed, sizeof as_id.byte);
	id_format(&as_id, seed);
	id_format(&pair->public_key, key);
	(void)bencode_string(item->value, &text);
	printf("%s %s %lld %.*s\n", seed, key, (long long)item->sequence, (int)text.size,
		text.size > 0 ? (const char *)text.data : "");
}

int main(int argc, char **argv)
{
	struct address router;
	struct keypair pair;
	struct id seed;
	struct dht *dht;
	size_t answers;

	if (argc < 4 || address_parse(argv[1], &router) != OK)
		return 64;
	udp = socket(AF_INET, SOCK_DGRAM, 0);
	ASSERT(udp >= 0);
	seed = id_hash(bytes_of_text(argv[2]));
	memcpy(pair.seed, seed.byte, sizeof pair.seed);
	crypto_ed25519.derive(&pair);
	dht = dht_new(&crypto_ed25519, NULL, (uint64_t)now());
	dht_add_router(dht, &router);
	dht_get(dht, now(), 0, &pair.public_key, bytes_of_text(argv[3]));
	answers = finish(dht);
	if (answers > 0 && argc > 4) {
		struct krpc_item item = {.sequence = dht_item(dht, 0)->sequence + 1};
		struct buffer value = {0};

		bencode_put_text(&value, argv[4]);
		item.value = buffer_bytes(&value);
		dht_put(dht, now(), 0, &pair, &item);
		answers = finish(dht);
		print(&pair, &item);
		buffer_fini(&value);
	} else {
		print(&pair, dht_item(dht, 0));
	}
	dht_free(dht);
	close(udp);
	return answers == 0;
}
