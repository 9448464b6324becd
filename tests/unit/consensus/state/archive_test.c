/*
 * archive_test.c - an archive is written in small parts, even after its replica has been freed.
 */
#include "consensus/state/archive.h"

#include "consensus/state/snapshot.h"
#include "core/wire/cbor.h"
#include "stores/collections/collection.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void init_map(struct replica *replica, uint64_t entries)
{
	static const uint8_t value[100];
	struct state state = collection_new(
		&(struct collection_shape){.kind = COLLECTION_MAP, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}});
	uint8_t key[8];

	replica_init(replica, &state);
	for (uint64_t n = 0; n < entries; n++) {
		struct buffer item = {0};

		bytes_put_be64(key, n);
		cbor_put_array(&item, 2);
		cbor_put_bytes(&item, bytes_of(key, sizeof key));
		cbor_put_bytes(&item, bytes_of(value, sizeof value));
		assert_int_equal(state.ops->restore(state.self, buffer_bytes(&item)), OK);
		buffer_fini(&item);
	}
}

static void a_writer_outlives_its_replica(void **unused)
{
	struct replica replica;
	struct buffer file = {0};
	struct archive archive;

	(void)unused;
	init_map(&replica, 20000);
	struct id before = replica.state.ops->hash(replica.state.self);
	struct archive_writer *writer = archive_writer_new(&replica);

	replica_fini(&replica);
	for (size_t size = 0; archive_writer_next(writer, &file); size = file.size)
		assert_in_range(file.size - size, 1, 2 * SNAPSHOT_CHUNK_SIZE);
	archive_writer_free(writer);
	init_map(&replica, 0);
	assert_int_equal(archive_open(buffer_bytes(&file), &archive), OK);
	assert_true(archive.is_verified);
	assert_int_equal(archive_restore(&archive, &replica), OK);
	struct id after = replica.state.ops->hash(replica.state.self);

	assert_true(id_equal(&before, &after));
	replica_fini(&replica);
	buffer_fini(&file);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_writer_outlives_its_replica)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
