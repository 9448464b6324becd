/*
 * find_test.c - which member a client picks, given the groups in the catalog.
 */
#include "cmd/client/find.h"

#include "tests/unit/discovery/fake.h"

struct town {
	struct catalog catalog;
	struct id_table tried;
	struct id nearest;
	struct find_wish wish; /* the template for pick() */
	struct find_result found;
};

static struct town new_town(void)
{
	struct town town = {.found = {.outcome = FIND_NOBODY}};
	struct id network = fake_network();
	struct keypair self = fake_pair(0);

	catalog_init(&town.catalog, &network, &self.public_key, &fake_crypto, NULL);
	return town;
}

static void end_town(struct town *town)
{
	id_table_fini(&town->tried);
	catalog_fini(&town->catalog);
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

/* Adds a group to the card of peer `number`. `salt` stands for the other inputs of the group's id: its key and timing. */
static void list_as(struct town *town, unsigned number, const char *name, const char *salt, bool has_machine)
{
	struct keypair pair = fake_pair(number);
	const struct catalog_peer *before = catalog_find(&town->catalog, &pair.public_key);
	struct card card = fake_card(number, 1, 1);
	struct id group = group_id(name, salt);
	struct entry *entry;

	if (before) {
		card_copy(&card, &before->entry->card);
		card.version.update++;
	}
	id_set_add(&card.groups, &group);
	if (has_machine)
		id_set_add(&card.machines, &group);
	card_set_name(&card, &group, name);
	entry = entry_sign(&card, &pair, &fake_crypto);
	catalog_put(&town->catalog, 1, entry);
	entry_drop(entry);
	card_fini(&card);
}

static void list(struct town *town, unsigned number, const char *name, const char *salt)
{
	list_as(town, number, name, salt, false);
}

/* Returns the number of the peer that is picked; 0: none. */
static unsigned ask(struct town *town, const char *kind, const char *name, const char *types)
{
	struct find_wish wish = town->wish;

	wish.kind = kind;
	wish.name = name;
	wish.types = types;
	wish.tried = &town->tried;
	wish.nearest = &town->nearest;
	find_member(&town->catalog, &wish, &town->found);
	for (unsigned i = 1; town->found.outcome == FIND_MEMBER && i < 10; i++) {
		struct id one = peer(i);

		if (id_equal(&one, &town->found.group.peer))
			return i;
	}
	return 0;
}

static void kind_and_name_say_which_group(void **unused)
{
	struct town town = new_town();

	(void)unused;
	list(&town, 1, "map users str:u64", "");
	list(&town, 2, "vec users str", "");
	list(&town, 3, "users", "");
	assert_int_equal(ask(&town, "map", "users", NULL), 1);
	assert_string_equal(town.found.group.types, "str:u64");
	assert_int_equal(town.found.group.members, 1);
	assert_int_equal(ask(&town, "vec", "users", NULL), 2);
	assert_int_equal(ask(&town, "group", "users", NULL), 3);
	assert_int_equal(ask(&town, "set", "users", NULL), 0);
	assert_int_equal(town.found.group.members, 0);
	end_town(&town);
}

static void the_nearest_member_is_asked_and_one_that_failed_is_not(void **unused)
{
	struct town town = new_town();

	(void)unused;
	for (unsigned i = 1; i <= 3; i++) {
		struct id one = peer(i);

		list(&town, i, "jobs", "");
		town.nearest = one;
		assert_int_equal(ask(&town, "group", "jobs", NULL), i);
	}
	for (unsigned i = 1; i <= 3; i++) {
		unsigned picked = ask(&town, "group", "jobs", NULL);
		struct id one = peer(picked);

		assert_int_not_equal(picked, 0);
		id_table_put(&town.tried, &one, &town);
	}
	assert_int_equal(ask(&town, "group", "jobs", NULL), 0);
	assert_int_equal(town.found.outcome, FIND_NOBODY);
	assert_int_equal(town.found.group.members, 3);
	end_town(&town);
}

static void types_tell_stores_of_one_name_apart(void **unused)
{
	struct town town = new_town();

	(void)unused;
	list(&town, 1, "map conf str:str", "");
	list(&town, 2, "map conf bytes:bytes", "");
	assert_int_equal(ask(&town, "map", "conf", NULL), 0);
	assert_int_equal(town.found.outcome, FIND_TWO);
	assert_string_not_equal(town.found.group.types, town.found.other.types);
	assert_int_equal(ask(&town, "map", "conf", "str:str"), 1);
	assert_int_equal(ask(&town, "map", "conf", "bytes:bytes"), 2);
	assert_int_equal(ask(&town, "map", "conf", "str:u64"), 0);
	assert_int_equal(town.found.outcome, FIND_NOBODY);
	assert_true(town.found.has_other);
	end_town(&town);
}

/* --lan, --sm-id and the key affect only the id. */
static void the_id_tells_groups_apart_that_are_listed_alike(void **unused)
{
	struct town town = new_town();
	struct id first = group_id("jobs", ""), second = group_id("jobs", "--lan");
	char digits[ID_TEXT_SIZE];

	(void)unused;
	list(&town, 1, "jobs", "");
	list(&town, 2, "jobs", "--lan");
	list(&town, 3, "jobs", "--lan");
	assert_int_equal(ask(&town, "group", "jobs", NULL), 0);
	assert_int_equal(town.found.outcome, FIND_TWO);
	assert_int_equal(town.found.group.members + town.found.other.members, 3);
	id_format(&first, digits);
	digits[6] = '\0';
	town.wish.id = digits;
	assert_int_equal(ask(&town, "group", "jobs", NULL), 1);
	town.wish.id = "";
	assert_int_equal(ask(&town, "group", "jobs", NULL), 0);
	town.wish.present = &second;
	assert_in_range(ask(&town, "group", "jobs", NULL), 2, 3);
	end_town(&town);
}

/* A member that was tried could not be reached, or has no leader. */
static void a_group_with_members_left_to_ask_is_preferred(void **unused)
{
	struct town town = new_town();
	struct id dead = peer(1), other = peer(2);

	(void)unused;
	list(&town, 1, "map conf bytes:bytes", "");
	list(&town, 2, "map conf bytes:bytes", "");
	list(&town, 3, "map conf str:str", "");
	id_table_put(&town.tried, &dead, &town);
	assert_int_equal(ask(&town, "map", "conf", NULL), 0);
	assert_int_equal(town.found.outcome, FIND_TWO);
	id_table_put(&town.tried, &other, &town);
	assert_int_equal(ask(&town, "map", "conf", NULL), 3);
	assert_string_equal(town.found.group.types, "str:str");
	end_town(&town);
}

static void who_runs_the_machine_is_asked(void **unused)
{
	struct town town = new_town();
	struct id machine = peer(2);

	(void)unused;
	list(&town, 1, "counter", "");
	list_as(&town, 2, "counter", "", true);
	town.nearest = peer(1);
	assert_int_equal(ask(&town, "group", "counter", NULL), 2);
	id_table_put(&town.tried, &machine, &town);
	assert_int_equal(ask(&town, "group", "counter", NULL), 1); /* it can still report the status */
	town.wish.needs_machine = true;
	assert_int_equal(ask(&town, "group", "counter", NULL), 0);
	end_town(&town);
}

static void a_name_that_is_nearly_right_is_told(void **unused)
{
	struct town town = new_town();

	(void)unused;
	list(&town, 1, "map users str:u64", "");
	list(&town, 2, "vec things str", "");
	assert_int_equal(ask(&town, "map", "user", NULL), 0);
	assert_string_equal(town.found.near, "map users str:u64");
	assert_int_equal(ask(&town, "map", "things", NULL), 0);
	assert_string_equal(town.found.near, "vec things str");
	assert_int_equal(ask(&town, "map", "something", NULL), 0);
	assert_string_equal(town.found.near, "");
	end_town(&town);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(kind_and_name_say_which_group),
		cmocka_unit_test(the_nearest_member_is_asked_and_one_that_failed_is_not),
		cmocka_unit_test(types_tell_stores_of_one_name_apart),
		cmocka_unit_test(the_id_tells_groups_apart_that_are_listed_alike),
		cmocka_unit_test(a_group_with_members_left_to_ask_is_preferred),
		cmocka_unit_test(who_runs_the_machine_is_asked),
		cmocka_unit_test(a_name_that_is_nearly_right_is_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
