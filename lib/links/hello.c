/*
 * hello.c - encoding a hello, its proof, and sealing the entry.
 */
#include "links/hello.h"

#include "base/address_wire.h"
#include "base/check.h"
#include "base/crypto.h"
#include "base/memory.h"
#include "wire/cbor.h"

#include <string.h>

#define HELLO_ITEMS 4
#define HELLO_ITEMS_MAX 64      /* with those of later releases */
#define FIRST_VERSION 1         /* the one without a range */
#define SIZE_PREFIX 4

/* A guest, and a node that says little about itself, look alike; others show how often their entry doubled. */
#define PADDED_MIN 512
#define PADDED_MAX (SIZE_PREFIX + ENTRY_SIZE_MAX)

struct hello_keys hello_keys(const struct id *network)
{
	return (struct hello_keys){.proof = id_derive(network, bytes_of_text("proof")),
		.seal = id_derive(network, bytes_of_text("seal"))};
}

static struct id bound(const struct id *key, const struct hello_speaker *speaker)
{
	uint8_t data[HELLO_EXPORTER_SIZE + 1 + ID_SIZE];

	memcpy(data, speaker->exporter, HELLO_EXPORTER_SIZE);
	data[HELLO_EXPORTER_SIZE] = (uint8_t)speaker->role;
	memcpy(data + HELLO_EXPORTER_SIZE + 1, speaker->peer.byte, ID_SIZE);
	return id_keyed(key, bytes_of(data, sizeof data));
}

struct id hello_proof(const struct hello_keys *keys, const struct hello_speaker *speaker)
{
	return bound(&keys->proof, speaker);
}

static size_t padded_size(size_t size)
{
	size_t padded = PADDED_MIN;

	while (padded < size)
		padded *= 2;
	return padded < PADDED_MAX ? padded : PADDED_MAX;
}

struct blob *hello_seal(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes entry)
{
	size_t size = padded_size(SIZE_PREFIX + entry.size);
	uint8_t *plain = memory_new(size);
	struct blob *sealed = blob_new(0, size + SEAL_SIZE);
	struct id key = bound(&keys->seal, speaker);

	ASSERT(entry.size <= ENTRY_SIZE_MAX);
	bytes_put_be32(plain, (uint32_t)entry.size);
	if (entry.size > 0)
		memcpy(plain + SIZE_PREFIX, entry.data, entry.size);
	crypto_seal(&key, bytes_of(plain, size), sealed->data);
	sealed->end = size + SEAL_SIZE;
	memory_free(plain);
	return sealed;
}

enum error hello_open(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes sealed, struct buffer *out)
{
	struct id key = bound(&keys->seal, speaker);
	enum error error = ERROR_MALFORMED;

	if (sealed.size < SEAL_SIZE + SIZE_PREFIX)
		return ERROR_MALFORMED;
	size_t size = sealed.size - SEAL_SIZE - SIZE_PREFIX;
	uint8_t *plain = memory_new(SIZE_PREFIX + size);
	if (crypto_open(&key, sealed, plain) && bytes_get_be32(plain) <= size) {
		buffer_append(out, bytes_of(plain + SIZE_PREFIX, bytes_get_be32(plain)));
		error = OK;
	}
	memory_free(plain);
	return error;
}

static void put_seen(struct buffer *out, const struct address *seen)
{
	uint8_t data[ADDRESS_WIRE_SIZE];

	cbor_put_bytes(out, address_wire_put(data, seen));
}

/* A later release may have something else there. */
static struct address read_seen(struct cbor *in)
{
	struct cbor ahead = *in;
	struct bytes data = cbor_bytes(&ahead);

	cbor_skip(in);
	return !ahead.failed && data.size == ADDRESS_WIRE_SIZE ? address_wire_get(data.data) : (struct address){.port = 0};
}

struct blob *hello_encode(const struct hello *hello)
{
	struct buffer out = {0};

	cbor_put_array(&out, HELLO_ITEMS + (hello->seen.port != 0));
	cbor_put_uint(&out, hello->speaks.lowest);
	cbor_put_uint(&out, hello->speaks.highest);
	cbor_put_id(&out, &hello->proof);
	cbor_put_bytes(&out, hello->sealed);
	if (hello->seen.port != 0)
		put_seen(&out, &hello->seen);
	ASSERT(out.size <= FRAME_HELLO_MAX);
	return blob_from_buffer(&out);
}

static struct hello_range read_range(struct cbor *in)
{
	struct hello_range range = {.lowest = (uint16_t)cbor_uint_up_to(in, UINT16_MAX)};

	range.highest = range.lowest == FIRST_VERSION ? FIRST_VERSION : (uint16_t)cbor_uint_up_to(in, UINT16_MAX);
	if (range.lowest < FIRST_VERSION || range.highest < range.lowest)
		cbor_fail(in);
	return range;
}

enum error hello_decode(struct bytes message, struct hello_range ours, struct hello *out)
{
	struct hello hello = {.seen = {.port = 0}};
	struct cbor in;

	cbor_init(&in, message);
	size_t items = cbor_array(&in, HELLO_ITEMS_MAX);
	hello.speaks = read_range(&in);
	if (in.failed)
		return ERROR_MALFORMED;
	if (hello.speaks.highest < ours.lowest)
		return ERROR_OLDER_RELEASE;
	if (hello.speaks.lowest > ours.highest)
		return ERROR_NEWER_RELEASE;
	hello.proof = cbor_id(&in);
	hello.sealed = cbor_bytes(&in);
	if (items > HELLO_ITEMS)
		hello.seen = read_seen(&in);
	for (size_t i = HELLO_ITEMS + 1; i < items; i++)
		cbor_skip(&in);
	enum error error = cbor_end(&in);
	if (error == OK)
		*out = hello;
	return error;
}

unsigned hello_version(struct hello_range ours, struct hello_range theirs)
{
	return ours.highest < theirs.highest ? ours.highest : theirs.highest;
}
