/* filter.c - see filter.h. */
#include "cmd/mosaik-consume/filter.h"

bool filter_on_fact(struct consume *consume, const struct consume_source *source, const struct streams_fact *fact)
{
	bool is_replicated = !id_is_zero(&fact->replica);

	/* The capabilities of a node that has left the catalog are unknown. */
	if (fact->kind != CONSUMER_LOST || fact->reason != ERROR_OLDER_RELEASE ||
		criteria_needs(buffer_bytes(&consume->criteria)) == 0 ||
		catalog_find(node_catalog(consume_node(consume)), is_replicated ? &fact->replica : &fact->peer) == NULL)
		return false;
	report("older-release", NULL, "stream '%s' supports only = in --where so far: %s", source->name,
		is_replicated ? "start and upgrade all its replicas, and run 'mosaik node end-upgrade'"
			      : "upgrade its producer");
	consume_finish(consume, EXIT_PROTOCOL);
	return true;
}

void filter_check_fields(struct consume *consume, bool is_final)
{
	if (consume->settings.end && !is_final)
		return;
	for (size_t i = 0; i < consume->source_count; i++) {
		struct consume_source *source = &consume->source[i];
		const struct criterion *missing = source->lacks_field ? NULL
								      : consumer_missing_field(source->consumer, is_final);

		if (missing == NULL)
			continue;
		source->lacks_field = true;
		warn("--where: no record of stream '%s' has had the field '%.*s'%s", source->name, (int)missing->path.size,
			(const char *)missing->path.data, is_final ? "" : " so far");
	}
}
