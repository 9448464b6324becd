/*
 * fuzz_excerpt.c - any query is refused, or yields an excerpt that decodes and is no larger than its entry.
 */
#include "mesh/discovery/excerpt.h"

#include "discovery_input.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put_server(struct catalog *catalog)
{
	static const char *const listed[] = {"map users str:str", "map users u64:u64", "stream logs", "log"};
	const struct keypair pair = input_pair(9);
	const struct id note = id_derive(&pair.public_key, bytes_of_text("cut off")), stream = id_hash(bytes_of_text("logs"));
	struct card card = {.network = input_network(), .peer = pair.public_key, .version = {INPUT_WALL, INPUT_WALL}};

	for (size_t i = 0; i < sizeof listed / sizeof *listed; i++) {
		const struct id group = id_hash(bytes_of_text(listed[i]));

		(void)id_set_add(&card.groups, &group);
		(void)id_set_add(&card.machines, &group);
		card_set_name(&card, &group, listed[i]);
	}
	(void)id_set_add(&card.streams, &stream);
	card_set_name(&card, &note, "revoked");
	struct entry *entry = entry_sign(&card, &pair, &trusting_crypto);
	enum catalog_result result = catalog_put(catalog, 0, entry);
	ASSERT(result == CATALOG_NEW);
	entry_drop(entry);
	card_fini(&card);
}

static void check(const struct excerpt *excerpt, const struct entry *whole)
{
	struct blob *encoded = excerpt_of(excerpt, whole);
	struct entry *part;
	enum error error = entry_decode(blob_bytes(encoded), &trusting_crypto, &part);

	ASSERT(error == OK && excerpt_is(part) && !excerpt_is(whole));
	ASSERT(blob_size(encoded) <= blob_size(whole->signed_bytes));
	ASSERT((part->card.groups.count > 0) == (whole->card.groups.count > 0));
	ASSERT(excerpt_lists(excerpt, &part->card) == excerpt_lists(excerpt, &whole->card));
	entry_drop(part);
	blob_drop(encoded);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct catalog catalog;

	input_catalog(&catalog, NULL);
	put_server(&catalog);
	struct excerpt *excerpt = excerpt_new(&catalog, bytes_of(data, size));
	CATALOG_EACH (peer, &catalog)
		if (excerpt)
			check(excerpt, peer->entry);
	excerpt_free(excerpt);
	catalog_fini(&catalog);
	return 0;
}
