/*
 * collection_batch.c - `del --prefix` and `retry`: verbs that list a page, change its entries, and go on to the next page.
 *
 * They are not atomic. Without -W, each request has its own timeout.
 */
#include <inttypes.h>

#include "base/table.h"
#include "cmd/collections/collection_command.h"
#include "cmd/collections/collection_pages.h"
#include "collections/lease.h"
#include "collections/map_wire.h"
#include "collections/sequence.h"
#include "collections/set_wire.h"

#define DELETE_BATCH 4096   /* keys in one command */

struct bulk_change {
	const struct collection_settings *settings;
	struct remote *remote;
	struct collection_shape shape;
	bool has_proposed;        /* so entries may have changed, even if no reply has arrived */
	uint64_t changed;         /* entries */
	uint64_t version;         /* of the last write; 0: none */
	struct id_table wanted;   /* retry: the hashes of the keys that were not found yet */
	uint64_t listed;          /* retry: the wanted jobs that were listed as failed */
	struct buffer keys;       /* retry: a sequence of those on the current page */
};

/* Returns the exit status. *result is borrowed until the next request. */
static int exchange(struct bulk_change *batch, const struct client_request *request, struct result *result)
{
	struct client_fact answer;
	enum error error = remote_ask(batch->remote, request, &answer);

	*result = (struct result){.outcome = OUTCOME_MALFORMED};
	if (error != OK)
		return remote_outcome(batch->remote, error);
	if (result_decode(answer.bytes, result) != OK || outcome_is_refusal(result->outcome))
		return remote_malformed();
	if (request->kind == REQUEST_PROPOSE) {
		batch->changed += result->count;
		batch->version = answer.position;
	}
	if (!batch->settings->common.has_timeout)
		remote_deadline(batch->remote, msec_after(remote_now(batch->remote), batch->settings->common.timeout));
	return EXIT_YES;
}

static int propose(struct bulk_change *batch, struct bytes command)
{
	struct result result;

	batch->has_proposed = true;
	return exchange(batch, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = command}, &result);
}

/* done: for the message after a failure, such as "keys were deleted". */
static int finish(struct bulk_change *batch, int status, const char *done)
{
	struct buffer output = {0};

	if (status != EXIT_YES && status != EXIT_NO && (batch->changed > 0 || (batch->has_proposed && status != EXIT_PROTOCOL)))
		warn("at least %" PRIu64 " %s before the failure; run the command again for the rest", batch->changed, done);
	if (status == EXIT_YES && batch->settings->print_version && batch->version > 0)
		collection_put_version(batch->version, &output);
	status = collection_end(batch->remote, &output, status);
	buffer_fini(&output);
	return status;
}

/* ---- del --prefix ---- */

/* Deletes the next page. *list advances, and `resumes` is false after the last page; `after` owns the key in it. */
static int delete_page(struct bulk_change *batch, struct map_list *list, struct buffer *after)
{
	bool is_map = batch->shape.kind == COLLECTION_MAP;
	struct buffer text = {0};
	struct client_request request;
	struct result result;
	struct bytes rest, key = {0};
	int status;

	if (is_map)
		map_list(&text, list);
	else
		set_list(&text,
			&(struct set_list){.prefix = list->prefix,
				.resumes = list->resumes,
				.after = list->after,
				.limit = list->limit});
	request = collection_query(batch->settings, buffer_bytes(&text));
	status = exchange(batch, &request, &result);
	list->resumes = false;
	if (status == EXIT_YES && result.values == 1 && result.value[0].size > 0) {
		for (rest = result.value[0]; sequence_next(&rest, &key);)
			continue;
		buffer_clear(after);
		buffer_append(after, key);
		list->after = buffer_bytes(after);
		list->resumes = result.count > 0;
		buffer_clear(&text);
		(is_map ? map_remove_many : set_remove_many)(&text, result.value[0]);
		status = propose(batch, buffer_bytes(&text));
	} else if (status == EXIT_YES && result.values != 1) {
		status = remote_malformed();
	}
	buffer_fini(&text);
	return status;
}

