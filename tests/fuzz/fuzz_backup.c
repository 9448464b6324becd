/*
 * fuzz_backup.c - the backup file: a store that opens and loads is a valid collection.
 *
 * A fuzzer cannot guess hashes, so the input is also tried with a correct file hash, and as the content of a store.
 */
#include "client/backup/backup_stream.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_stream(struct bytes content)
{
	struct saved_stream stream;
	struct state state;

	if (backup_stream_read(content, &stream, &state) != OK)
		return;
	ASSERT(stream.records.first <= stream.records.end && stream.records.end == stream_state_summary(&state)->extents.next);
	state.ops->free(state.self);
}

/* Returns the number of stores. */
static size_t read_file(struct bytes file)
{
	struct backup backup;
	struct state state;
	size_t count;

	if (backup_open(file, &backup) != OK)
		return 0;
	for (count = 0; count < backup.count; count++) {
		read_stream(backup.store[count].content);
		if (backup.store[count].shape.kind == BACKUP_STREAM || backup_load(&backup.store[count], &state) != OK)
			continue;
		collection_check(&state);
		state.ops->free(state.self);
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
