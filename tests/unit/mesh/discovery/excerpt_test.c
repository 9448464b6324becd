/*
 * excerpt_test.c - what a client of one store receives from a node.
 */
#include "mesh/discovery/excerpt.h"

#include "fake.h"
#include "mesh/discovery/exchange.h"
#include "mesh/discovery/exchange_wire.h"

enum { SERVER = 0, GUEST = 1000, ACCEPTED = 1 };

struct side {
	struct catalog catalog;
	struct exchange *exchange;
	struct outbox out;
};

static struct side server, guest;

static bool believe(const struct id *key, struct bytes message, const struct signature *signature)
{
	(void)key;
	(void)message;
	(void)signature;
	return true;
}

static const struct crypto second_hand = {.verify = believe};
static const struct excerpt_query users = {"map", "users", 0, {"note"}};

static void open_side(struct side *side, unsigned number, const struct crypto *crypto)
{
	const struct id network = fake_network(), self = fake_pair(number).public_key;

	*side = (struct side){0};
	catalog_init(&side->catalog, &network, &self, crypto, NULL);
	side->exchange = exchange_new(&(struct exchange_options){.catalog = &side->catalog, .guest = number == GUEST}, 0);
}

static void close_side(struct side *side)
{
	exchange_free(side->exchange);
	catalog_fini(&side->catalog);
	outbox_fini(&side->out);
}

static int start(void **state)
{
	(void)state;
	open_side(&server, SERVER, &fake_crypto);
	open_side(&guest, GUEST, &second_hand);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	close_side(&server);
	close_side(&guest);
	return 0;
}

static void add_group(struct card *card, const char *key, const char *listed)
{
	const struct id id = fake_id(key);

	assert_true(id_set_add(&card->groups, &id));
	card_set_name(card, &id, listed);
}

/* listed: the name of each group; NULL: each has another. */
static struct card card_with_stores(unsigned number, unsigned count, const char *listed)
{
	struct card card = fake_card(number, 1, 1);
	char name[32];

	for (unsigned i = 0; i < count; i++) {
		snprintf(name, sizeof name, "map users%u str:str", i);
		add_group(&card, name, listed ? listed : name);
	}
	return card;
}

/* card: taken. */
static void publish(unsigned number, struct card card)
{
	const struct keypair pair = fake_pair(number);
	struct entry *entry = entry_sign(&card, &pair, &fake_crypto);

	if (number == SERVER)
		catalog_put_self(&server.catalog, 0, entry);
	else
		assert_true(catalog_is_news(catalog_put(&server.catalog, 0, entry)));
	entry_drop(entry);
	card_fini(&card);
}

static size_t deliver(struct side *from, struct side *to, link_id link)
{
	struct effect effect;
	size_t bytes = 0;

	while (outbox_next(&from->out, &effect)) {
		if (effect.kind == EFFECT_SEND) {
			bytes += blob_size(effect.payload);
			assert_int_equal(exchange_ops.receive(to->exchange, 0, link, effect.payload, &to->out), OK);
		}
		effect_drop(&effect);
	}
	return bytes;
}

/* Runs one request to a server with these capabilities, and returns the size of the answer. */
static size_t ask(const struct excerpt_query *query)
{
	struct buffer encoded = {0};

	if (query)
		excerpt_encode_query(query, &encoded);
	exchange_set_query(guest.exchange, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	link_id link = exchange_with(guest.exchange, 0, &(struct dial){.peer = server.catalog.self}, &guest.out);
	exchange_ops.linked(server.exchange, 0, &(struct link){.id = ACCEPTED, .peer = guest.catalog.self}, &server.out);
	exchange_ops.linked(guest.exchange, 0, &(struct link){.id = link, .peer = server.catalog.self}, &guest.out);
	(void)deliver(&guest, &server, ACCEPTED);
	size_t bytes = deliver(&server, &guest, link);
	exchange_ops.unlinked(server.exchange, 0, ACCEPTED, OK, &server.out);
	exchange_ops.unlinked(guest.exchange, 0, link, OK, &guest.out);
	catalog_check(&guest.catalog);
	return bytes;
}

static const struct card *seen(unsigned number)
{
	const struct id id = fake_pair(number).public_key;
	const struct catalog_peer *peer = catalog_find(&guest.catalog, &id);

	return peer ? &peer->entry->card : NULL;
}

static void the_answer_does_not_grow_with_other_stores(void **state)
{
	size_t size[2];

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		struct card card = card_with_stores(SERVER, i * 500, NULL);

		card.version.update += i;
		add_group(&card, "one", "map users str:str");
		publish(SERVER, card);
		size[i] = ask(&users);
	}
	assert_int_equal(size[1], size[0]);
}

