/*
 * known_stores.c - see known_stores.h.
 */
#include "node/known_stores.h"

#include <string.h>

#include "core/base/memory.h"
#include "mesh/discovery/group_name.h"
#include "node/node_internal.h"
#include "core/wire/cbor.h"

#define FORMAT 1

struct known_stores *node_known_stores(struct node *node)
{
	return &node->known_stores;
}

static struct seen_store *add(struct known_stores *known, const struct id *group, struct bytes listed)
{
	struct seen_store *store = memory_new(sizeof *store + listed.size + 1);

	memcpy(store->listed, listed.data, listed.size);
	id_table_put(&known->stores, group, store);
	known->changes++;
	return store;
}

/* Only a collection is listed with types. */
static void observe_group(struct known_stores *known, const struct card *card, const struct id *group)
{
	struct seen_store *store = id_table_get(&known->stores, group);

	if (!store) {
		const char *listed = card_name(card, group);

		if (!listed || group_name_read(listed).types[0] == '\0' || known->stores.count == KNOWN_STORES_MAX)
			return;
		store = add(known, group, bytes_of_text(listed));
	}
	known->changes += store->absent_since != 0;
	store->absent_since = 0;
	store->revision = known->revision;
}

static void forget_absent(struct known_stores *known, msec wall, msec age_min)
{
	for (size_t i = known->stores.count; i-- > 0;) {
		struct id group = known->stores.slot[i].key;

		if (known_stores_age(known->stores.slot[i].value, wall) < age_min)
			continue;
		memory_free(id_table_remove(&known->stores, &group));
		known->changes++;
	}
}

void known_stores_observe(struct known_stores *known, msec now, const struct catalog *catalog)
{
	const struct catalog_peer *peer;
	msec wall = catalog_wall(catalog, now);

	if (known->revision == catalog->revision || now < known->scan_at || wall == MSEC_NEVER)
		return;
	known->revision = catalog->revision;
	known->scan_at = now + (msec)catalog->live;
	forget_absent(known, wall, KNOWN_STORES_SPAN);
	for (msec age = KNOWN_STORES_SPAN / 2; age > 0 && known->stores.count == KNOWN_STORES_MAX; age /= 2)
		forget_absent(known, wall, age);
	for (size_t at = 0; (peer = catalog_next(catalog, &at)) != NULL;)
		for (size_t i = 0; i < peer->entry->card.groups.count; i++)
			observe_group(known, &peer->entry->card, &peer->entry->card.groups.id[i]);
	for (size_t i = 0; i < known->stores.count; i++) {
		struct seen_store *store = known->stores.slot[i].value;

		if (store->revision == known->revision || store->absent_since != 0)
			continue;
		store->absent_since = wall;
		known->changes++;
	}
}

msec known_stores_age(const struct seen_store *store, msec wall)
{
	return store->absent_since == 0 || wall < store->absent_since ? 0
								      : msec_min(wall - store->absent_since, KNOWN_STORES_SPAN);
}

static struct id fingerprint(const struct id *network)
{
	return id_derive(network, bytes_of_text("known stores"));
}

void known_stores_encode(const struct known_stores *known, const struct id *network, struct buffer *out)
{
	struct id ours = fingerprint(network);

	cbor_put_array(out, 3);
	cbor_put_uint(out, FORMAT);
	cbor_put_id(out, &ours);
	cbor_put_array(out, known->stores.count);
	for (size_t i = 0; i < known->stores.count; i++) {
		const struct seen_store *store = known->stores.slot[i].value;

		cbor_put_array(out, 3);
		cbor_put_id(out, &known->stores.slot[i].key);
		cbor_put_text(out, bytes_of_text(store->listed));
		cbor_put_uint(out, (uint64_t)store->absent_since);
	}
}

static bool decode_store(struct cbor *in, struct known_stores *out)
{
	size_t fields = cbor_array(in, 3);
	struct id group = cbor_id(in);
	struct bytes listed = cbor_text(in);
	msec absent_since = (msec)cbor_uint_up_to(in, INT64_MAX);

	if (fields != 3 || !card_is_name(listed) || id_table_get(&out->stores, &group))
		return false;
	add(out, &group, listed)->absent_since = absent_since;
	return true;
}

enum error known_stores_decode(struct bytes stored, const struct id *network, struct known_stores *out)
{
	struct id ours = fingerprint(network), theirs;
	struct cbor in;
	bool is_valid;

	cbor_init(&in, stored);
	is_valid = cbor_array(&in, 3) == 3 && cbor_uint(&in) == FORMAT;
	theirs = cbor_id(&in);
	for (size_t left = cbor_array(&in, KNOWN_STORES_MAX); is_valid && left > 0; left--)
		is_valid = decode_store(&in, out);
	is_valid = is_valid && cbor_end(&in) == OK;
	if (is_valid && id_equal(&ours, &theirs))
		return OK;
	known_stores_fini(out);
	return is_valid ? ERROR_DIFFERENT_NETWORK : ERROR_MALFORMED;
}

void known_stores_fini(struct known_stores *known)
{
	for (size_t i = 0; i < known->stores.count; i++)
		memory_free(known->stores.slot[i].value);
	id_table_fini(&known->stores);
	*known = (struct known_stores){0};
}
