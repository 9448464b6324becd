/*
 * Compares the test vectors for mosaik-protocol(7) with the output of the real encoders.
 *
 * A dump is a label at the start of a line in a code block, ending in a colon, and the indented lines after it. Hex digits end
 * at two spaces, where the comment starts. The line "... N bytes" skips N bytes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* These come first, because they declare a function fail(), and cmocka defines a macro of that name. */
#include "program/options/group_key.h"
#include "program/options/options.h"

#include <cmocka.h>

#include "mesh/access/access.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/result.h"
#include "stores/values/type.h"
#include "mesh/discovery/exchange_wire.h"
#include "io/links/hello.h"
#include "io/links/links.h"
#include "node/node.h"
#include "consensus/service/bond_wire.h"
#include "consensus/service/client_wire.h"
#include "streams/records/criteria.h"
#include "streams/protocol/stream_tally.h"
#include "core/wire/frame.h"
#include "core/wire/protocol.h"

#define PAGE "man/mosaik-protocol.7.md"
#define VECTORS "lib/core/wire/VECTORS.md"
#define CONSUMER_KEY UINT64_C(0x1122334455667788)
#define PRODUCER_RUN UINT64_C(0x8000000000001234)
#define STARTED_AT 1700000000000
#define NO_PROTOCOL PROTOCOL_COUNT

static char page[128 * 1024]; /* PAGE, followed by VECTORS */
static size_t dumps_checked;
static struct id network, stream;
static struct keypair client, producer;

static struct id id_of(const char *text)
{
	struct id id;

	assert_int_equal(id_from_text(text, &id), OK);
	return id;
}

/* Returns the bytes first, first + 1, and so on. */
static struct id counting_from(uint8_t first)
{
	struct id id;

	for (size_t i = 0; i < ID_SIZE; i++)
		id.byte[i] = (uint8_t)(first + i);
	return id;
}

static struct address address_of(const char *text)
{
	struct address address;

	assert_int_equal(address_parse(text, &address), OK);
	return address;
}

static void make_key(struct keypair *pair, uint8_t fill)
{
	memset(pair->seed, fill, SEED_SIZE);
	crypto_ed25519.derive(pair);
}

static bool append_to_page(const char *path)
{
	FILE *file = fopen(path, "r");
	size_t start = strlen(page), end;

	if (file == NULL)
		return false;
	end = start + fread(page + start, 1, sizeof page - 1 - start, file);
	return fclose(file) == 0 && end > start && page[end - 1] == '\n' && end < sizeof page - 1;
}

static int read_page(void **state)
{
	(void)state;
	if (!append_to_page(PAGE) || !append_to_page(VECTORS))
		return -1;
	network = id_of("example");
	stream = id_of("events");
	make_key(&client, 1);
	make_key(&producer, 2);
	return 0;
}

static const char *next_line(const char *line)
{
	return line + strcspn(line, "\n") + 1;
}

/* Compares one line of a dump with `real` from position `at` on, and returns the position after the line. */
static size_t check_line(const char *label, const char *line, struct bytes real, size_t at)
{
	if (strncmp(line, "... ", 4) == 0)
		return at + strtoul(line + 4, NULL, 10);
	while (*line != '\n' && strncmp(line, "  ", 2) != 0) {
		char digits[3] = "";

		line += *line == ' ';
		if (at < real.size)
			snprintf(digits, sizeof digits, "%02x", real.data[at]);
		if (at >= real.size || strncmp(line, digits, 2) != 0)
			fail_msg("%s: byte %zu is '%.2s' in the page, but '%s' from the encoder", label, at, line, digits);
		line += 2;
		at++;
	}
	return at;
}

static void check_bytes(const char *label, struct bytes real)
{
	char heading[64];
	const char *line;
	size_t at = 0;

	snprintf(heading, sizeof heading, "\n%s:\n", label);
	line = strstr(page, heading);
	if (line == NULL) {
		fail_msg("the page has no dump '%s'", label);
		return;
	}
	for (line += strlen(heading); strncmp(line, "  ", 2) == 0; line = next_line(line))
		at = check_line(label, line + 2, real, at);
	if (at != real.size)
		fail_msg("%s: %zu bytes in the page, but %zu from the encoder", label, at, real.size);
	dumps_checked++;
}

