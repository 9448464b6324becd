/*
 * collection_batch.c - `del --prefix` and `retry`: verbs that list a page, change its entries, and go on to the next page.
 *
 * They are not atomic. Without -W, each request has its own timeout. They use no snapshot, whose later pages would list entries
 * that have changed long since.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "core/base/queue.h"
#include "program/values/collection_input.h"
#include "program/verbs/collection_pages.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/sequence.h"

#define DELETE_BATCH 4096   /* keys in one command */

struct wanted_key {
	struct id hash;           /* first, for compare_hashes */
	size_t at, size;          /* of the key in `given`, with --assume-dead */
	bool is_found;
};

struct bulk_change {
	const struct collection_settings *settings;
	struct remote *remote;
	struct collection_shape shape;
	bool has_proposed;        /* so entries may have changed, even if no reply has arrived */
	uint64_t changed;         /* entries */
	uint64_t version;         /* of the last write; 0: none */
	bool wants_all;           /* retry: no key was given */
	struct queue wanted;      /* retry: struct wanted_key, by ascending hash once all are read */
	size_t missing;           /* retry: how many of those were not found yet */
	struct buffer given;      /* retry: the keys themselves, with --assume-dead */
	struct buffer keys;       /* a sequence of the keys to change on the current page */
};

/* Proposes one command for the keys of the current page, if it has any. Returns the exit status. */
static int change_keys(struct bulk_change *batch, void (*encode)(struct buffer *out, struct bytes keys))
{
	struct buffer command = {0};
	struct client_fact answer;
	struct result result;
	enum error error;

	if (batch->keys.size == 0)
		return EXIT_YES;
	encode(&command, buffer_bytes(&batch->keys));
	buffer_clear(&batch->keys);
	batch->has_proposed = true;
	error = remote_ask(batch->remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&command)},
		&answer);
	buffer_fini(&command);
	if (error != OK)
		return remote_outcome(batch->remote, error);
	if (result_decode(answer.bytes, &result) != OK || outcome_is_refusal(result.outcome))
		return remote_malformed();
	batch->changed += result.count;
	batch->version = answer.position;
	remote_renew_timeout(batch->remote);
	return EXIT_YES;
}

/* done: for the message after a failure, such as "keys were deleted". */
static int finish(struct bulk_change *batch, int status, const char *done)
{
	struct buffer output = {0};

	if (status != EXIT_YES && status != EXIT_NO && (batch->changed > 0 || (batch->has_proposed && status != EXIT_PROTOCOL)))
		warn("at least %" PRIu64 " %s before the failure; run the command again for the rest", batch->changed, done);
	if (status == EXIT_YES && batch->settings->print_version && batch->version > 0)
		collection_put_version(batch->version, &output);
	buffer_fini(&batch->keys);
	return collection_end(batch->remote, &output, status);
}

/* ---- del --prefix ---- */

int collection_delete_prefix_run(const struct collection_invocation *invocation)
{
	struct bulk_change batch = {.settings = invocation->settings};
	struct collection_pages pages = {.shape = &batch.shape,
		.prefix = bytes_of_text(batch.settings->prefix),
		.limit = DELETE_BATCH,
		.only_keys = true,
		.is_live = true,
		.entry = pages_add_key,
		.self = &batch.keys};
	int status = EXIT_YES;

	if (invocation->count > 0)
		usage_error("%s takes either keys or --prefix", invocation->verb);
	if (pages.prefix.size == 0)
		usage_error("--prefix is empty; use 'clear' to delete all keys");
	batch.remote = collection_find(invocation,
		(struct remote_wanted){.permission = ACCESS_WRITE, .waiting = WAITS_WHILE_RESPONSIVE}, &batch.shape);
	if (batch.shape.type[PART_KEY] != TYPE_BYTES && batch.shape.type[PART_KEY] != TYPE_STR) {
		report("usage", NULL, "%s --prefix needs keys of type str or bytes, but those of %s '%s' have type %s",
			invocation->verb, collection_kind_name(invocation->kind), invocation->store,
			type_name(batch.shape.type[PART_KEY]));
		return remote_free(batch.remote, EXIT_USAGE);
	}
	while (status == EXIT_YES && (status = collection_read_page(batch.remote, batch.settings, &pages)) == EXIT_YES) {
		remote_renew_timeout(batch.remote);
		status = change_keys(&batch, verb_find(invocation->kind, invocation->verb)->part);
	}
	pages_fini(&pages);
	return finish(&batch, status == EXIT_NO ? EXIT_YES : status, "keys were deleted");
}

/* ---- retry ---- */

static int compare_hashes(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct id));
}

static void plan_retry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct bulk_change *batch = self;
	struct id hash = id_hash(part[PART_KEY]);

	(void)index;
	if (!batch->wants_all) {
		struct wanted_key *key = bsearch(&hash, batch->wanted.item, batch->wanted.count, sizeof *key, compare_hashes);

		if (!key || key->is_found)
			return;
		key->is_found = true;
		batch->missing--;
	}
	sequence_put(&batch->keys, part[PART_KEY]);
}

static void want_key(struct bulk_change *batch, struct bytes key)
{
	struct wanted_key *wanted = queue_put(&batch->wanted, sizeof *wanted);

	*wanted = (struct wanted_key){.hash = id_hash(key), .at = batch->given.size, .size = key.size};
	if (batch->settings->selection.assumes_dead)
		buffer_append(&batch->given, key);
}

