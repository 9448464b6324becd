/*
 * save.c - saves collections, one after the other, each from one snapshot (backup/backup_save.h).
 *
 * A store that cannot be read is reported and left out. A failure of the output ends the backup.
 */
#include <string.h>

#include "backup/backup_save.h"
#include "base/memory.h"
#include "cmd/mosaik-backup/output.h"
#include "cmd/mosaik-backup/stores.h"
#include "cmd/mosaik-backup/subcommands.h"
#include "cmd/options/exit.h"
#include "cmd/options/group_key.h"
#include "cmd/options/group_name.h"

#define STALL_MAX 30000   /* msec to wait for one answer, without -W */

struct saver {
	const struct backup_settings *settings;
	struct backup_output *output;
	struct backup_writer writer;
	int output_status;
};

/* Without -W, the limit applies to each request, so that it fits a store of any size and a reader of any speed. */
static enum error ask(const struct saver *saver, struct remote *remote, const struct client_request *request,
	struct client_fact *answer)
{
	const struct common *common = &saver->settings->common;
	bool has_limit = !common->has_timeout && (!common->has_wait || common_waits_bounded(common));
	enum error error;

	if (has_limit)
		remote_deadline(remote, remote_now(remote) + msec_max(STALL_MAX, common->has_wait ? common->wait : 0));
	error = remote_ask(remote, request, answer);
	if (has_limit)
		remote_deadline(remote, MSEC_NEVER);
	return error;
}

/* Returns the exit status. */
static int read_store(struct saver *saver, struct remote *remote, struct backup_save *save)
{
	enum backup_save_step step = BACKUP_SAVE_MORE;

	while (step == BACKUP_SAVE_MORE && saver->output_status == EXIT_YES) {
		struct client_request request = {.kind = REQUEST_QUERY, .level = QUERY_STRONG};
		struct client_fact answer;
		struct buffer query = {0};
		enum error error;

		request.snapshot = backup_save_ask(save, &query) ? SNAPSHOT_BEGIN : SNAPSHOT_CONTINUE;
		request.bytes = buffer_bytes(&query);
		error = ask(saver, remote, &request, &answer);
		buffer_fini(&query);
		if (error != OK)
			return remote_outcome(remote, error);
		step = backup_save_answer(save, (uint64_t)catalog_wall(remote_catalog(remote), remote_now(remote)),
			answer.position, answer.bytes);
		saver->output_status = backup_output_write(saver->output, remote, &saver->writer.output);
	}
	if (step == BACKUP_SAVE_UNSTABLE) {
		report("no-answer", NULL, "%s '%s': the link to its replicas failed %d times",
			collection_kind_name(save->store.shape.kind), save->store.name, BACKUP_SAVE_TRIES);
		return EXIT_UNAVAILABLE;
	}
	return step == BACKUP_SAVE_MALFORMED ? remote_malformed() : EXIT_YES;
}

/* Returns the exit status. */
static int save_store(struct saver *saver, const struct listed_store *store)
{
	struct backup_save save = {.writer = &saver->writer, .store.shape = store->shape};
	struct remote_wanted wanted = {.is_persistent = true};
	int status = EXIT_YES;
	struct remote *remote = store_open(saver->settings, store, &wanted, &status);

	if (!remote)
		return status;
	memcpy(save.store.name, store->name, sizeof store->name);
	remote_require(remote, SKILL_SNAPSHOT_READS);
	if (remote_member_has(remote, SKILL_SNAPSHOT_READS) || remote_move(remote)) {
		status = read_store(saver, remote, &save);
	} else {
		report("older-member", NULL, "every replica of %s '%s' runs an older version; upgrade one, or use 'dump'",
			wanted.kind, store->name);
		status = EXIT_PROTOCOL;
	}
	status = remote_free(remote, status);
	return status == EXIT_DEADLINE && !saver->settings->common.has_timeout ? EXIT_UNAVAILABLE : status;
}

/* Returns the exit status. */
static int report_unlisted(const struct backup_settings *settings, const struct texts *names,
	const struct listed_stores *stores)
{
	const char *network = settings->common.network_text;
	int status = stores->count > 0 ? EXIT_YES : EXIT_UNAVAILABLE;

	if (stores->count == 0 && names->count == 0)
		report("no-replica", NULL, "no collection is served on network '%s'", network);
	for (size_t i = 0; i < names->count; i++) {
		if (stores_have(stores, names->text[i]))
			continue;
		report("no-replica", NULL, "no live replica of a collection '%s' on network '%s'", names->text[i], network);
		status = EXIT_UNAVAILABLE;
	}
	return status;
}

int save_run(const struct backup_settings *settings, const char *path, const struct texts *names)
{
	struct saver saver = {.settings = settings, .output_status = EXIT_YES};
	struct listed_stores stores;
	size_t saved = 0;
	int status;

	options_require_network(&settings->common);
	for (size_t i = 0; i < names->count; i++)
		group_name_check("store", names->text[i]);
	for (size_t i = 0; i < settings->keys.count; i++)
		(void)group_key(&settings->common, "", "", settings->keys.text[i]); /* exits now if the file is unusable */
	stores = stores_find(settings, names);
	status = report_unlisted(settings, names, &stores);
	saver.output = backup_output_open(path);
	backup_writer_init(&saver.writer);
	for (size_t i = 0; i < stores.count && saver.output_status == EXIT_YES; i++) {
		const struct listed_store *store = &stores.store[i];
		int outcome = save_store(&saver, store);

		if (outcome != EXIT_YES)
			report("not-saved", NULL, "%s '%s' is not in the backup", collection_kind_name(store->shape.kind),
				store->name);
		saved += outcome == EXIT_YES;
		status = stores_worse(status, outcome);
	}
	/* A backup without any store must not replace an earlier one. */
	if (saved > 0 && saver.output_status == EXIT_YES) {
		backup_write_end(&saver.writer);
		saver.output_status = backup_output_write(saver.output, NULL, &saver.writer.output);
		if (saver.output_status == EXIT_YES)
			saver.output_status = backup_output_commit(saver.output);
	}
	backup_writer_fini(&saver.writer);
	backup_output_free(saver.output);
	memory_free(stores.store);
	return saver.output_status != EXIT_YES ? saver.output_status : status;
}
