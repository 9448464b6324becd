/*
 * save.c - saves collections, one after the other, each from one snapshot (backup/backup_save.h).
 *
 * A store that cannot be read is reported and left out. A failure of the output ends the backup.
 */
#include <string.h>

#include "client/backup/backup_save.h"
#include "core/base/memory.h"
#include "cmd/mosaik-backup/output.h"
#include "cmd/mosaik-backup/stores.h"
#include "cmd/mosaik-backup/streams.h"
#include "cmd/mosaik-backup/subcommands.h"
#include "program/options/exit.h"
#include "program/options/group_name.h"
#include "consensus/state/settings_wire.h"

#define STALL_MAX 30000   /* msec to wait for one answer, without -W */
#define NOT_TRIED (-1)    /* in place of an exit status */
#define NOT_ADMITTED (-2) /* likewise: a ticket was refused, which is no matter of keys */

struct saver {
	const struct backup_settings *settings;
	struct backup_output *output;
	struct backup_writer writer;
	struct backup saved;   /* the headers of the complete sections */
	size_t saved_capacity;
	int output_status;
	bool has_conflict;   /* a saved store has another history, which is not in the backup */
	bool *is_key_used;   /* for each -k: it has opened a store */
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
static int read_history(const struct saver *saver, struct remote *remote, struct id *out)
{
	struct client_fact answer;
	struct client_status status;
	/* After a linearizable read, the replica has joined the history that serves clients. */
	enum error error = ask(saver, remote, &(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG}, &answer);

	if (error == OK)
		error = ask(saver, remote, &(struct client_request){.kind = REQUEST_STATUS}, &answer);
	if (error != OK)
		return remote_outcome(remote, error);
	if (remote_status(&answer, &status) != OK)
		return EXIT_PROTOCOL;
	*out = status.status.lineage;
	client_status_fini(&status);
	return EXIT_YES;
}

/* Reports a split brain, in which only the serving history is saved. Returns the exit status of the request. */
static int check_histories(struct saver *saver, struct remote *remote, const struct backup_store *store)
{
	static const char *const hints[] = {
		"'dump --history' reads the other; see 'Resolve a split brain' in mosaik-recovery(7)", NULL};
	struct client_histories histories;
	struct client_fact answer;
	enum error error = ask(saver, remote, &(struct client_request){.kind = REQUEST_HISTORIES}, &answer);

	if (error != OK)
		return remote_outcome(remote, error);
	if (client_histories_decode(answer.bytes, &histories) != OK)
		return remote_malformed();
	if (histories.count > 1) {
		report("conflict", hints, "%s '%s' has a split brain: of its %zu histories, only the serving one is saved",
			backup_kind_name(store->shape.kind), store->name, histories.count);
		saver->has_conflict = true;
	}
	return EXIT_YES;
}

/* Returns the exit status. */
static int read_settings(const struct saver *saver, struct remote *remote, struct backup_store *store)
{
	struct buffer query = {0};
	struct client_fact answer;
	struct store_info info;

	settings_query_encode(&query);
	const struct client_request request = {.kind = REQUEST_QUERY, .level = QUERY_STRONG, .bytes = buffer_bytes(&query)};
	enum error error = ask(saver, remote, &request, &answer);

	buffer_fini(&query);
	if (error != OK)
		return remote_outcome(remote, error);
	if (store_info_decode(answer.bytes, &info) != OK ||
		store_settings_invalid(&info.settings, backup_kind_name(store->shape.kind)) != 0)
		return remote_malformed();
	store->settings = info.settings;
	return EXIT_YES;
}

/* Returns the exit status. */
static int read_store(struct saver *saver, struct remote *remote, struct backup_save *save)
{
	enum backup_save_step step = BACKUP_SAVE_MORE;

	while (step == BACKUP_SAVE_MORE && saver->output_status == EXIT_YES) {
		struct client_request request = {.kind = REQUEST_QUERY, .level = QUERY_STRONG};
		struct client_fact answer;
		struct buffer query = {0};
		int status = save->offset == 0 ? read_history(saver, remote, &save->store.history) : EXIT_YES;
		enum error error;

		if (status != EXIT_YES)
			return status;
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
			backup_kind_name(save->store.shape.kind), save->store.name, BACKUP_SAVE_TRIES);
		return EXIT_UNAVAILABLE;
	}
	return step == BACKUP_SAVE_MALFORMED ? remote_malformed() : EXIT_YES;
}

/* Returns the outcome of a store for the exit status of its requests. */
static int outcome_of(const struct saver *saver, int status)
{
	if (status == EXIT_REFUSED)
		return NOT_ADMITTED;
	return status == EXIT_DEADLINE && !saver->settings->common.has_timeout ? EXIT_UNAVAILABLE : status;
}

/* Returns NULL, and sets *outcome to the exit status or NOT_ADMITTED, if it fails. A missing key is not reported yet. */
static struct remote *open_store(struct saver *saver, const struct backup_target *store, struct store_link *link, int *outcome)
{
	const struct texts *keys = &saver->settings->keys;

