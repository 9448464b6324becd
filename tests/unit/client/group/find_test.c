/*
 * find_test.c - which member a client picks, given the groups in the catalog.
 */
#include "client/group/find.h"
#include "core/wire/level.h"

#include <string.h>

#include "tests/unit/mesh/discovery/fake.h"
#include "core/wire/skill.h"
#include "mesh/discovery/pool_note.h"

struct fixture {
	struct catalog catalog;
	struct id_table tried;
	struct id nearest;
	struct find_query query; /* the template for pick() */
	struct find_result found;
	uint64_t skills;         /* of the next card */
	const char *host;
	const char *destroyed;   /* the note of the next card; NULL: none */
	const char *listed;      /* the text for the next group; NULL: its name */
};

static struct fixture fixture_new(void)
{
	struct fixture fixture = {.found = {.outcome = FIND_NONE}};
	struct id network = fake_network();
	struct keypair self = fake_pair(0);

	catalog_init(&fixture.catalog, &network, &self.public_key, &fake_crypto, NULL);
	return fixture;
}

static void fixture_fini(struct fixture *fixture)
{
	id_table_fini(&fixture->tried);
	catalog_fini(&fixture->catalog);
}

static struct id peer(unsigned number)
{
	return fake_pair(number).public_key;
}

static struct id group_id(const char *name, const char *salt)
{
	struct id salted = fake_id(salt);

	return id_derive(&salted, bytes_of_text(name));
}

/* Adds a group to the card of peer `number`. `salt` replaces the other inputs of the group's id: its key and timing. */
static void list_as(struct fixture *fixture, unsigned number, const char *name, const char *salt, bool has_machine)
{
	struct keypair pair = fake_pair(number);
	const struct catalog_peer *before = catalog_find(&fixture->catalog, &pair.public_key);
	struct card card = fake_card(number, 1, 1);
	struct id group = group_id(name, salt);
	struct entry *entry;

	if (before) {
		card_copy(&card, &before->entry->card);
		card.version.update++;
	}
	card.skills = fixture->skills;
	if (fixture->host)
		card_set_host(&card, fixture->host);
	struct id note = pool_note_id(&card.peer, POOL_DESTROYED_SUBJECT);

	card_set_name(&card, &note, fixture->destroyed);
	id_set_add(&card.groups, &group);
	if (has_machine)
		id_set_add(&card.machines, &group);
	card_set_name(&card, &group, fixture->listed ? fixture->listed : name);
	entry = entry_sign(&card, &pair, &fake_crypto);
	catalog_put(&fixture->catalog, 1, entry);
	entry_drop(entry);
	card_fini(&card);
}

static void list(struct fixture *fixture, unsigned number, const char *name, const char *salt)
{
	list_as(fixture, number, name, salt, false);
}

/* Returns the number of the peer that is picked; 0: none. */
static unsigned pick(struct fixture *fixture, const char *kind, const char *name, const char *types)
{
	struct find_query query = fixture->query;

	query.kind = kind;
	query.name = name;
	query.types = types;
	query.tried = &fixture->tried;
	query.nearest = &fixture->nearest;
	find_member(&fixture->catalog, &query, &fixture->found);
	for (unsigned i = 1; fixture->found.outcome == FIND_MEMBER && i < 10; i++) {
		struct id one = peer(i);

		if (id_equal(&one, &fixture->found.group.peer))
			return i;
	}
	return 0;
}

static void a_store_that_the_nearest_node_has_buried_is_not_selected(void **unused)
{
	struct fixture fixture = fixture_new();
	struct id old = group_id("map conf str:str", "old");
	char destroyed[POOL_NOTE_SIZE] = "";

	(void)unused;
	list(&fixture, 1, "map conf str:str", "old");
	pool_note_add_destroyed(destroyed, &old);
	fixture.destroyed = destroyed;
	list(&fixture, 2, "pool all", "");
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 1);
	fixture.nearest = peer(2);
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 0);
	list(&fixture, 3, "map conf str:str", "new");
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 3);
	fixture_fini(&fixture);
}

static void kind_and_name_select_the_group(void **unused)
{
	struct fixture fixture = fixture_new();

	(void)unused;
	list(&fixture, 1, "map users str:u64", "");
	list(&fixture, 2, "vec users str", "");
	list(&fixture, 3, "users", "");
	assert_int_equal(pick(&fixture, "map", "users", NULL), 1);
	assert_string_equal(fixture.found.group.types, "str:u64");
	assert_int_equal(fixture.found.group.members, 1);
	assert_int_equal(pick(&fixture, "vec", "users", NULL), 2);
	assert_int_equal(pick(&fixture, "group", "users", NULL), 3);
	assert_int_equal(pick(&fixture, "set", "users", NULL), 0);
	assert_int_equal(fixture.found.group.members, 0);
	fixture_fini(&fixture);
}

