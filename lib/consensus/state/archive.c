/*
 * archive.c - see archive.h.
 */
#include "consensus/state/archive.h"

#include "consensus/state/snapshot.h"

#define MAGIC "mosaik archive 1\n"
#define MAGIC_SIZE (sizeof MAGIC - 1)
#define ORIGIN_SIZE (ID_SIZE + sizeof(uint64_t)) /* history id and position */

struct archive_writer {
	archive_sink *sink;
	void *self;
	struct hash hash;
};

static bool emit(struct archive_writer *writer, struct bytes part)
{
	hash_update(&writer->hash, part);
	return writer->sink(writer->self, part);
}

static bool emit_snapshot(struct archive_writer *writer, const struct replica *replica)
{
	struct snapshot *snapshot = snapshot_freeze(replica, &(struct snapshot_meta){.index = replica->index});
	struct blob *chunk;
	bool written = true;

	while (written && (chunk = snapshot_next(snapshot)) != NULL) {
		written = emit(writer, blob_bytes(chunk));
		blob_drop(chunk);
	}
	snapshot_free(snapshot);
	return written;
}

bool archive_write(const struct replica *replica, archive_sink *sink, void *self)
{
	struct archive_writer writer = {.sink = sink, .self = self};
	uint8_t origin[ORIGIN_SIZE];
	struct id checksum;

	memcpy(origin, replica->lineage.byte, ID_SIZE);
	bytes_put_be64(origin + ID_SIZE, replica->position);
	hash_init(&writer.hash);
	if (!emit(&writer, bytes_of_text(MAGIC)) || !emit_snapshot(&writer, replica) ||
		!emit(&writer, bytes_of(origin, sizeof origin)))
		return false;
	checksum = hash_final(&writer.hash);
	return sink(self, bytes_of(checksum.byte, ID_SIZE));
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
