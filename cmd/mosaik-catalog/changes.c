/*
 * changes.c - see changes.h.
 *
 * A new announcement alone is no change. What counts is what a peer says about itself, and whether it is still the
 * same process.
 */
#include "cmd/mosaik-catalog/changes.h"

#include "cmd/mosaik-catalog/filter.h"
#include "core/base/check.h"

static void put(struct changes *changes, enum catalog_event_kind kind, struct entry *entry)
{
	*(struct peer_change *)queue_put(&changes->queue, sizeof(struct peer_change)) =
		(struct peer_change){.kind = kind, .entry = entry_keep(entry)};
}

/* Goes backwards, so that a removal moves only entries that were already looked at. catalog: NULL if everybody left. */
static void put_departures(struct changes *changes, const struct catalog *catalog, const struct catalog_settings *filter)
{
	for (size_t i = changes->seen.count; i-- > 0;) {
		struct id peer = changes->seen.slot[i].key;
		struct entry *before = changes->seen.slot[i].value;
		const struct catalog_peer *listed = catalog ? catalog_find(catalog, &peer) : NULL;

		if (listed && filter_matches(filter, &listed->entry->card))
			continue;
		put(changes, PEER_DEPARTED, before);
		id_table_remove(&changes->seen, &peer);
		entry_drop(before);
	}
}

static void see(struct changes *changes, struct entry *entry)
{
	struct entry *before = id_table_get(&changes->seen, &entry->card.peer);

	if (before == entry)
		return;
	if (!before)
		put(changes, PEER_DISCOVERED, entry);
	else if (before->card.version.start != entry->card.version.start || !card_equal(&before->card, &entry->card))
		put(changes, PEER_UPDATED, entry);
	id_table_put(&changes->seen, &entry->card.peer, entry_keep(entry));
	entry_drop(before);
}

void changes_fini(struct changes *changes)
{
	struct peer_change change;

	while (changes_next(changes, &change))
		entry_drop(change.entry);
	for (size_t i = 0; i < changes->seen.count; i++)
		entry_drop(changes->seen.slot[i].value);
	id_table_fini(&changes->seen);
	queue_fini(&changes->queue);
}

void changes_compare(struct changes *changes, const struct catalog *catalog, const struct catalog_settings *filter)
{
	ASSERT(!changes_waiting(changes));   /* so there is only ever one comparison to report */
	put_departures(changes, catalog, filter);
	CATALOG_EACH (peer, catalog)
		if (filter_matches(filter, &peer->entry->card))
			see(changes, peer->entry);
}

void changes_all_gone(struct changes *changes)
{
	put_departures(changes, NULL, NULL);
}

bool changes_waiting(const struct changes *changes)
{
	return !queue_is_empty(&changes->queue);
}

bool changes_next(struct changes *changes, struct peer_change *change)
{
	return queue_take(&changes->queue, change, sizeof *change);
}
