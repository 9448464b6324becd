/*
 * hello.c - encoding a hello, its proof, and sealing the entry.
 */
#include "io/links/hello.h"

#include "mesh/access/access.h"
#include "core/base/address_wire.h"
#include "core/base/check.h"
#include "core/base/crypto.h"
#include "core/base/memory.h"
#include "core/wire/cbor.h"

#include <string.h>

#define HELLO_ITEMS 4
#define HELLO_ITEMS_MAX 64      /* with those of later releases */
#define SIZE_PREFIX 4

/* A guest, and a node that says little about itself, look alike; others show how often their entry doubled. */
#define PADDED_MIN 512

_Static_assert(2 * SIZE_PREFIX + HELLO_QUERY_MAX == PADDED_MIN, "a query fits the padding of an empty entry");

#define FRAMING_MAX 256   /* all but the entry and the credentials, including the head of a request on the Unix socket */
_Static_assert(ENTRY_SIZE_MAX + ACCESS_CREDENTIALS_MAX + FRAMING_MAX <= FRAME_HELLO_MAX, "the largest hello fits its frame");

struct hello_keys hello_keys(const struct id *network)
{
	return (struct hello_keys){.proof = id_derive(network, bytes_of_text("proof")),
		.seal = id_derive(network, bytes_of_text("seal")),
		.credentials = id_derive(network, bytes_of_text("credentials")),
		.host_binding = id_derive(network, bytes_of_text("host binding"))};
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

struct id hello_host_binding(const struct hello_keys *keys, const struct hello_speaker *speaker)
{
	return bound(&keys->host_binding, speaker);
}

static size_t padded_size(size_t size, size_t size_max)
{
	size_t padded = PADDED_MIN;

	while (padded < size)
		padded *= 2;
	return padded < size_max ? padded : size_max;
}

static struct blob *seal_padded(const struct id *network_key, const struct hello_speaker *speaker, struct bytes plain)
{
	struct blob *sealed = blob_new(0, plain.size + SEAL_SIZE);
	struct id key = bound(network_key, speaker);

	crypto_seal(&key, plain, sealed->data);
	sealed->end = plain.size + SEAL_SIZE;
	return sealed;
}

static struct blob *seal(const struct id *network_key, const struct hello_speaker *speaker, struct bytes content, size_t size_max)
{
	size_t size = padded_size(SIZE_PREFIX + content.size, SIZE_PREFIX + size_max);
	uint8_t *plain = memory_new(size);

	ASSERT(content.size <= size_max);
	bytes_put_be32(plain, (uint32_t)content.size);
	if (content.size > 0)
		memcpy(plain + SIZE_PREFIX, content.data, content.size);
	struct blob *sealed = seal_padded(network_key, speaker, bytes_of(plain, size));
	memory_free(plain);
	return sealed;
}

static enum error unseal(const struct id *network_key, const struct hello_speaker *speaker, struct bytes sealed, struct buffer *out)
{
	struct id key = bound(network_key, speaker);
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

struct blob *hello_seal(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes entry)
{
	return seal(&keys->seal, speaker, entry, ENTRY_SIZE_MAX);
}

enum error hello_open(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes sealed, struct buffer *out)
{
	return unseal(&keys->seal, speaker, sealed, out);
}

static struct blob *seal_query(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes query)
{
	uint8_t plain[PADDED_MIN] = {0};

	ASSERT(query.size <= HELLO_QUERY_MAX);
	bytes_put_be32(plain + SIZE_PREFIX, (uint32_t)query.size);
	if (query.size > 0)
		memcpy(plain + PADDED_MIN - HELLO_QUERY_MAX, query.data, query.size);
	return seal_padded(&keys->seal, speaker, bytes_of(plain, sizeof plain));
}

struct blob *hello_seal_lookup(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes entry,
	const struct hello_lookup *lookup, const struct hello_query *asked)
{
	struct blob *excerpt = NULL, *sealed;

	if (entry.size == 0 && lookup->query)
		return seal_query(keys, speaker, lookup->query(lookup->self));
	if (entry.size > 0 && asked && asked->size > 0 && lookup->excerpt)
		excerpt = lookup->excerpt(lookup->self, bytes_of(asked->data, asked->size));
	sealed = hello_seal(keys, speaker, excerpt ? blob_bytes(excerpt) : entry);
	blob_drop(excerpt);
	return sealed;
}

void hello_open_query(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes sealed,
	struct hello_query *out)
{
	struct id key = bound(&keys->seal, speaker);
	uint8_t plain[PADDED_MIN];

