/*
 * restore.c - replaces the content of stores with that of a backup.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/backup/backup_restore.h"
#include "core/base/memory.h"
#include "cmd/mosaik-backup/disks.h"
#include "cmd/mosaik-backup/input.h"
#include "cmd/mosaik-backup/missing.h"
#include "cmd/mosaik-backup/saved_settings.h"
#include "cmd/mosaik-backup/stores.h"
#include "cmd/mosaik-backup/streams.h"
#include "cmd/mosaik-backup/subcommands.h"
#include "program/client/remote_settings.h"
#include "program/options/exit.h"
#include "core/wire/advice.h"
#include "stores/collections/pqueue_stamp.h"
#include "io/keys/key.h"

#define STALL_MAX 30000 /* msec to wait for one reply, without -W */
#define ADVISED_KEEP_DONE (UINT64_C(7) * 86400000) /* msec, if the backup lacks that setting */
#define END_WITHIN 2000 /* msec; the store is already restored, so the cleanup must not delay the exit */

struct job {
	const struct backup_settings *settings;
	struct backup_request request;
	struct listed_stores listed;
	struct id_table created; /* the saved ids of the stores that --create has made */
	struct id_table uncreated; /* likewise, of those that it has failed to make */
	int settings_status; /* EXIT_DEADLINE: one of those may lack its saved settings */
	uint64_t unmeasured; /* see disks_have_room */
	bool has_full_disk;    /* on a replica of one of the stores */
	struct progress *progress; /* counts bytes of the saved content */
};

/* ---- matching saved stores to served ones ---- */

static bool is_requested(const struct backup_request *request, const char *operand)
{
	for (size_t i = 0; i < request->backup->count; i++) {
		const struct backup_store *saved = &request->backup->store[i];

		if (backup_is_requested(request, saved) && backup_operand_names(operand, saved->shape.kind, saved->name))
			return true;
	}
	return false;
}

static void check_names(const struct backup_request *request, const char *path)
{
	for (size_t i = 0; i < request->operands; i++)
		if (!is_requested(request, request->operand[i]))
			fail(EXIT_USAGE, "usage",
				(const char *const[]){"'mosaik-backup list' shows the stores of a backup", NULL},
				"backup '%s' has no store '%s'%s; nothing was changed", path, request->operand[i],
				request->saved_id != NULL ? " with that id" : "");
}

/* An id implies the key, so only a store that is not in the backup has to be asked. */
static void learn_key(const struct job *job, struct backup_target *target)
{
	struct store_link link = {.wanted = {.target = TARGET_LOCAL, .hides_wrong_key = true}};
	struct remote *remote;
	int status;

	if (job->request.into != NULL
			? strcmp(target->name, job->request.into) != 0
			: backup_find(job->request.backup, &target->id) != NULL || !is_requested(&job->request, target->name))
		return;
	remote = store_open(job->settings, target, &link, &status);
	if (remote == NULL)
		return;
	(void)remote_free(remote, EXIT_YES);
	target->key = store_key_fingerprint(job->settings, link.wanted.key_path);
	target->is_key_known = true;
}

static void find_targets(struct job *job, const char *path)
{
	const struct backup *backup = job->request.backup;
	struct texts names = {memory_new((backup->count + 1) * sizeof *names.text), 0};
	char into[BACKUP_NAME_MAX + 1];

	snprintf(into, sizeof into, "%s", job->request.into != NULL ? job->request.into : "");
	for (size_t i = 0; i < backup->count; i++)
		if (backup_is_requested(&job->request, &backup->store[i]))
			names.text[names.count++] = job->request.into != NULL ? into : backup->store[i].name;
	if (names.count == 0)
		fail(EXIT_USAGE, "usage", NULL, "backup '%s' has no store to restore", path);
	job->listed = stores_find(job->settings, &names);
	memory_free(names.text);
	for (size_t i = 0; i < job->listed.count; i++)
		learn_key(job, &job->listed.store[i]);
	job->request.target = job->listed.store;
	job->request.targets = job->listed.count;
}

static int report_unserved(const struct job *job, const struct backup_store *saved)
{
	const char *kind = backup_kind_name(saved->shape.kind);
	struct buffer types = {0};

	backup_types_print(&saved->shape, &types);
	report("no-replica",
		(const char *const[]){job->settings->creates
				? "create or serve the store with the saved kind and types, and restore it again"
				: "add --create, or serve the store with the saved kind and types first",
			NULL},
		"%s '%s' with types %.*s is not served on network '%s'%s", kind, saved->name, (int)types.size,
		(const char *)buffer_bytes(&types).data, job->settings->common.network_text,
		stores_have(&job->listed, saved->name) ? "; the store of that name has another kind, types or id" : "");
	buffer_fini(&types);
	return EXIT_UNAVAILABLE;
}

