/*
 * refresh.c - see refresh.h.
 */
#include "mesh/discovery/refresh.h"

#include "mesh/discovery/entry_wire.h"

#include <string.h>

enum { PREFIX_SIZE = 6, UPDATE_AT = PREFIX_SIZE, SPAN_AT = UPDATE_AT + 8, SIGNATURE_AT = SPAN_AT + 4 };

static_assert(SIGNATURE_AT + sizeof(struct signature) == REFRESH_SIZE, "the signature ends a refresh");

bool refresh_encode(const struct catalog_peer *peer, uint8_t out[REFRESH_SIZE])
{
	const struct card *card = &peer->entry->card;
	struct bytes whole = blob_bytes(peer->entry->signed_bytes);

	if (!peer->is_refresh || peer->before == 0)
		return false;
	memcpy(out, card->peer.byte, PREFIX_SIZE);
	bytes_put_be64(out + UPDATE_AT, card->version.update);
	bytes_put_be32(out + SPAN_AT, peer->before);
	memcpy(out + SIGNATURE_AT, whole.data + whole.size - sizeof(struct signature), sizeof(struct signature));
	return true;
}

const struct catalog_peer *refresh_find(const struct catalog *catalog, const uint8_t refresh[REFRESH_SIZE])
{
	struct id lowest = {0};

	memcpy(lowest.byte, refresh, PREFIX_SIZE);
	size_t at = peer_table_lower(&catalog->peers, &lowest);
	if (at == catalog->peers.count || memcmp(peer_table_id(&catalog->peers, at)->byte, refresh, PREFIX_SIZE) != 0)
		return NULL;
	return peer_table_at(&catalog->peers, at);
}

struct blob *refresh_expand(const struct entry *known, const uint8_t refresh[REFRESH_SIZE])
{
	uint64_t update = bytes_get_be64(refresh + UPDATE_AT);
	struct signature signature;

	if (known->card.version.update == update)
		return blob_keep(known->signed_bytes);
	if (known->is_goodbye || known->card.version.update != update - bytes_get_be32(refresh + SPAN_AT))
		return NULL;
	memcpy(signature.byte, refresh + SIGNATURE_AT, sizeof signature.byte);
	return entry_wire_renew(blob_bytes(known->signed_bytes), update, &signature);
}
