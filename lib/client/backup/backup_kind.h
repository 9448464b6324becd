/* backup_kind.h - the kinds of stores in a backup: the collections, and replicated streams. */
#ifndef BACKUP_BACKUP_KIND_H
#define BACKUP_BACKUP_KIND_H

#include "stores/collections/collection.h"

#define BACKUP_STREAM COLLECTION_KINDS /* as the kind of a shape; the functions of collection.h do not accept it */

/* These extend the functions of collection.h. */
const char *backup_kind_name(enum collection_kind kind);
MUST_CHECK enum error backup_kind_from_name(struct bytes name, enum collection_kind *out);
MUST_CHECK enum error backup_types_from_text(struct bytes text, struct collection_shape *shape);
void backup_types_print(const struct collection_shape *shape, struct buffer *out);

#endif