/* Returns the exit status. */
static int report_mismatch(enum backup_match match, const struct backup_store *saved, const struct backup_target *target)
{
	const char *kind = backup_kind_name(saved->shape.kind);
	char from[ID_SHORT_SIZE], to[ID_SHORT_SIZE];

	id_format_short(&saved->id, from);
	id_format_short(&target->id, to);
	switch ((int)match) {
	case MATCH_NO_KEY:
		report("wrong-key", (const char *const[]){"add that key with -k FILE", NULL},
			"%s '%s' with id %s was saved with a key that was not given", kind, saved->name, from);
		return EXIT_REFUSED;
	case MATCH_OTHER_STORE:
		report("other-store", (const char *const[]){"if both have the same key, give it with -k FILE", NULL},
			"the served %s '%s' may not be the store that was saved; to overwrite it anyway, "
			"give its key and --saved-id %s --id %s",
			kind, saved->name, from, to);
		return EXIT_REFUSED;
	case MATCH_SEVERAL_TARGETS:
		report("ambiguous", (const char *const[]){"choose one with --id; 'mosaik groups' lists the ids", NULL},
			"the network serves several stores that match %s '%s'", kind, saved->name);
		return EXIT_USAGE;
	default:
		report("ambiguous",
			(const char *const[]){"choose one with --saved-id; 'mosaik-backup list' shows the ids", NULL},
			"the backup has several stores that match %s '%s'", kind, saved->name);
		return EXIT_USAGE;
	}
}

/* ---- one store ---- */

static int report_not_empty(const char *kind, const char *name, uint64_t entries)
{
	report("not-empty", NULL,
		"%s '%s' has %" PRIu64 " entr%s; to erase its writes since the backup, name it, or add --force", kind, name,
		entries, entries == 1 ? "y" : "ies");
	return EXIT_DATA;
}

static int report_not_kept(const struct remote *remote, const struct backup_store *saved)
{
	struct store_settings edit = {0};
	char advice[ADVICE_SIZE];

	store_settings_set_number(&edit, SETTING_KEEP_DONE,
		saved->settings.keep_done > 0 ? saved->settings.keep_done : ADVISED_KEEP_DONE);
	report("not-kept", NULL, "pqueue '%s' keeps no done jobs, but the backup has %" PRIu64 "; run %s", saved->name,
		saved->done_jobs, remote_settings_advise(remote, &edit, advice));
	return EXIT_CONFIG;
}

static int report_refusal(const struct remote *remote, const struct backup_restore *restore, const char *kind, const char *name)
{
	const struct store_settings lifted = {.named = SETTING_BIT(SETTING_CAPACITY)};
	char advice[ADVICE_SIZE];

	switch ((int)restore->verdict) {
	case STAGING_JOBS_RUNNING:
		report("jobs-running",
			(const char *const[]){"stop the workers first; 'mosaik-pqueue ls --taken' lists their jobs",
				"the job of a killed worker counts until its lease has ended", NULL},
			"%s '%s' has %" PRIu64 " running job%s", kind, name, restore->count, restore->count == 1 ? "" : "s");
		return EXIT_TEMPORARY;
	case STAGING_DISCARDED:
		report("superseded", NULL, "another restore of %s '%s' has begun, or this one was idle for %d s", kind, name,
			STAGING_TIMEOUT / 1000);
		return EXIT_TEMPORARY;
	case STAGING_NOT_EMPTY:
		return report_not_empty(kind, name, restore->count);
	case STAGING_ONCE_SET:
		report("set-before", NULL, "%s '%s' is set, and the backup differs", kind, name);
		return EXIT_DATA;
	case STAGING_OVER_CAPACITY:
		report("full", NULL, "the saved jobs exceed the capacity of %s '%s', which is %" PRIu64 "; to lift it, run %s",
			kind, name, restore->count, remote_settings_advise(remote, &lifted, advice));
		return EXIT_DATA;
	default:
		report("malformed", NULL, "%s '%s' rejected the saved content", kind, name);
		return EXIT_DATA;
	}
}

static void limit_stall(const struct common *common, struct remote *remote)
{
	if (!common->has_timeout && (!common->has_wait || common_waits_bounded(common)))
		remote_deadline(remote, remote_now(remote) + msec_max(STALL_MAX, common->has_wait ? common->wait : 0));
}

