/*
 * sightings.c - records the peers that were checked.
 */
#include "node/sightings.h"

#include "core/base/memory.h"

static bool is_same(const struct sighting *a, const struct sighting *b)
{
	if (a->certificate)
		return a->certificate == b->certificate && id_equal(&a->peer, &b->peer);
	return a->is_client == b->is_client && address_same_host(&a->address, &b->address);
}

static struct sighting *older(struct sighting *a, struct sighting *b)
{
	return a && a->at <= b->at ? a : b;
}

static struct sighting *record_for(struct sighting_list *list, size_t most, const struct sighting *sighting)
{
	struct sighting *oldest = NULL, *oldest_own = NULL;
	size_t own = 0;

	for (size_t i = 0; i < list->count; i++) {
		struct sighting *record = &list->item[i];

		if (is_same(record, sighting))
			return record;
		oldest = older(oldest, record);
		if (sighting->certificate && record->certificate == sighting->certificate) {
			oldest_own = older(oldest_own, record);
			own++;
		}
	}
	if (own == SIGHTINGS_PER_CERTIFICATE_MAX)
		return oldest_own;
	if (oldest && list->count == most)
		return oldest;
	list->item = memory_grow(list->item, &list->capacity, list->count + 1, sizeof *list->item);
	return &list->item[list->count++];
}

void sightings_add(struct sightings *sightings, const struct sighting *sighting)
{
	struct sighting seen = *sighting;

	if (seen.address.detour != 0 || address_is_through(&seen.address))
		seen.address = (struct address){0};
	seen.address.port = 0;
	if (seen.is_client || !seen.certificate)
		seen.peer = (struct id){{0}};
	if (seen.certificate)
		*record_for(&sightings->certified, SIGHTINGS_CERTIFIED_MAX, &seen) = seen;
	else
		*record_for(&sightings->uncertified, SIGHTINGS_UNCERTIFIED_MAX, &seen) = seen;
}

void sightings_fini(struct sightings *sightings)
{
	memory_free(sightings->certified.item);
	memory_free(sightings->uncertified.item);
	*sightings = (struct sightings){0};
}
