/* shape_text.c - see shape_text.h. */
#include "program/verbs/shape_text.h"

#include <stdio.h>

#include "program/options/options.h"
#include "program/values/values.h"
#include "core/wire/limits.h"

bool collection_listed_shape(enum collection_kind kind, const char *store, const char *types, struct collection_shape *out)
{
	char listed[ENTRY_NAME_MAX + 1];
	struct bytes name;

	snprintf(listed, sizeof listed, "%s %s %s", collection_kind_name(kind), store, types);
	return values_read_listed(bytes_of_text(listed), out, &name) == OK;
}

struct collection_shape collection_shape_of(enum collection_kind kind, const char *types, uint64_t capacity)
{
	struct collection_shape shape = {.kind = kind, .capacity = capacity};
	static const char *const forms[COLLECTION_KINDS] = {
		[COLLECTION_MAP] = "KEY:VALUE",
		[COLLECTION_VEC] = "VALUE",
		[COLLECTION_SET] = "KEY",
		[COLLECTION_CELL] = "VALUE",
		[COLLECTION_ONCE] = "VALUE",
		[COLLECTION_PQUEUE] = "PRIORITY:KEY:VALUE",
	};

	shape.type[PART_PRIORITY] = TYPE_U64;
	shape.type[PART_KEY] = shape.type[PART_VALUE] = TYPE_BYTES;
	if (types && collection_types_from_text(bytes_of_text(types), &shape) != OK)
		usage_error("-T '%s': the types of a %s have the form %s; each is bytes, str, u64, i64, f64, bool or json",
			types, collection_kind_name(kind), forms[kind]);
	return shape;
}
