/* tombstones.c - see tombstones.h. */
#include "stores/pool/tombstones.h"

#include "core/base/minmax.h"
#include "core/wire/fields.h"

#define NUMBER_SIZE 8
#define TIME_MAX (INT64_MAX / 2)

static const struct field_row tombstone_fields[] = {
	FIELD_NUMBER(1, struct tombstone, destruction, DESTRUCTION_OF_UNUSED),
	FIELDS_END,
};

static struct bytes key_of(struct tombstone tombstone, uint8_t out[TOMBSTONE_SIZE])
{
	bytes_put_be64(out, (uint64_t)tombstone.time);
	bytes_put_be64(out + NUMBER_SIZE, tombstone.generation);
	return bytes_of(out, TOMBSTONE_SIZE);
}

static struct bytes generation_of(struct bytes encoded)
{
	return bytes_of(encoded.data + NUMBER_SIZE, NUMBER_SIZE);
}

bool tombstone_has_fields(struct tombstone tombstone)
{
	return fields_are_set(tombstone_fields, &tombstone);
}

void tombstone_encode(struct tombstone tombstone, struct buffer *out)
{
	(void)key_of(tombstone, buffer_extend(out, TOMBSTONE_SIZE));
	fields_put(out, tombstone_fields, &tombstone);
}

static bool decode_parts(struct bytes key, struct bytes fields, struct tombstone *out)
{
	struct cbor in;

	if (bytes_get_be64(key.data) > TIME_MAX)
		return false;
	*out = (struct tombstone){.generation = bytes_get_be64(key.data + NUMBER_SIZE), .time = (msec)bytes_get_be64(key.data)};
	if (fields.size == 0)
		return true;
	cbor_init(&in, fields);
	fields_get(&in, 1, tombstone_fields, out);
	return cbor_end(&in) == OK;
}

static struct bytes fields_of(struct bytes encoded)
{
	return bytes_of(encoded.data + TOMBSTONE_SIZE, encoded.size - TOMBSTONE_SIZE);
}

bool tombstone_decode(struct bytes encoded, struct tombstone *out)
{
	return encoded.size >= TOMBSTONE_SIZE && decode_parts(encoded, fields_of(encoded), out);
}

void tombstones_fini(struct tombstones *set)
{
	tree_fini(&set->by_generation);
	tree_fini(&set->by_time);
}

size_t tombstones_count(const struct tombstones *set)
{
	return tree_count(&set->by_time);
}

struct tombstone tombstones_at(const struct tombstones *set, size_t n)
{
	const struct tree_entry *entry = tree_at(&set->by_time, n);
	struct tombstone tombstone = {0};
	bool is_valid = decode_parts(tree_entry_key(entry), tree_entry_value(entry), &tombstone);

	ASSERT(is_valid);
	return tombstone;
}

static const struct tree_entry *find(const struct tombstones *set, uint64_t generation)
{
	uint8_t key[NUMBER_SIZE];

	bytes_put_be64(key, generation);
	return tree_get(&set->by_generation, bytes_of(key, sizeof key));
}

bool tombstones_have(const struct tombstones *set, uint64_t generation)
{
	return find(set, generation) != NULL;
}

bool tombstones_get(const struct tombstones *set, uint64_t generation, struct tombstone *out)
{
	const struct tree_entry *entry = find(set, generation);

	return entry && tombstone_decode(tree_entry_value(entry), out);
}

bool tombstones_have_prefix(const struct tombstones *set, struct bytes prefix)
{
	size_t rank = tree_rank(&set->by_generation, prefix);

	ASSERT(prefix.size <= NUMBER_SIZE);
	return rank < tree_count(&set->by_generation) &&
		bytes_equal(bytes_of(tree_entry_key(tree_at(&set->by_generation, rank)).data, prefix.size), prefix);
}

bool tombstones_lack(const struct tombstones *set, struct tombstone tombstone)
{
	uint8_t room[TOMBSTONE_SIZE];

	return !tombstones_have(set, tombstone.generation) &&
		(tombstones_count(set) < TOMBSTONES_MAX ||
			bytes_compare(key_of(tombstone, room), tree_entry_key(tree_at(&set->by_time, 0))) > 0);
}

bool tombstones_add(struct tombstones *set, struct tombstone tombstone)
{
	struct buffer encoded = {0};

	if (!tombstones_lack(set, tombstone))
		return false;
	if (tombstones_count(set) == TOMBSTONES_MAX) {
		struct tree_entry *oldest = tree_remove_at(&set->by_time, 0);

		tree_entry_drop(tree_remove(&set->by_generation, generation_of(tree_entry_key(oldest))));
		tree_entry_drop(oldest);
	}
	tombstone_encode(tombstone, &encoded);
	struct bytes whole = buffer_bytes(&encoded);

	tree_entry_drop(tree_put(&set->by_time, bytes_of(whole.data, TOMBSTONE_SIZE), fields_of(whole)));
	tree_entry_drop(tree_put(&set->by_generation, generation_of(whole), whole));
	buffer_fini(&encoded);
	return true;
}

msec tombstones_next_time(const struct tombstones *set, msec wall)
{
	size_t count = tombstones_count(set);

	return msec_min(msec_max(wall, count > 0 ? tombstones_at(set, count - 1).time + 1 : 0), TIME_MAX);
}

bool tombstones_have_gap(const struct tombstones *set, const struct tombstones *other)
{
	size_t count = tombstones_count(set);

	return tombstones_count(other) == TOMBSTONES_MAX &&
		(count == 0 || tombstones_at(set, count - 1).time < tombstones_at(other, 0).time);
}

uint64_t tombstones_digest(const struct tombstones *set)
{
	if (tombstones_count(set) == 0)
		return 0;
	struct id digest = tree_digest(&set->by_time);

	return bytes_get_be64(digest.byte) | 1;
}

void tombstones_encode(const struct tombstones *set, struct buffer *out)
{
	for (size_t n = 0; n < tombstones_count(set); n++) {
		struct buffer encoded = {0};

		tombstone_encode(tombstones_at(set, n), &encoded);
		cbor_put_buffer(out, &encoded);
	}
}

enum error tombstones_decode(struct bytes encoded, struct tombstones *out)
{
	struct tombstone tombstone;
	struct bytes item;

	while (encoded.size > 0)
		if (tombstones_count(out) == TOMBSTONES_MAX || !cbor_bytes_next(&encoded, &item) ||
			!tombstone_decode(item, &tombstone) || !tombstones_add(out, tombstone))
			return ERROR_MALFORMED;
	return OK;
}
