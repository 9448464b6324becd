/* pool_gossip.c - see pool_gossip.h. */
#include "stores/pool/pool_gossip.h"

#include <string.h>

#include "mesh/discovery/pool_note.h"

#define DIGIT_BITS 4
#define OMITTED_BITS (64 - POOL_NOTE_ID_DIGITS * DIGIT_BITS) /* of a generation in a note */

void pool_gossip_fini(struct pool_gossip *gossip)
{
	number_table_fini(&gossip->merged);
	number_table_fini(&gossip->announced);
}

void pool_gossip_on_change(struct pool_gossip *gossip, const struct tombstones *own)
{
	gossip->digest = tombstones_digest(own);
	number_table_fini(&gossip->merged);
}

void pool_gossip_on_merged(struct pool_gossip *gossip, const struct tombstones *other)
{
	if (gossip->merged.count >= POOL_GOSSIP_MERGED_MAX)
		number_table_fini(&gossip->merged);
	number_table_put(&gossip->merged, tombstones_digest(other), gossip);
}

bool pool_gossip_wants(const struct pool_gossip *gossip, uint64_t digest)
{
	return digest != 0 && digest != gossip->digest && !number_table_get(&gossip->merged, digest);
}

static void add_note(struct number_table *announced, const char *note)
{
	size_t size = strlen(note);

	for (size_t at = 0; at + POOL_NOTE_ID_DIGITS <= size; at += POOL_NOTE_ID_DIGITS) {
		uint8_t generation[sizeof(uint64_t)] = {0};

		if (bytes_get_hex(bytes_of(note + at, POOL_NOTE_ID_DIGITS), generation))
			number_table_put(announced, bytes_get_be64(generation) >> OMITTED_BITS, announced);
	}
}

bool pool_gossip_set_notes(struct pool_gossip *gossip, const char *const *notes, size_t count)
{
	struct number_table before = gossip->announced;
	size_t kept = 0;

	gossip->announced = (struct number_table){0};
	for (size_t i = 0; i < count; i++)
		add_note(&gossip->announced, notes[i]);
	for (size_t i = 0; i < before.count; i++)
		kept += number_table_get(&gossip->announced, before.slot[i].key) != NULL;
	bool has_changed = kept != before.count || kept != gossip->announced.count;

	number_table_fini(&before);
	return has_changed;
}

bool pool_gossip_is_announced(const struct pool_gossip *gossip, uint64_t generation)
{
	return number_table_get(&gossip->announced, generation >> OMITTED_BITS) != NULL;
}
