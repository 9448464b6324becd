/*
 * fuzz_backup.c - the backup file: a store that opens and loads is a valid collection.
 *
 * A fuzzer cannot guess hashes, so the input is also tried with a correct file hash, and as the content of a store.
 */
#include "client/backup/backup_check.h"
#include "client/backup/backup_stream.h"
#include "core/base/check.h"
#include "stores/collections/sequence.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_stream(const struct backup_store *store)
{
	struct saved_stream stream;
	struct state state;

	if (backup_stream_read(store, &stream, &state) != OK)
		return;
	ASSERT(stream.records.first <= stream.records.end && stream.records.end == stream_state_summary(&state)->extents.next);
	state.ops->free(state.self);
}

/* The check in windows may refuse forms that only snapshots have, but must not accept an invalid collection. */
static void read_collection(const struct backup_store *store)
{
	struct state state = collection_new(&store->shape);
	bool is_accepted = backup_check_collection(store), is_valid = true;

	for (struct bytes rest = store->content, item; is_valid && sequence_next(&rest, &item);)
		is_valid = state.ops->restore(state.self, item) == OK;
	ASSERT(is_valid || !is_accepted);
	if (is_valid)
		collection_check(&state);
	state.ops->free(state.self);
}

/* Returns the number of stores. */
static size_t read_file(struct bytes file)
{
	struct backup backup;
	size_t count;

	if (backup_open(file, NULL, &backup) != OK)
		return 0;
	for (count = 0; count < backup.count; count++) {
		read_stream(&backup.store[count]);
		if (backup.store[count].shape.kind != BACKUP_STREAM)
			read_collection(&backup.store[count]);
	}
	backup_fini(&backup);
	return count;
}

static void read_as_content(struct bytes input)
{
	struct backup_store store = {.shape.kind = (enum collection_kind)(input.data[0] % COLLECTION_KINDS), .name = "s"};
	struct backup_writer writer;
	bool is_complete;

	backup_writer_init(&writer);
	backup_write_header(&writer, &store);
	is_complete = backup_write_content(&writer, bytes_of(input.data + 1, input.size - 1)) == OK &&
		backup_write_section_end(&writer) == OK;
	backup_write_end(&writer);
	ASSERT(read_file(buffer_bytes(&writer.output)) == is_complete);
	backup_writer_fini(&writer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer file = {0};
	struct id hash;

	(void)read_file(bytes_of(data, size));
	if (size > 0)
		read_as_content(bytes_of(data, size));
	buffer_append(&file, bytes_of(data, size > ID_SIZE ? size - ID_SIZE : 0));
	hash = id_hash(buffer_bytes(&file));
	buffer_append(&file, bytes_of(hash.byte, ID_SIZE));
	(void)read_file(buffer_bytes(&file));
	buffer_fini(&file);
	return 0;
}