/* Also drops repeated keys. */
static void sort_wanted(struct bulk_change *batch)
{
	struct wanted_key *key = batch->wanted.item;
	size_t kept = 0;

	if (batch->wanted.count > 0)
		qsort(key, batch->wanted.count, sizeof *key, compare_hashes);
	for (size_t i = 0; i < batch->wanted.count; i++)
		if (kept == 0 || compare_hashes(&key[kept - 1], &key[i]) != 0)
			key[kept++] = key[i];
	batch->wanted.count = batch->missing = kept;
}

static int read_operands(struct bulk_change *batch, const struct collection_invocation *invocation)
{
	enum type type = batch->shape.type[PART_KEY];
	struct buffer key = {0};
	int status = EXIT_YES;

	for (int i = 0; i < invocation->count && status == EXIT_YES; i++) {
		buffer_clear(&key);
		if (values_parse_part(PART_KEY, type, bytes_of_text(invocation->operand[i]), &key) != OK)
			status = collection_refuse(invocation->operand[i], type);
		want_key(batch, buffer_bytes(&key));
	}
	buffer_fini(&key);
	return status;
}

/* Reads all keys before it changes a job, so invalid input changes nothing. Only -W limits the wait for them. */
static int read_input(struct bulk_change *batch)
{
	const struct common *common = &batch->settings->common;
	struct collection_input *input = collection_input_open(
		&(struct collection_input_options){.loop = runtime_loop(remote_runtime(batch->remote)),
			.shape = &batch->shape,
			.format = input_format_parse(NULL, NULL, false),
			.has_keys = true,
			.has_nul = common->null});
	struct buffer part[PARTS] = {{0}};
	enum feed_status status;

	if (!common->has_timeout)
		remote_deadline(batch->remote, MSEC_NEVER);
	do {
		while ((status = collection_input_next(input, part)) == FEED_RECORD)
			want_key(batch, buffer_bytes(&part[PART_KEY]));
	} while (status == FEED_WAIT && collection_await_input(batch->remote));
	collection_input_close(input);
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&part[i]);
	if (status == FEED_WAIT)
		return remote_outcome(batch->remote, ERROR_CANCELLED);
	if (!common->has_timeout)
		remote_deadline(batch->remote,
			msec_after(remote_now(batch->remote), msec_after(common->wait, common->timeout)));
	return status == FEED_END ? EXIT_YES : status == FEED_BAD ? EXIT_DATA : EXIT_IO;
}

static int retry_jobs(struct bulk_change *batch)
{
	bool is_now = batch->settings->selection.now;
	struct collection_pages pages = {.shape = &batch->shape,
		.list = is_now ? PAGES_TAKEN : PAGES_FAILED,
		.last_list = is_now ? PAGES_TAKEN : PAGES_FAILED,
		.is_live = true,
		.entry = plan_retry,
		.self = batch};
	uint64_t keys = batch->wanted.count;
	int status = EXIT_YES;

	while (status == EXIT_YES && (batch->wants_all || batch->missing > 0)) {
		status = collection_read_page(batch->remote, batch->settings, &pages);
		if (status == EXIT_YES)
			status = change_keys(batch, is_now ? pqueue_retry_now : pqueue_retry);
	}
	pages_fini(&pages);
	if (status != EXIT_YES && status != EXIT_NO)
		return status;
	if (batch->wants_all && !batch->settings->selection.all && batch->changed == 0)
		return EXIT_NO;
	if (batch->changed >= keys)
		return EXIT_YES;
	report("not-found", NULL, "requeued %" PRIu64 " of %" PRIu64 " jobs: the other keys are not %s", batch->changed, keys,
		is_now ? "waiting for their next attempt" : "in 'ls --failed -o key'");
	return EXIT_NO;
}

/* No list has the lease of a removed job, so the keys are sent as they were given. */
static int end_leases(struct bulk_change *batch)
{
	const struct wanted_key *key = batch->wanted.item;

	if (!remote_has_capabilities(batch->remote, SKILL_V0_9))
		return remote_outcome(batch->remote, ERROR_OLDER_MEMBER);
	for (size_t i = 0; i < batch->wanted.count; i++)
		sequence_put(&batch->keys, bytes_of(key[i].size > 0 ? batch->given.data + key[i].at : NULL, key[i].size));
	int status = change_keys(batch, pqueue_end_leases);

	if (status != EXIT_YES || batch->changed == batch->wanted.count)
		return status;
	report("not-found", NULL, "ended %" PRIu64 " of %zu leases: no worker has the other keys", batch->changed,
		batch->wanted.count);
	return EXIT_NO;
}

int collection_retry_run(const struct collection_invocation *invocation)
{
	const struct job_selection *selection = &invocation->settings->selection;
	struct bulk_change batch = {.settings = invocation->settings, .wants_all = invocation->count == 0};
	bool has_input = collection_has_key_input(invocation);
	int status;

	if (batch.wants_all ? !selection->all && !selection->now : selection->all)
		usage_error("retry takes STORE, and one of KEY..., - and --all");
	batch.remote = collection_find(invocation,
		(struct remote_wanted){.permission = ACCESS_WRITE, .waiting = WAITS_WHILE_RESPONSIVE}, &batch.shape);
	status = has_input ? read_input(&batch) : read_operands(&batch, invocation);
	sort_wanted(&batch);
	if (status == EXIT_YES)
		status = selection->assumes_dead ? end_leases(&batch) : retry_jobs(&batch);
	queue_fini(&batch.wanted);
	buffer_fini(&batch.given);
	return finish(&batch, status, "jobs were requeued");
}