static void check_id(const char *label, struct id id)
{
	check_bytes(label, bytes_of(id.byte, ID_SIZE));
}

/* Checks the first frame of a link, after its protocol byte. Drops the message. */
static void check_opening(const char *label, enum protocol protocol, struct blob *message)
{
	struct buffer sent = {0};

	if (protocol != NO_PROTOCOL)
		*buffer_extend(&sent, 1) = (uint8_t)protocol;
	bytes_put_be32(buffer_extend(&sent, FRAME_PREFIX_SIZE), (uint32_t)blob_size(message));
	buffer_append(&sent, blob_bytes(message));
	check_bytes(label, buffer_bytes(&sent));
	buffer_fini(&sent);
	blob_drop(message);
}

static void check_frame(const char *label, struct blob *message)
{
	check_opening(label, NO_PROTOCOL, message);
}

/* The public id comes from a real node, which must have the capabilities of the example. */
static struct entry *producer_entry(void)
{
	struct node_options options = {.network = network,
		.identity = &producer,
		.crypto = &crypto_ed25519,
		.host = "web1",
		.shares = true};
	struct node *node = node_new(&options, 0, STARTED_AT);
	struct address address = address_of("192.0.2.10:6677");
	struct entry *entry;
	struct card card;

	assert_int_equal(entry_decode(node_hello(node, 0), &crypto_ed25519, &entry), OK);
	card_copy(&card, &entry->card);
	entry_drop(entry);
	node_free(node);
	card.skills &= 0x6ff70f;
	card.version = (struct version){STARTED_AT, STARTED_AT + 20};
	card_set_addresses(&card, &address, 1);
	id_set_add(&card.streams, &stream);
	card_set_name(&card, &stream, "events");
	entry = entry_sign(&card, &producer, &crypto_ed25519);
	card_fini(&card);
	return entry;
}

static void ids_and_keys_match(void **state)
{
	struct hello_keys keys = hello_keys(&network);

	(void)state;
	check_id("network", network);
	check_id("proof key", keys.proof);
	check_id("seal key", keys.seal);
	check_id("stream id", stream);
	check_id("client peer id", client.public_key);
	check_id("producer peer id", producer.public_key);
}

static void the_catalog_examples_match(void **state)
{
	struct entry *entry = producer_entry();

	(void)state;
	check_id("public id", entry->card.network);
	check_bytes("producer entry", blob_bytes(entry->signed_bytes));
	check_opening("catalog request", PROTOCOL_CATALOG_SYNC, exchange_wire_plain(EXCHANGE_ASK_ALL));
	entry_drop(entry);
}

static void check_hello(const char *label, const char *key_label, enum hello_role role, struct bytes entry)
{
	struct hello_keys keys = hello_keys(&network);
	struct hello_speaker speaker = {.role = role, .peer = role == HELLO_DIALER ? client.public_key : producer.public_key};
	struct hello hello = {.speaks = {HELLO_LOWEST, HELLO_HIGHEST}};
	struct blob *sealed;

	memcpy(speaker.exporter, counting_from(0).byte, HELLO_EXPORTER_SIZE);
	sealed = hello_seal(&keys, &speaker, entry);
	hello.proof = hello_proof(&keys, &speaker);
	hello.sealed = blob_bytes(sealed);
	if (role == HELLO_ACCEPTOR)
		hello.seen = address_of("192.0.2.20:40000");
	check_frame(label, hello_encode(&hello));
	/* The encryption key is derived like the proof, but from the seal key. */
	check_id(key_label, hello_proof(&(struct hello_keys){.proof = keys.seal}, &speaker));
	blob_drop(sealed);
}

static void both_hellos_match(void **state)
{
	struct entry *entry = producer_entry();

	(void)state;
	check_id("exporter", counting_from(0));
	check_hello("dialer hello", "dialer encryption key", HELLO_DIALER, bytes_of(NULL, 0));
	check_hello("acceptor hello", "acceptor encryption key", HELLO_ACCEPTOR, blob_bytes(entry->signed_bytes));
	entry_drop(entry);
}

