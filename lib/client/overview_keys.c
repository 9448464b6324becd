/*
 * overview_keys.c - see overview_keys.h.
 */
#include "client/overview_keys.h"

static size_t replicas_with(const struct overview_store *store, const struct id *key_digest)
{
	size_t count = 0;

	for (size_t i = 0; i < store->replicas.count; i++) {
		const struct overview_replica *replica = store->replicas.slot[i].value;

		count += id_equal(&replica->key_digest, key_digest);
	}
	return count;
}

const struct overview_replica *overview_keys_usual(const struct overview_store *store)
{
	const struct overview_replica *usual = NULL;
	size_t most = 0;

	for (size_t i = 0; i < store->replicas.count; i++) {
		const struct overview_replica *replica = store->replicas.slot[i].value;
		size_t count;

		if (replica->key_count == 0)
			continue;
		count = replicas_with(store, &replica->key_digest);
		if (!usual || count > most || (count == most && replica->key_count < usual->key_count)) {
			usual = replica;
			most = count;
		}
	}
	return usual;
}

bool overview_keys_differ(const struct overview_replica *a, const struct overview_replica *b)
{
	return a->key_count > 0 && b->key_count > 0 && !id_equal(&a->key_digest, &b->key_digest);
}

size_t overview_keys_unusual_stores(const struct overview *overview, const struct id *peer)
{
	size_t count = 0;

	for (size_t i = 0; i < overview->stores.count; i++) {
		const struct overview_store *store = overview->stores.slot[i].value;
		const struct overview_replica *replica = id_table_get(&store->replicas, peer);
		const struct overview_replica *usual = overview_keys_usual(store);

		count += replica && usual && overview_keys_differ(replica, usual);
	}
	return count;
}