	out->size = 0;
	if (sealed.size != PADDED_MIN + SEAL_SIZE || !crypto_open(&key, sealed, plain) || bytes_get_be32(plain) != 0 ||
		bytes_get_be32(plain + SIZE_PREFIX) > HELLO_QUERY_MAX)
		return;
	out->size = bytes_get_be32(plain + SIZE_PREFIX);
	memcpy(out->data, plain + PADDED_MIN - HELLO_QUERY_MAX, out->size);
}

struct blob *hello_seal_credentials(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes credentials)
{
	return seal(&keys->credentials, speaker, credentials, ACCESS_CREDENTIALS_MAX);
}

enum error hello_open_credentials(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes sealed,
	struct buffer *out)
{
	return unseal(&keys->credentials, speaker, sealed, out);
}

static void put_seen(struct buffer *out, const struct address *seen)
{
	uint8_t data[ADDRESS_WIRE_SIZE];

	cbor_put_bytes(out, seen->port != 0 ? address_wire_put(data, seen) : bytes_of(data, 0));
}

/* A later release may have something else there. */
static struct bytes read_optional(struct cbor *in)
{
	struct cbor ahead = *in;
	struct bytes data = cbor_bytes(&ahead);

	cbor_skip(in);
	return ahead.failed ? (struct bytes){.size = 0} : data;
}

static struct address read_seen(struct cbor *in)
{
	struct bytes data = read_optional(in);

	return data.size == ADDRESS_WIRE_SIZE ? address_wire_get(data.data) : (struct address){.port = 0};
}

struct blob *hello_encode(const struct hello *hello)
{
	struct buffer out = {0};
	bool has_credentials = hello->credentials.size > 0, has_seen = has_credentials || hello->seen.port != 0;

	cbor_put_array(&out, (size_t)HELLO_ITEMS + has_seen + has_credentials);
	cbor_put_uint(&out, hello->speaks.lowest);
	cbor_put_uint(&out, hello->speaks.highest);
	cbor_put_id(&out, &hello->proof);
	cbor_put_bytes(&out, hello->sealed);
	if (has_seen)
		put_seen(&out, &hello->seen);
	if (has_credentials)
		cbor_put_bytes(&out, hello->credentials);
	ASSERT(out.size <= FRAME_HELLO_MAX);
	return blob_from_buffer(&out);
}

static struct hello_range read_range(struct cbor *in)
{
	struct hello_range range = {.lowest = (uint16_t)cbor_uint_up_to(in, UINT16_MAX)};

	range.highest = (uint16_t)cbor_uint_up_to(in, UINT16_MAX);
	if (range.lowest == 0 || range.highest < range.lowest)
		cbor_fail(in);
	return range;
}

enum error hello_decode(struct bytes message, struct hello_range ours, struct hello *out)
{
	struct hello hello = {.seen = {.port = 0}};
	struct cbor in;

	size_t items = cbor_init_list(&in, message, HELLO_ITEMS_MAX);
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
	if (items > HELLO_ITEMS + 1)
		hello.credentials = read_optional(&in);
	for (size_t i = HELLO_ITEMS + 2; i < items; i++)
		cbor_skip(&in);
	enum error error = cbor_end(&in);
	if (error == OK)
		*out = hello;
	return error;
}

enum error hello_check_release(const struct hello_lookup *lookup, const struct hello *hello, struct bytes entry)
{
	if (hello->speaks.highest > HELLO_LOWEST || entry.size == 0 || !lookup->refuses)
		return OK;
	return lookup->refuses(lookup->self, entry) ? ERROR_OLDER_RELEASE : OK;
}

unsigned hello_version(struct hello_range ours, struct hello_range theirs)
{
	return ours.highest < theirs.highest ? ours.highest : theirs.highest;
}
