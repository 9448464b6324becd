/* pool_names.c - see pool_names.h. */
#include "stores/pool/pool_names.h"

#include "core/wire/placed_id.h"
#include "mesh/discovery/group_name.h"

static bool is_buried(const struct pool_sighting *store, const struct tombstones *tombstones)
{
	return tombstones_have(tombstones, placed_id_generation(&store->group));
}

bool pool_names_match(const char *listed, const struct pool_spec *spec)
{
	struct group_name read = group_name_read(listed);
	struct pool_spec other = {0};

	if (read.kind.size >= sizeof other.kind || read.name.size >= sizeof other.name)
		return false;
	(void)bytes_move_to(&read.kind, (uint8_t *)other.kind);
	(void)bytes_move_to(&read.name, (uint8_t *)other.name);
	return pool_spec_same_name(spec, &other);
}

enum pool_name_use pool_names_add_use(enum pool_name_use use, const struct pool_sighting *store, const char *destroyed,
	const struct tombstones *tombstones)
{
	if (use == NAME_IS_SERVED || store->fate == SIGHTING_DISMISSED || pool_note_names_destroyed(destroyed, &store->group) ||
		is_buried(store, tombstones))
		return use;
	return store->listing == LISTED_AS_PLACED ? NAME_IS_PLACED : NAME_IS_SERVED;
}

static bool is_later_store(const struct pool_sighting *store, const struct tombstones *tombstones, const char *destroyed)
{
	struct id generation = {{0}};

	if (store->listing != LISTED_AS_PLACED)
		return store->listing == LISTED_AS_SERVED;
	bytes_put_be64(generation.byte, store->generation);
	return !tombstones_have(tombstones, store->generation) && !pool_note_names_destroyed(destroyed, &generation);
}

void pool_names_review(const struct pool_sighting *store, const struct tombstones *tombstones, char destroyed[POOL_NOTE_SIZE])
{
	if (store->fate == SIGHTING_EXPECTED && is_buried(store, tombstones))
		pool_note_add_destroyed(destroyed, &store->group);
	else if (is_later_store(store, tombstones, destroyed))
		pool_note_remove_destroyed(destroyed, &store->group);
}
