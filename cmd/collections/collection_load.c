/*
 * collection_load.c - loads entries from stdin into a store (collection_input.h). They replace existing entries; a vec appends
 * them. `put STORE -` is an alias. `add`, `rm` and `del STORE -` work the same way, but each record is a key, written as on the
 * command line.
 *
 *     lines -> entries -> batches of BATCH_BYTES -> commands, pipelined up to the member's limit -> results
 *
 * A batch is one atomic command. After the first failed batch nothing more is sent, and the lines that are known to be stored
 * are reported on stderr.
 */
#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/memory.h"
#include "cmd/collections/collection_command.h"
#include "cmd/values/collection_input.h"
#include "collections/cell_wire.h"
#include "collections/map_wire.h"
#include "collections/once_wire.h"
#include "collections/pqueue_wire.h"
#include "collections/sequence.h"
#include "collections/set_wire.h"
#include "collections/vec_wire.h"

#define BATCH_BYTES (128u * 1024)

/* A command in flight. */
struct load_batch {
	struct list place;               /* in send order */
	uint64_t ticket;
	uint64_t last_line;
	uint64_t entries;
	bool is_done;
};

struct loading {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct collection_input *input;
	struct buffer part[PARTS];       /* of the last entry */
	struct buffer sequence;          /* of the batch that is being filled */
	struct buffer command;           /* encoded, but not sent yet; empty: none */
	uint64_t line;                   /* of the last entry in a batch */
	uint64_t entries;                /* in `sequence` or `command` */
	struct list batches;
	size_t under_way;                /* commands without an answer */
	uint64_t sure;                   /* lines that are known to be stored */
	uint64_t refused;                /* entries that a full queue rejected */
	bool has_keys;                   /* each record is a key, unescaped, and nothing else */
	bool removes;                    /* the keys are to be removed */
	bool is_held;                    /* the entry in `part` is not in a batch yet */
	bool ended;        /* nothing more is read */
	bool has_failed;                 /* a batch failed; later ones are ignored */
	int status;
};

/* ---- sending ---- */

static void encode_removal(struct loading *loading)
{
	struct bytes keys = buffer_bytes(&loading->sequence);

	if (loading->shape.kind == COLLECTION_MAP)
		map_remove_many(&loading->command, keys);
	else if (loading->shape.kind == COLLECTION_SET)
		set_remove_many(&loading->command, keys);
	else
		pqueue_remove_many(&loading->command, keys);
}

static void encode(struct loading *loading)
{
	struct bytes sequence = buffer_bytes(&loading->sequence);

	switch (loading->shape.kind) {
	case COLLECTION_MAP:
		map_put_many(&loading->command, sequence);
		break;
	case COLLECTION_VEC:
		vec_extend(&loading->command, sequence);
		break;
	case COLLECTION_SET:
		set_add_many(&loading->command, sequence);
		break;
	case COLLECTION_PQUEUE:
		pqueue_push_many(&loading->command, sequence);
		break;
	case COLLECTION_CELL:
		cell_set(&loading->command, buffer_bytes(&loading->part[PART_VALUE]));
		break;
	case COLLECTION_ONCE:
		once_set(&loading->command, buffer_bytes(&loading->part[PART_VALUE]));
		break;
	case COLLECTION_KINDS:
		break;
	}
}

/* Returns false if there is no room for the command now. */
static bool send_command(struct loading *loading)
{
	struct load_batch *batch;
	uint64_t ticket;

	if (loading->command.size == 0)
		return true;
	ticket = remote_send(loading->remote,
		&(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&loading->command)});
	if (ticket == 0)
		return false;
	batch = memory_new(sizeof *batch);
	*batch = (struct load_batch){.ticket = ticket, .last_line = loading->line, .entries = loading->entries};
	list_append(&loading->batches, &batch->place);
	loading->under_way++;
	buffer_clear(&loading->command);
	loading->entries = 0;
	return true;
}

static bool send_batch(struct loading *loading)
{
	if (loading->entries > 0 && loading->command.size == 0) {
		(loading->removes ? encode_removal : encode)(loading);
		buffer_clear(&loading->sequence);
	}
	return send_command(loading);
}

