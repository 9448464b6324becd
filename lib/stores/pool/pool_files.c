/* pool_files.c - see pool_files.h. */
#include "stores/pool/pool_files.h"

#include <string.h>

#include "core/base/text.h"
#include "core/wire/cbor.h"

#define FORMAT 1
#define STEM_ID_SIZE ((size_t)5) /* bytes; see store_directory_stem */

static void append_hash(struct buffer *out)
{
	struct id hash = id_hash(buffer_bytes(out));

	buffer_append(out, bytes_of(hash.byte, ID_SIZE));
}

/* Reads up to the first field after the format. */
static void open_file(struct cbor *in, struct bytes stored, size_t fields)
{
	struct bytes content = bytes_of(stored.data, stored.size > ID_SIZE ? stored.size - ID_SIZE : 0);
	struct id hash = id_hash(content);

	cbor_init_array(in, content, fields);
	if (cbor_uint(in) != FORMAT ||
		!bytes_equal(bytes_of(stored.data + content.size, ID_SIZE), bytes_of(hash.byte, ID_SIZE)))
		cbor_fail(in);
}

void pool_placement_encode(const struct pool_placement *placement, struct buffer *out)
{
	struct buffer record = {0};

	pool_record_encode(&placement->record, &record);
	cbor_put_array(out, 3);
	cbor_put_uint(out, FORMAT);
	cbor_put_bool(out, placement->is_founder);
	cbor_put_buffer(out, &record);
	append_hash(out);
}

enum error pool_placement_decode(struct bytes stored, struct pool_placement *out)
{
	struct cbor in;

	open_file(&in, stored, 3);
	out->is_founder = cbor_bool(&in);
	struct bytes record = cbor_bytes(&in);

	return cbor_end(&in) == OK ? pool_record_decode(record, &out->record) : ERROR_MALFORMED;
}

void pool_memory_encode(const struct pool_memory *memory, struct buffer *out)
{
	struct buffer tombstones = {0};

	cbor_put_array(out, 4);
	cbor_put_uint(out, FORMAT);
	cbor_put_id(out, &memory->settled);
	cbor_put_array(out, POOL_TWINS_MAX);
	for (size_t i = 0; i < POOL_TWINS_MAX; i++)
		cbor_put_id(out, &memory->twin[i]);
	for (size_t n = 0; n < tombstones_count(&memory->tombstones); n++)
		buffer_append(&tombstones, tombstones_encoded_at(&memory->tombstones, n));
	cbor_put_buffer(out, &tombstones);
	append_hash(out);
}

enum error pool_memory_decode(struct bytes stored, struct pool_memory *out)
{
	struct tombstone tombstone;
	struct cbor in;

	open_file(&in, stored, 4);
	*out = (struct pool_memory){.settled = cbor_id(&in)};
	size_t twins = cbor_array(&in, POOL_TWINS_MAX);

	for (size_t i = 0; i < twins; i++)
		out->twin[i] = cbor_id(&in);
	struct bytes all = cbor_bytes(&in);

	for (size_t at = 0; at < all.size && cbor_end(&in) == OK; at += TOMBSTONE_SIZE)
		if (all.size - at < TOMBSTONE_SIZE || !tombstone_decode(bytes_of(all.data + at, TOMBSTONE_SIZE), &tombstone) ||
			!tombstones_add(&out->tombstones, tombstone))
			cbor_fail(&in);
	if (cbor_end(&in) == OK)
		return OK;
	tombstones_fini(&out->tombstones);
	*out = (struct pool_memory){0};
	return ERROR_MALFORMED;
}

/* The name has the first bytes of the group id, which are those of the generation. */
bool pool_file_is_remnant(const char *name, const struct tombstones *destroyed)
{
	static const char *const reasons[] = {"damaged-", "replaced-", "archive-", "records-"};
	uint8_t prefix[STEM_ID_SIZE];

	for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
		if (text_starts_with(bytes_of_text(name), reasons[i]) && strlen(name) > strlen(reasons[i]) + 2 * STEM_ID_SIZE)
			return bytes_get_hex(bytes_of(name + strlen(reasons[i]), 2 * STEM_ID_SIZE), prefix) &&
				tombstones_have_prefix(destroyed, bytes_of(prefix, sizeof prefix));
	return false;
}
