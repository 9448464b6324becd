/* placement_group.c - see placement_group.h. */
#include "cmd/shared/client/placement_group.h"

#include "cmd/shared/options/group_key.h"
#include "consensus/member/group.h"
#include "core/base/memory.h"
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
	struct group_terms terms = {.key = group_key(common, spec->kind, spec->name, NULL),
		.timing = spec->timing == TIMING_LAN ? raft_timing_lan : raft_timing_default,
		.generation = record->is_adopted ? 0 : record->generation};
	struct state state = state_of(spec);
	struct id group = group_id_of(&terms, &state);

	state.ops->free(state.self);
	memory_wipe(&terms, sizeof terms);
	return group;
}