/* ---- entries ---- */

static bool is_single(const struct loading *loading)
{
	return loading->shape.kind == COLLECTION_CELL || loading->shape.kind == COLLECTION_ONCE;
}

static bool has_part(const struct loading *loading, enum part part)
{
	return loading->has_keys ? part == PART_KEY : collection_has(loading->shape.kind, part);
}

static size_t size_of_entry(const struct loading *loading)
{
	size_t size = 0;

	for (unsigned i = 0; i < PARTS; i++)
		if (has_part(loading, (enum part)i))
			size += sequence_size(buffer_bytes(&loading->part[i]));
	return size;
}

static void stop_reading(struct loading *loading, int status)
{
	loading->ended = true;
	if (loading->status == EXIT_YES)
		loading->status = status;
}

static void add_entry(struct loading *loading)
{
	for (unsigned i = 0; i < PARTS; i++)
		if (has_part(loading, (enum part)i) && !is_single(loading))
			sequence_put(&loading->sequence, buffer_bytes(&loading->part[i]));
	loading->entries++;
	loading->line = collection_input_line(loading->input);
}

/* Puts the entry into the batch or, if that is full, into the next one. Returns false if there is no room for it now. */
static bool place_entry(struct loading *loading)
{
	bool fits = loading->sequence.size == 0 || loading->sequence.size + size_of_entry(loading) <= COLLECTION_ENTRY_MAX;

	if (!fits && !send_batch(loading))
		return false;
	loading->is_held = false;
	add_entry(loading);
	if (is_single(loading) || loading->sequence.size >= BATCH_BYTES)
		return send_batch(loading);
	return true;
}

static void read_entries(struct loading *loading)
{
	while (!loading->ended && send_command(loading)) {
		if (loading->is_held) {
			if (!place_entry(loading))
				return;
			continue;
		}
		switch (collection_input_next(loading->input, loading->part)) {
		case FEED_RECORD:
			loading->is_held = true;
			break;
		case FEED_WAIT:
			return;
		case FEED_END:
			stop_reading(loading, EXIT_YES);
			break;
		case FEED_BAD:
			stop_reading(loading, EXIT_DATA);
			break;
		case FEED_FAILED:
			stop_reading(loading, EXIT_IO);
			break;
		}
	}
}

/* ---- results ---- */

static void drop_batch(struct load_batch *batch)
{
	list_remove(&batch->place);
	memory_free(batch);
}

static struct load_batch *find_batch(struct loading *loading, uint64_t ticket)
{
	LIST_EACH (place, &loading->batches) {
		struct load_batch *batch = LIST_OF(place, struct load_batch, place);

		if (batch->ticket == ticket)
			return batch;
	}
	return NULL;
}

/* Removes the completed batches at the front, and advances stored_lines. */
static void settle(struct loading *loading)
{
	while (!list_is_empty(&loading->batches)) {
		struct load_batch *batch = LIST_OF(loading->batches.next, struct load_batch, place);

		if (!batch->is_done)
			return;
		loading->sure = batch->last_line;
		drop_batch(batch);
	}
}

/* Returns true if the batch was applied, false if it was refused as a whole. */
static bool is_taken(struct loading *loading, const struct load_batch *batch, struct bytes bytes)
{
	struct result result;

	if (result_decode(bytes, &result) != OK) {
		stop_reading(loading, remote_malformed());
		return false;
	}
	if (result.outcome == OUTCOME_MISMATCH) {
		report("set-before", NULL, "%s '%s' is already set", collection_kind_name(loading->shape.kind),
			loading->invocation->store);
		stop_reading(loading, EXIT_NO);
		return false;
	}
	if (outcome_is_refusal(result.outcome)) {
		report("refused", NULL, "the batch that ends at line %" PRIu64 " was refused: %s", batch->last_line,
			outcome_name(result.outcome));
		stop_reading(loading, EXIT_DATA);
		return false;
	}
	if (loading->shape.kind == COLLECTION_PQUEUE && !loading->removes && result.count < batch->entries)
		loading->refused += batch->entries - result.count;
	return true;
}

