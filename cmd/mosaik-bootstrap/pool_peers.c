/* pool_peers.c - see pool_peers.h. */
#include "cmd/mosaik-bootstrap/pool_peers.h"

#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "mesh/discovery/pool_note.h"

#define REVIEW_DELAY 20 /* msec; several changes of the catalog share a review */

static void ask(struct pool_peers *peers, msec now, struct served_store *registry, const struct id *peer)
{
	if (now >= peers->ask_at && group_role_tell_owner(stores_group(registry), peer, (struct bytes){0})) {
		peers->ask_at = now + POOL_GOSSIP_EVERY;
		stores_wake(registry);
	}
}

/* Any node can publish a note, but only a daemon with the permission can join the registry. No event tells that it has. */
static void review(struct pool_peers *peers, msec now, const struct catalog *catalog, struct served_store *registry)
{
	const struct group *group = stores_group(registry);
	const char **notes = NULL;
	size_t count = 0, capacity = 0;
	struct pool_note note;

	peers->review_at = MSEC_NEVER;
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if (id_equal(&card->peer, &catalog->self) || !pool_note_read(card, &note))
			continue;
		const char *destroyed = pool_note_destroyed(card);
		bool is_connected = group && group_role_is_connected(group, &card->peer);
		bool is_wanted = pool_gossip_wants(&peers->agent->gossip, note.tombstones);

		if (is_wanted || (destroyed && !is_connected))
			peers->review_at = now + POOL_GOSSIP_EVERY / 2;
		if (is_wanted && is_connected)
			ask(peers, now, registry, &card->peer);
		if (!destroyed || !is_connected)
			continue;
		notes = memory_grow(notes, &capacity, count + 1, sizeof *notes);
		notes[count++] = destroyed;
	}
	pool_agent_on_notes(peers->agent, now, notes, count);
	memory_free(notes);
}

void pool_peers_turn(struct pool_peers *peers, msec now, const struct catalog *catalog, struct served_store *registry)
{
	if (catalog->revision != peers->revision)
		peers->review_at = msec_min(peers->review_at, now + REVIEW_DELAY + (msec)catalog->live);
	peers->revision = catalog->revision;
	if (now >= peers->review_at)
		review(peers, now, catalog, registry);
}

void pool_peers_on_message(struct pool_peers *peers, msec now, struct served_store *registry, const struct group_fact *fact)
{
	struct buffer answer = {0};

	if (fact->bytes) {
		pool_agent_on_tombstones(peers->agent, now, blob_bytes(fact->bytes));
		return;
	}
	tombstones_encode(&peers->agent->memory.tombstones, &answer);
	if (answer.size > 0 && stores_group(registry) &&
		group_role_tell_owner(stores_group(registry), &fact->peer, buffer_bytes(&answer)))
		stores_wake(registry);
	buffer_fini(&answer);
}