static void the_nearest_untried_member_is_picked(void **unused)
{
	struct fixture fixture = fixture_new();

	(void)unused;
	for (unsigned i = 1; i <= 3; i++) {
		struct id one = peer(i);

		list(&fixture, i, "jobs", "");
		fixture.nearest = one;
		assert_int_equal(pick(&fixture, "group", "jobs", NULL), i);
	}
	for (unsigned i = 1; i <= 3; i++) {
		unsigned picked = pick(&fixture, "group", "jobs", NULL);
		struct id one = peer(picked);

		assert_int_not_equal(picked, 0);
		id_table_put(&fixture.tried, &one, &fixture);
	}
	assert_int_equal(pick(&fixture, "group", "jobs", NULL), 0);
	assert_int_equal(fixture.found.outcome, FIND_NONE);
	assert_int_equal(fixture.found.group.members, 3);
	fixture_fini(&fixture);
}

static void types_distinguish_stores_of_the_same_name(void **unused)
{
	struct fixture fixture = fixture_new();

	(void)unused;
	list(&fixture, 1, "map conf str:str", "");
	list(&fixture, 2, "map conf bytes:bytes", "");
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 0);
	assert_int_equal(fixture.found.outcome, FIND_AMBIGUOUS);
	assert_string_not_equal(fixture.found.group.types, fixture.found.other.types);
	assert_int_equal(pick(&fixture, "map", "conf", "str:str"), 1);
	assert_int_equal(pick(&fixture, "map", "conf", "bytes:bytes"), 2);
	assert_int_equal(pick(&fixture, "map", "conf", "str:u64"), 0);
	assert_int_equal(fixture.found.outcome, FIND_NONE);
	assert_true(fixture.found.has_other);
	fixture_fini(&fixture);
}

/* --lan, --sm-id and the key affect only the id. */
static void the_id_distinguishes_groups_of_the_same_name(void **unused)
{
	struct fixture fixture = fixture_new();
	struct id first = group_id("jobs", ""), second = group_id("jobs", "--lan");
	char digits[ID_TEXT_SIZE];

	(void)unused;
	list(&fixture, 1, "jobs", "");
	list(&fixture, 2, "jobs", "--lan");
	list(&fixture, 3, "jobs", "--lan");
	assert_int_equal(pick(&fixture, "group", "jobs", NULL), 0);
	assert_int_equal(fixture.found.outcome, FIND_AMBIGUOUS);
	assert_int_equal(fixture.found.group.members + fixture.found.other.members, 3);
	id_format(&first, digits);
	digits[6] = '\0';
	fixture.query.id = digits;
	assert_int_equal(pick(&fixture, "group", "jobs", NULL), 1);
	fixture.query.id = "";
	assert_int_equal(pick(&fixture, "group", "jobs", NULL), 0);
	fixture.query.present = &second;
	assert_in_range(pick(&fixture, "group", "jobs", NULL), 2, 3);
	fixture_fini(&fixture);
}

/* A member that was tried could not be reached, or has no leader. */
static void a_group_with_untried_members_is_preferred(void **unused)
{
	struct fixture fixture = fixture_new();
	struct id dead = peer(1), other = peer(2);

	(void)unused;
	list(&fixture, 1, "map conf bytes:bytes", "");
	list(&fixture, 2, "map conf bytes:bytes", "");
	list(&fixture, 3, "map conf str:str", "");
	id_table_put(&fixture.tried, &dead, &fixture);
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 0);
	assert_int_equal(fixture.found.outcome, FIND_AMBIGUOUS);
	id_table_put(&fixture.tried, &other, &fixture);
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 3);
	assert_string_equal(fixture.found.group.types, "str:str");
	fixture_fini(&fixture);
}

/* The test passes the one local peer in place of the network. */
static bool is_same_id(const struct id *network, const struct id *other)
{
	return id_equal(network, other);
}

static void a_member_on_this_host_is_preferred_to_other_unconnected_ones(void **unused)
{
	struct fixture fixture = fixture_new();
	struct id local;

	(void)unused;
	fixture.query.is_on_this_host = is_same_id;
	fixture.query.network = &local;
	for (unsigned i = 1; i <= 3; i++)
		list(&fixture, i, "jobs", "");
	for (unsigned i = 1; i <= 3; i++) {
		local = peer(i);
		assert_int_equal(pick(&fixture, "group", "jobs", NULL), i);
	}
	fixture.nearest = peer(1);
	assert_int_equal(pick(&fixture, "group", "jobs", NULL), 1);
	fixture_fini(&fixture);
}

static void a_member_with_the_state_machine_is_preferred(void **unused)
{
	struct fixture fixture = fixture_new();
	struct id machine = peer(2);

	(void)unused;
	list(&fixture, 1, "counter", "");
	list_as(&fixture, 2, "counter", "", true);
	fixture.nearest = peer(1);
	assert_int_equal(pick(&fixture, "group", "counter", NULL), 2);
	id_table_put(&fixture.tried, &machine, &fixture);
	assert_int_equal(pick(&fixture, "group", "counter", NULL), 1); /* it can still report the status */
	fixture.query.needs_machine = true;
	assert_int_equal(pick(&fixture, "group", "counter", NULL), 0);
	fixture_fini(&fixture);
}

