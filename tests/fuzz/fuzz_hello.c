/*
 * fuzz_hello.c - what decodes as a hello keeps its bounds, says the same when it is encoded again, and opens only if it was
 * sealed for us. The first byte chooses the versions that we speak.
 */
#include "../unit/io/links/certified.h"
#include "core/base/check.h"
#include "io/links/hello.h"
#include "core/wire/limits.h"

#include <string.h>

#define SPOKEN_MAX 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void say_again(const struct hello *hello, struct hello_range ours, size_t size)
{
	struct blob *again = hello_encode(hello);
	struct hello back;
	enum error error = hello_decode(blob_bytes(again), ours, &back);

	ASSERT(error == OK && blob_size(again) <= size);   /* less by what a later release said more */
	ASSERT(back.speaks.lowest == hello->speaks.lowest && back.speaks.highest == hello->speaks.highest);
	ASSERT(id_equal(&back.proof, &hello->proof) && bytes_equal(back.sealed, hello->sealed));
	ASSERT(bytes_equal(back.credentials, hello->credentials));
	blob_drop(again);
}

static void open(const struct hello *hello)
{
	struct id network = id_hash(bytes_of_text("net"));
	struct hello_keys keys = hello_keys(&network);
	struct hello_speaker speaker = {.role = HELLO_DIALER};
	struct buffer entry = {0};

	if (hello_open(&keys, &speaker, hello->sealed, &entry) == OK)
		ASSERT(entry.size < hello->sealed.size);
	buffer_fini(&entry);
}

/* A fuzzer cannot seal, so the input is also taken as the plaintext of a client's hello. */
static void open_query(struct bytes input)
{
	const struct hello_keys keys = {0};
	const struct hello_speaker speaker = {.role = HELLO_DIALER};
	const uint8_t bound[HELLO_EXPORTER_SIZE + 1 + ID_SIZE] = {0};
	const struct id key = id_keyed(&keys.seal, bytes_of(bound, sizeof bound));
	uint8_t plain[8 + HELLO_QUERY_MAX] = {0}, sealed[sizeof plain + SEAL_SIZE];
	struct hello_query query;

	memcpy(plain, input.data, input.size < sizeof plain ? input.size : sizeof plain);
	crypto_seal(&key, bytes_of(plain, sizeof plain), sealed);
	hello_open_query(&keys, &speaker, bytes_of(sealed, sizeof sealed), &query);
	ASSERT(query.size == (bytes_get_be64(plain) <= HELLO_QUERY_MAX ? bytes_get_be64(plain) : 0));
	ASSERT(memcmp(query.data, plain + 8, query.size) == 0);
}

/* A fuzzer cannot seal, so the credentials count as plaintext here. The sealed entry serves as a policy that follows them. */
static void admit(const struct hello *hello)
{
	const struct id network = id_hash(bytes_of_text("net"));
	const struct hello_keys keys = hello_keys(&network);
	const struct hello_speaker speaker = {.role = HELLO_DIALER};
	struct test_ca ca;

	if (hello->credentials.size == 0 || hello->credentials.size > ACCESS_CREDENTIALS_MAX)
		return;
	ca_init(&ca, "ca", true);
	struct peer_access ours = {.access = host_of(&ca, NULL, 2)};
	struct blob *sealed = hello_seal_credentials(&keys, &speaker, hello->credentials);
	if (peer_access_decide(&ours, &keys, &speaker, blob_bytes(sealed)) == OK) {
		ASSERT(ours.proven.certificate && ours.proven.certificate->serial == 1);
		if (peer_access_receive_policy(&ours, hello->sealed) == OK)
			ASSERT(peer_access_receive_policy(&ours, hello->sealed) == ERROR_MALFORMED);
	}
	ASSERT(access_is_enforcing(ours.access) && !access_is_revoked(ours.access));
	blob_drop(sealed);
	access_free(ours.access);
	ca_fini(&ca);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct hello_range ours;
	struct hello hello;

	if (size == 0 || size > FRAME_HELLO_MAX)
		return 0;
	ours.lowest = (uint16_t)(HELLO_LOWEST + data[0] % SPOKEN_MAX);
	ours.highest = (uint16_t)(ours.lowest + data[0] / SPOKEN_MAX % SPOKEN_MAX);
	data++;
	size--;
	open_query(bytes_of(data, size));
	if (hello_decode(bytes_of(data, size), ours, &hello) != OK)
		return 0;
	ASSERT(hello.speaks.lowest <= ours.highest && hello.speaks.highest >= ours.lowest);
	unsigned version = hello_version(ours, hello.speaks);
	ASSERT(version >= ours.lowest && version >= hello.speaks.lowest && version <= ours.highest && version <= hello.speaks.highest);
	ASSERT(hello.sealed.size < size);
	ASSERT(hello.sealed.size == 0 || (hello.sealed.data >= data && hello.sealed.data + hello.sealed.size <= data + size));
	say_again(&hello, ours, size);
	open(&hello);
	admit(&hello);
	return 0;
}