static void on_result(struct loading *loading, const struct client_fact *fact)
{
	struct load_batch *batch = find_batch(loading, fact->ticket);

	ASSERT(batch);
	loading->under_way--;
	if (fact->reason != OK && loading->status == EXIT_YES)
		stop_reading(loading, remote_outcome(loading->remote, fact->reason));
	if (fact->reason == OK && is_taken(loading, batch, fact->bytes)) {
		batch->is_done = true;
		settle(loading);
		return;
	}
	/* Send nothing after a failed batch. */
	loading->has_failed = true;
	buffer_clear(&loading->command);
	buffer_clear(&loading->sequence);
	loading->entries = 0;
	loading->is_held = false;
}

/* ---- the main loop ---- */

/* Waits for a leader with an empty linearizable read, so that no input is consumed before it can be stored. */
static int await_leader(struct remote *remote)
{
	struct client_fact answer;
	enum error error = remote_ask(remote, &(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG}, &answer);

	return error == OK ? EXIT_YES : remote_outcome(remote, error);
}

/* Returns whether everything was stored, or a batch failed and no other is in flight. */
static bool is_done(struct loading *loading)
{
	if (loading->has_failed)
		return loading->under_way == 0;
	return loading->ended && send_batch(loading) && list_is_empty(&loading->batches);
}

static int load(struct loading *loading)
{
	struct client_fact fact;

	do {
		while (!(loading->has_failed && loading->under_way == 0) && remote_take(loading->remote, &fact))
			if (fact.kind == CLIENT_RESULT)
				on_result(loading, &fact);
		read_entries(loading);
		/* Hold back a partial batch only while another is in flight: stdin may stay idle for hours. */
		if (!loading->ended && list_is_empty(&loading->batches))
			(void)send_batch(loading);
		if (is_done(loading))
			return loading->status;
	} while (remote_wait(loading->remote, true, MSEC_NEVER));
	return remote_outcome(loading->remote, ERROR_CANCELLED);
}

static void tell_how_far(const struct loading *loading)
{
	const char *kind = collection_kind_name(loading->shape.kind), *store = loading->invocation->store;

	if (loading->sure > 0)
		report("stopped", NULL, "lines 1 to %" PRIu64 " are %s %s '%s'", loading->sure,
			loading->removes ? "no longer in" : "in", kind, store);
	else
		report("stopped", NULL, "no line %s %s '%s'", loading->removes ? "was taken out of" : "is in", kind, store);
}

int collection_load_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct input_format format = input_format_parse(settings->format, settings->separator, settings->header);
	struct loading loading = {.invocation = invocation, .has_keys = collection_takes_keys(invocation)};
	int status;

	if (invocation->count > 0)
		usage_error("unexpected operand '%s': entries are read from stdin", invocation->operand[0]);
	list_init(&loading.batches);
	loading.removes = loading.has_keys && strcmp(invocation->verb, "add") != 0;
	loading.remote = collection_find(invocation, (struct remote_wanted){.writes = true}, &loading.shape);
	status = await_leader(loading.remote);
	if (status == EXIT_YES) {
		loading.input = collection_input_open(
			&(struct collection_input_options){.loop = runtime_loop(remote_runtime(loading.remote)),
				.shape = &loading.shape,
				.format = format,
				.has_keys = loading.has_keys,
				.has_nul = loading.has_keys && invocation->settings->common.null});
		status = load(&loading);
		if (loading.refused > 0)
			report("full", NULL,
				"%" PRIu64 " entries were not stored: the queue is full, and their priorities are too low",
				loading.refused);
		if (status != EXIT_YES) {
			tell_how_far(&loading);
		} else if (loading.refused > 0) {
			collection_explain_full(loading.remote, invocation->settings, &loading.shape);
			status = EXIT_NO;
		}
		collection_input_close(loading.input);
	}
	status = remote_free(loading.remote, status);
	while (!list_is_empty(&loading.batches))
		drop_batch(LIST_OF(loading.batches.next, struct load_batch, place));
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&loading.part[i]);
	buffer_fini(&loading.sequence);
	buffer_fini(&loading.command);
	return status;
}
