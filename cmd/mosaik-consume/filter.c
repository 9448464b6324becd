/* filter.c - see filter.h. */
#include "cmd/mosaik-consume/filter.h"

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
