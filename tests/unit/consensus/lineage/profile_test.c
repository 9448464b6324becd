/*
 * The rules that compare two histories, and what their ids record.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/lineage/lineage_id.h"
#include "consensus/lineage/profile.h"
#include "core/wire/cbor.h"

static struct profile on_disk(const char *name, msec created, uint64_t position, uint8_t voters)
{
	struct id random = id_hash(bytes_of_text(name));

	return (struct profile){.lineage = lineage_id_new(&random, created),
		.position = position,
		.state_hash = random,
		.voters = voters,
		.on_disk = true};
}

static struct profile fork_of(const struct profile *parent)
{
	struct profile fork = *parent;
	struct id random = id_derive(&parent->lineage, bytes_of_text("fork"));

	fork.lineage = lineage_id_fork(&random, &(struct lineage_point){parent->lineage, parent->position, parent->state_hash});
	return fork;
}

static void a_history_on_disk_gives_way_only_if_it_is_empty(void **unused)
{
	struct profile large = on_disk("large", 1, 1000000, 9), small = on_disk("small", 2, 1, 1);

	(void)unused;
	assert_false(profile_may_give_way(&small, &large));
	small.position = 0;
	assert_true(profile_may_give_way(&small, &large));
}

static void a_history_in_memory_gives_way_unless_it_has_more_voters(void **unused)
{
	struct profile ours = on_disk("ours", 1, 5, 3), other = on_disk("other", 2, 10, 3);

	(void)unused;
	ours.on_disk = false;
	assert_true(profile_may_give_way(&ours, &other));
	other.voters = 1;
	assert_false(profile_may_give_way(&ours, &other));
	ours.position = 0;
	assert_true(profile_may_give_way(&ours, &other));
}

static void either_side_of_a_fork_gives_way_while_it_is_unchanged(void **unused)
{
	struct profile parent = on_disk("parent", 1234, 20, 3), fork = fork_of(&parent), stranger = on_disk("x", 1234, 20, 3);

	(void)unused;
	assert_int_equal(profile_created(&fork), 1234);
	assert_true(profile_may_give_way(&parent, &fork));
	assert_true(profile_may_give_way(&fork, &parent));
	assert_false(profile_may_give_way(&fork, &stranger));
	assert_false(profile_may_give_way(&stranger, &fork));
	parent.state_hash.byte[0]++; /* the same number of commands, but different ones */
	assert_false(profile_may_give_way(&parent, &fork));
	parent.state_hash.byte[0]--;
	parent.position++;
	assert_false(profile_may_give_way(&parent, &fork));
	fork.position++;
	assert_false(profile_may_give_way(&fork, &parent));
}

static void expect_serves(const struct profile *serving, const struct profile *other)
{
	assert_true(profile_takes_precedence(serving, other));
	assert_false(profile_takes_precedence(other, serving));
}

static void more_commands_serve_unless_the_other_is_older_with_as_many_voters(void **unused)
{
	struct profile older = on_disk("older", 1000, 5, 3), newer = on_disk("newer", 2000, 10, 3);
	struct profile unstamped = on_disk("unstamped", 0, 1, 3);

	(void)unused;
	expect_serves(&older, &newer);
	assert_int_equal(profile_created(&unstamped), 0);
	expect_serves(&unstamped, &older);
	newer.voters = 5;
	expect_serves(&newer, &older);
	older.position = 11;
	expect_serves(&older, &newer);
}

static void a_restored_history_serves_unless_it_has_fewer_voters(void **unused)
{
	struct profile older = on_disk("older", 1000, 500, 3), newer = on_disk("newer", 2000, 10, 3);

	(void)unused;
	older.restored = newer.restored = true;
	expect_serves(&newer, &older);
	newer.voters = 1;
	expect_serves(&older, &newer);
}

static void a_profile_survives_encoding_and_later_items(void **unused)
{
	struct profile sent = on_disk("sent", 77, 5, 3), read;
	struct buffer encoded = {0}, again = {0};
	struct cbor in;

	(void)unused;
	sent.index = 9;
	sent.echo = 8;
	sent.confirmed = sent.ending = true;
	profile_put(&encoded, &sent);
	encoded.data[0]++;
	cbor_put_null(&encoded);
	cbor_init(&in, buffer_bytes(&encoded));
	read = profile_get(&in);
	assert_int_equal(cbor_end(&in), OK);
	assert_true(read.on_disk && read.confirmed && read.ending && !read.frozen && !read.redirects && !read.has_leader);
	profile_put(&again, &read);
	assert_memory_equal(again.data + 1, encoded.data + 1, again.size - 1);
	buffer_fini(&encoded);
	buffer_fini(&again);
}

static void an_unrequested_history_keeps_its_age_and_passes_no_mark_to_a_fork(void **state)
{
	const struct id random = id_hash(bytes_of_text("history")), marked = lineage_id_unrequested(&random);
	const struct id plain = lineage_id_new(&random, 5000);
	const struct profile unrequested = {.lineage = lineage_id_new(&marked, 5000)}, fork = fork_of(&unrequested);

	(void)state;
	assert_true(lineage_id_is_unrequested(&unrequested.lineage));
	assert_int_equal(lineage_id_created(&unrequested.lineage), 5000);
	assert_false(lineage_id_is_unrequested(&plain));
	assert_false(lineage_id_is_unrequested(&fork.lineage));
}

static void a_fork_is_related_to_its_parent_but_not_to_a_later_bootstrap(void **state)
{
	const struct profile parent = on_disk("first", 5000, 7, 3), fork = fork_of(&parent);
	const struct profile later = on_disk("second", 6000, 7, 3);

	(void)state;
	assert_true(lineage_id_is_related(&parent.lineage, &fork.lineage));
	assert_false(lineage_id_is_related(&later.lineage, &fork.lineage));
}

static void a_history_is_the_heir_only_of_its_ancestors(void **unused)
{
	struct profile root = on_disk("root", 1, 9, 3), other = on_disk("other", 2, 9, 3);
	struct profile child = fork_of(&root), grandchild = fork_of(&child), contradicted = root;

	(void)unused;
	contradicted.lineage = lineage_id_contradicted(&other.lineage, &root.lineage);
	assert_false(profile_is_heir_of(&child, &root));
	root.is_heir = child.is_heir = grandchild.is_heir = contradicted.is_heir = true;
	assert_true(profile_is_heir_of(&child, &root));
	assert_true(profile_is_heir_of(&grandchild, &child) && profile_is_heir_of(&grandchild, &root));
	assert_false(profile_is_heir_of(&root, &child) || profile_is_heir_of(&child, &grandchild));
	assert_false(profile_is_heir_of(&child, &other));
	assert_false(profile_is_heir_of(&child, &contradicted) || profile_is_heir_of(&contradicted, &root));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_fork_is_related_to_its_parent_but_not_to_a_later_bootstrap),
		cmocka_unit_test(a_history_on_disk_gives_way_only_if_it_is_empty),
		cmocka_unit_test(a_history_in_memory_gives_way_unless_it_has_more_voters),
		cmocka_unit_test(either_side_of_a_fork_gives_way_while_it_is_unchanged),
		cmocka_unit_test(more_commands_serve_unless_the_other_is_older_with_as_many_voters),
		cmocka_unit_test(a_restored_history_serves_unless_it_has_fewer_voters),
		cmocka_unit_test(an_unrequested_history_keeps_its_age_and_passes_no_mark_to_a_fork),
		cmocka_unit_test(a_history_is_the_heir_only_of_its_ancestors),
		cmocka_unit_test(a_profile_survives_encoding_and_later_items),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
