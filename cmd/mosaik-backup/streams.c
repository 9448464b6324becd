/* streams.c - see streams.h. */
#include "cmd/mosaik-backup/streams.h"

#include <inttypes.h>

#include "program/client/remote_settings.h"
#include "program/options/retention_text.h"
#include "program/options/exit.h"
#include "core/base/minmax.h"
#include "core/wire/advice.h"
#include "core/wire/skill.h"
#include "streams/ledger/checkpoint.h"

#define STALL_MAX 30000 /* msec to wait for one answer, without -W */
#define RETRY_AFTER 200 /* msec */

static bool is_temporary(enum error error)
{
	return error == ERROR_BUSY || error == ERROR_NOT_LEADER || error == ERROR_INDETERMINATE;
}

/* Repeats the request through elections. The result is borrowed until the next call. */
static struct restore_reply ask(const struct common *common, struct remote *remote, const struct client_request *request)
{
	bool has_limit = !common->has_timeout && (!common->has_wait || common_waits_bounded(common));
	msec give_up_at = remote_now(remote) + BACKUP_RESTORE_PATIENCE;
	struct client_fact answer = {0};
	enum error error;

	if (has_limit)
		remote_deadline(remote, remote_now(remote) + msec_max(STALL_MAX, common->has_wait ? common->wait : 0));
	while (is_temporary(error = remote_ask(remote, request, &answer)) && remote_now(remote) < give_up_at) {
		msec retry_at = remote_now(remote) + RETRY_AFTER;

		(void)remote_move(remote);
		while (remote_now(remote) < retry_at && remote_wait(remote, false, retry_at))
			continue;
	}
	if (has_limit)
		remote_deadline(remote, MSEC_NEVER);
	return (struct restore_reply){.reason = error, .result = answer.bytes, .position = answer.position};
}

/* version: for STREAM_QUERY_RECORDS, which needs no leader once the replica has reached it. */
static struct restore_reply send_query(const struct common *common, struct remote *remote, struct stream_query query,
	uint64_t version)
{
	struct client_request request = {.kind = REQUEST_QUERY, .level = QUERY_STRONG};
	struct buffer encoded = {0};

	stream_query_encode(&query, &encoded);
	request.bytes = buffer_bytes(&encoded);
	if (query.kind == STREAM_QUERY_ITEMS)
		request.snapshot = query.number == 0 ? SNAPSHOT_BEGIN : SNAPSHOT_CONTINUE;
	if (query.kind == STREAM_QUERY_RECORDS) {
		request.level = QUERY_LOCAL;
		request.position = version;
	}
	struct restore_reply reply = ask(common, remote, &request);

	buffer_fini(&encoded);
	return reply;
}

static msec wall_of(const struct remote *remote)
{
	return catalog_wall(remote_catalog(remote), remote_now(remote));
}

/* ---- saving ---- */

int streams_find_stages(const struct common *common, struct remote *remote, struct backup_order *order, size_t source,
	bool is_work_queue)
{
	struct stream_query query = {.kind = STREAM_QUERY_NEXT_GROUP};
	struct restore_reply reply;

	while ((reply = send_query(common, remote, query, 0)).reason == OK && reply.result.size > 0) {
		struct stream_checkpoint stored;
		struct group_checkpoint group;

		if (stream_checkpoint_decode(reply.result, &stored) != OK)
			return remote_malformed();
		query.id = stored.name;
		if (checkpoint_decode(stored.bytes, &group) != OK)
			continue;
		backup_order_add_stage(order, source, is_work_queue, group.stage.target);
		checkpoint_records_fini(&group.records);
	}
	return reply.reason == OK ? EXIT_YES : remote_outcome(remote, reply.reason);
}

