/*
 * hello_test.c - the hello's bytes, what its proof is bound to, what a stranger sees, and hellos of other releases.
 */
#include "io/links/hello.h"

#include "certified.h"
#include "mesh/discovery/entry.h"
#include "hello_releases.h"
#include "core/wire/cbor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const struct hello_range speaks = {HELLO_LOWEST, HELLO_HIGHEST};

static struct id network(void)
{
	return id_hash(bytes_of_text("net"));
}

/* The dialer of hello_releases.h. */
static struct hello_speaker speaker(void)
{
	struct keypair pair = {.seed = {1, 2, 3}};
	struct hello_speaker speaker = {.role = HELLO_DIALER};

	crypto_ed25519.derive(&pair);
	speaker.peer = pair.public_key;
	for (uint8_t i = 0; i < HELLO_EXPORTER_SIZE; i++)
		speaker.exporter[i] = i;
	return speaker;
}

static struct blob *say(struct bytes entry)
{
	struct id id = network();
	struct hello_keys keys = hello_keys(&id);
	struct hello_speaker self = speaker();
	struct blob *sealed = hello_seal(&keys, &self, entry);
	struct blob *message = hello_encode(
		&(struct hello){.speaks = speaks, .proof = hello_proof(&keys, &self), .sealed = blob_bytes(sealed)});

	blob_drop(sealed);
	return message;
}

/* Decodes a hello of that speaker, and checks the proof as an acceptor of the network does. The entry is appended. */
static enum error hear(struct bytes message, struct buffer *entry)
{
	struct id id = network();
	struct hello_keys keys = hello_keys(&id);
	struct hello_speaker peer = speaker();
	struct id right = hello_proof(&keys, &peer);
	struct hello hello;
	enum error error = hello_decode(message, speaks, &hello);

	if (error != OK)
		return error;
	if (!id_equal(&hello.proof, &right))
		return ERROR_DIFFERENT_NETWORK;
	return hello_open(&keys, &peer, hello.sealed, entry);
}

static void what_is_said_is_heard(void **state)
{
	static uint8_t entry[ENTRY_SIZE_MAX];
	static const size_t sizes[] = {0, 1, 300, 508, 509, 1020, 5000, 33000, ENTRY_SIZE_MAX - 1, ENTRY_SIZE_MAX};

	(void)state;
	memset(entry, 0x80, sizeof entry);
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		struct blob *message = say(bytes_of(entry, sizes[i]));
		struct buffer back = {0};

		assert_true(blob_size(message) <= FRAME_HELLO_MAX);
		assert_int_equal(hear(blob_bytes(message), &back), OK);
		assert_true(bytes_equal(buffer_bytes(&back), bytes_of(entry, sizes[i])));
		buffer_fini(&back);
		blob_drop(message);
	}
}

static void who_is_seen_hears_where(void **state)
{
	struct hello hello = {.speaks = speaks, .proof = network(), .sealed = bytes_of_text("sealed")}, back;

	(void)state;
	for (uint16_t port = 0; port <= 1; port++) {
		assert_int_equal(address_parse("192.0.2.7:0", &hello.seen), OK);
		hello.seen.port = port;
		struct blob *message = hello_encode(&hello);

		assert_int_equal(hello_decode(blob_bytes(message), speaks, &back), OK);
		assert_int_equal(back.seen.port, port);
		assert_int_equal(address_equal(&back.seen, &hello.seen), port);
		blob_drop(message);
	}
}

static void anything_else_is_malformed(void **state)
{
	struct blob *message = say(bytes_of_text("x"));
	struct bytes whole = blob_bytes(message);
	struct buffer entry = {0};
	uint8_t wrong[1024] = {0};

	(void)state;
	for (size_t size = 0; size < whole.size; size++)
		assert_int_equal(hear(bytes_of(whole.data, size), &entry), ERROR_MALFORMED);
	memcpy(wrong, whole.data, whole.size);
	assert_int_equal(hear(bytes_of(wrong, whole.size + 1), &entry), ERROR_MALFORMED);   /* something behind it */
	wrong[2] = HELLO_LOWEST - 1;                                                         /* a range that ends before it begins */
	assert_int_equal(hear(bytes_of(wrong, whole.size), &entry), ERROR_MALFORMED);
	/* No bit of what is sealed may change. */
	for (size_t i = whole.size - blob_size(message) / 2; i < whole.size; i++) {
		memcpy(wrong, whole.data, whole.size);
		wrong[i] ^= 0x10;
		assert_int_equal(hear(bytes_of(wrong, whole.size), &entry), ERROR_MALFORMED);
	}
	assert_int_equal(entry.size, 0);
	blob_drop(message);
}

