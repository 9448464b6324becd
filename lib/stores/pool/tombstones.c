/* tombstones.c - see tombstones.h. */
#include "stores/pool/tombstones.h"

#include "core/base/minmax.h"

#define NUMBER_SIZE 8
#define TIME_MAX (INT64_MAX / 2)

static struct bytes encode(struct tombstone tombstone, uint8_t out[TOMBSTONE_SIZE])
{
	bytes_put_be64(out, (uint64_t)tombstone.time);
	bytes_put_be64(out + NUMBER_SIZE, tombstone.generation);
	return bytes_of(out, TOMBSTONE_SIZE);
}

static struct bytes generation_of(struct bytes encoded)
{
	return bytes_of(encoded.data + NUMBER_SIZE, NUMBER_SIZE);
}

bool tombstone_decode(struct bytes encoded, struct tombstone *out)
{
	if (encoded.size != TOMBSTONE_SIZE || bytes_get_be64(encoded.data) > TIME_MAX)
		return false;
	*out = (struct tombstone){bytes_get_be64(encoded.data + NUMBER_SIZE), (msec)bytes_get_be64(encoded.data)};
	return true;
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

struct bytes tombstones_encoded_at(const struct tombstones *set, size_t n)
{
	return tree_entry_key(tree_at(&set->by_time, n));
}

struct tombstone tombstones_at(const struct tombstones *set, size_t n)
{
	struct tombstone tombstone = {0};
	bool is_valid = tombstone_decode(tombstones_encoded_at(set, n), &tombstone);

	ASSERT(is_valid);
	return tombstone;
}

bool tombstones_have(const struct tombstones *set, uint64_t generation)
{
	uint8_t room[TOMBSTONE_SIZE];

	return tree_get(&set->by_generation, generation_of(encode((struct tombstone){generation, 0}, room))) != NULL;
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
			bytes_compare(encode(tombstone, room), tombstones_encoded_at(set, 0)) > 0);
}

bool tombstones_add(struct tombstones *set, struct tombstone tombstone)
{
	uint8_t room[TOMBSTONE_SIZE];
	struct bytes encoded = encode(tombstone, room), none = {0};

	if (!tombstones_lack(set, tombstone))
		return false;
	if (tombstones_count(set) == TOMBSTONES_MAX) {
		struct tree_entry *oldest = tree_remove_at(&set->by_time, 0);

		tree_entry_drop(tree_remove(&set->by_generation, generation_of(tree_entry_key(oldest))));
		tree_entry_drop(oldest);
	}
	tree_entry_drop(tree_put(&set->by_time, encoded, none));
	tree_entry_drop(tree_put(&set->by_generation, generation_of(encoded), none));
	return true;
}

msec tombstones_next_time(const struct tombstones *set, msec wall)
{
	size_t count = tombstones_count(set);

	return msec_min(msec_max(wall, count > 0 ? tombstones_at(set, count - 1).time + 1 : 0), TIME_MAX);
}
