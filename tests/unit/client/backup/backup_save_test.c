/*
 * backup_save_test.c - from a collection through its snapshot to a backup file, and back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/backup/backup_check.h"
#include "client/backup/backup_save.h"
#include "client/backup/backup_settings.h"
#include "stores/collections/export.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/result.h"
#include "stores/collections/sequence.h"
#include "consensus/service/client_wire.h"

struct bench {
	struct state map;
	uint64_t version;
	void *view;
	uint64_t view_version;
	struct backup_writer writer;
	struct backup_save save;
};

static void apply(struct bench *bench, struct buffer *command)
{
	struct buffer result = {0};

	bench->map.ops->apply(bench->map.self, &(struct state_moment){++bench->version, 1}, buffer_bytes(command), &result,
		NULL);
	buffer_fini(&result);
	buffer_fini(command);
}

static void put(struct bench *bench, uint32_t number, size_t size, uint64_t ttl)
{
	static const uint8_t zeros[EXPORT_PART_MAX];
	struct buffer command = {0};
	uint8_t key[4];

	bytes_put_be32(key, number);
	if (ttl > 0)
		lease_put_ttl(&command, bytes_of(key, sizeof key), bytes_of(zeros, size), ttl);
	else
		map_put(&command, bytes_of(key, sizeof key), bytes_of(zeros, size));
	apply(bench, &command);
}

static void bench_init(struct bench *bench, uint32_t count, size_t size)
{
	*bench = (struct bench){.save = {.writer = &bench->writer, .store = {.shape.kind = COLLECTION_MAP, .name = "m"}}};
	bench->map = collection_new(&bench->save.store.shape);
	backup_writer_init(&bench->writer);
	for (uint32_t i = 0; i < count; i++)
		put(bench, i, size, i % 2 ? 1000 + i : 0);
}

static void bench_fini(struct bench *bench)
{
	assert_null(bench->view);
	bench->map.ops->free(bench->map.self);
	backup_writer_fini(&bench->writer);
}

static void lose_link(struct bench *bench)
{
	export_read_end(bench->view);
	bench->view = NULL;
}

static enum backup_save_step step(struct bench *bench)
{
	struct buffer query = {0}, answer = {0};
	enum backup_save_step next;

	assert_true(!backup_save_ask(&bench->save, &query) || bench->view == NULL);
	bench->view_version = bench->view ? bench->view_version : bench->version;
	assert_int_equal(export_read(&bench->map, &bench->view, buffer_bytes(&query), &answer), OK);
	next = backup_save_answer(&bench->save, 7, bench->view_version, buffer_bytes(&answer));
	buffer_fini(&query);
	buffer_fini(&answer);
	return next;
}

static void finish_and_expect(struct bench *bench, uint64_t version, struct id hash)
{
	struct backup backup;
	struct state loaded;
	struct id found;

	while (step(bench) == BACKUP_SAVE_MORE)
		continue;
	backup_write_end(&bench->writer);
	assert_int_equal(backup_open(buffer_bytes(&bench->writer.output), NULL, &backup), OK);
	assert_int_equal(backup.count, 1);
	assert_int_equal(backup.store[0].version, version);
	assert_true(backup_check_collection(&backup.store[0]));
	loaded = collection_new(&backup.store[0].shape);
	for (struct bytes rest = backup.store[0].content, item; sequence_next(&rest, &item);)
		assert_int_equal(loaded.ops->restore(loaded.self, item), OK);
	found = loaded.ops->hash(loaded.self);
	assert_true(id_equal(&found, &hash));
	loaded.ops->free(loaded.self);
	backup_fini(&backup);
}

static void later_writes_are_not_saved(void **unused)
{
	struct bench bench;
	struct id hash;

	(void)unused;
	bench_init(&bench, 4, EXPORT_PART_MAX);
	hash = bench.map.ops->hash(bench.map.self);
	assert_int_equal(step(&bench), BACKUP_SAVE_MORE);
	put(&bench, 3, 1, 0);
	finish_and_expect(&bench, 4, hash);
	bench_fini(&bench);
}

static void a_lost_link_restarts_the_store(void **unused)
{
	struct bench bench;

	(void)unused;
	bench_init(&bench, 4, EXPORT_PART_MAX / 2);
	assert_int_equal(step(&bench), BACKUP_SAVE_MORE);
	lose_link(&bench);
	put(&bench, 0, 1, 0);
	finish_and_expect(&bench, 5, bench.map.ops->hash(bench.map.self));
	bench_fini(&bench);
}

static void restarts_are_bounded_and_leave_no_store(void **unused)
{
	struct backup backup;
	struct bench bench;

	(void)unused;
	bench_init(&bench, 2, EXPORT_PART_MAX);
	for (unsigned i = 1; i <= BACKUP_SAVE_TRIES; i++) {
		assert_int_equal(step(&bench), BACKUP_SAVE_MORE);
		lose_link(&bench);
		assert_int_equal(step(&bench), i < BACKUP_SAVE_TRIES ? BACKUP_SAVE_MORE : BACKUP_SAVE_UNSTABLE);
	}
	backup_write_end(&bench.writer);
	assert_int_equal(backup_open(buffer_bytes(&bench.writer.output), NULL, &backup), OK);
	assert_int_equal(backup.count, 0);
	bench_fini(&bench);
}

static void every_truncation_and_flipped_bit_is_refused(void **unused)
{
	struct bench bench;
	struct buffer *file = &bench.writer.output;
	struct backup backup;

	(void)unused;
	bench_init(&bench, 3, 5);
	finish_and_expect(&bench, 3, bench.map.ops->hash(bench.map.self));
	for (size_t i = 0; i < file->size * 8; i++) {
		assert_int_not_equal(backup_open(bytes_of(file->data, i / 8), NULL, &backup), OK);
		file->data[i / 8] ^= (uint8_t)(1u << i % 8);
		assert_int_not_equal(backup_open(buffer_bytes(file), NULL, &backup), OK);
		file->data[i / 8] ^= (uint8_t)(1u << i % 8);
	}
	bench_fini(&bench);
}

/* The entries alone fit one page; with their states they do not. */
static void pages_with_states_omit_no_entry(void **unused)
{
	struct buffer after = {0};
	struct bench bench;
	uint32_t seen = 0, pages = 0;

	(void)unused;
	bench_init(&bench, 90000, 0);
	do {
		struct buffer list = {0}, query = {0}, answer = {0};
		struct entry_state state;
		struct bytes key = {0}, value;
		struct result result;

		map_list(&list, &(struct map_list){.resumes = pages++ > 0, .after = buffer_bytes(&after), .parts = MAP_PAIRS});
		export_with_states(&query, buffer_bytes(&list));
		assert_int_equal(export_read(&bench.map, &bench.view, buffer_bytes(&query), &answer), OK);
		assert_true(answer.size <= COLLECTION_ANSWER_MAX);
		assert_int_equal(result_decode(buffer_bytes(&answer), &result), OK);
		for (; sequence_next(&result.value[0], &key) && sequence_next(&result.value[0], &value); seen++) {
			assert_int_equal(bytes_get_be32(key.data), seen);
			assert_true(export_next_state(&result.value[1], &state));
			assert_int_equal(state.left, seen % 2 ? 1000 + seen : 0);
		}
		buffer_clear(&after);
		buffer_append(&after, key);
		buffer_fini(&list);
		buffer_fini(&query);
		buffer_fini(&answer);
	} while (bench.view != NULL);
	assert_int_equal(seen, 90000);
	assert_int_equal(pages, 2);
	buffer_fini(&after);
	bench_fini(&bench);
}

