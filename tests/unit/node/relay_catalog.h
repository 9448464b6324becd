/*
 * relay_catalog.h - a catalog of peer 0 for the tests of relay decisions.
 */
#ifndef TESTS_NODE_RELAY_CATALOG_H
#define TESTS_NODE_RELAY_CATALOG_H

#include "tests/unit/node/world.h"

#include "core/wire/skill.h"

#define AS_MEMBER SKILL_REPORTING
#define AS_RELAY (SKILL_REPORTING | SKILL_RELAYING)
#define THROUGH "[100::1]:1"

static inline struct id id_of(unsigned number)
{
	return fake_pair(number).public_key;
}

static inline struct catalog *relay_catalog_new(void)
{
	struct catalog *catalog = memory_new(sizeof *catalog);
	const struct id network = fake_network(), self = id_of(0);

	catalog_init(catalog, &network, &self, &fake_crypto, NULL);
	return catalog;
}

static inline void relay_catalog_free(struct catalog *catalog)
{
	catalog_fini(catalog);
	memory_free(catalog);
}

/* second: NULL for a peer with one address. */
static inline const struct card *enlist(struct catalog *catalog, unsigned number, uint64_t skills, const char *first,
	const char *second)
{
	const struct keypair pair = fake_pair(number);
	struct card card = fake_card(number, 1, catalog->revision + 1);
	struct address address[2];
	struct entry *entry;

	assert_int_equal(address_parse(first, &address[0]), OK);
	assert_int_equal(address_parse(second ? second : first, &address[1]), OK);
	card_set_addresses(&card, address, second ? 2 : 1);
	card.skills = skills;
	entry = entry_sign(&card, &pair, &fake_crypto);
	assert_true(catalog_is_news(catalog_put(catalog, 0, entry)));
	entry_drop(entry);
	card_fini(&card);
	return &catalog_find(catalog, &pair.public_key)->entry->card;
}

#endif
