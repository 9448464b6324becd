/* group_command.c - see group_command.h. */
#include "cmd/mosaik-produce/group_command.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "core/base/memory.h"
#include "cmd/mosaik-produce/spool.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/stream_offset.h"
#include "disk/journal/inbox.h"
#include "disk/journal/journal_survey.h"
#include "io/os/host.h"
#include "streams/ledger/ledger.h"

/* A running producer stores the offsets only twice a second. */
#define RUNNING_NOTE ", less any that it has just acknowledged; the producer logs the final count"

static struct inbox_command rewind_to(const char *data, const struct id *journal, struct origin where)
{
	if (where.kind == ORIGIN_LAST) {
		struct journal_survey stored;
		int error = journal_survey(data, journal, MSEC_NEVER, &stored);

		if (error != 0)
			fail(EXIT_IO, "storage", NULL, "cannot read the journal in '%s': %s", data, strerror(error));
		where = (struct origin){ORIGIN_RECORD, stored.next > where.value ? stored.next - where.value : 0};
	}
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
	struct journal_label label;
	char *name;
	struct inbox_command change;
	struct buffer offsets; /* as stored */
	struct queue pending; /* struct inbox_command */
};

/* Verifies that the consumer group exists, so that a mistyped name is an error. */
static int find_group(struct group_request *request, const char *stream)
{
	const struct produce_settings *settings = request->settings;
	const char *name = request->name;

	request->change.group = options_id("group", name);
	/* A command leaves the inbox after its result is stored, so this order misses none. */
	int error = inbox_list_commands(settings->data, request->journal, &request->pending);
	if (error == 0)
		error = journal_peek_offsets(settings->data, request->journal, &request->offsets);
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

/* Replays the inbox and then the request on the stored offsets. Returns 0 or errno. */
static int predict(struct group_request *request, struct journal_survey *stored, uint64_t *offset, struct rewind_effect *out)
{
	struct queue changes = {0};
	struct inbox_command next;
	int error = 0;

	*(struct inbox_command *)queue_put(&request->pending, sizeof next) = request->change;
	while (error == 0 && queue_take(&request->pending, &next, sizeof next)) {
		bool is_time = next.kind == INBOX_REWIND_TIME;

		error = journal_survey(request->settings->data, request->journal, is_time ? (msec)next.value : MSEC_NEVER,
			stored);
		*offset = is_time || next.kind == INBOX_REWIND_END ? stored->since : next.value;
		*(struct group_change *)queue_put(&changes,
			sizeof(struct group_change)) = (struct group_change){.name = next.group,
			.offset = *offset,
			.deletes = next.kind == INBOX_DELETE_GROUP};
	}
	if (error == 0)
		*out = rewind_check_stored(buffer_bytes(&request->offsets), (struct range){stored->first, stored->next},
			changes.item, changes.count);
	queue_fini(&changes);
	return error;
}

static int check_rewind(struct group_request *request)
{
	const struct inbox_command *change = &request->change;
	const char *data = request->settings->data;
	bool is_time = change->kind == INBOX_REWIND_TIME;
	struct journal_survey stored = {0};
	struct rewind_effect effect;
	uint64_t offset = 0;
	int error = predict(request, &stored, &offset, &effect);

	if (error != 0) {
		report("storage", NULL, "cannot read the journal in '%s': %s; the group is unchanged", data, strerror(error));
		return EXIT_IO;
	}
	if (effect.is_unknown) {
		report("no-group", NULL, "an earlier command deletes consumer group '%s' from '%s'", request->name, data);
		return EXIT_DATA;
	}
	if (effect.is_past_end) {
		report("offset", NULL,
			"offset %" PRIu64 " is past the end of the journal, which is %" PRIu64
			"; consumer group '%s' is unchanged",
			offset, stored.next, request->name);
		return EXIT_DATA;
	}
	if (effect.skipped > 0)
		warn("consumer group '%s' moves to offset %" PRIu64 ", and skips %" PRIu64 " unfinished records%s%s",
			request->name, offset, effect.skipped, is_time ? " that are older than the given time" : "",
			journal_label_find_uses(&request->label).own == JOURNAL_USE_RUNNING ? RUNNING_NOTE : "");
	if (change->kind == INBOX_REWIND_OFFSET && offset < stored.first)
		warn("%" PRIu64
		     " of the requested records are no longer retained; consumer group '%s' moves to offset %" PRIu64,
			stored.first - offset, request->name, stored.first);
	return EXIT_YES;
}

static void warn_deleted_counts(const struct group_request *request)
{
	struct journal_survey stored;
	struct ledger ledger;

	if (journal_survey(request->settings->data, request->journal, MSEC_NEVER, &stored) != 0)
		return;
	ledger_init(&ledger, 0, stored.next);
	(void)ledger_decode(&ledger, buffer_bytes(&request->offsets));
	const struct account *group = ledger_find_group(&ledger, &request->change.group);

	if (group != NULL && group->lost + group->failed + account_backlog(group, stored.next) > 0)
		warn("the deleted consumer group had %" PRIu64 " lost, %" PRIu64 " failed and %" PRIu64 " unfinished records",
			group->lost, group->failed + group->blocked, account_backlog(group, stored.next) - group->blocked);
	ledger_fini(&ledger);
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

	request.label = spool_label(settings, stream);
	request.name = memory_copy_text(settings->rewind ? settings->rewind : settings->delete_group);
	if (settings->rewind) {
		char *equals = strrchr(request.name, '=');

		if (!equals || equals == request.name)
			usage_error("--rewind: '%s' is not NAME=WHERE", request.name);
		*equals = '\0';
		request.change = rewind_to(settings->data, journal, stream_offset_parse("--rewind", equals + 1));
	}
	int status = find_group(&request, stream);
	if (status == EXIT_YES && settings->rewind)
		status = check_rewind(&request);
	if (status == EXIT_YES)
		status = submit(&request);
	if (status == EXIT_YES && !settings->rewind)
		warn_deleted_counts(&request);
	buffer_fini(&request.offsets);
	queue_fini(&request.pending);
	memory_free(request.name);
	return status;
}
