/*
 * consumer_load.c - the only member of a consumer group, for tests/bench/growth.
 *
 *     consumer_load -n NETWORK [-p PEER] GROUP STREAM [FIRST]
 *
 * It subscribes over its own QUIC connection as mosaik-consume --as does, and acknowledges every batch. It is a client and
 * not a node, so a thousand of them do not fill a small machine with gossip. It runs until a signal arrives.
 *
 * Record number N must begin with N in decimal; anything else ends the program with status 65. It prints `GROUP RECORDS`
 * when it has subscribed, and after each record in which `!` follows the number. With FIRST, the group must resume at that
 * record, and the subscription is not printed.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "program/client/catalog_client.h"

#define ROOM 65536 /* records in flight */

struct load {
	struct catalog_client guest;
	const char *group;
	uint64_t first;   /* the first record of this run */
	uint64_t records; /* including those of earlier runs */
};

static void print_count(const struct load *load)
{
	printf("%s %" PRIu64 "\n", load->group, load->records);
	fflush(stdout);
}

static bool take_batch(struct load *load, const struct streams_fact *batch)
{
	struct bytes rest = batch->records, record;

	while (records_next(&rest, &record)) {
		uint64_t number = 0;
		size_t at = 0;

		for (; at < record.size && record.data[at] >= '0' && record.data[at] <= '9'; at++)
			number = 10 * number + (uint64_t)(record.data[at] - '0');
		if (at == 0 || number != load->records++)
			return false;
		if (at < record.size && record.data[at] == '!')
			print_count(load);
	}
	node_consumed(load->guest.node, batch->link, blob_size(batch->message));
	node_taken(load->guest.node, batch->link, load->records - load->first);
	return true;
}

static void on_fact(struct load *load, const struct streams_fact *fact)
{
	if (fact->kind == CONSUMER_SUBSCRIBED) {
		if (load->first == 0)
			print_count(load);
	} else if (fact->kind != CONSUMER_BATCH || !take_batch(load, fact)) {
		fprintf(stderr, "consumer_load: %s: unexpected event %d after %" PRIu64 " records: %s\n", load->group,
			(int)fact->kind, load->records, error_text(fact->reason));
		catalog_client_cancel(&load->guest, EXIT_DATA);
	}
	blob_drop(fact->message);
}

static int run(struct load *load, const char *stream)
{
	struct consumer_options options = {.record_max = RECORD_MAX,
		.crew = id_hash(bytes_of_text(load->group)),
		.room = ROOM,
		.label = load->group};
	enum catalog_client_event event;
	struct node_fact fact;

	catalog_client_open(&load->guest);
	if (catalog_client_fetch(&load->guest))
		node_consume(load->guest.node, catalog_client_now(&load->guest), stream, &options);
	while (catalog_client_wait(&load->guest, true, MSEC_NEVER))
		while ((event = catalog_client_next(&load->guest, &fact)) != CATALOG_CLIENT_NONE)
			if (event == CATALOG_CLIENT_FACT && fact.kind == NODE_STREAM)
				on_fact(load, &fact.stream);
	return catalog_client_close(&load->guest, EXIT_YES);
}

static const struct option_row rows[] = {{.name = NULL}};

static const struct command command = {.name = "consumer_load",
	.usage = "-n NETWORK [options] GROUP STREAM [FIRST]",
	.options = rows,
	.examples = (const char *const[]){"consumer_load -n test billing orders", NULL},
	.common = "network peer no-local bind timeout quiet verbose"};

int main(int argc, char **argv)
{
	static struct load load;
	struct common common = COMMON_DEFAULTS(MSEC_NEVER);
	int first = options_parse(&command, argc, argv, &common), status;

	if (argc - first != 2 && argc - first != 3)
		usage_error("expected GROUP and STREAM");
	load.group = argv[first];
	load.first = load.records = argc - first == 3 ? strtoull(argv[first + 2], NULL, 10) : 0;
	load.guest = (struct catalog_client){.common = common, .retries = true, .traffic = TRAFFIC_BULK};
	status = run(&load, argv[first + 1]);
	options_free(&command, &common);
	return status;
}