int collection_delete_prefix_run(const struct collection_invocation *invocation)
{
	struct bulk_change batch = {.settings = invocation->settings};
	struct map_list list = {.prefix = bytes_of_text(batch.settings->prefix), .limit = DELETE_BATCH, .parts = MAP_KEYS};
	struct buffer after = {0};
	int status;

	if (invocation->count > 0)
		usage_error("%s takes either keys or --prefix", invocation->verb);
	if (list.prefix.size == 0)
		usage_error("--prefix is empty; use 'clear' to delete all keys");
	if (batch.settings->prefixes.count > 1)
		usage_error("%s takes only one --prefix; run it once for each prefix", invocation->verb);
	batch.remote = collection_find(invocation, (struct remote_wanted){.writes = true, .limits_silence = true},
		&batch.shape);
	if (batch.shape.type[PART_KEY] != TYPE_BYTES && batch.shape.type[PART_KEY] != TYPE_STR) {
		report("usage", NULL, "%s --prefix needs keys of type str or bytes, but those of %s '%s' have type %s",
			invocation->verb, collection_kind_name(invocation->kind), invocation->store,
			type_name(batch.shape.type[PART_KEY]));
		return remote_free(batch.remote, EXIT_USAGE);
	}
	do
		status = delete_page(&batch, &list, &after);
	while (status == EXIT_YES && list.resumes);
	buffer_fini(&after);
	return finish(&batch, status, "keys were deleted");
}

/* ---- retry ---- */

static void plan_retry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct bulk_change *batch = self;
	struct id hash = id_hash(part[PART_KEY]);

	(void)index;
	if (!batch->settings->all && !id_table_get(&batch->wanted, &hash))
		return;
	id_table_remove(&batch->wanted, &hash);
	sequence_put(&batch->keys, part[PART_KEY]);
	batch->listed++;
}

static int read_keys(struct bulk_change *batch, const struct collection_invocation *invocation)
{
	enum type type = batch->shape.type[PART_KEY];
	struct buffer key = {0};
	int status = EXIT_YES;

	for (int i = 0; i < invocation->count && status == EXIT_YES; i++) {
		struct id hash;

		buffer_clear(&key);
		if (values_parse_part(PART_KEY, type, bytes_of_text(invocation->operand[i]), &key) != OK)
			status = collection_refuse(invocation->operand[i], type);
		hash = id_hash(buffer_bytes(&key));
		id_table_put(&batch->wanted, &hash, batch);
	}
	buffer_fini(&key);
	return status;
}

/* Like collection_read_page, but without a snapshot, whose later pages would list jobs that have changed long since. */
static int read_failed(struct bulk_change *batch, struct collection_pages *pages)
{
	struct buffer text = {0};
	struct client_fact answer;
	enum error error;

	if (!pages_ask(pages, &text))
		return EXIT_NO;
	error = collection_fetch(batch->remote, batch->settings, &text, &answer);
	if (error != OK)
		return remote_outcome(batch->remote, error);
	return pages_answer(pages, answer.position, answer.bytes) == OK ? EXIT_YES : remote_malformed();
}

static int retry_failed(struct bulk_change *batch)
{
	struct collection_pages pages = {.shape = &batch->shape,
		.list = PAGES_FAILED,
		.last_list = PAGES_FAILED,
		.entry = plan_retry,
		.self = batch};
	int status = EXIT_YES;

	while (status == EXIT_YES && (batch->settings->all || batch->wanted.count > 0)) {
		struct buffer command = {0};

		buffer_clear(&batch->keys);
		status = read_failed(batch, &pages);
		if (status != EXIT_YES || batch->keys.size == 0)
			continue;
		pqueue_retry(&command, buffer_bytes(&batch->keys));
		status = propose(batch, buffer_bytes(&command));
		buffer_fini(&command);
	}
	pages_fini(&pages);
	if (status == EXIT_YES && batch->changed < batch->listed)
		status = EXIT_NO;
	return status == EXIT_NO && batch->settings->all ? EXIT_YES : status;
}

int collection_retry_run(const struct collection_invocation *invocation)
{
	struct bulk_change batch = {.settings = invocation->settings};
	int status;

	if (batch.settings->all == (invocation->count > 0))
		usage_error("retry takes STORE, and either KEY... or --all");
	batch.remote = collection_find(invocation, (struct remote_wanted){.writes = true, .limits_silence = true},
		&batch.shape);
	status = remote_check_capability(batch.remote, SKILL_RESTORE) ? read_keys(&batch, invocation) : EXIT_PROTOCOL;
	if (status == EXIT_YES)
		status = retry_failed(&batch);
	id_table_fini(&batch.wanted);
	buffer_fini(&batch.keys);
	return finish(&batch, status, "jobs were requeued");
}