static void every_store_of_the_name_is_listed_with_all_its_members(void **state)
{
	const struct id one = fake_id("one"), two = fake_id("two"), peer = fake_pair(1).public_key;
	const struct id note = id_derive(&peer, bytes_of_text("note"));
	struct card card[4];

	(void)state;
	for (unsigned i = 0; i < 4; i++)
		card[i] = card_with_stores(i, 20, NULL);
	add_group(&card[0], "other kind", "set users str");
	add_group(&card[1], "one", "map users str:str");
	add_group(&card[1], "two", "map users u64:u64");
	assert_true(id_set_add(&card[1].machines, &two));
	card_set_name(&card[1], &note, "yes");
	card_set_host(&card[1], "host");
	add_group(&card[2], "one", NULL);
	add_group(&card[3], "one", "map alias str:str");
	for (unsigned i = 0; i < 4; i++)
		publish(i, card[i]);
	(void)ask(&users);
	assert_true(seen(0)->groups.count == 1 && seen(0)->name_count == 0);
	assert_true(seen(1)->groups.count == 2 && seen(1)->name_count == 3);
	assert_string_equal(card_name(seen(1), &two), "map users u64:u64");
	assert_true(id_set_has(&seen(1)->machines, &two) && !id_set_has(&seen(1)->machines, &one));
	assert_string_equal(card_name(seen(1), &note), "yes");
	assert_string_equal(seen(1)->host, "host");
	assert_true(id_set_has(&seen(2)->groups, &one));
	assert_string_equal(card_name(seen(3), &one), "map alias str:str");
}

static void only_unrelated_nodes_are_limited(void **state)
{
	const struct id stream = fake_id("logs");

	(void)state;
	for (unsigned i = 0; i < 50; i++) {
		struct card card = card_with_stores(i, 1, i == 1 ? "stream logs" : NULL);

		if (i != 1)
			card.groups.id[0].byte[0]++;
		card.skills = i == 2 ? SKILL_RELAYING : 0;
		if (i == 3 || i == 4)
			assert_true(id_set_add(i == 3 ? &card.tags : &card.streams, &stream));
		publish(i, card);
	}
	(void)ask(&(struct excerpt_query){.kind = "stream", .name = "logs", .others = 7});
	for (unsigned i = 0; i < 5; i++)
		assert_non_null(seen(i));
	assert_true(id_set_has(&seen(4)->streams, &stream));
	assert_int_equal(guest.catalog.live, 5 + 7);
}

static void false_listings_do_not_hide_a_store(void **state)
{
	const struct id group = fake_id("true");
	struct card card = card_with_stores(SERVER, 0, NULL);

	(void)state;
	add_group(&card, "true", "map users str:str");
	publish(SERVER, card);
	for (unsigned i = 1; i < 8; i++)
		publish(i, card_with_stores(i, ENTRY_SET_MAX, "map users str:str"));
	(void)ask(&users);
	assert_string_equal(card_name(seen(SERVER), &group), "map users str:str");
}

static void a_whole_entry_replaces_its_excerpt_and_stays(void **state)
{
	(void)state;
	publish(SERVER, card_with_stores(SERVER, 20, NULL));
	(void)ask(&users);
	assert_int_equal(seen(SERVER)->name_count, 0);
	(void)ask(NULL);
	assert_int_equal(seen(SERVER)->name_count, 20);
	(void)ask(&users);
	assert_int_equal(seen(SERVER)->name_count, 20);
}

static void a_node_that_verifies_refuses_an_excerpt(void **state)
{
	(void)state;
	publish(SERVER, card_with_stores(SERVER, 20, NULL));
	guest.catalog.crypto = &fake_crypto;
	(void)ask(&users);
	assert_null(seen(SERVER));
	assert_int_equal(guest.catalog.entries_refused, 1);
}

static void a_bad_query_is_neither_sent_nor_answered(void **state)
{
	struct blob *find = exchange_wire_find(bytes_of_text("\x84\x60\x60\x01\x80"));
	char name[ENTRY_NAME_MAX + 1] = {0};

	(void)state;
	publish(SERVER, card_with_stores(SERVER, 20, NULL));
	memset(name, 'n', ENTRY_NAME_MAX);
	(void)ask(&(struct excerpt_query){.kind = name, .name = name});
	assert_int_equal(seen(SERVER)->name_count, 20);
	exchange_ops.linked(server.exchange, 0, &(struct link){.id = ACCEPTED, .peer = guest.catalog.self}, &server.out);
	assert_int_equal(exchange_ops.receive(server.exchange, 0, ACCEPTED, find, &server.out), ERROR_MALFORMED);
	blob_drop(find);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_answer_does_not_grow_with_other_stores, start, stop),
		cmocka_unit_test_setup_teardown(every_store_of_the_name_is_listed_with_all_its_members, start, stop),
		cmocka_unit_test_setup_teardown(only_unrelated_nodes_are_limited, start, stop),
		cmocka_unit_test_setup_teardown(false_listings_do_not_hide_a_store, start, stop),
		cmocka_unit_test_setup_teardown(a_whole_entry_replaces_its_excerpt_and_stays, start, stop),
		cmocka_unit_test_setup_teardown(a_node_that_verifies_refuses_an_excerpt, start, stop),
		cmocka_unit_test_setup_teardown(a_bad_query_is_neither_sent_nor_answered, start, stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
