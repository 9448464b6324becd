/* backup_kind.c - see backup_kind.h. */
#include "client/backup/backup_kind.h"

#include "streams/replica/stream_state.h"

#define STREAM_TYPES "bytes"

const char *backup_kind_name(enum collection_kind kind)
{
	return kind == BACKUP_STREAM ? STREAM_KIND : collection_kind_name(kind);
}

enum error backup_kind_from_name(struct bytes name, enum collection_kind *out)
{
	if (!bytes_equal(name, bytes_of_text(STREAM_KIND)))
		return collection_kind_from_name(name, out);
	*out = BACKUP_STREAM;
	return OK;
}

enum error backup_types_from_text(struct bytes text, struct collection_shape *shape)
{
	if (shape->kind != BACKUP_STREAM)
		return collection_types_from_text(text, shape);
	return bytes_equal(text, bytes_of_text(STREAM_TYPES)) ? OK : ERROR_BAD_TEXT;
}

void backup_types_print(const struct collection_shape *shape, struct buffer *out)
{
	if (shape->kind == BACKUP_STREAM)
		buffer_append(out, bytes_of_text(STREAM_TYPES));
	else
		collection_types_print(shape, out);
}
