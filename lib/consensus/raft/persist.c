/*
 * persist.c - see persist.h.
 */
#include "consensus/raft/persist.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/cbor.h"

#include <string.h>

bool chain_equal(const struct chain *a, const struct chain *b)
{
	return memcmp(a->byte, b->byte, sizeof(a->byte)) == 0;
}

struct chain chain_extend(const struct chain *previous, const struct entry_head *head, struct bytes payload)
{
	const uint64_t number[] = {head->index, head->term, head->kind, head->commands, head->position};
	uint8_t encoded[sizeof number];
	struct chain chain;
	struct hash hash;
	struct id whole;

	for (size_t i = 0; i < sizeof number / sizeof *number; i++)
		bytes_put_be64(encoded + i * sizeof *number, number[i]);
	hash_init(&hash);
	hash_update(&hash, bytes_of(previous->byte, sizeof(previous->byte)));
	hash_update(&hash, bytes_of(encoded, sizeof encoded));
	hash_update(&hash, payload);
	whole = hash_final(&hash);
	memcpy(chain.byte, whole.byte, sizeof(chain.byte));
	return chain;
}

void chain_put(struct buffer *out, const struct chain *chain)
{
	cbor_put_bytes(out, bytes_of(chain->byte, sizeof(chain->byte)));
}

struct chain chain_get(struct cbor *in)
{
	struct bytes bytes = cbor_bytes(in);
	struct chain chain = {{0}};

	if (bytes.size == sizeof(chain.byte))
		memcpy(chain.byte, bytes.data, bytes.size);
	else
		cbor_fail(in);
	return chain;
}

void snapshot_meta_put(struct buffer *out, const struct snapshot_meta *meta)
{
	struct buffer configuration = {0};

	configuration_encode(&meta->configuration, &configuration);
	cbor_put_array(out, 8);
	cbor_put_uint(out, meta->index);
	cbor_put_uint(out, meta->term);
	cbor_put_uint(out, meta->position);
	chain_put(out, &meta->chain);
	cbor_put_bytes(out, buffer_bytes(&configuration));
	cbor_put_uint(out, meta->configuration_index);
	cbor_put_uint(out, meta->chunks);
	cbor_put_id(out, &meta->root);
	buffer_fini(&configuration);
}

void snapshot_meta_get(struct cbor *in, struct snapshot_meta *out)
{
	struct bytes configuration;
	uint64_t chunks;

	cbor_array_of(in, 8);
	out->index = cbor_uint(in);
	out->term = cbor_uint(in);
	out->position = cbor_uint(in);
	out->chain = chain_get(in);
	configuration = cbor_bytes(in);
	out->configuration_index = cbor_uint(in);
	chunks = cbor_uint(in);
	out->root = cbor_id(in);
	if (chunks > UINT32_MAX || out->index == 0 || out->configuration_index == 0 ||
		out->configuration_index > out->index || configuration_decode(configuration, &out->configuration) != OK)
		cbor_fail(in);
	out->chunks = (uint32_t)chunks;
}

struct persist *persist_new(uint64_t token)
{
	struct persist *persist = memory_new(sizeof *persist);

	persist->token = token;
	return persist;
}

void persist_append(struct persist *persist, const struct log_entry *entry)
{
	persist->entry = memory_grow(persist->entry, &persist->capacity, persist->count + 1, sizeof *persist->entry);
	persist->entry[persist->count] = *entry;
	blob_keep(entry->payload);
	persist->count++;
}

static void drop_entries(struct log_entry *entry, size_t count)
{
	for (size_t i = 0; i < count; i++)
		blob_drop(entry[i].payload);
	memory_free(entry);
}

void persist_free(struct persist *persist)
{
	if (!persist)
		return;
	drop_entries(persist->entry, persist->count);
	blob_drop(persist->chunk);
	memory_free(persist);
}

struct blob *image_chunk(const struct image *image, uint32_t number)
{
	ASSERT(number < image->meta.chunks);
	return image->read_chunk ? image->read_chunk(image->source, number) : blob_keep(image->chunk[number]);
}

void image_fini(struct image *image)
{
	drop_entries(image->entry, image->count);
	for (uint32_t i = 0; image->chunk && i < image->meta.chunks; i++)
		blob_drop(image->chunk[i]);
	memory_free(image->chunk);
	*image = (struct image){0};
}
