/* filter.c - see filter.h. */
#include "cmd/mosaik-consume/filter.h"

void filter_check_fields(struct consume_program *program, bool is_final)
{
	if (program->settings.end && !is_final)
		return;
	for (size_t i = 0; i < program->machine.options.stream_count; i++) {
		const struct consume_source *source = &program->machine.source[i];
		const struct criterion *missing = program->notes[i].lacks_field
			? NULL
			: consumer_missing_field(source->consumer, is_final);

		if (missing == NULL)
			continue;
		program->notes[i].lacks_field = true;
		warn("--where: no record of stream '%s' has had the field '%.*s'%s", source->name, (int)missing->path.size,
			(const char *)missing->path.data, is_final ? "" : " so far");
	}
}
