/*
 * redis_load.c - a load generator with many concurrent Redis clients, for comparison with map_load.
 *
 *      redis_load --to HOST:PORT [--clients 64] [--for 5] [--warm 1] [--keys 10000] [--size 100] [--get]
 *
 * Prints `RATE P50 P99`: operations per second, and latencies in microseconds. A put is SET and WAIT 1 in one write, and
 * completes when one replica has it. WAIT blocks its connection, so each client has its own. --get sends GET, which is not a
 * linearizable read. Keys are chosen as in map_load.
 */
#include <poll.h>
#include <unistd.h>

#include "core/base/bytes.h"
#include "tests/bench/latency.h"
#include "tests/bench/load.h"
#include "tests/bench/rival.h"

#define ANSWER_MAX (RIVAL_SIZE_MAX + 64)

struct client {
	gnutls_session_t session;
	uint64_t began;              /* 0: no request in flight */
	size_t lines;                /* remaining lines of the response */
	char last;		   /* byte that was received */
};

struct load {
	struct rival rival;
	struct client client[RIVAL_CLIENTS_MAX];
	struct pollfd poll[RIVAL_CLIENTS_MAX];
	uint64_t random, begun, counts_from, until;
	size_t open;
	struct latencies latencies;
	char value[RIVAL_SIZE_MAX];
	char request[ANSWER_MAX + 256];
};

static void begin(struct load *load, struct client *client, uint64_t now)
{
	const struct rival *rival = &load->rival;
	uint64_t number = load->begun < rival->keys ? load->begun : load_draw(&load->random, rival->keys);
	int size;

	if (rival->get)
		size = snprintf(load->request, sizeof load->request, "*2\r\n$3\r\nGET\r\n$12\r\nkey-%08" PRIu64 "\r\n", number);
	else
		size = snprintf(load->request, sizeof load->request,
			"*3\r\n$3\r\nSET\r\n$12\r\nkey-%08" PRIu64 "\r\n$%d\r\n%.*s\r\n"
			"*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n",
			number, (int)rival->size, (int)rival->size, load->value);
	client->began = now;
	client->lines = 2;   /* +OK and :1, or the size of the value and the value */
	load->begun++;
	load->open++;
	rival_send(client->session, (const uint8_t *)load->request, (size_t)size);
}

static void receive(struct load *load, struct client *client)
{
	char piece[16384];
	ssize_t size = gnutls_record_recv(client->session, piece, sizeof piece);

	rival_check("receive", size);
	if (size == 0)
		rival_die("receive", "the server closed the connection");
	for (ssize_t i = 0; i < size; i++) {
		if (piece[i] == '-' && client->last != '$')
			rival_die("answer", "an error");
		client->lines -= piece[i] == '\n' || piece[i] == '-';   /* "$-1" is a missing key: no value follows */
		client->last = piece[i];
	}
	if (size < 0 || client->lines > 0)
		return;
	if (client->began >= load->counts_from)
		latency_note(&load->latencies, client->began, latency_now());
	client->began = 0;
	load->open--;
}

static void run(struct load *load)
{
	uint64_t now = latency_now();

	load->counts_from = now + load->rival.warm * 1000000000;
	load->until = load->counts_from + load->rival.seconds * 1000000000;
	do {
		for (size_t i = 0; i < load->rival.clients && now < load->until; i++)
			if (load->client[i].began == 0)
				begin(load, &load->client[i], now);
		poll(load->poll, load->rival.clients, -1);
		for (size_t i = 0; i < load->rival.clients; i++)
			while (load->client[i].began != 0 &&
				(load->poll[i].revents || gnutls_record_check_pending(load->client[i].session) > 0)) {
				load->poll[i].revents = 0;
				receive(load, &load->client[i]);
			}
		now = latency_now();
	} while (load->open > 0 || now < load->until);
}

int main(int argc, char **argv)
{
	static struct load load = {.random = 0x9e3779b97f4a7c15u};

	memset(load.value, 'v', sizeof load.value);
	load.rival = rival_options(argc, argv);
	for (size_t i = 0; i < load.rival.clients; i++)
		load.poll[i] = (struct pollfd){.fd = rival_connect(&load.rival, NULL, &load.client[i].session),
			.events = POLLIN};
	run(&load);
	latency_print(&load.latencies);
	for (size_t i = 0; i < load.rival.clients; i++) {
		gnutls_deinit(load.client[i].session);
		close(load.poll[i].fd);
	}
	return 0;
}