static void a_proof_is_bound_to_all_it_should_be(void **state)
{
	struct id net = network(), other = id_hash(bytes_of_text("other"));
	struct hello_keys keys = hello_keys(&net), other_keys = hello_keys(&other);
	struct hello_speaker self = speaker(), replay = self, reflected = self, somebody = self;
	struct id proof = hello_proof(&keys, &self);
	struct blob *sealed = hello_seal(&keys, &self, bytes_of_text("entry"));
	struct buffer entry = {0};

	(void)state;
	replay.exporter[0] ^= 1;
	reflected.role = HELLO_ACCEPTOR;
	somebody.peer = other;
	const struct {
		const struct hello_keys *keys;
		const struct hello_speaker *speaker;
	} wrong[] = {{&other_keys, &self}, {&keys, &replay}, {&keys, &reflected}, {&keys, &somebody}};
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
		struct id not_it = hello_proof(wrong[i].keys, wrong[i].speaker);

		assert_false(id_equal(&proof, &not_it));
		assert_int_equal(hello_open(wrong[i].keys, wrong[i].speaker, blob_bytes(sealed), &entry), ERROR_MALFORMED);
	}
	assert_int_equal(entry.size, 0);
	assert_int_equal(hello_open(&keys, &self, blob_bytes(sealed), &entry), OK);
	buffer_fini(&entry);
	blob_drop(sealed);
}

/* Four bytes in a row: by chance they would be there once in a hundred thousand hellos. */
static bool shows(struct bytes message, struct bytes secret)
{
	for (size_t i = 0; i + 4 <= secret.size; i++)
		if (memmem(message.data, message.size, secret.data + i, 4))
			return true;
	return false;
}

static void a_stranger_sees_no_byte_of_the_network_or_the_entry(void **state)
{
	struct id net = network(), entry_id = id_derive(&net, bytes_of_text("entry"));
	struct hello_keys keys = hello_keys(&net);
	struct hello_speaker self = speaker();
	struct card card = {.network = entry_id, .peer = self.peer};
	struct keypair pair = {.seed = {1, 2, 3}, .public_key = self.peer};
	struct entry *entry = entry_sign(&card, &pair, &crypto_ed25519);
	struct bytes said = blob_bytes(entry->signed_bytes);
	struct blob *message = say(said), *guest = say(bytes_of(NULL, 0));

	(void)state;
	assert_true(shows(said, bytes_of(entry_id.byte, ID_SIZE)));
	assert_false(shows(said, bytes_of(net.byte, ID_SIZE)));
	assert_false(shows(blob_bytes(message), bytes_of(net.byte, ID_SIZE)));
	assert_false(shows(blob_bytes(message), bytes_of(keys.proof.byte, ID_SIZE)));
	assert_false(shows(blob_bytes(message), bytes_of(keys.seal.byte, ID_SIZE)));
	assert_false(shows(blob_bytes(message), said));
	/* Nor whether the dialer is a member or only asks. */
	assert_int_equal(blob_size(message), blob_size(guest));
	blob_drop(guest);
	blob_drop(message);
	entry_drop(entry);
}

static void the_hello_of_version_2_is_refused(void **state)
{
	struct buffer said = {0};

	(void)state;
	assert_int_equal(hear(bytes_of(second_hello, sizeof second_hello), &said), ERROR_OLDER_RELEASE);
}

static bool refuses_all(void *self, struct bytes entry)
{
	(void)self;
	(void)entry;
	return true;
}

static void only_a_node_of_version_4_is_judged_by_its_entry(void **state)
{
	const struct hello_lookup strict = {.refuses = refuses_all};
	const struct hello previous = {.speaks = {2, 4}}, current = {.speaks = speaks};

	(void)state;
	assert_int_equal(hello_check_release(&strict, &previous, bytes_of_text("entry")), ERROR_OLDER_RELEASE);
	assert_int_equal(hello_check_release(&strict, &previous, bytes_of(NULL, 0)), OK);
	assert_int_equal(hello_check_release(&strict, &current, bytes_of_text("entry")), OK);
}

static void the_hello_of_version_4_is_admitted(void **state)
{
	const struct id net = network();
	const struct hello_keys keys = hello_keys(&net);
	const struct hello_speaker peer = speaker();
	const struct bytes message = bytes_of(fourth_hello, sizeof fourth_hello);
	struct buffer entry = {0};
	struct hello hello;
	struct test_ca ca;

	(void)state;
	ca_init(&ca, "ca", true);
	struct peer_access ours = {.access = host_of(&ca, NULL, 2)};
	assert_int_equal(hear(message, &entry), OK);
	assert_int_equal(hello_decode(message, speaks, &hello), OK);
	assert_int_equal(hello.seen.port, 0);
	assert_false(shows(message, bytes_of_text("host1")));
	/* The credentials have a key of their own, because a key seals only once. */
	assert_int_equal(hello_open(&keys, &peer, hello.credentials, &entry), ERROR_MALFORMED);
	assert_int_equal(peer_access_decide(&ours, &keys, &peer, hello.sealed), ERROR_BAD_CERTIFICATE);
	assert_int_equal(peer_access_decide(&ours, &keys, &peer, hello.credentials), OK);
	assert_string_equal(ours.proven.certificate->name, "host1");
	assert_true(access_policy_revokes(access_current_policy(ours.access, 0), 9));
	access_free(ours.access);
	ca_fini(&ca);
	buffer_fini(&entry);
}