/* Sends commands until the restore ends or reaches the step `until`. */
static void send_until(const struct job *job, struct remote *remote, const struct backup_store *saved,
	struct backup_restore *restore, enum restore_step until)
{
	remote_set_idempotent(remote, true);
	while (restore->step != RESTORE_STEP_FINISHED && restore->step != RESTORE_STEP_END && restore->step != until) {
		struct client_request request = {.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&restore->command)};
		struct client_fact answer = {0};
		struct restore_reply reply;
		msec send_at;

		limit_stall(&job->settings->common, remote);
		reply.reason = remote_ask(remote, &request, &answer);
		reply.result = answer.bytes;
		reply.position = answer.position;
		reply.was_repeated = remote_was_repeated(remote);
		send_at = backup_restore_reply(restore, remote_now(remote), &reply);
		progress_show_bytes(job->progress, remote_now(remote), saved->content.size - restore->unsent.size);
		if (send_at > remote_now(remote))
			(void)remote_move(remote);
		while (remote_now(remote) < send_at && remote_wait(remote, false, send_at))
			;
	}
}

static void send_end(struct remote *remote, const struct backup_restore *restore)
{
	struct client_request request = {.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&restore->command)};
	uint64_t ticket = remote_send(remote, &request);
	msec until = remote_now(remote) + END_WITHIN;
	struct client_fact fact;

	remote_deadline(remote, MSEC_NEVER);
	while (ticket != 0 && remote_next(remote, until, &fact) && fact.ticket != ticket)
		;
}

/* Keeps tokens and new keys above the saved ones even if the replicas' clocks are behind. Returns the error of remote_ask. */
static enum error raise_tokens(const struct common *common, struct remote *remote, const struct backup_store *saved)
{
	struct buffer stamp = {0};
	struct client_fact answer;
	enum error error;

	pqueue_stamp(&stamp, (msec)(saved->saved_at + 1), bytes_of(NULL, 0));
	remote_set_idempotent(remote, true);
	limit_stall(common, remote);
	error = remote_ask(remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&stamp)}, &answer);
	buffer_fini(&stamp);
	return error;
}

/* Versions are positions in the store's log, which a restore cannot move. */
static void warn_of_lower_version(const struct backup_store *saved, uint64_t version)
{
	if (version <= saved->version)
		warn("%s '%s' was saved at version %" PRIu64 " and continues from version %" PRIu64
		     ", so versions repeat; discard those that clients have kept",
			collection_kind_name(saved->shape.kind), saved->name, saved->version, version);
}

/* It never advises clearing the store, because the saved content alone may exceed the limit. */
static void report_no_room(struct remote *remote, const char *kind, const char *name)
{
	const struct store_settings lifted = {.named = SETTING_BIT(SETTING_QUOTA)};
	char advice[ADVICE_SIZE];
	struct store_info info;

	report("no-capacity", NULL,
		"%s '%s' would exceed its quota, or the memory budget or disk space of a replica, where both the old and "
		"the saved content count; raise that limit",
		kind, name);
	if (remote_settings_query(remote, QUERY_LOCAL, &info) == OK && info.settings.quota > 0)
		inform("to lift its quota, run %s", remote_settings_advise(remote, &lifted, advice));
}

/* Returns the exit status of a restore that has had no effect. */
static int report_unchanged(struct remote *remote, const struct backup_restore *restore, const struct backup_store *saved)
{
	const char *kind = collection_kind_name(saved->shape.kind);

	if (restore->error == OK && restore->verdict == STAGING_KEEPS_NO_DONE)
		return report_not_kept(remote, saved);
	if (restore->error == OK)
		return report_refusal(remote, restore, kind, saved->name);
	if (restore->error == ERROR_NO_CAPACITY) {
		report_no_room(remote, kind, saved->name);
		return EXIT_TEMPORARY;
	}
	/* Only the fate of a part is unknown, which does not matter. */
	return remote_outcome(remote, restore->error == ERROR_INDETERMINATE ? ERROR_TIMEOUT : restore->error);
}

/* Returns EXIT_YES if the restore would erase nothing that the user has not chosen to lose. */
static int check_loss(const struct job *job, struct remote *remote, const struct backup_store *saved)
{
	struct store_info info;

	if (backup_may_erase(&job->request))
		return EXIT_YES;
	limit_stall(&job->settings->common, remote);
	enum error error = remote_settings_query(remote, QUERY_STRONG, &info);

	if (error != OK)
		return remote_outcome(remote, error);
	return info.entries == 0 ? EXIT_YES
				 : report_not_empty(collection_kind_name(saved->shape.kind), saved->name, info.entries);
}

