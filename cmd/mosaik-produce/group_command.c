/* group_command.c - see group_command.h. */
#include "cmd/mosaik-produce/group_command.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/mosaik-produce/spool.h"
#include "cmd/options/exit.h"
#include "cmd/options/stream_offset.h"
#include "journal/inbox.h"
#include "journal/journal_survey.h"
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

/* The functions below return an exit status, and print the reason if it is not 0. */
struct group_request {
	const struct produce_settings *settings;
	const struct id *journal;
	char *name;
	struct inbox_command change;
	struct buffer offsets; /* as stored */
};

/* Verifies that the consumer group exists, so that a mistyped name is an error. */
static int find_group(struct group_request *request, const char *stream)
{
	const struct produce_settings *settings = request->settings;
	const char *name = request->name;

	request->change.group = options_id("group", name);
	int error = journal_peek_offsets(settings->data, request->journal, &request->offsets);
	if (error == ENOTSUP) {
		report("newer", NULL, "the data in '%s' was written by a newer version", settings->data);
		return EXIT_CONFIG;
	}
	if (error != 0 && error != ENOENT) {
		report("storage", NULL, "cannot read the consumer groups in '%s': %s", settings->data, strerror(error));
		return EXIT_IO;
	}
	if (error == 0 && persisted_log_find_group(buffer_bytes(&request->offsets), name, &request->change.group))
		return EXIT_YES;
	report("no-group", (const char *const[]){"'mosaik-catalog backlog' lists the groups of a running producer", NULL},
		"'%s' has no consumer group '%s' for stream '%s' on this network", settings->data, name, stream);
	return EXIT_DATA;
}

static int check_rewind(const struct group_request *request)
{
	const struct inbox_command *change = &request->change;
	const char *data = request->settings->data;
	bool is_time = change->kind == INBOX_REWIND_TIME;
	struct journal_survey stored;
	int error = journal_survey(data, request->journal, is_time ? (msec)change->value : MSEC_NEVER, &stored);

	if (error != 0) {
		report("storage", NULL, "cannot read the journal in '%s': %s; the group is unchanged", data, strerror(error));
		return EXIT_IO;
	}
	uint64_t offset = is_time || change->kind == INBOX_REWIND_END ? stored.since : change->value;
	struct rewind_effect effect = rewind_check_stored(buffer_bytes(&request->offsets),
		(struct range){stored.first, stored.next}, &(struct group_change){.name = change->group, .offset = offset});
	if (effect.is_past_end) {
		report("offset", NULL,
			"offset %" PRIu64 " is past the end of the journal, which is %" PRIu64
			"; consumer group '%s' is unchanged",
			offset, stored.next, request->name);
		return EXIT_DATA;
	}
	if (effect.skipped > 0)
		warn("consumer group '%s' moves to offset %" PRIu64 ", and skips %" PRIu64 " unfinished records%s",
			request->name, offset, effect.skipped, is_time ? " that are older than the given time" : "");
	if (change->kind == INBOX_REWIND_OFFSET && offset < stored.first)
		warn("%" PRIu64
		     " of the requested records are no longer retained; consumer group '%s' moves to offset %" PRIu64,
			stored.first - offset, request->name, stored.first);
	return EXIT_YES;
}

static int submit(const struct group_request *request)
{
	int error = inbox_put_command(request->settings->data, request->journal, &request->change);

	if (error == 0)
		return EXIT_YES;
	report("storage", NULL, "cannot write to the inbox of '%s': %s; the group is unchanged", request->settings->data,
		spool_inbox_reason(error));
	return EXIT_IO;
}

int group_command_run(const struct produce_settings *settings, const char *stream, const struct id *journal)
{
	struct group_request request = {.settings = settings, .journal = journal, .change.kind = INBOX_DELETE_GROUP};

	request.name = memory_copy_text(settings->rewind ? settings->rewind : settings->delete_group);
	if (settings->rewind) {
		char *equals = strrchr(request.name, '=');

		if (!equals || equals == request.name)
			usage_error("--rewind: '%s' is not NAME=WHERE", request.name);
		*equals = '\0';
		request.change = rewind_to(stream_offset_parse("--rewind", equals + 1));
	}
	int status = find_group(&request, stream);
	if (status == EXIT_YES && settings->rewind)
		status = check_rewind(&request);
	if (status == EXIT_YES)
		status = submit(&request);
	buffer_fini(&request.offsets);
	memory_free(request.name);
	return status;
}
