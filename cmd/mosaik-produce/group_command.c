/* group_command.c - see group_command.h. */
#include "cmd/mosaik-produce/group_command.h"

#include <errno.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/options/exit.h"
#include "cmd/options/stream_offset.h"
#include "journal/inbox.h"
#include "os/host.h"

static struct inbox_command rewind_to(struct origin where)
{
	if (where.kind == ORIGIN_OLDEST)
		return (struct inbox_command){.kind = INBOX_REWIND_OLDEST};
	if (where.kind == ORIGIN_RECORD)
		return (struct inbox_command){.kind = INBOX_REWIND_OFFSET, .value = where.value};
	if (where.kind == ORIGIN_AGE)
		return (struct inbox_command){.kind = INBOX_REWIND_TIME,
			.value = (uint64_t)msec_max(host_wall() - (msec)where.value, 0)};
	return (struct inbox_command){.kind = INBOX_REWIND_END};
}

/* Verifies that the consumer group exists, so that a mistyped name is an error. Returns an exit status. */
static int find_group(const struct produce_settings *settings, const char *stream, const struct id *journal, const char *name,
	struct id *out)
{
	struct buffer offsets = {0};
	int error = journal_peek_offsets(settings->data, journal, &offsets);
	bool is_known;

	*out = options_id("group", name);
	is_known = error == 0 && persisted_log_find_group(buffer_bytes(&offsets), name, out);
	buffer_fini(&offsets);
	if (error == ENOTSUP) {
		report("newer", NULL, "the data in '%s' was written by a newer version", settings->data);
		return EXIT_CONFIG;
	}
	if (error != 0 && error != ENOENT) {
		report("storage", NULL, "cannot read the consumer groups in '%s': %s", settings->data, strerror(error));
		return EXIT_IO;
	}
	if (is_known)
		return EXIT_YES;
	report("no-group", (const char *const[]){"'mosaik-catalog backlog' lists the groups of a running producer", NULL},
		"'%s' has no consumer group '%s' for stream '%s' on this network", settings->data, name, stream);
	return EXIT_DATA;
}

int group_command_run(const struct produce_settings *settings, const char *stream, const struct id *journal)
{
	struct inbox_command change = {.kind = INBOX_DELETE_GROUP};
	char *name = memory_copy_text(settings->rewind ? settings->rewind : settings->delete_group);
	char *equals = strrchr(name, '=');
	int status, error;

	if (settings->rewind) {
		if (!equals || equals == name)
			usage_error("--rewind: '%s' is not NAME=WHERE", name);
		*equals = '\0';
		change = rewind_to(stream_offset_parse("--rewind", equals + 1));
	}
	status = find_group(settings, stream, journal, name, &change.group);
	memory_free(name);
	if (status != EXIT_YES)
		return status;
	error = inbox_put_command(settings->data, journal, &change);
	if (error == 0)
		return EXIT_YES;
	report("storage", NULL, "cannot write to the inbox of '%s': %s; the group is unchanged", settings->data,
		strerror(error));
	return EXIT_IO;
}