static void a_similar_name_is_suggested(void **unused)
{
	struct fixture fixture = fixture_new();

	(void)unused;
	list(&fixture, 1, "map users str:u64", "");
	list(&fixture, 2, "vec things str", "");
	assert_int_equal(pick(&fixture, "map", "user", NULL), 0);
	assert_string_equal(fixture.found.near, "map users str:u64");
	assert_int_equal(pick(&fixture, "map", "things", NULL), 0);
	assert_string_equal(fixture.found.near, "vec things str");
	assert_int_equal(pick(&fixture, "map", "something", NULL), 0);
	assert_string_equal(fixture.found.near, "");
	fixture_fini(&fixture);
}

static void only_the_older_members_of_the_group_are_named(void **state)
{
	struct fixture fixture = fixture_new();
	struct id group = group_id("map m str:str", "");
	char older[FIND_OLDER_SIZE], host[ENTRY_HOST_MAX + 1] = "";

	(void)state;
	list(&fixture, 1, "map other str:str", "");
	fixture.skills = SKILLS_OF_0_8 | SKILL_V0_9;
	list(&fixture, 2, "map m str:str", "");
	assert_int_equal(find_older_members(&fixture.catalog, &group, older), 0);
	assert_string_equal(older, "");
	fixture.skills = SKILLS_OF_0_8;
	fixture.host = "web3";
	list(&fixture, 3, "map m str:str", "");
	assert_int_equal(find_older_members(&fixture.catalog, &group, older), 1);
	assert_memory_equal(older, "web3 (", 6);
	fixture.host = memset(host, 'h', ENTRY_HOST_MAX);
	for (unsigned number = 3; number < 8; number++)
		list(&fixture, number, "map m str:str", "");
	assert_int_equal(find_older_members(&fixture.catalog, &group, older), 5);
	assert_non_null(strstr(older, "), ..."));
	fixture_fini(&fixture);
}

static void the_types_are_those_of_the_picked_member(void **unused)
{
	(void)unused;
	for (unsigned liar = 1; liar <= 2; liar++) {
		struct fixture fixture = fixture_new();

		list(&fixture, 3 - liar, "map m str:str", "");
		fixture.listed = "map m u64:u64";
		list(&fixture, liar, "map m str:str", "");
		fixture.nearest = peer(3 - liar);
		assert_int_equal(pick(&fixture, "map", "m", NULL), 3 - liar);
		assert_string_equal(fixture.found.group.types, "str:str");
		fixture_fini(&fixture);
	}
}

static void many_false_listings_hide_no_group(void **unused)
{
	(void)unused;
	for (unsigned liar = 1; liar <= 2; liar++) {
		struct fixture fixture = fixture_new();
		struct id tried = peer(liar);

		for (char salt[] = "a"; salt[0] <= 'z'; salt[0]++)
			list(&fixture, liar, "map m str:str", salt);
		list(&fixture, 3 - liar, "map m str:str", "");
		id_table_put(&fixture.tried, &tried, &fixture);
		assert_int_equal(pick(&fixture, "map", "m", NULL), 3 - liar);
		fixture_fini(&fixture);
	}
}

static void a_successful_search_skips_the_work_that_explains_a_failure(void **unused)
{
	struct fixture fixture = fixture_new();
	struct id whole = group_id("map conf", "b");
	char text[ID_TEXT_SIZE];

	(void)unused;
	list(&fixture, 1, "map conf", "a");
	list(&fixture, 1, "map cons", "a");
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 1);
	assert_string_equal(fixture.found.near, "");
	id_format(&whole, text);
	fixture.query.id = text;
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 0);
	assert_true(fixture.found.has_other);
	list(&fixture, 2, "map conf", "b");
	assert_int_equal(pick(&fixture, "map", "conf", NULL), 2);
	assert_false(fixture.found.has_other); /* only the listings of that id were read */
	fixture_fini(&fixture);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(kind_and_name_select_the_group),
		cmocka_unit_test(a_store_that_the_nearest_node_has_buried_is_not_selected),
		cmocka_unit_test(the_nearest_untried_member_is_picked),
		cmocka_unit_test(types_distinguish_stores_of_the_same_name),
		cmocka_unit_test(the_id_distinguishes_groups_of_the_same_name),
		cmocka_unit_test(a_group_with_untried_members_is_preferred),
		cmocka_unit_test(a_member_on_this_host_is_preferred_to_other_unconnected_ones),
		cmocka_unit_test(a_member_with_the_state_machine_is_preferred),
		cmocka_unit_test(a_similar_name_is_suggested),
		cmocka_unit_test(a_successful_search_skips_the_work_that_explains_a_failure),
		cmocka_unit_test(the_types_are_those_of_the_picked_member),
		cmocka_unit_test(many_false_listings_hide_no_group),
		cmocka_unit_test(only_the_older_members_of_the_group_are_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
