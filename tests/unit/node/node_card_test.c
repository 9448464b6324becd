/* node_card_test.c - the catalog entry of a node with many streams. */
#include "tests/unit/node/lone.h"

#include "mesh/discovery/replica_note.h"
#include "node/delivery.h"
#include "node/node_card.h"

#define STREAMS_MAX 1000

struct host {
	struct lone *lone;
	struct stream_delivery *delivery[STREAMS_MAX];
	char listed[STREAMS_MAX][128];
	size_t count;
};

static const char *name_at(const struct host *host, size_t n)
{
	return host->listed[n] + strlen("stream ");
}

/* Lists the streams as their replicas do, each with a fault. */
static struct host *host_new(size_t count, int name_size)
{
	struct host *host = memory_new(sizeof *host);

	host->lone = lone_new();
	host->count = count;
	for (size_t n = 0; n < count; n++) {
		struct node *node = host->lone->node;

		snprintf(host->listed[n], sizeof host->listed[n], "stream s%0*zu", name_size - 1, n);
		struct id group = id_hash(bytes_of_text(host->listed[n]));

		node_set_fault(node, host->listed[n],
			(struct node_fault){FAULT_DISK, "stream", name_at(host, n), "cannot write"});
		node_show_group(node, LONE_NOW, &group, &(struct node_group){.name = host->listed[n]});
		known_publish_origin(node, LONE_NOW, &group, (struct known_origin){WORLD_WALL, .is_on_disk = true});
		host->delivery[n] = delivery_new(&(struct delivery_options){node, name_at(host, n), .group = group}, LONE_NOW);
	}
	return host;
}

static void host_free(struct host *host)
{
	for (size_t n = 0; n < host->count; n++)
		delivery_free(host->delivery[n], LONE_NOW);
	lone_drop_effects(host->lone);
	lone_free(host->lone);
	memory_free(host);
}

static const struct card *sign(const struct host *host)
{
	struct node *node = host->lone->node;

	assert_true(node_hello(node, LONE_NOW).size > 0);
	node_tick(node, LONE_NOW);
	return &catalog_find(&node->catalog, &node->catalog.self)->entry->card;
}

static size_t count_usable(const struct host *host)
{
	const struct card *card = sign(host);
	size_t usable = 0;

	for (size_t n = 0; n < host->count; n++) {
		struct id stream = node_id_of(name_at(host, n));
		const char *name = replica_note_stream_name(card, &stream);
		struct replica_note note;

		usable += name && strcmp(name, name_at(host, n)) == 0 && replica_note_read(card, &stream, &note) &&
			card_name(card, &note.group);
	}
	return usable;
}

static const char *fault_of_entry(const struct host *host)
{
	for (const struct node_trouble *fault = host->lone->node->troubles; fault; fault = fault->next)
		if (strstr(fault->text, "catalog entry"))
			return fault->text;
	return "";
}

static void faults_and_copies_give_way_without_a_fault(void **state)
{
	struct host *host = host_new(800, 16);

	(void)state;
	assert_int_equal(count_usable(host), 800);
	assert_string_equal(fault_of_entry(host), "");
	host_free(host);
}

static void origins_give_way_before_stores(void **state)
{
	struct host *host = host_new(STREAMS_MAX, 8);

	(void)state;
	assert_int_equal(count_usable(host), STREAMS_MAX);
	assert_non_null(strstr(fault_of_entry(host), "status may not notice"));
	host_free(host);
}

static void hidden_stores_are_a_fault_until_they_fit(void **state)
{
	struct host *host = host_new(STREAMS_MAX, 40);

	(void)state;
	assert_true(count_usable(host) < STREAMS_MAX);
	assert_non_null(strstr(fault_of_entry(host), "clients cannot find"));
	while (host->count > STREAMS_MAX / 4)
		delivery_free(host->delivery[--host->count], LONE_NOW);
	assert_int_equal(count_usable(host), host->count);
	assert_string_equal(fault_of_entry(host), "");
	host_free(host);
}

static bool shows_note(const struct host *host, msec now, const struct id *note)
{
	struct node *node = host->lone->node;

	assert_true(node_hello(node, now).size > 0);
	return card_name(&catalog_find(&node->catalog, &node->catalog.self)->entry->card, note) != NULL;
}

static void a_large_entry_collects_notes_but_lists_a_new_store_at_once(void **state)
{
	const struct id first = node_id_of("first"), second = node_id_of("second"), group = node_id_of("group");
	struct host *host = host_new(300, 8), *small = host_new(1, 8);
	struct node *node = host->lone->node;

	(void)state;
	(void)sign(small);
	node_note_set(small->lone->node, LONE_NOW, &first, "text");
	assert_true(shows_note(small, LONE_NOW, &first));
	(void)sign(host);
	node_note_set(node, LONE_NOW, &first, "text");
	assert_false(shows_note(host, LONE_NOW, &first));
	assert_true(shows_note(host, LONE_NOW + 500, &first));
	node_note_set(node, LONE_NOW + 500, &second, "text");
	node_show_group(node, LONE_NOW + 500, &group, &(struct node_group){.name = "map new"});
	assert_true(shows_note(host, LONE_NOW + 500, &second));
	host_free(small);
	host_free(host);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(faults_and_copies_give_way_without_a_fault),
		cmocka_unit_test(origins_give_way_before_stores), cmocka_unit_test(hidden_stores_are_a_fault_until_they_fit),
		cmocka_unit_test(a_large_entry_collects_notes_but_lists_a_new_store_at_once)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