/* Returns the status of check_loss. It checks again before the commit, because a client may write during a long upload. */
static int send_all(const struct job *job, struct remote *remote, const struct backup_store *saved,
	struct backup_restore *restore)
{
	send_until(job, remote, saved, restore, RESTORE_STEP_COMMIT);
	int status = restore->step == RESTORE_STEP_COMMIT ? check_loss(job, remote, saved) : EXIT_YES;

	if (status != EXIT_YES)
		backup_restore_cancel(restore);
	send_until(job, remote, saved, restore, RESTORE_STEP_END);
	return status;
}

/* Returns the exit status of a store that is unchanged; otherwise *effect decides it. Sets *version if it was replaced. */
static int restore_into(const struct job *job, struct remote *remote, const struct backup_store *saved,
	enum restore_effect *effect, uint64_t *version)
{
	const struct common *common = &job->settings->common;
	const char *kind = collection_kind_name(saved->shape.kind);
	struct backup_restore restore;
	struct keypair random;

	if (backup_restore_has_records(saved) && !remote_has_capabilities(remote, SKILL_V0_9))
		return remote_outcome(remote, ERROR_OLDER_MEMBER);
	enum error raised = saved->shape.kind == COLLECTION_PQUEUE ? raise_tokens(common, remote, saved) : OK;

	key_random(&random);
	backup_restore_init(&restore, saved, &random.public_key);
	if (!backup_may_erase(&job->request) && remote_has_capabilities(remote, SKILL_V0_9))
		backup_restore_keep_entries(&restore);
	int status = send_all(job, remote, saved, &restore);

	if (restore.effect == RESTORE_REPLACED) {
		*version = restore.version;
		warn_of_lower_version(saved, restore.version);
		if (raised != OK)
			warn("cannot confirm that the fencing tokens of %s '%s' were raised (%s), so they may repeat; "
			     "restore it again",
				kind, saved->name, error_name(raised));
		send_end(remote, &restore);
	} else if (restore.effect == RESTORE_UNKNOWN) {
		report("indeterminate", (const char *const[]){"check the store, or restore it again", NULL},
			"%s '%s' has either its old or the saved content; the reply was lost", kind, saved->name);
	} else {
		if (status == EXIT_YES)
			status = report_unchanged(remote, &restore, saved);
		if (restore.step == RESTORE_STEP_END)
			send_end(remote, &restore);
	}
	*effect = restore.effect;
	backup_restore_fini(&restore);
	return status;
}

/* Returns the exit status, and sets *version if the store was replaced. */
static int replace_collection(struct job *job, const struct backup_store *saved, const struct backup_target *target,
	uint64_t *version)
{
	struct store_link link = {.wanted = {.needs_machine = true,
					  .permission = ACCESS_WRITE,
					  .waiting = WAITS_FOR_FAILOVER,
					  .knows_outcome = true}};
	enum restore_effect effect = RESTORE_UNCHANGED;
	int status;
	struct remote *remote = store_open(job->settings, target, &link, &status);

	if (remote == NULL)
		return status;
	status = check_loss(job, remote, saved);
	if (status == EXIT_YES)
		status = restore_into(job, remote, saved, &effect, version);
	status = remote_free(remote, status);
	if (effect != RESTORE_UNCHANGED)
		return effect == RESTORE_REPLACED ? EXIT_YES : EXIT_DEADLINE;
	return status == EXIT_DEADLINE ? EXIT_TEMPORARY : status; /* no COMMIT was applied, whatever became of the last part */
}

/* Returns the exit status. */
static int replace_content(struct job *job, const struct backup_store *saved, const struct backup_target *target)
{
	uint64_t version = 0;
	struct restore_plan plan = {.progress = job->progress};
	bool is_stream = saved->shape.kind == BACKUP_STREAM;
	int status = is_stream ? streams_plan(job->settings, saved, target, &plan) : EXIT_YES;

	if (status == EXIT_YES) {
		uint64_t size = is_stream ? plan.stream.items.size + plan.forecast.bytes : saved->content.size;

		if (!disks_have_room(job->settings, target, size, &job->unmeasured))
			return EXIT_TEMPORARY;
		status = is_stream ? streams_restore(job->settings, saved, target, &plan, &version)
				   : replace_collection(job, saved, target, &version);
	}
	if (status == EXIT_YES || status == EXIT_TEMPORARY || status == EXIT_DEADLINE || status == EXIT_UNAVAILABLE)
		job->has_full_disk |= disks_report_full(job->settings, target, version);
	return status;
}

/* An unknown outcome outranks every other failure, because those mean that a store is unchanged. */
static int worse(int a, int b)
{
	return a == EXIT_DEADLINE || b == EXIT_DEADLINE ? EXIT_DEADLINE : stores_worse(a, b);
}

