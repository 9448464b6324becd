/*
 * archive.c - see archive.h.
 */
#include "consensus/state/archive.h"

#include "consensus/state/snapshot.h"
#include "core/base/check.h"
#include "core/base/memory.h"

#define MAGIC "mosaik archive 1\n"
#define MAGIC_SIZE (sizeof MAGIC - 1)
#define ORIGIN_SIZE (ID_SIZE + sizeof(uint64_t)) /* history id and position */

struct archive_writer {
	struct snapshot *snapshot;
	uint8_t origin[ORIGIN_SIZE];
	struct hash hash;
};

struct archive_writer *archive_writer_new(const struct replica *replica)
{
	struct archive_writer *writer = memory_new(sizeof *writer);

	writer->snapshot = snapshot_freeze(replica, &(struct snapshot_meta){.index = replica->index});
	memcpy(writer->origin, replica->lineage.byte, ID_SIZE);
	bytes_put_be64(writer->origin + ID_SIZE, replica->position);
	hash_init(&writer->hash);
	return writer;
}

void archive_writer_free(struct archive_writer *writer)
{
	if (writer)
		snapshot_free(writer->snapshot);
	memory_free(writer);
}

static void emit(struct archive_writer *writer, struct bytes part, struct buffer *out)
{
	hash_update(&writer->hash, part);
	buffer_append(out, part);
}

bool archive_writer_next(struct archive_writer *writer, struct buffer *out)
{
	ASSERT(!snapshot_is_whole(writer->snapshot));
	if (snapshot_meta(writer->snapshot)->chunks == 0)
		emit(writer, bytes_of_text(MAGIC), out);
	struct blob *chunk = snapshot_next(writer->snapshot);

	if (chunk) {
		emit(writer, blob_bytes(chunk), out);
		blob_drop(chunk);
		return true;
	}
	emit(writer, bytes_of(writer->origin, sizeof writer->origin), out);
	struct id checksum = hash_final(&writer->hash);

	buffer_append(out, bytes_of(checksum.byte, ID_SIZE));
	return false;
}

bool archive_write(struct archive_writer *writer, archive_sink *sink, void *self)
{
	struct buffer part = {0};
	bool has_more = true, is_written = true;

	while (has_more && is_written) {
		buffer_clear(&part);
		has_more = archive_writer_next(writer, &part);
		is_written = sink(self, buffer_bytes(&part));
	}
	buffer_fini(&part);
	archive_writer_free(writer);
	return is_written;
}

static enum error verify(struct bytes file, struct archive *archive)
{
	const uint8_t *origin;
	struct id checksum;

	if (file.size < MAGIC_SIZE + ORIGIN_SIZE + ID_SIZE)
		return ERROR_BAD_SIGNATURE;
	checksum = id_hash(bytes_of(file.data, file.size - ID_SIZE));
	if (memcmp(checksum.byte, file.data + file.size - ID_SIZE, ID_SIZE) != 0)
		return ERROR_BAD_SIGNATURE;
	origin = file.data + file.size - ID_SIZE - ORIGIN_SIZE;
	archive->is_verified = true;
	memcpy(archive->lineage.byte, origin, ID_SIZE);
	archive->position = bytes_get_be64(origin + ID_SIZE);
	archive->snapshot = bytes_of(file.data + MAGIC_SIZE, (size_t)(origin - file.data) - MAGIC_SIZE);
	return OK;
}

enum error archive_open(struct bytes file, struct archive *out)
{
	struct archive archive = {.snapshot = file};
	enum error error = OK;

	if (file.size >= MAGIC_SIZE && memcmp(file.data, MAGIC, MAGIC_SIZE) == 0)
		error = verify(file, &archive);
	if (error == OK)
		error = snapshot_signature(archive.snapshot, &archive.signature);
	if (error == OK)
		*out = archive;
	return error;
}

enum error archive_restore(const struct archive *archive, struct replica *into)
{
	/* The index is not archived. UINT64_MAX passes the validation of the sessions. */
	struct snapshot_meta meta = {.index = UINT64_MAX, .position = archive->position};
	struct restore restore;
	enum error error;

	restore_begin(&restore, into);
	error = restore_chunk(&restore, archive->snapshot);
	if (error == OK)
		error = restore_end(&restore, &meta, &archive->lineage);
	restore_fini(&restore);
	return error;
}