static void check_credentials(const struct host_file *file, const struct id *public_id)
{
	const struct access_options options = {.crypto = &crypto_ed25519, .network = *public_id, .host = file};
	const struct hello_keys keys = hello_keys(&network);
	struct hello_speaker speaker = {.role = HELLO_DIALER, .peer = client.public_key};
	struct buffer credentials = {0};
	struct access *access = NULL;

	memcpy(speaker.exporter, counting_from(0).byte, HELLO_EXPORTER_SIZE);
	const struct id binding = hello_host_binding(&keys, &speaker);
	check_id("host binding", binding);
	check_id("credentials encryption key", hello_proof(&(struct hello_keys){.proof = keys.credentials}, &speaker));
	assert_int_equal(access_new(&options, &access), OK);
	access_present(access, &binding, &credentials);
	check_bytes("credentials", buffer_bytes(&credentials));
	buffer_fini(&credentials);
	access_free(access);
}

static void the_access_examples_match(void **state)
{
	const struct id public_id = id_derive(&network, bytes_of_text("entry"));
	struct host_certificate certificate = {.network = public_id, .serial = 1, .name = "laptop", .permission_count = 1};
	struct access_policy policy = {.network = public_id, .version = 2, .mode_version = 1, .is_enforcing = true};
	struct buffer signed_policy = {0};
	struct host_file file = {.part_count = 1, .policy = &signed_policy, .policy_count = 1};
	struct keypair ca;
	const struct access_signer signer = {&crypto_ed25519, &ca};

	(void)state;
	make_key(&ca, 3);
	make_key(&file.part[0].key, 4);
	certificate.key = file.part[0].key.public_key;
	certificate.permission[0] = bytes_of_text("read:stream/events");
	assert_int_equal(host_certificate_sign(&certificate, &signer, &file.part[0].certificate), OK);
	check_bytes("host certificate", buffer_bytes(&file.part[0].certificate));
	access_policy_revoke(&policy, 9);
	access_policy_sign(&policy, &signer, &signed_policy);
	check_frame("policy message", blob_copy(buffer_bytes(&signed_policy)));
	check_credentials(&file, &public_id);
	buffer_fini(&file.part[0].certificate);
	buffer_fini(&signed_policy);
}

static void check_batch_and_end(struct bytes records, uint64_t count)
{
	struct blob *batch = blob_new(STREAM_BATCH_HEAD_MAX, records.size);
	struct checksum checksum = checksum_of(records);
	struct stream_tally tally;
	struct stream_sum sum;

	memcpy(batch->data + batch->end, records.data, records.size);
	batch->end += records.size;
	stream_wire_batch(batch, 0, count);
	check_frame("producer sends BATCH", batch);
	check_bytes("batch checksum", bytes_of(checksum.byte, CHECKSUM_SIZE));
	stream_tally_init(&tally);
	stream_tally_add(&tally, &checksum, records.size, count);
	sum = stream_tally_sum(&tally);
	check_frame("producer sends END", stream_wire_end(&sum));
}

static void the_subscription_matches(void **state)
{
	struct bytes no_filter = bytes_of(NULL, 0);
	struct buffer records = {0};

	(void)state;
	cbor_put_bytes(&records, bytes_of_text("hi"));
	cbor_put_bytes(&records, bytes_of_text("there"));
	check_bytes("consumer opens the link", bytes_of(&(uint8_t){PROTOCOL_STREAMS}, 1));
	check_frame("consumer sends INTRO", stream_wire_intro(&(struct stream_intro){.uptime = 40, .record_max = RECORD_MAX}));
	check_frame("consumer sends ATTACH",
		stream_wire_attach(&stream, no_filter, &(struct reader_claim){.key = CONSUMER_KEY}));
	check_frame("producer sends SESSION", stream_wire_session(&(struct stream_session){.limit = UINT64_MAX}));
	check_frame("producer sends PLACED", stream_wire_placed(0, PRODUCER_RUN, 0));
	check_batch_and_end(buffer_bytes(&records), 2);
	check_frame("consumer sends TAKEN", stream_wire_taken(2));
	check_frame("consumer sends END_ACK", stream_wire_end_ack(true));
	check_frame("consumer sends SUBSCRIBE", stream_wire_subscribe(&stream, no_filter));
	check_frame("producer sends STARTED", stream_wire_started(0));
	buffer_fini(&records);
}