	*link = (struct store_link){.wanted = {.waiting = WAITS_FOR_FAILOVER, .hides_wrong_key = true}};
	struct remote *remote = store_open(saver->settings, store, link, outcome);

	if (!remote && link->wanted.is_ticket_refused)
		*outcome = NOT_ADMITTED;
	for (size_t i = 0; remote && i < keys->count; i++)
		saver->is_key_used[i] |= keys->text[i] == link->wanted.key_path;
	return remote;
}

/* Returns the exit status or NOT_ADMITTED. */
static int find_stages(struct saver *saver, struct backup_order *order, size_t source)
{
	struct backup_store stream = {.shape = order->store[source].shape};
	struct store_link link;
	int status = EXIT_YES;
	struct remote *remote = open_store(saver, &order->store[source], &link, &status);

	if (!remote)
		return status;
	status = read_settings(saver, remote, &stream);
	if (status == EXIT_YES)
		status = streams_find_stages(&saver->settings->common, remote, order, source,
			stream.settings.keep.deletes_finished);
	return outcome_of(saver, remote_free(remote, status));
}

/* Returns the exit status or NOT_ADMITTED. */
static int save_store(struct saver *saver, const struct backup_target *store)
{
	struct backup_save save = {.writer = &saver->writer, .store = {.shape = store->shape, .id = store->id}};
	struct store_link link;
	int status = EXIT_YES;
	struct remote *remote = open_store(saver, store, &link, &status);

	if (!remote)
		return status;
	memcpy(save.store.name, store->name, sizeof store->name);
	save.store.key = store_key_fingerprint(saver->settings, link.wanted.key_path);
	status = check_histories(saver, remote, &save.store);
	if (status == EXIT_YES)
		status = read_settings(saver, remote, &save.store);
	if (status == EXIT_YES && store->shape.kind == BACKUP_STREAM)
		status = streams_save(&saver->settings->common, remote, &save, saver->output, &saver->output_status);
	else if (status == EXIT_YES)
		status = read_store(saver, remote, &save);
	status = remote_free(remote, status);
	if (status == EXIT_YES) {
		struct backup *saved = &saver->saved;

		saved->store = memory_grow(saved->store, &saver->saved_capacity, saved->count + 1, sizeof *saved->store);
		saved->store[saved->count++] = save.store;
	}
	return outcome_of(saver, status);
}