static int report_save(const struct stream_save *save)
{
	const char *name = save->section->store.name;

	switch ((int)save->phase) {
	case STREAM_SAVE_MALFORMED:
		return remote_malformed();
	case STREAM_SAVE_UNSTABLE:
		report("no-answer", NULL, "stream '%s': a failover or its retention interrupted the backup %d times", name,
			BACKUP_SAVE_TRIES);
		return EXIT_UNAVAILABLE;
	case STREAM_SAVE_RESTORING:
		report("in-use", NULL, "stream '%s' is being restored", name);
		return EXIT_UNAVAILABLE;
	case STREAM_SAVE_LOST:
		report("damaged", NULL, "no replica of stream '%s' can read offset %" PRIu64 "; see 'trim' in mosaik-stream(1)",
			name, save->unsaved.first);
		return EXIT_DATA;
	default:
		return EXIT_YES;
	}
}

int streams_save(const struct common *common, struct remote *remote, struct backup_save *section, struct backup_output *output,
	int *output_status)
{
	struct stream_save save = {.section = section};

	while (save.phase < STREAM_SAVE_DONE && *output_status == EXIT_YES) {
		struct restore_reply reply = send_query(common, remote, backup_stream_ask(&save), section->store.version);

		if (!backup_stream_answer(&save, (uint64_t)wall_of(remote), &reply))
			return remote_outcome(remote, reply.reason);
		*output_status = backup_output_write(output, remote, &section->writer->output);
	}
	return report_save(&save);
}

/* ---- restoring ---- */

static void report_restored(const char *name, bool has_new_id, struct range records, uint64_t deleted)
{
	warn("stream '%s' is restored, and starts a new run at offset %" PRIu64 "%s", name, records.end,
		has_new_id ? "" : "; drop it on its former hosts before they start, to avoid a split brain");
	if (deleted > 0)
		warn("the retention of stream '%s' now deletes about %" PRIu64 " of the %" PRIu64
		     " restored records; to read those, restore into a stream with --keep all",
			name, deleted, records.end - records.first);
}

static int report_failure(struct remote *remote, const char *name, enum stream_restore_step step, enum error reason)
{
	if (step == STREAM_RESTORE_NOT_EMPTY) {
		report("not-empty", NULL,
			"stream '%s' has had records or a part of another backup; only a new stream can be restored. "
			"Restore into another with --into NAME --create. Or, if you do not need its present records, stop its "
			"publishers and stages, delete it with %s, "
			"and restore with --create; if it is not placed, see 'Delete a store' in mosaik-operations(7)",
			name, ADVICE("mosaik stream destroy %s --force", name));
		return EXIT_DATA;
	}
	if (reason == ERROR_NO_CAPACITY)
		report("disk-full", NULL, "no quorum of stream '%s' has disk space", name);
	else if (reason != OK && remote_outcome(remote, reason) == EXIT_REFUSED)
		return EXIT_REFUSED;
	report("indeterminate", NULL, "stream '%s' may be partly restored, and is then closed; restore it again to continue",
		name);
	return EXIT_DEADLINE;
}

static int status_before_upload(struct remote *remote, enum error reason)
{
	int status = remote_outcome(remote, reason);

	return status == EXIT_UNAVAILABLE || status == EXIT_DEADLINE ? EXIT_TEMPORARY : status;
}

/* A member whose gate is closed would refuse some items after it has stored the records. */
static int inspect_target(const struct common *common, struct remote *remote, struct stream_info *info)
{
	struct restore_reply reply = send_query(common, remote, (struct stream_query){.kind = STREAM_QUERY_INFO}, 0);

	if (reply.reason != OK)
		return status_before_upload(remote, reply.reason);
	if (stream_info_decode(reply.result, info) != OK)
		return remote_malformed();
	struct store_info whole;
	enum error error = remote_settings_query(remote, QUERY_STRONG, &whole);

	if (error != OK)
		return status_before_upload(remote, error);
	info->retention = whole.settings.keep;
	return whole.is_editable ? EXIT_YES : remote_outcome(remote, ERROR_OLDER_MEMBER);
}