static void the_filter_example_matches(void **state)
{
	struct criterion prefix = {.kind = CRITERION_PREFIX, .value = bytes_of_text("th")};
	struct stream_message picked = {.span = 2, .picked = bytes_of_text("\x02")};
	struct buffer filter = {0}, records = {0};

	(void)state;
	assert_int_equal(criteria_encode(&prefix, 1, &filter), OK);
	check_bytes("filter content", buffer_bytes(&filter));
	cbor_put_bytes(&records, bytes_of_text("there"));
	picked.records = buffer_bytes(&records);
	check_frame("producer sends PICKED", stream_wire_picked(&picked));
	buffer_fini(&filter);
	buffer_fini(&records);
}

static void the_consumer_group_example_matches(void **state)
{
	struct stream_message join = {.stream = stream, .name = id_of("workers"), .reader.key = CONSUMER_KEY, .room = 1};
	struct buffer records = {0};

	(void)state;
	cbor_put_bytes(&records, bytes_of_text("hi"));
	check_frame("member sends JOIN", stream_wire_join(&join));
	check_frame("producer sends GIVEN", stream_wire_given(0, 1, 0, buffer_bytes(&records)));
	check_frame("member sends DONE", stream_wire_done(0, TASK_DONE));
	buffer_fini(&records);
}

static void the_group_handshake_matches(void **state)
{
	struct id key = group_key(&(struct common){.network = network}, "map", "users", NULL);
	struct id bond_key = bond_wire_key(&key);
	struct prover prover = {.binding = counting_from(32), .side = BOND_OPENER, .peer = client.public_key};
	struct handshake handshake = {.group = counting_from(64), .role = BOND_CLIENT, .number = 1};

	(void)state;
	check_id("group key of the map \"users\"", key);
	check_id("bond key", bond_key);
	check_id("binding", prover.binding);
	handshake.proof = bond_wire_proof(&bond_key, &prover, &handshake);
	check_opening("client handshake", PROTOCOL_GROUPS, bond_wire_handshake(&handshake));
}

static void the_map_example_matches(void **state)
{
	struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = 1};
	struct client_reply reply = {.kind = REPLY_RESULT, .ticket = 1, .outcome = OK, .position = 1};
	struct buffer command = {0}, result = {0};
	uint8_t value[TYPE_NUMBER_SIZE];

	(void)state;
	type_put_u64(17, value);
	map_put(&command, bytes_of_text("alice"), bytes_of(value, sizeof value));
	request.bytes = buffer_bytes(&command);
	check_frame("client puts alice=17", client_wire_request(&request));
	result_put(&result, &(struct result){.outcome = OUTCOME_DONE, .count = 1}, COLLECTION_ANSWER_MAX);
	reply.bytes = buffer_bytes(&result);
	check_frame("member sends RESULT", client_wire_reply(&reply));
	buffer_fini(&command);
	buffer_fini(&result);
}

static void protocol_numbers_and_exporter_labels_match(void **state)
{
	(void)state;
	for (unsigned number = 0; number < PROTOCOL_COUNT; number++) {
		char row[64];

		snprintf(row, sizeof row, "| %u | `%s` |", number, protocol_alpn((enum protocol)number));
		assert_non_null(strstr(page, row));
	}
	assert_non_null(strstr(page, "\"" HELLO_EXPORTER "\""));
	assert_non_null(strstr(page, "\"" LINKS_BINDING_EXPORTER "\""));
}

/* Must run last. */
static void every_dump_was_checked(void **state)
{
	bool is_code = false;
	size_t dumps = 0;

	(void)state;
	for (const char *line = page; *line != '\0'; line = next_line(line)) {
		size_t length = strcspn(line, "\n");

		if (strncmp(line, "```", 3) == 0)
			is_code = !is_code;
		else if (is_code && length > 0 && line[0] != ' ' && line[length - 1] == ':')
			dumps++;
	}
	assert_int_equal(dumps_checked, dumps);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(ids_and_keys_match),
		cmocka_unit_test(the_catalog_examples_match),
		cmocka_unit_test(both_hellos_match),
		cmocka_unit_test(the_access_examples_match),
		cmocka_unit_test(the_subscription_matches),
		cmocka_unit_test(the_filter_example_matches),
		cmocka_unit_test(the_consumer_group_example_matches),
		cmocka_unit_test(the_group_handshake_matches),
		cmocka_unit_test(the_map_example_matches),
		cmocka_unit_test(protocol_numbers_and_exporter_labels_match),
		cmocka_unit_test(every_dump_was_checked),
	};

	return cmocka_run_group_tests(tests, read_page, NULL);
}
