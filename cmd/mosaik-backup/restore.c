/*
 * restore.c - replaces the content of stores with that of a backup.
 */
#include <inttypes.h>
#include <string.h>

#include "backup/backup_restore.h"
#include "base/memory.h"
#include "cmd/mosaik-backup/input.h"
#include "cmd/mosaik-backup/stores.h"
#include "cmd/mosaik-backup/subcommands.h"
#include "cmd/options/exit.h"
#include "keys/key.h"

#define STALL_MAX 30000 /* msec to wait for one reply, without -W */
#define END_WITHIN 2000 /* msec; the store is already restored, so the cleanup must not delay the exit */

struct job {
	const struct backup_settings *settings;
	const struct backup *backup;
	const struct texts *names;
	struct listed_stores listed;
};

/* ---- matching saved stores to served ones ---- */

static bool is_selected(const struct job *job, const struct backup_store *saved)
{
	if (job->settings->saved_version != 0 && saved->version != job->settings->saved_version)
		return false;
	for (size_t i = 0; i < job->names->count; i++)
		if (strcmp(job->names->text[i], saved->name) == 0)
			return true;
	return job->settings->all;
}

static void check_names(const struct job *job, const char *path)
{
	for (size_t i = 0; i < job->names->count; i++) {
		bool is_saved = false;

		for (size_t at = 0; at < job->backup->count; at++)
			is_saved |= strcmp(job->backup->store[at].name, job->names->text[i]) == 0 &&
				is_selected(job, &job->backup->store[at]);
		if (!is_saved)
			fail(EXIT_USAGE, "usage",
				(const char *const[]){"'mosaik-backup list' shows the stores of a backup", NULL},
				"backup '%s' has no store '%s'%s; nothing was changed", path, job->names->text[i],
				job->settings->saved_version != 0 ? " with that version" : "");
	}
}

static bool same_types(const struct collection_shape *a, const struct collection_shape *b)
{
	for (unsigned part = 0; part < PARTS && a->kind == b->kind; part++)
		if (collection_has(a->kind, (enum part)part) && a->type[part] != b->type[part])
			return false;
	return a->kind == b->kind;
}

/* Returns how many served stores fit, and sets *out to the last. Those with the saved capacity are preferred. */
static size_t find_targets(const struct job *job, const struct backup_store *saved, const struct listed_store **out)
{
	const char *id = job->settings->id ? job->settings->id : "";
	size_t count = 0;

	for (int any_capacity = 0; any_capacity < 2 && count == 0; any_capacity++) {
		for (size_t i = 0; i < job->listed.count; i++) {
			const struct listed_store *store = &job->listed.store[i];

			if (strcmp(store->name, saved->name) != 0 || !same_types(&store->shape, &saved->shape) ||
				strncmp(store->id, id, strlen(id)) != 0 ||
				(!any_capacity && store->shape.capacity != saved->shape.capacity))
				continue;
			*out = store;
			count++;
		}
	}
	return count;
}

static bool has_rival(const struct job *job, const struct backup_store *saved, const struct listed_store *target)
{
	for (size_t i = 0; i < job->backup->count; i++) {
		const struct backup_store *other = &job->backup->store[i];
		const struct listed_store *its = NULL;

		if (other != saved && strcmp(other->name, saved->name) == 0 && is_selected(job, other) &&
			find_targets(job, other, &its) == 1 && its == target)
			return true;
	}
	return false;
}

static int report_unserved(const struct job *job, const struct backup_store *saved)
{
	const char *kind = collection_kind_name(saved->shape.kind);
	struct buffer types = {0};

	collection_types_print(&saved->shape, &types);
	report("no-replica", (const char *const[]){"serve the store with the saved kind and types first", NULL},
		"%s '%s' with types %.*s is not served on network '%s'%s", kind, saved->name, (int)types.size,
		(const char *)buffer_bytes(&types).data, job->settings->common.network_text,
		stores_have(&job->listed, saved->name) ? "; the store of that name has another kind, types or id" : "");
	buffer_fini(&types);
	return EXIT_UNAVAILABLE;
}

/* ---- one store ---- */

static int report_refusal(const struct backup_restore *restore, const char *kind, const char *name)
{
	switch ((int)restore->verdict) {
	case STAGING_JOBS_RUNNING:
		report("jobs-running",
			(const char *const[]){"stop the workers first; 'mosaik-pqueue ls --taken' lists their jobs", NULL},
			"%s '%s' has %" PRIu64 " running job%s", kind, name, restore->count, restore->count == 1 ? "" : "s");
		return EXIT_TEMPORARY;
	case STAGING_DISCARDED:
		report("superseded", NULL, "another restore of %s '%s' has begun, or this one was idle for %d s", kind, name,
			STAGING_TIMEOUT / 1000);
		return EXIT_TEMPORARY;
	case STAGING_ONCE_SET:
		report("set-before", NULL, "%s '%s' is set, and the backup differs", kind, name);
		return EXIT_DATA;
	case STAGING_OVER_CAPACITY:
		report("full", NULL, "the saved jobs exceed the capacity of %s '%s', which is %" PRIu64 "", kind, name,
			restore->count);
		return EXIT_DATA;
	default:
		report("malformed", NULL, "%s '%s' rejected the saved content", kind, name);
		return EXIT_DATA;
	}
}