/* Other versions rely on these bytes. */
static void a_snapshot_request_keeps_its_encoding(void **unused)
{
	uint8_t expected[] = {0x87, 2, 9, 1, 0, 0, 0x44, 0x82, 0x18, 33, 5, 2};
	struct client_request request = {.kind = REQUEST_QUERY,
		.ticket = 9,
		.level = QUERY_STRONG,
		.snapshot = SNAPSHOT_CONTINUE};
	struct buffer query = {0};
	struct blob *message;

	(void)unused;
	export_items(&query, 5);
	request.bytes = buffer_bytes(&query);
	message = client_wire_request(&request);
	assert_true(bytes_equal(blob_bytes(message), bytes_of(expected, sizeof expected)));
	for (uint8_t snapshot = 0; snapshot <= 3; snapshot++) {
		expected[sizeof expected - 1] = snapshot;
		assert_int_equal(client_wire_decode_request(bytes_of(expected, sizeof expected), &request),
			snapshot == 1 || snapshot == 2 ? OK : ERROR_MALFORMED);
	}
	blob_drop(message);
	buffer_fini(&query);
}

static void a_store_is_superseded_only_by_a_continuation_of_its_history(void **state)
{
	struct backup_store earlier = {.id = {{1}}, .history = {{7}}, .version = 5}, store = earlier;
	struct backup next = {&store, 1};

	(void)state;
	assert_int_equal(backup_save_loss(&earlier, &next), BACKUP_LOSS_NONE);
	store.version = 4;
	assert_int_equal(backup_save_loss(&earlier, &next), BACKUP_LOSS_EARLIER_VERSION);
	store.version = 6;
	store.is_rolled_back = true;
	assert_int_equal(backup_save_loss(&earlier, &next), BACKUP_LOSS_ROLLED_BACK);
	store.is_rolled_back = false;
	store.history.byte[0] = 8;
	assert_int_equal(backup_save_loss(&earlier, &next), BACKUP_LOSS_OTHER_HISTORY);
	earlier.history = (struct id){0};
	assert_int_equal(backup_save_loss(&earlier, &next), BACKUP_LOSS_NONE);
	store.id.byte[0] = 2; /* destroyed, and created again */
	assert_int_equal(backup_save_loss(&earlier, &next), BACKUP_LOSS_OTHER_HISTORY);
	store.name[0] = 'x';
	assert_int_equal(backup_save_loss(&earlier, &next), BACKUP_LOSS_MISSING);
}