static void warn_of_lost_framing(const char *name, const struct saved_stream *stream)
{
	if (record_form_at(stream->forms, stream->records.first, stream->records.end) != RECORD_FORM_UNKNOWN)
		warn("stream '%s' cannot get the framing of its records before 'mosaik node end-upgrade'; "
		     "for an exact copy of them, consumers need -F raw",
			name);
}

static struct restore_reply propose(const struct common *common, struct remote *remote, const struct stream_restore *restore)
{
	if (restore->kind == STREAM_RESTORE_FORMS && !remote_has_capabilities(remote, SKILL_V0_9))
		return (struct restore_reply){.reason = ERROR_OLDER_MEMBER};
	return ask(common, remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&restore->command)});
}

static int upload(const struct common *common, struct remote *remote, const struct backup_store *saved,
	const struct restore_plan *plan, uint64_t *version)
{
	const struct saved_stream *stream = &plan->stream;
	enum stream_restore_step step = STREAM_RESTORE_CONTINUES;
	struct restore_reply reply = {.reason = OK};
	struct stream_restore restore;

	backup_stream_restore_init(&restore, stream, &saved->hash);
	remote_set_idempotent(remote, true);
	while (step == STREAM_RESTORE_CONTINUES && reply.reason == OK) {
		reply = propose(common, remote, &restore);
		if (reply.reason == ERROR_OLDER_MEMBER && restore.kind == STREAM_RESTORE_FORMS) {
			warn_of_lost_framing(saved->name, stream);
			backup_stream_restore_omit_forms(&restore);
			reply = propose(common, remote, &restore);
		}
		if (reply.reason == OK)
			step = backup_stream_restore_result(&restore, reply.result);
		progress_show_bytes(plan->progress, remote_now(remote),
			saved->content.size - restore.unsent.items.size - restore.unsent.pages.size - restore.page.size);
	}
	backup_stream_restore_fini(&restore);
	if (step == STREAM_RESTORE_DONE)
		*version = reply.position;
	return step == STREAM_RESTORE_DONE ? EXIT_YES : report_failure(remote, saved->name, step, reply.reason);
}

static const struct remote_wanted restoring = {
	.permission = ACCESS_SERVE, .waiting = WAITS_FOR_FAILOVER, .knows_outcome = true};

int streams_plan(const struct backup_settings *settings, const struct backup_store *saved, const struct backup_target *target,
	struct restore_plan *plan)
{
	struct store_link link = {.wanted = restoring};
	struct stream_info info = {0};
	struct state state;
	enum error error = backup_stream_read(saved, &plan->stream, &state);
	int status = EXIT_YES;

	ASSERT(error == OK);
	(void)state.ops->configure(state.self,
		&(struct store_settings){SETTING_BIT(SETTING_KEEP),
			.keep = {UINT64_MAX, MSEC_NEVER, .deletes_finished = true}});
	uint64_t finished = u64_less(stream_state_floor(&state), plan->stream.records.first);

	state.ops->free(state.self);
	struct remote *remote = store_open(settings, target, &link, &status);

	if (!remote)
		return status;
	msec wall = wall_of(remote);

	status = remote_free(remote, inspect_target(&settings->common, remote, &info));
	if (status != EXIT_YES)
		return status;
	plan->forecast = backup_stream_forecast(&plan->stream, info.retention, wall);
	if (info.retention.deletes_finished)
		plan->forecast.deleted = u64_max(plan->forecast.deleted, finished);
	return EXIT_YES;
}

int streams_restore(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target, const struct restore_plan *plan, uint64_t *version)
{
	struct store_link link = {.wanted = restoring};
	int status = EXIT_YES;
	struct remote *remote = store_open(settings, target, &link, &status);

	if (!remote)
		return status;
	status = upload(&settings->common, remote, saved, plan, version);
	if (status == EXIT_YES)
		report_restored(saved->name, !id_equal(&saved->id, &target->id), plan->stream.records, plan->forecast.deleted);
	return remote_free(remote, status);
}