static void send_all(const struct common *common, struct remote *remote, struct backup_restore *restore)
{
	bool limits_stalls = !common->has_timeout && (!common->has_wait || common_waits_bounded(common));

	remote_set_idempotent(remote, true);
	while (restore->step != RESTORE_STEP_FINISHED && restore->step != RESTORE_STEP_END) {
		struct client_request request = {.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&restore->command)};
		struct client_fact answer = {0};
		struct restore_reply reply;
		msec send_at;

		if (limits_stalls)
			remote_deadline(remote, remote_now(remote) + msec_max(STALL_MAX, common->has_wait ? common->wait : 0));
		reply.reason = remote_ask(remote, &request, &answer);
		reply.result = answer.bytes;
		reply.position = answer.position;
		reply.was_repeated = remote_was_repeated(remote);
		send_at = backup_restore_reply(restore, remote_now(remote), &reply);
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

/* Frees the remote. Returns the exit status. */
static int restore_into(const struct common *common, struct remote *remote, const struct backup_store *saved)
{
	const char *kind = collection_kind_name(saved->shape.kind);
	struct backup_restore restore;
	struct keypair random;
	int status = EXIT_YES;

	key_random(&random);
	backup_restore_init(&restore, saved, &random.public_key);
	send_all(common, remote, &restore);
	if (restore.effect == RESTORE_REPLACED)
		send_end(remote, &restore);
	else if (restore.effect == RESTORE_UNKNOWN)
		report("indeterminate", (const char *const[]){"check the store, or restore it again", NULL},
			"%s '%s' has either its old or the saved content; the reply was lost", kind, saved->name);
	else
		status = restore.error != OK ? remote_outcome(remote, restore.error)
					     : report_refusal(&restore, kind, saved->name);
	status = remote_free(remote, status);
	if (restore.effect != RESTORE_UNCHANGED)
		status = restore.effect == RESTORE_REPLACED ? EXIT_YES : EXIT_DEADLINE;
	else if (status == EXIT_DEADLINE)
		status = EXIT_TEMPORARY; /* no COMMIT was applied, whatever became of the last part */
	backup_restore_fini(&restore);
	return status;
}

static int restore_store(const struct job *job, const struct backup_store *saved)
{
	struct remote_wanted wanted = {.needs_machine = true, .writes = true, .is_persistent = true};
	const char *kind = collection_kind_name(saved->shape.kind);
	const struct listed_store *target = NULL;
	size_t targets = find_targets(job, saved, &target);
	struct remote *remote;
	int status;

	if (targets == 0)
		return report_unserved(job, saved);
	if (targets > 1) {
		report("ambiguous", (const char *const[]){"choose one with --id; 'mosaik groups' lists the ids", NULL},
			"the network serves %zu stores that match %s '%s'", targets, kind, saved->name);
		return EXIT_USAGE;
	}
	if (has_rival(job, saved, target)) {
		report("ambiguous",
			(const char *const[]){"choose one with --saved-version; 'mosaik-backup list' shows them", NULL},
			"the backup has several stores that match %s '%s'", kind, saved->name);
		return EXIT_USAGE;
	}
	remote = store_open(job->settings, target, &wanted, &status);
	if (remote == NULL)
		return status;
	if (!remote_check_capability(remote, SKILL_RESTORE))
		return remote_free(remote, EXIT_PROTOCOL);
	return restore_into(&job->settings->common, remote, saved);
}

/* An unknown outcome outranks every other failure, because those mean that a store is unchanged. */
static int worse(int a, int b)
{
	return a == EXIT_DEADLINE || b == EXIT_DEADLINE ? EXIT_DEADLINE : stores_worse(a, b);
}

int restore_run(const struct backup_settings *settings, const char *path, const struct texts *names)
{
	struct backup_input input;
	struct job job = {.settings = settings, .backup = &input.backup, .names = names};
	struct texts selected;
	int status = EXIT_YES;

	if (settings->all == (names->count > 0))
		usage_error("'restore' needs either the names of stores or --all");
	options_require_network(&settings->common);
	backup_input_open(path, &input);
	check_names(&job, path);
	selected = (struct texts){memory_new((input.backup.count + 1) * sizeof *selected.text), 0};
	for (size_t i = 0; i < input.backup.count; i++)
		if (is_selected(&job, &input.backup.store[i]))
			selected.text[selected.count++] = input.backup.store[i].name;
	if (selected.count == 0)
		fail(EXIT_USAGE, "usage", NULL, "backup '%s' has no store to restore", path);
	job.listed = stores_find(settings, &selected);
	for (size_t i = 0; i < input.backup.count; i++) {
		const struct backup_store *saved = &input.backup.store[i];
		int outcome = is_selected(&job, saved) ? restore_store(&job, saved) : EXIT_YES;

		if (outcome != EXIT_YES && outcome != EXIT_DEADLINE)
			report("not-restored", NULL, "%s '%s' is unchanged", collection_kind_name(saved->shape.kind),
				saved->name);
		status = worse(status, outcome);
	}
	memory_free(selected.text);
	memory_free(job.listed.store);
	backup_input_close(&input);
	return status;
}
