/* shape_text.h - reads the types of a store from the catalog or from -T. */
#ifndef CMD_VERBS_SHAPE_TEXT_H
#define CMD_VERBS_SHAPE_TEXT_H

#include "stores/collections/collection.h"

/* Parses the types that the catalog lists for a store. Returns false if this version does not support them. */
bool collection_listed_shape(enum collection_kind kind, const char *store, const char *types, struct collection_shape *out);
/* Returns the shape for -T and --capacity. Types default to bytes, and to u64 for a priority. Exits if -T is invalid. */
struct collection_shape collection_shape_of(enum collection_kind kind, const char *types, uint64_t capacity);

#endif
