/* placement_group.c - see placement_group.h. */
#include "program/client/placement_group.h"

#include "program/options/group_identity.h"
#include "stores/collections/collection.h"
#include "streams/replica/stream_state.h"

static struct state state_of(const struct pool_spec *spec)
{
	struct collection_shape shape = {.capacity = spec->capacity};

	if (collection_kind_from_name(bytes_of_text(spec->kind), &shape.kind) != OK)
		return stream_state_new();
	enum error error = collection_types_from_text(bytes_of_text(spec->types), &shape);

	ASSERT(error == OK);
	return collection_new(&shape);
}

struct id placement_group(const struct pool_record *record, const struct common *common)
{
	const struct pool_spec *spec = &record->spec;
	const struct group_identity identity = {spec->kind, spec->name, .timing = spec->timing,
		.generation = record->is_adopted ? 0 : record->generation};

	return group_identity_id(common, &identity, state_of(spec));
}
