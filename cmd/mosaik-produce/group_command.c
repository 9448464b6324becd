/* group_command.c - see group_command.h. */
#include "cmd/mosaik-produce/group_command.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "cmd/mosaik-produce/spool.h"
#include "program/options/exit.h"
#include "program/options/stream_offset.h"
#include "disk/journal/inbox.h"
#include "disk/journal/journal_survey.h"
#include "io/os/host.h"
#include "streams/ledger/ledger.h"
#include "streams/records/time_gap.h"

/* A running producer stores the offsets only twice a second. */
#define RUNNING_NOTE ", less any that it has just acknowledged; the producer logs the final count"

static struct inbox_command rewind_to(const char *data, const struct id *journal, struct given_position position)
{
	struct origin where = position.origin;

	if (where.kind == ORIGIN_LAST) {
		struct journal_survey stored;
		int error = journal_survey(data, journal, MSEC_NEVER, &stored);

		if (error != 0)
			fail(EXIT_IO, "storage", NULL, "cannot read the journal in '%s': %s", data, strerror(error));
		uint64_t offset = u64_less(stored.next, where.value);

		where = offset < stored.first ? (struct origin){ORIGIN_OLDEST, 0} : (struct origin){ORIGIN_RECORD, offset};
	}
	if (where.kind == ORIGIN_OLDEST)
		return (struct inbox_command){.kind = INBOX_REWIND_OLDEST};
	if (where.kind == ORIGIN_RECORD)
		return (struct inbox_command){.kind = INBOX_REWIND_OFFSET, .value = where.value};
	if (where.kind == ORIGIN_AGE)
		return (struct inbox_command){.kind = INBOX_REWIND_TIME,
			.value = (uint64_t)msec_max(position.wall - (msec)where.value, 0)};
	return (struct inbox_command){.kind = INBOX_REWIND_END};
}

/* The functions below print an error and exit if the request cannot succeed. */
struct group_request {
	const struct produce_settings *settings;
	struct journal_label label;
	char *name;
	struct inbox_command change;
	struct buffer offsets; /* as stored */
	struct queue pending; /* struct inbox_command */
};

/* Verifies that the consumer group exists, so that a mistyped name is an error. */
static void find_group(struct group_request *request, const char *stream)
{
	const struct produce_settings *settings = request->settings;
	const char *name = request->name;

	request->change.group = options_id("group", name);
	/* A command leaves the inbox after its result is stored, so this order misses none. */
	int error = inbox_list_commands(settings->data, &request->label.journal, &request->pending);
	if (error == 0)
		error = journal_peek_offsets(settings->data, &request->label.journal, &request->offsets);
	if (error == ENOTSUP)
		fail(EXIT_CONFIG, "newer", NULL, "the data in '%s' was written by a newer version", settings->data);
	if (error != 0 && error != ENOENT)
		fail(EXIT_IO, "storage", NULL, "cannot read the consumer groups in '%s': %s", settings->data, strerror(error));
	if (error != 0 || !persisted_log_find_group(buffer_bytes(&request->offsets), name, &request->change.group))
		fail(EXIT_DATA, "no-group",
			(const char *const[]){"'mosaik-catalog backlog' lists the groups of a running producer", NULL},
			"'%s' has no consumer group '%s' for stream '%s' on this network", settings->data, name, stream);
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

		error = journal_survey(request->settings->data, &request->label.journal,
			is_time ? (msec)next.value : MSEC_NEVER, stored);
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

static void check_rewind(struct group_request *request)
{
	const struct inbox_command *change = &request->change;
	const char *data = request->settings->data;
	bool is_time = change->kind == INBOX_REWIND_TIME;
	struct journal_survey stored = {0};
	struct rewind_effect effect;
	uint64_t offset = 0;
	int error = predict(request, &stored, &offset, &effect);

	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot read the journal in '%s': %s; the group is unchanged", data,
			strerror(error));
	if (effect.is_unknown)
		fail(EXIT_DATA, "no-group", NULL, "an earlier command deletes consumer group '%s' from '%s'", request->name,
			data);
	if (effect.is_past_end)
		fail(EXIT_DATA, "offset", NULL,
			"offset %" PRIu64 " is past the end of the journal, which is %" PRIu64
			"; consumer group '%s' is unchanged",
			offset, stored.next, request->name);
	if (is_time ? time_gap_is_possible(offset, stored.first) : change->kind == INBOX_REWIND_OFFSET && offset < stored.first)
		fail(EXIT_DATA, "missed", NULL,
			"the records before offset %" PRIu64 " were deleted, so consumer group '%s' is unchanged; "
			"'begin' accepts that",
			stored.first, request->name);
	if (effect.skipped > 0)
		warn("consumer group '%s' moves to offset %" PRIu64 ", and skips %" PRIu64 " unfinished records%s%s",
			request->name, offset, effect.skipped, is_time ? " that are older than the given time" : "",
			journal_label_find_uses(&request->label).own == JOURNAL_USE_RUNNING ? RUNNING_NOTE : "");
}

static void warn_deleted_counts(const struct group_request *request)
{
	struct journal_survey stored;
	struct ledger ledger;

	if (journal_survey(request->settings->data, &request->label.journal, MSEC_NEVER, &stored) != 0) {
		warn("cannot read the journal, so the unfinished records of the deleted consumer group are unknown");
		return;
	}
	ledger_init(&ledger, 0, stored.next);
	(void)ledger_decode(&ledger, buffer_bytes(&request->offsets));
	const struct account *group = ledger_find_group(&ledger, &request->change.group);

	if (group != NULL && group->lost + group->failed + group->blocked + account_backlog(group, stored.next) > 0)
		warn("the deleted consumer group had %" PRIu64 " lost, %" PRIu64 " failed and %" PRIu64 " unfinished records",
			group->lost, group->failed + group->blocked,
			account_backlog(group, stored.next) + account_kept(group) - group->blocked);
	ledger_fini(&ledger);
}

int group_command_run(const struct produce_settings *settings, const char *stream)
{
	struct group_request request = {settings, spool_label(settings, stream), .change.kind = INBOX_DELETE_GROUP};

	request.name = memory_copy_text(settings->rewind ? settings->rewind : settings->delete_group);
	if (settings->rewind) {
		char *equals = strrchr(request.name, '=');

		if (!equals || equals == request.name)
			usage_error("--rewind: '%s' is not NAME=WHERE", request.name);
		*equals = '\0';
		request.change = rewind_to(settings->data, &request.label.journal,
			stream_offset_parse("--rewind", equals + 1, POSITION_START, host_wall()));
	}
	find_group(&request, stream);
	if (settings->rewind)
		check_rewind(&request);
	int error = inbox_put_command(settings->data, &request.label.journal, &request.change);
	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot write to the inbox of '%s': %s; the group is unchanged", settings->data,
			spool_inbox_reason(error));
	if (!settings->rewind)
		warn_deleted_counts(&request);
	buffer_fini(&request.offsets);
	queue_fini(&request.pending);
	memory_free(request.name);
	return EXIT_YES;
}