static void write_empty_store(struct backup_writer *writer, const struct backup_store *store)
{
	backup_write_header(writer, store);
	assert_int_equal(backup_write_section_end(writer), OK);
}

static void settings_belong_only_to_the_next_section(void **state)
{
	struct backup_store limited = {.shape.kind = COLLECTION_MAP, .name = "limited", .id = {{1}}};
	const struct backup_store plain = {.shape.kind = COLLECTION_MAP, .name = "plain", .id = {{2}}};
	struct backup_writer writer;
	struct backup backup;

	(void)state;
	store_settings_set_number(&limited.settings, SETTING_QUOTA, 1 << 20);
	backup_writer_init(&writer);
	backup_write_header(&writer, &limited); /* a failover abandons it */
	store_settings_set_text(&limited.settings, SETTING_ON, bytes_of_text("ssd"));
	write_empty_store(&writer, &limited);
	backup_write_header(&writer, &limited);
	write_empty_store(&writer, &plain);
	backup_write_end(&writer);
	assert_int_equal(backup_open(buffer_bytes(&writer.output), NULL, &backup), OK);
	assert_int_equal(backup.count, 2);
	assert_true(store_settings_equal(&backup.store[0].settings, &limited.settings));
	assert_int_equal(backup.store[0].content.size, 0);
	assert_int_equal(backup.store[1].settings.named, 0);
	backup_fini(&backup);
	backup_writer_fini(&writer);
}

static void a_queue_is_founded_as_before_and_loaded_without_limits(void **state)
{
	struct backup_store saved = {.shape = {.kind = COLLECTION_PQUEUE, .capacity = 100}};
	struct store_settings settings = backup_settings_founding(&saved), edit;

	(void)state;
	assert_int_equal(settings.capacity, 100);
	assert_int_equal(backup_settings_lifted(&saved).named | backup_settings_missing(&saved, NULL).named, 0);

	store_settings_set_number(&saved.settings, SETTING_CAPACITY, 2);
	store_settings_set_number(&saved.settings, SETTING_QUOTA, 1 << 20);
	store_settings_set_number(&saved.settings, SETTING_REPLICAS, 5);
	settings = backup_settings_founding(&saved);
	assert_true(settings.capacity == 100 && settings.quota == 1 << 20 && settings.replicas == 5);
	edit = backup_settings_lifted(&saved);
	store_settings_apply(&settings, &edit);
	assert_true(settings.capacity == 0 && settings.quota == 0);
	settings.replicas = 3;
	edit = backup_settings_missing(&saved, &settings);
	store_settings_apply(&settings, &edit);
	assert_true(settings.capacity == 2 && settings.quota == 1 << 20 && settings.replicas == 3);
	assert_int_equal(backup_settings_missing(&saved, &settings).named, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_store_is_superseded_only_by_a_continuation_of_its_history),
		cmocka_unit_test(a_snapshot_request_keeps_its_encoding),
		cmocka_unit_test(later_writes_are_not_saved),
		cmocka_unit_test(a_lost_link_restarts_the_store),
		cmocka_unit_test(restarts_are_bounded_and_leave_no_store),
		cmocka_unit_test(every_truncation_and_flipped_bit_is_refused),
		cmocka_unit_test(settings_belong_only_to_the_next_section),
		cmocka_unit_test(a_queue_is_founded_as_before_and_loaded_without_limits),
		cmocka_unit_test(pages_with_states_omit_no_entry),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