/* Returns the exit status. A store that --create has made gets its saved settings even if its content fails. */
static int fill_target(struct job *job, const struct backup_store *saved, const struct backup_target *target)
{
	bool is_new = id_table_get(&job->created, &saved->id) != NULL;
	int status = is_new ? saved_settings_lift(job->settings, saved, target) : EXIT_YES;

	if (status == EXIT_YES)
		status = replace_content(job, saved, target);
	if (is_new && saved_settings_apply(job->settings, saved, target) != EXIT_YES)
		job->settings_status = EXIT_DEADLINE;
	else if (!is_new && job->settings->creates && status == EXIT_YES)
		saved_settings_compare(job->settings, saved, target);
	return status;
}

/* Returns the exit status. */
static int restore_store(struct job *job, const struct backup_store *original)
{
	const struct backup_target *target = NULL;
	enum backup_match match = backup_match(&job->request, original, &target);
	struct backup_store renamed = *original;
	const struct backup_store *saved = match == MATCH_NO_KEY || match == MATCH_SEVERAL_SAVED ? original : &renamed;
	char id[ID_SHORT_SIZE];
	int status;

	if (match == MATCH_SKIPPED)
		return EXIT_YES;
	snprintf(renamed.name, sizeof renamed.name, "%s", backup_target_name(&job->request, original));
	if (match == MATCH_UNSERVED && id_table_get(&job->uncreated, &saved->id)) {
		report("not-restored", NULL, "%s '%s' is not restored, because it could not be created",
			backup_kind_name(saved->shape.kind), renamed.name);
		return EXIT_UNAVAILABLE;
	}
	if (match == MATCH_FOUND)
		status = fill_target(job, saved, target);
	else
		status = match == MATCH_UNSERVED ? report_unserved(job, saved) : report_mismatch(match, saved, target);
	id_format_short(&saved->id, id);
	if (status != EXIT_YES && status != EXIT_DEADLINE)
		report("not-restored", NULL, "%s '%s' is unchanged; its saved id is %s", backup_kind_name(saved->shape.kind),
			renamed.name, id);
	return status;
}

/* Returns the exit status. */
static int restore_stores(struct job *job)
{
	const struct backup *backup = job->request.backup;
	int status = EXIT_YES;

	for (size_t i = 0; i < backup->count; i++)
		if (backup_is_requested(&job->request, &backup->store[i]))
			job->progress->total += backup->store[i].content.size;
	for (size_t i = 0; i < backup->count; i++) {
		status = worse(status, restore_store(job, &backup->store[i]));
		if (backup_is_requested(&job->request, &backup->store[i]))
			job->progress->earlier += backup->store[i].content.size;
	}
	progress_end(job->progress);
	return status;
}

int restore_run(const struct backup_settings *settings, const char *path, const struct texts *names)
{
	struct backup_input input;
	struct id *keys = memory_new((settings->keys.count + 1) * sizeof *keys);
	struct progress progress = progress_begin(&settings->common, -1, progress_clock());
	struct job job = {.settings = settings,
		.progress = &progress,
		.request = {.backup = &input.backup,
			.operand = names->text,
			.operands = names->count,
			.key = keys,
			.keys = settings->keys.count,
			.into = settings->into,
			.is_forced = settings->force,
			.saved_id = settings->saved_id,
			.target_id = settings->id}};
	int status = EXIT_YES;

	if (settings->all == (names->count > 0))
		usage_error("'restore' needs either the names of stores or --all");
	if (settings->into && names->count != 1)
		usage_error("--into needs exactly one STORE");
	if (settings->into && (*settings->into == '\0' || strlen(settings->into) > BACKUP_NAME_MAX))
		usage_error("--into needs a name of 1 to %d bytes", BACKUP_NAME_MAX);
	options_require_network(&settings->common);
	for (size_t i = 0; i < settings->keys.count; i++)
		keys[i] = store_key_fingerprint(settings, settings->keys.text[i]);
	backup_input_open(path, &input);
	check_names(&job.request, path);
	backup_input_detach(&input, &job.request);
	if (settings->creates)
		status = missing_create(settings, &job.request, &job.created, &job.uncreated);
	find_targets(&job, path);
	status = worse(status, restore_stores(&job));
	status = worse(status, job.settings_status);
	id_table_fini(&job.created);
	id_table_fini(&job.uncreated);
	memory_free(keys);
	memory_free(job.listed.store);
	backup_input_close(&input);
	return status == EXIT_YES && job.has_full_disk ? EXIT_NO : status;
}
