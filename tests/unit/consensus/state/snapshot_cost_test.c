/*
 * snapshot_cost_test.c - counts the bytes that a state encodes for a snapshot of large items.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/collections/cell_wire.h"
#include "stores/collections/collection.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/once_wire.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/sequence.h"
#include "stores/collections/set_wire.h"
#include "stores/collections/vec_wire.h"
#include "consensus/state/log_state.h"
#include "consensus/state/snapshot.h"

#define PLAIN_LOG COLLECTION_KINDS
#define CONTENT_SIZE (3u << 20)
#define VALUE_MAX 600000

static const struct state_ops *real_ops;
static size_t encoded;

static bool counted_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out)
{
	size_t before = out->size;
	bool has_items = real_ops->items(frozen, cursor, enough, out);

	encoded += out->size - before;
	return has_items;
}

static void encode_write(enum collection_kind kind, struct bytes value, struct buffer *out)
{
	struct bytes key = bytes_of(value.data, 8);
	struct buffer keys = {0};

	if (kind == COLLECTION_MAP) {
		map_put(out, key, value);
	} else if (kind == COLLECTION_VEC) {
		vec_push_front(out, value);
	} else if (kind == COLLECTION_SET) {
		sequence_put(&keys, value);
		set_add_many(out, buffer_bytes(&keys));
	} else if (kind == COLLECTION_CELL) {
		cell_set(out, value);
	} else if (kind == COLLECTION_ONCE) {
		once_set(out, value);
	} else if (kind == COLLECTION_PQUEUE) {
		pqueue_push(out, &(struct pqueue_entry){.priority = key, .key = key, .value = value});
	} else {
		buffer_append(out, value);
	}
	buffer_fini(&keys);
}

static struct state filled(enum collection_kind kind, size_t count, size_t size)
{
	static uint8_t value[VALUE_MAX];
	struct collection_shape shape = {.kind = kind, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};
	struct state state = kind == PLAIN_LOG ? log_state_new() : collection_new(&shape);

	for (uint64_t position = 1; position <= count; position++) {
		struct buffer command = {0}, result = {0};

		bytes_put_be64(value, position);
		encode_write(kind, bytes_of(value, size), &command);
		state.ops->apply(state.self, &(struct state_moment){position, 1}, buffer_bytes(&command), &result, NULL);
		buffer_fini(&command);
		buffer_fini(&result);
	}
	return state;
}

static void check_cost(enum collection_kind kind, size_t size)
{
	size_t count = kind == COLLECTION_CELL || kind == COLLECTION_ONCE ? 1 : CONTENT_SIZE / size;
	struct state state = filled(kind, count, size);
	struct state_ops counting = *state.ops;
	struct buffer all = {0};
	struct snapshot *snapshot;
	struct replica replica;
	struct blob *chunk;

	real_ops = state.ops;
	counting.items = counted_items;
	replica_init(&replica, &(struct state){&counting, state.self});
	snapshot = snapshot_freeze(&replica, &(struct snapshot_meta){.index = 0});
	for (encoded = 0; (chunk = snapshot_next(snapshot)) != NULL; blob_drop(chunk))
		buffer_append(&all, blob_bytes(chunk));
	assert_in_range(encoded, count * size, all.size);
	for (uint32_t number = 0; number < snapshot_meta(snapshot)->chunks; number++) {
		encoded = 0;
		chunk = snapshot_chunk(snapshot, number);
		assert_in_range(encoded, 1, 2 * (SNAPSHOT_CHUNK_SIZE + size));
		assert_true(bytes_equal(blob_bytes(chunk),
			bytes_of(all.data + (size_t)number * SNAPSHOT_CHUNK_SIZE, blob_size(chunk))));
		blob_drop(chunk);
	}
	buffer_fini(&all);
	snapshot_free(snapshot);
	replica_fini(&replica);
}

static void each_item_is_encoded_once(void **state)
{
	static const size_t sizes[] = {20000, 65536, VALUE_MAX};

	(void)state;
	for (unsigned kind = 0; kind <= PLAIN_LOG; kind++)
		for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
			check_cost((enum collection_kind)kind, sizes[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_item_is_encoded_once)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
