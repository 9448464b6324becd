/*
 * catalog_fetch.c - see catalog_fetch.h.
 */
#include "client/group/catalog_fetch.h"

#include "mesh/discovery/pool_note.h"
#include "node/node.h"

#define GOSSIP_TIME 1000 /* msec */
#define JOIN_TIME 1000   /* msec until a new node has the whole catalog */
#define JOIN_TIME_MAX 10000 /* msec for which a node may still be waiting for its first peer */
#define JOIN_PATIENCE 4000  /* msec for the other nodes to respond then; less than the default timeout of a write */
#define WIDEN_TIME 2000  /* msec for the other seeds to respond */

#define BACKOFF_MIN 100     /* msec */
#define BACKOFF_MAX 2000
#define BACKOFF_DIVISOR 8   /* the backoff is this fraction of the time without a response */
#define PEERS_MAX 3         /* peers of the last response that get a full request */

enum catalog_fetch_action catalog_fetch_next(struct catalog_fetch *fetch, msec now)
{
	if (now < catalog_fetch_deadline(fetch))
		return CATALOG_FETCH_WAIT;
	if (fetch->is_persistent && !fetch->is_partial && node_ask_again(fetch->node, now)) {
		fetch->state = CATALOG_FETCH_INCREMENTAL;
		return CATALOG_FETCH_WAIT;
	}
	fetch->state = CATALOG_FETCH_FULL;
	return id_is_zero(&fetch->pinned) ? CATALOG_FETCH_ASK_SEEDS : CATALOG_FETCH_ASK_PINNED;
}

msec catalog_fetch_deadline(const struct catalog_fetch *fetch)
{
	return fetch->state == CATALOG_FETCH_IDLE ? fetch->ask_at : MSEC_NEVER;
}

size_t catalog_fetch_ask_peers(struct catalog_fetch *fetch, msec now)
{
	const struct catalog *catalog = node_catalog(fetch->node);
	struct id other[PEERS_MAX + 1];
	size_t count = 0;

	for (size_t i = 0; fetch->answers > 0 && i < PEERS_MAX && i < catalog->live; i++) {
		const struct catalog_peer *peer = catalog_next(catalog, &fetch->cursor);

		if (!peer) {
			fetch->cursor = 0;
			peer = catalog_next(catalog, &fetch->cursor);
		}
		if (peer && !id_equal(&peer->entry->card.peer, &fetch->preferred))
			other[count++] = peer->entry->card.peer;
	}
	if (!id_is_zero(&fetch->preferred))
		other[count++] = fetch->preferred;
	fetch->preferred = (struct id){{0}};
	for (size_t i = 0; i < count; i++)
		node_ask(fetch->node, now, &(struct dial){.peer = other[i]});
	return count;
}

bool catalog_fetch_on_response(struct catalog_fetch *fetch, msec now, const struct id *peer)
{
	/* A full response only adds entries. The first incremental one removes those that are outdated. */
	if (fetch->is_persistent && !fetch->is_partial && fetch->state != CATALOG_FETCH_INCREMENTAL &&
		node_ask_again(fetch->node, now)) {
		fetch->state = CATALOG_FETCH_INCREMENTAL;
		return false;
	}
	fetch->state = CATALOG_FETCH_IDLE;
	fetch->ask_at = MSEC_NEVER;
	fetch->answered_at = now;
	fetch->answers++;
	fetch->member = *peer;
	return true;
}

bool catalog_fetch_on_failure(struct catalog_fetch *fetch, msec now, enum error reason)
{
	msec until = msec_max(fetch->retry_until, fetch->grace_until);
	msec backoff = msec_min((now - msec_max(fetch->started_at, fetch->answered_at)) / BACKOFF_DIVISOR, BACKOFF_MAX);

	fetch->state = CATALOG_FETCH_IDLE;
	fetch->failure = reason;
	fetch->ask_at = msec_max(msec_min(now + backoff, until), now + BACKOFF_MIN);
	return now < until;
}

void catalog_fetch_widen(struct catalog_fetch *fetch, msec now)
{
	if (!fetch->is_partial)
		fetch->grace_until = msec_max(fetch->grace_until, now + WIDEN_TIME);
	fetch->is_partial = true;
}

bool catalog_fetch_awaits_others(const struct catalog_fetch *fetch, msec now)
{
	const struct catalog *catalog = node_catalog(fetch->node);

	if (now - fetch->started_at >= JOIN_PATIENCE || !catalog_fetch_has_open_requests(fetch))
		return false;
	CATALOG_EACH (peer, catalog)
		if (peer->entry->card.groups.count > 0 ||
			peer->entry->card.version.start + JOIN_TIME_MAX <= (uint64_t)catalog_wall(catalog, now))
			return false;
	return true;
}

/* The node's clock may be wrong, so the delay is at most JOIN_TIME. */
bool catalog_fetch_is_new(const struct catalog_fetch *fetch, msec now)
{
	const struct catalog *catalog = node_catalog(fetch->node);
	const struct catalog_peer *source = catalog_find(catalog, &fetch->member);

	return catalog_fetch_awaits_others(fetch, now) ||
		(source && now - fetch->started_at < JOIN_TIME &&
			source->entry->card.version.start + JOIN_TIME > (uint64_t)catalog_wall(catalog, now));
}

bool catalog_fetch_has_open_requests(const struct catalog_fetch *fetch)
{
	return !node_asks_are_finished(fetch->node);
}

bool catalog_fetch_awaits_gossip(const struct catalog_fetch *fetch, msec now)
{
	struct pool_note note;

	if (now - fetch->started_at >= GOSSIP_TIME)
		return false;
	CATALOG_EACH (peer, node_catalog(fetch->node))
		if (pool_note_read(&peer->entry->card, &note))
			return true;
	return false;
}