/* Returns the exit status. */
static int report_unlisted(const struct backup_settings *settings, const struct texts *names, struct listed_stores *stores)
{
	const char *network = settings->common.network_text;
	int status = names->count == 0 ? stores_report_unserved(settings, stores) : EXIT_YES;

	if (stores->count == 0)
		status = EXIT_UNAVAILABLE;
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

static bool is_named(const struct texts *names, const struct backup_target *store)
{
	for (size_t i = 0; i < names->count; i++)
		if (backup_operand_names(names->text[i], store->shape.kind, store->name))
			return true;
	return names->count == 0;
}

static size_t count_streams(const struct texts *names, const struct listed_stores *stores)
{
	size_t count = 0;

	for (size_t i = 0; i < stores->count; i++)
		count += stores->store[i].shape.kind == BACKUP_STREAM && is_named(names, &stores->store[i]);
	return count;
}

/* Returns the result of backup_order_finish. Sets the outcome of each store that is to be saved to EXIT_YES. */
static size_t *plan_order(struct saver *saver, const struct texts *names, const struct listed_stores *stores, int *outcome)
{
	struct backup_order order = {stores->store, .count = stores->count};
	bool may_have_stages = count_streams(names, stores) > 1;

	for (size_t i = 0; i < stores->count; i++) {
		outcome[i] = is_named(names, &stores->store[i]) ? EXIT_YES : NOT_TRIED;
		if (outcome[i] == EXIT_YES && may_have_stages && stores->store[i].shape.kind == BACKUP_STREAM)
			outcome[i] = find_stages(saver, &order, i);
	}
	return backup_order_finish(&order);
}

/* outcome: for each listed store, its exit status or NOT_TRIED. */
static bool has_saved_namesake(const struct listed_stores *stores, const int *outcome, const struct backup_target *store)
{
	for (size_t i = 0; i < stores->count; i++)
		if (outcome[i] == EXIT_YES && stores->store[i].shape.kind == store->shape.kind &&
			strcmp(stores->store[i].name, store->name) == 0)
			return true;
	return false;
}

/* Among named stores of one kind and name, the keys select, unless one of them has opened nothing. Returns the exit status. */
static int report_locked(const struct saver *saver, const struct texts *names, const struct listed_stores *stores,
	const int *outcome)
{
	const struct texts *keys = &saver->settings->keys;
	bool keys_select = names->count > 0;
	int status = EXIT_YES;

	for (size_t i = 0; i < keys->count; i++) {
		if (!saver->is_key_used[i])
			warn("the key '%s' has opened none of the stores", keys->text[i]);
		keys_select &= saver->is_key_used[i];
	}
	for (size_t i = 0; i < stores->count; i++) {
		const struct backup_target *store = &stores->store[i];
		char id[ID_SHORT_SIZE];

		if (outcome[i] != EXIT_REFUSED || (keys_select && has_saved_namesake(stores, outcome, store)))
			continue;
		id_format_short(&store->id, id);
		report("wrong-key", (const char *const[]){"add its key with -k FILE", NULL},
			"%s '%s' is not in the backup, because no key opens it; its id is %s",
			backup_kind_name(store->shape.kind), store->name, id);
		status = EXIT_REFUSED;
	}
	return status;
}

/* Returns the exit status. */
static int save_stores(struct saver *saver, const struct texts *names, struct listed_stores *stores)
{
	int status = report_unlisted(saver->settings, names, stores);
	int *outcome = memory_new((stores->count + 1) * sizeof *outcome);
	size_t *order = plan_order(saver, names, stores, outcome);

	if (count_streams(names, stores) > 0)
		backup_writer_init_for_streams(&saver->writer);
	else
		backup_writer_init(&saver->writer);
	for (size_t turn = 0; turn < stores->count; turn++) {
		size_t i = order[turn];
		const struct backup_target *store = &stores->store[i];

		if (outcome[i] == EXIT_YES)
			outcome[i] = saver->output_status == EXIT_YES ? save_store(saver, store) : NOT_TRIED;
		if (outcome[i] == EXIT_YES || outcome[i] == NOT_TRIED || outcome[i] == EXIT_REFUSED)
			continue;
		report("not-saved", NULL, "%s '%s' is not in the backup", backup_kind_name(store->shape.kind), store->name);
		status = stores_worse(status, outcome[i] == NOT_ADMITTED ? EXIT_REFUSED : outcome[i]);
	}
	if (saver->output_status == EXIT_YES)
		status = stores_worse(status, report_locked(saver, names, stores, outcome));
	memory_free(order);
	memory_free(outcome);
	return status == EXIT_YES && saver->has_conflict ? EXIT_DATA : status;
}

/* Returns the exit status. The nodes are asked last, so that they also report a rollback during the backup. */
static int compare_with_earlier(struct saver *saver)
{
	if (!backup_output_has_earlier(saver->output))
		return EXIT_YES;
	int status = stores_mark_rolled_back(saver->settings, &saver->saved);

	return status == EXIT_YES ? backup_output_compare(saver->output, &saver->saved) : status;
}

/* Returns the NAME of KIND:NAME, or else the whole operand. */
static const char *without_kind(const char *operand)
{
	const char *colon = strchr(operand, ':');
	enum collection_kind kind;

	if (colon == NULL || colon[1] == '\0' ||
		backup_kind_from_name(bytes_of(operand, (size_t)(colon - operand)), &kind) != OK)
		return operand;
	return colon + 1;
}

int save_run(const struct backup_settings *settings, const char *path, const struct texts *names)
{
	struct saver saver = {.settings = settings, .output_status = EXIT_YES};
	const struct progress progress = progress_begin(&settings->common, -1, progress_clock());
	struct listed_stores stores;
	int status;

	options_require_network(&settings->common);
	for (size_t i = 0; i < names->count; i++)
		group_name_check("store", without_kind(names->text[i]));
	for (size_t i = 0; i < settings->keys.count; i++)
		(void)store_key_fingerprint(settings, settings->keys.text[i]); /* exits now if the file is unusable */
	stores = stores_find(settings, names);
	if (strpbrk(path, "/.") == NULL && strcmp(path, "-") != 0 && stores_have(&stores, path))
		usage_error("'%s' is a store, but the first operand is the backup file; for a file of this name, use ./%s",
			path, path);
	saver.output = backup_output_open(path, progress);
	saver.is_key_used = memory_new((settings->keys.count + 1) * sizeof *saver.is_key_used);
	status = save_stores(&saver, names, &stores);
	if (saver.saved.count > 0 && saver.output_status == EXIT_YES) {
		backup_write_end(&saver.writer);
		saver.output_status = backup_output_write(saver.output, NULL, &saver.writer.output);
		if (saver.output_status == EXIT_YES && status == EXIT_YES && !settings->force)
			status = compare_with_earlier(&saver);
		if (saver.output_status == EXIT_YES)
			saver.output_status = backup_output_commit(saver.output, status != EXIT_YES);
		if (saver.output_status == EXIT_YES && status == EXIT_YES)
			backup_output_remove_partial(saver.output, &saver.saved);
	}
	backup_writer_fini(&saver.writer);
	backup_fini(&saver.saved);
	backup_output_free(saver.output);
	memory_free(saver.is_key_used);
	memory_free(stores.store);
	return saver.output_status != EXIT_YES ? saver.output_status : status;
}