/* The recorded hello, with another range, and with something behind the entry. */
static struct blob *later_hello(struct hello_range range, bool says_more)
{
	struct buffer out = {0};
	struct hello hello;
	struct blob *blob;

	assert_int_equal(hello_decode(bytes_of(second_hello, sizeof second_hello), (struct hello_range){2, 2}, &hello), OK);
	cbor_put_array(&out, says_more ? 6 : 4);
	cbor_put_uint(&out, range.lowest);
	cbor_put_uint(&out, range.highest);
	cbor_put_id(&out, &hello.proof);
	cbor_put_bytes(&out, hello.sealed);
	if (says_more) {
		cbor_put_map(&out, 1);
		cbor_put_uint(&out, 7);
		cbor_put_text(&out, bytes_of_text("news"));
		cbor_put_bool(&out, true);
	}
	blob = blob_copy(buffer_bytes(&out));
	buffer_fini(&out);
	return blob;
}

static void a_later_release_is_understood_as_long_as_it_speaks_our_version(void **state)
{
	static const struct {
		struct hello_range theirs;
		enum error expected;
		unsigned version;
	} rows[] = {
		{{2, 3}, ERROR_OLDER_RELEASE, 0},
		{{2, 4}, OK, 4},
		{{HELLO_HIGHEST, HELLO_HIGHEST + 1}, OK, HELLO_HIGHEST},
		{{HELLO_LOWEST, UINT16_MAX}, OK, HELLO_HIGHEST},
		{{HELLO_HIGHEST + 1, HELLO_HIGHEST + 2}, ERROR_NEWER_RELEASE, 0},
		{{UINT16_MAX, UINT16_MAX}, ERROR_NEWER_RELEASE, 0},
		{{0, HELLO_HIGHEST}, ERROR_MALFORMED, 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct blob *message = later_hello(rows[i].theirs, true);
		struct buffer entry = {0};

		assert_int_equal(hear(blob_bytes(message), &entry), rows[i].expected);
		if (rows[i].expected == OK)
			assert_int_equal(hello_version(speaks, rows[i].theirs), rows[i].version);
		buffer_fini(&entry);
		blob_drop(message);
	}
}

static struct bytes own_query(void *self)
{
	return *(const struct bytes *)self;
}

static struct blob *echo_query(void *self, struct bytes query)
{
	(void)self;
	return blob_copy(query);
}

static void a_query_looks_like_padding_and_selects_the_answer(void **state)
{
	const struct id id = network();
	const struct hello_keys keys = hello_keys(&id);
	const struct hello_speaker self = speaker();
	const struct bytes none = {.size = 0}, whole = bytes_of_text("whole entry");
	uint8_t longest[HELLO_QUERY_MAX];
	struct bytes query = bytes_of(memset(longest, 'q', sizeof longest), sizeof longest);
	const struct hello_lookup lookup = {.query = own_query, .excerpt = echo_query, .self = &query};
	struct blob *plain = hello_seal(&keys, &self, none), *asking = hello_seal_lookup(&keys, &self, none, &lookup, NULL);
	struct buffer entry = {0};
	struct hello_query asked;

	(void)state;
	assert_int_equal(blob_size(asking), blob_size(plain));
	assert_int_equal(hello_open(&keys, &self, blob_bytes(asking), &entry), OK);
	assert_int_equal(entry.size, 0);
	for (int has_query = 0; has_query < 2; has_query++) {
		hello_open_query(&keys, &self, blob_bytes(has_query ? asking : plain), &asked);
		struct blob *answer = hello_seal_lookup(&keys, &self, whole, &lookup, &asked);
		assert_int_equal(hello_open(&keys, &self, blob_bytes(answer), &entry), OK);
		assert_true(bytes_equal(buffer_bytes(&entry), has_query ? query : whole));
		hello_open_query(&keys, &self, blob_bytes(answer), &asked);
		assert_int_equal(asked.size, 0);
		buffer_fini(&entry);
		blob_drop(answer);
	}
	blob_drop(plain);
	blob_drop(asking);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_said_is_heard),
		cmocka_unit_test(who_is_seen_hears_where),
		cmocka_unit_test(a_query_looks_like_padding_and_selects_the_answer),
		cmocka_unit_test(anything_else_is_malformed),
		cmocka_unit_test(a_proof_is_bound_to_all_it_should_be),
		cmocka_unit_test(a_stranger_sees_no_byte_of_the_network_or_the_entry),
		cmocka_unit_test(the_hello_of_version_2_is_refused),
		cmocka_unit_test(only_a_node_of_version_4_is_judged_by_its_entry),
		cmocka_unit_test(the_hello_of_version_4_is_admitted),
		cmocka_unit_test(a_later_release_is_understood_as_long_as_it_speaks_our_version),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
