/* pool_files.c - see pool_files.h. */
#include "stores/pool/pool_files.h"

#include <string.h>

#include "core/base/text.h"
#include "core/wire/cbor.h"

#define MEMORY_FIELDS 4U
#define STEM_ID_SIZE ((size_t)5) /* bytes; see store_directory_stem */

enum file_format { FORMAT_FIRST = 1, FORMAT_WITH_SETS };

static void append_hash(struct buffer *out)
{
	struct id hash = id_hash(buffer_bytes(out));

	buffer_append(out, bytes_of(hash.byte, ID_SIZE));
}

/* Reads up to the first field after the format. */
static enum file_format open_file(struct cbor *in, struct bytes stored, size_t fields_max)
{
	struct bytes content = bytes_of(stored.data, stored.size > ID_SIZE ? stored.size - ID_SIZE : 0);
	struct id hash = id_hash(content);

	(void)cbor_init_list(in, content, fields_max);
	enum file_format format = (enum file_format)cbor_uint_up_to(in, FORMAT_WITH_SETS);

	if (format < FORMAT_FIRST || !bytes_equal(bytes_of(stored.data + content.size, ID_SIZE), bytes_of(hash.byte, ID_SIZE)))
		cbor_fail(in);
	return format;
}

void pool_placement_encode(const struct pool_placement *placement, struct buffer *out)
{
	struct buffer record = {0};

	pool_record_encode(&placement->record, &record);
	cbor_put_array(out, 3);
	cbor_put_uint(out, FORMAT_FIRST);
	cbor_put_bool(out, placement->is_founder);
	cbor_put_buffer(out, &record);
	append_hash(out);
}

enum error pool_placement_decode(struct bytes stored, struct pool_placement *out)
{
	struct cbor in;

	if (open_file(&in, stored, 3) != FORMAT_FIRST)
		cbor_fail(&in);
	out->is_founder = cbor_bool(&in);
	struct bytes record = cbor_bytes(&in);

	return cbor_end(&in) == OK ? pool_record_decode(record, &out->record) : ERROR_MALFORMED;
}

void pool_memory_fini(struct pool_memory *memory)
{
	tombstones_fini(&memory->tombstones);
	number_table_fini(&memory->unconfirmed);
}

/* The value only has to differ from NULL. */
void pool_memory_add_unconfirmed(struct pool_memory *memory, uint64_t generation)
{
	number_table_put(&memory->unconfirmed, generation, memory);
}

static enum file_format format_of(const struct pool_memory *memory)
{
	for (size_t n = 0; n < tombstones_count(&memory->tombstones); n++)
		if (tombstone_has_fields(tombstones_at(&memory->tombstones, n)))
			return FORMAT_WITH_SETS;
	return memory->unconfirmed.count > 0 ? FORMAT_WITH_SETS : FORMAT_FIRST;
}

static void put_set(struct buffer *out, enum file_format format, const struct tombstones *set)
{
	struct buffer encoded = {0};

	if (format == FORMAT_WITH_SETS)
		tombstones_encode(set, &encoded);
	for (size_t n = 0; format == FORMAT_FIRST && n < tombstones_count(set); n++)
		tombstone_encode(tombstones_at(set, n), &encoded);
	cbor_put_buffer(out, &encoded);
}

void pool_memory_encode(const struct pool_memory *memory, struct buffer *out)
{
	enum file_format format = format_of(memory);

	cbor_put_array(out, MEMORY_FIELDS + (format == FORMAT_WITH_SETS));
	cbor_put_uint(out, format);
	cbor_put_id(out, &memory->settled);
	cbor_put_array(out, POOL_TWINS_MAX);
	for (size_t i = 0; i < POOL_TWINS_MAX; i++)
		cbor_put_id(out, &memory->twin[i]);
	put_set(out, format, &memory->tombstones);
	if (format == FORMAT_WITH_SETS)
		cbor_put_array(out, memory->unconfirmed.count);
	for (size_t i = 0; i < memory->unconfirmed.count; i++)
		cbor_put_uint(out, memory->unconfirmed.slot[i].key);
	append_hash(out);
}

static void get_set(struct cbor *in, enum file_format format, struct tombstones *out)
{
	struct bytes all = cbor_bytes(in);
	struct tombstone tombstone;

	if (format == FORMAT_WITH_SETS && tombstones_decode(all, out) != OK)
		cbor_fail(in);
	for (size_t at = 0; format == FORMAT_FIRST && at < all.size && !in->failed; at += TOMBSTONE_SIZE)
		if (all.size - at < TOMBSTONE_SIZE || !tombstone_decode(bytes_of(all.data + at, TOMBSTONE_SIZE), &tombstone) ||
			!tombstones_add(out, tombstone))
			cbor_fail(in);
}

enum error pool_memory_decode(struct bytes stored, struct pool_memory *out)
{
	struct cbor in;
	enum file_format format = open_file(&in, stored, MEMORY_FIELDS + 1);

	*out = (struct pool_memory){.settled = cbor_id(&in)};
	size_t twins = cbor_array(&in, POOL_TWINS_MAX);

	for (size_t i = 0; i < twins; i++)
		out->twin[i] = cbor_id(&in);
	get_set(&in, format, &out->tombstones);
	for (size_t left = format == FORMAT_WITH_SETS ? cbor_array(&in, TOMBSTONES_MAX) : 0; left > 0; left--)
		pool_memory_add_unconfirmed(out, cbor_uint(&in));
	if (cbor_end(&in) == OK)
		return OK;
	pool_memory_fini(out);
	*out = (struct pool_memory){0};
	return ERROR_MALFORMED;
}

static bool read_stem(const char *name, const char *reason, uint8_t prefix[STEM_ID_SIZE])
{
	return text_starts_with(bytes_of_text(name), reason) && strlen(name) > strlen(reason) + 2 * STEM_ID_SIZE &&
		bytes_get_hex(bytes_of(name + strlen(reason), 2 * STEM_ID_SIZE), prefix);
}

static bool read_archive_stem(const char *name, uint8_t prefix[STEM_ID_SIZE])
{
	return read_stem(name, "archive-", prefix) || read_stem(name, "records-", prefix);
}

/* The name has the first bytes of the group id, which are those of the generation. */
bool pool_file_is_remnant(const char *name, const struct tombstones *destroyed)
{
	uint8_t prefix[STEM_ID_SIZE];

	return (read_stem(name, "damaged-", prefix) || read_stem(name, "replaced-", prefix) ||
		       read_archive_stem(name, prefix)) &&
		tombstones_have_prefix(destroyed, bytes_of(prefix, sizeof prefix));
}

bool pool_file_find_owner(const char *name, uint64_t *owner)
{
	struct id group = {{0}};

	if (!read_archive_stem(name, group.byte))
		return false;
	*owner = pool_file_owner_of(&group);
	return true;
}

uint64_t pool_file_owner_of(const struct id *group)
{
	uint64_t owner = 0;

	for (size_t i = 0; i < STEM_ID_SIZE; i++)
		owner = owner << 8U | group->byte[i];
	return owner;
}
