/*
 * fuzz_dht_cache.c - arbitrary DHT cache files. The input is tried as it is, and with a valid hash appended.
 */
#include "core/base/check.h"
#include "mesh/dht/dht_rendezvous.h"

#define WALL 1700000000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct id scope = {{1}};

static void try_file(struct bytes file)
{
	struct dht_cache cache, again;
	struct dht_rendezvous *rendezvous;
	struct buffer encoded = {0};

	if (!dht_cache_decode(file, &scope, &cache))
		return;
	rendezvous = dht_rendezvous_new(&(struct dht_rendezvous_options){.crypto = &crypto_ed25519}, 0, WALL);
	dht_rendezvous_load(rendezvous, 0, &cache);
	dht_rendezvous_tick(rendezvous, 0);
	dht_rendezvous_save(rendezvous, 0, &cache);
	dht_rendezvous_free(rendezvous);
	ASSERT(cache.spent_until < WALL + 60000); /* no file blocks the DHT for long */
	dht_cache_encode(&cache, &scope, &encoded);
	ASSERT(dht_cache_decode(buffer_bytes(&encoded), &scope, &again) && again.record_count == cache.record_count);
	buffer_fini(&encoded);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct id hash = id_keyed(&scope, bytes_of(data, size));
	struct buffer file = {0};

	try_file(bytes_of(data, size));
	buffer_append(&file, bytes_of(data, size));
	buffer_append(&file, bytes_of(hash.byte, ID_SIZE));
	try_file(buffer_bytes(&file));
	buffer_fini(&file);
	return 0;
}
