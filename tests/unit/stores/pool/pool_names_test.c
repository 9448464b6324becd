/* pool_names_test.c - the use of a name, and the announcement of destroyed stores. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/pool/pool_names.h"

static void a_served_store_holds_its_name_until_it_is_dismissed_or_destroyed(void **unused)
{
	struct pool_sighting store = {.group = {{1}}}, placed = {.group = {{2}}, .listing = LISTED_AS_PLACED};
	struct tombstones none = {0};
	char destroyed[POOL_NOTE_SIZE] = "";

	(void)unused;
	assert_int_equal(pool_names_add_use(NAME_IS_FREE, &placed, destroyed, &none), NAME_IS_PLACED);
	assert_int_equal(pool_names_add_use(NAME_IS_PLACED, &store, destroyed, &none), NAME_IS_SERVED);
	assert_int_equal(pool_names_add_use(NAME_IS_SERVED, &placed, destroyed, &none), NAME_IS_SERVED);
	store.fate = SIGHTING_DISMISSED;
	assert_int_equal(pool_names_add_use(NAME_IS_FREE, &store, destroyed, &none), NAME_IS_FREE);
	pool_note_add_destroyed(destroyed, &placed.group);
	assert_int_equal(pool_names_add_use(NAME_IS_FREE, &placed, destroyed, &none), NAME_IS_FREE);
}

static void an_id_is_announced_until_a_serve_line_uses_it_again(void **unused)
{
	struct pool_sighting store = {.group = {{1}}};
	struct tombstones buried = {0};
	char destroyed[POOL_NOTE_SIZE] = "";

	(void)unused;
	assert_true(tombstones_add(&buried, (struct tombstone){.generation = bytes_get_be64(store.group.byte)}));
	pool_names_review(&store, &buried, destroyed);
	assert_true(pool_note_names_destroyed(destroyed, &store.group));
	tombstones_fini(&buried);
	store.listing = LISTED_AS_SERVED;
	pool_names_review(&store, &(struct tombstones){0}, destroyed);
	assert_string_equal(destroyed, "");
}

static void the_id_of_an_adopted_store_is_withdrawn_only_for_another_generation(void **unused)
{
	const struct id generation = {{2}};
	struct pool_sighting store = {.group = {{1}},
		.listing = LISTED_AS_PLACED,
		.generation = bytes_get_be64(generation.byte)};
	char destroyed[POOL_NOTE_SIZE] = "";

	(void)unused;
	pool_note_add_destroyed(destroyed, &generation);
	pool_note_add_destroyed(destroyed, &store.group);
	pool_names_review(&store, &(struct tombstones){0}, destroyed);
	assert_true(pool_note_names_destroyed(destroyed, &store.group));
	store.generation = UINT64_MAX;
	pool_names_review(&store, &(struct tombstones){0}, destroyed);
	assert_false(pool_note_names_destroyed(destroyed, &store.group));
}

static void the_id_of_a_stream_is_another_spelling_of_its_name(void **unused)
{
	struct pool_spec stream = {.kind = "stream"}, map = {.kind = "map"};
	const struct id id = id_hash(bytes_of_text("orders"));

	(void)unused;
	id_format(&id, stream.name);
	id_format(&id, map.name);
	assert_true(pool_names_match("stream orders", &stream));
	assert_false(pool_names_match("stream order", &stream));
	assert_false(pool_names_match("map orders str:str", &stream));
	assert_false(pool_names_match("map orders str:str", &map));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_served_store_holds_its_name_until_it_is_dismissed_or_destroyed),
		cmocka_unit_test(an_id_is_announced_until_a_serve_line_uses_it_again),
		cmocka_unit_test(the_id_of_a_stream_is_another_spelling_of_its_name),
		cmocka_unit_test(the_id_of_an_adopted_store_is_withdrawn_only_for_another_generation),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
