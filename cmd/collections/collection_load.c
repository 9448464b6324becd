/*
 * collection_load.c - loads entries from stdin into a store (collection_input.h). They replace existing entries; a vec appends
 * them. `put STORE -` is an alias. `add`, `rm` and `del STORE -` work the same way, but each record is a key, written as on the
 * command line.
 *
 *     lines -> entries -> batches of BATCH_BYTES -> commands, pipelined up to the member's limit -> results
 *
 * A batch is one atomic command. After a failed batch nothing more is sent. If all batches from that one on were refused, they
 * may go to another member. Otherwise stderr reports which lines are stored, which are not, and which may be. A batch whose
 * outcome is unknown is never resent, even to a map: a frozen member could apply its copy later, over newer values.
 *
 * A key with a TTL is a batch of its own. Jobs with a state need another command, which is used from the first such job on.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/memory.h"
#include "cmd/collections/collection_command.h"
#include "cmd/values/collection_input.h"
#include "collections/cell_wire.h"
#include "collections/lease.h"
#include "collections/map_wire.h"
#include "collections/once_wire.h"
#include "collections/pqueue_wire.h"
#include "collections/sequence.h"
#include "collections/set_wire.h"
#include "collections/vec_wire.h"

#define BATCH_BYTES (128u * 1024)
#define JOB_STATE_MAX 20   /* bytes that pqueue_job_put adds for the state */

/* BATCH_UNKNOWN includes a batch in flight. */
enum batch_outcome { BATCH_NOT_STORED, BATCH_UNKNOWN, BATCH_STORED };

/* A command that was sent. */
struct load_batch {
	struct list link;               /* in send order */
	uint64_t ticket;
	uint64_t first_line, last_line;
	uint64_t entries;
	struct buffer command;
	enum batch_outcome outcome;
};

struct loader {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct collection_input *input;
	struct buffer part[PARTS];   /* of the last entry */
	struct buffer sequence;      /* of the batch that is being filled */
	struct buffer command;       /* encoded, but not sent yet; empty: none */
	uint64_t first_line;         /* of the first entry in `sequence` or `command` */
	uint64_t line;               /* of the last entry in a batch */
	uint64_t entries;            /* in `sequence` or `command` */
	struct list batches;
	size_t in_flight;            /* commands without an answer */
	uint64_t stored_lines;       /* lines that are known to be stored */
	uint64_t refused;            /* entries that a full queue rejected */
	uint64_t leased;             /* keys that were skipped */
	enum { JOB_STATES_UNTRIED, JOB_STATES_KEPT, JOB_STATES_DROPPED } job_states;
	struct entry_state state;    /* of the entry in `part` */
	bool has_keys;               /* each record is a key, unescaped, and nothing else */
	bool removes;                /* the keys are to be removed */
	bool has_pending;            /* the entry in `part` is not in a batch yet */
	bool ended;                  /* nothing more is read */
	bool has_stored;             /* at least one batch */
	bool has_failed;             /* a batch failed, so nothing is sent */
	bool is_rejected;            /* the store rejected a batch, which is final */
	bool resends;                /* some of `batches` are still to be sent again */
	enum error reason;           /* of the first failed batch, or of one whose outcome is unknown */
	int status;
};

/* ---- sending ---- */

static void encode_removal(struct loader *loader)
{
	struct bytes keys = buffer_bytes(&loader->sequence);

	if (loader->shape.kind == COLLECTION_MAP)
		map_remove_many(&loader->command, keys);
	else if (loader->shape.kind == COLLECTION_SET)
		set_remove_many(&loader->command, keys);
	else
		pqueue_remove_many(&loader->command, keys);
}

static void encode(struct loader *loader)
{
	struct bytes sequence = buffer_bytes(&loader->sequence);

	switch (loader->shape.kind) {
	case COLLECTION_MAP:
		map_put_many(&loader->command, sequence);
		break;
	case COLLECTION_VEC:
		vec_extend(&loader->command, sequence);
		break;
	case COLLECTION_SET:
		set_add_many(&loader->command, sequence);
		break;
	case COLLECTION_PQUEUE:
		(loader->job_states == JOB_STATES_KEPT ? pqueue_push_jobs : pqueue_push_many)(&loader->command, sequence);
		break;
	case COLLECTION_CELL:
		cell_set(&loader->command, buffer_bytes(&loader->part[PART_VALUE]));
		break;
	case COLLECTION_ONCE:
		once_set(&loader->command, buffer_bytes(&loader->part[PART_VALUE]));
		break;
	case COLLECTION_KINDS:
		break;
	}
}

/* Returns the ticket, or 0 if there is no room now. */
static uint64_t propose(struct loader *loader, const struct buffer *command)
{
	uint64_t ticket;

	if (remote_is_cancelled(loader->remote))
		return 0;
	ticket = remote_send(loader->remote,
		&(struct client_request){.kind = REQUEST_PROPOSE, .is_chained = true, .bytes = buffer_bytes(command)});
	loader->in_flight += ticket != 0;
	return ticket;
}

/* Returns false if there is no room for all refused batches now. */
static bool resend_batches(struct loader *loader)
{
	LIST_EACH (link, &loader->batches) {
		struct load_batch *batch = LIST_OF(link, struct load_batch, link);

		if (batch->outcome != BATCH_NOT_STORED)
			continue;
		batch->ticket = propose(loader, &batch->command);
		if (batch->ticket == 0)
			return false;
		batch->outcome = BATCH_UNKNOWN;
	}
	loader->resends = false;
	return true;
}

/* Returns false if the command cannot be sent now. */
static bool send_command(struct loader *loader)
{
	struct load_batch *batch;
	uint64_t ticket;

	if (loader->has_failed || (loader->resends && !resend_batches(loader)))
		return false;
	if (loader->command.size == 0)
		return true;
	if (loader->in_flight == 0)
		remote_check_member(loader->remote);
	ticket = propose(loader, &loader->command);
	if (ticket == 0)
		return false;
	batch = memory_new(sizeof *batch);
	*batch = (struct load_batch){.ticket = ticket,
		.first_line = loader->first_line,
		.last_line = loader->line,
		.entries = loader->entries,
		.command = loader->command,
		.outcome = BATCH_UNKNOWN};
	list_append(&loader->batches, &batch->link);
	loader->command = (struct buffer){0};
	loader->entries = 0;
	return true;
}

static bool send_batch(struct loader *loader)
{
	if (loader->entries > 0 && loader->command.size == 0) {
		(loader->removes ? encode_removal : encode)(loader);
		buffer_clear(&loader->sequence);
	}
	return send_command(loader);
}

/* ---- entries ---- */

static bool is_single(const struct loader *loader)
{
	return loader->shape.kind == COLLECTION_CELL || loader->shape.kind == COLLECTION_ONCE;
}

static bool has_part(const struct loader *loader, enum part part)
{
	return loader->has_keys ? part == PART_KEY : collection_has(loader->shape.kind, part);
}

static size_t size_of_entry(const struct loader *loader)
{
	size_t size = loader->job_states == JOB_STATES_KEPT ? JOB_STATE_MAX : 0;

	for (unsigned i = 0; i < PARTS; i++)
		if (has_part(loader, (enum part)i))
			size += sequence_size(buffer_bytes(&loader->part[i]));
	return size;
}

static void stop_reading(struct loader *loader, int status)
{
	loader->ended = true;
	if (loader->status == EXIT_YES)
		loader->status = status;
}

/* Prints the error and returns the exit status. A second load would append values again, or bring back finished jobs. */
static int report_load_failure(const struct loader *loader, enum error reason)
{
	bool appends = loader->shape.kind == COLLECTION_VEC || (loader->shape.kind == COLLECTION_PQUEUE && !loader->removes);

	return loader->has_stored ? remote_partial_outcome(loader->remote, reason, !appends)
				  : remote_outcome(loader->remote, reason);
}

static bool has_ttl(const struct loader *loader)
{
	return loader->shape.kind != COLLECTION_PQUEUE && loader->state.left > 0;
}

/* A running job is ready again. */
static struct pqueue_job_state job_state(const struct loader *loader)
{
	const struct entry_state *state = &loader->state;
	bool is_failed = state->phase == ENTRY_FAILED;

	return (struct pqueue_job_state){.attempts = state->attempts,
		.delay = is_failed ? 0 : state->left,
		.is_failed = is_failed};
}

static bool needs_probe(const struct loader *loader)
{
	struct pqueue_job_state job = job_state(loader);

	return loader->shape.kind == COLLECTION_PQUEUE && loader->job_states == JOB_STATES_UNTRIED &&
		(job.attempts > 0 || job.delay > 0 || job.is_failed);
}

/* The catalog does not list a voter that is down, so only an empty command shows whether the queue accepts states. */
static void probe_job_states(struct loader *loader)
{
	enum error error = ERROR_OLDER_MEMBER;
	struct buffer command = {0};
	struct client_fact answer;

	pqueue_push_jobs(&command, bytes_of(NULL, 0));
	if (remote_members_have(loader->remote, SKILL_RESTORE))
		error = remote_ask(loader->remote,
			&(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&command)}, &answer);
	buffer_fini(&command);
	loader->job_states = error == OK ? JOB_STATES_KEPT : JOB_STATES_DROPPED;
	if (error == OK)
		remote_require(loader->remote, SKILL_RESTORE);
	else if (error == ERROR_OLDER_MEMBER)
		warn("a replica of pqueue '%s' runs an older version: "
		     "delayed and failed jobs are loaded as ready, without attempts",
			loader->invocation->store);
	else
		stop_reading(loader, report_load_failure(loader, error));
}

static void add_entry(struct loader *loader)
{
	struct bytes key = buffer_bytes(&loader->part[PART_KEY]), value = buffer_bytes(&loader->part[PART_VALUE]);
	struct pqueue_job_state job = job_state(loader);

	if (has_ttl(loader)) {
		lease_put_ttl(&loader->command, key, value, loader->state.left);
	} else if (loader->job_states == JOB_STATES_KEPT) {
		pqueue_job_put(&loader->sequence,
			&(struct pqueue_entry){.priority = buffer_bytes(&loader->part[PART_PRIORITY]),
				.key = key,
				.value = value},
			&job);
	} else {
		for (unsigned i = 0; i < PARTS; i++)
			if (has_part(loader, (enum part)i) && !is_single(loader))
				sequence_put(&loader->sequence, buffer_bytes(&loader->part[i]));
	}
	loader->line = collection_input_line(loader->input);
	if (loader->entries++ == 0)
		loader->first_line = loader->line;
}

/* Puts the entry into the batch or, if that is full, into the next one. Returns false if there is no room for it now. */
static bool batch_entry(struct loader *loader)
{
	bool fits = loader->sequence.size == 0 || loader->sequence.size + size_of_entry(loader) <= COLLECTION_ENTRY_MAX;

	if ((!fits || has_ttl(loader) || needs_probe(loader)) && !send_batch(loader))
		return false;
	if (needs_probe(loader) && loader->in_flight > 0)
		return false;
	loader->has_pending = false;
	if (needs_probe(loader))
		probe_job_states(loader);
	else if (has_ttl(loader) && !remote_check_capability(loader->remote, SKILL_HOLDING))
		stop_reading(loader, EXIT_PROTOCOL);
	if (loader->ended)
		return false;
	add_entry(loader);
	if (is_single(loader) || loader->sequence.size >= BATCH_BYTES)
		return send_batch(loader);
	return true;
}

static void read_entries(struct loader *loader)
{
	while (!loader->ended && send_command(loader)) {
		if (loader->has_pending) {
			if (!batch_entry(loader))
				return;
			continue;
		}
		switch (collection_input_next(loader->input, loader->part)) {
		case FEED_RECORD:
			loader->state = collection_input_state(loader->input);
			loader->has_pending = loader->shape.kind == COLLECTION_PQUEUE || loader->state.phase != ENTRY_LEASED;
			loader->leased += !loader->has_pending;
			break;
		case FEED_WAIT:
			return;
		case FEED_END:
			stop_reading(loader, EXIT_YES);
			break;
		case FEED_BAD:
			stop_reading(loader, EXIT_DATA);
			break;
		case FEED_FAILED:
			stop_reading(loader, EXIT_IO);
			break;
		}
	}
}

/* ---- results ---- */

static void drop_batch(struct load_batch *batch)
{
	list_remove(&batch->link);
	buffer_fini(&batch->command);
	memory_free(batch);
}

static struct load_batch *find_batch(struct loader *loader, uint64_t ticket)
{
	LIST_EACH (link, &loader->batches) {
		struct load_batch *batch = LIST_OF(link, struct load_batch, link);

		if (batch->ticket == ticket)
			return batch;
	}
	return NULL;
}

/* Removes the completed batches at the front, and advances stored_lines. */
static void settle(struct loader *loader)
{
	while (!list_is_empty(&loader->batches)) {
		struct load_batch *batch = LIST_OF(loader->batches.next, struct load_batch, link);

		if (batch->outcome != BATCH_STORED)
			return;
		loader->stored_lines = batch->last_line;
		drop_batch(batch);
	}
}

/* Returns true if the batch was applied, false if it was refused as a whole. */
static bool was_applied(struct loader *loader, struct load_batch *batch, struct bytes bytes)
{
	bool pushes = loader->shape.kind == COLLECTION_PQUEUE && !loader->removes;
	struct result result;

	if (result_decode(bytes, &result) != OK) {
		stop_reading(loader, remote_malformed());
		batch->outcome = BATCH_UNKNOWN;
		return false;
	}
	if (result.outcome == OUTCOME_MISMATCH) {
		report("set-before", NULL, "%s '%s' is already set", collection_kind_name(loader->shape.kind),
			loader->invocation->store);
		stop_reading(loader, EXIT_NO);
		return false;
	}
	/* FULL: the queue had room for no entry of this batch. Later entries may have higher priorities. */
	if (outcome_is_refusal(result.outcome) && !(pushes && result.outcome == OUTCOME_FULL)) {
		report("refused", NULL, "the batch that ends at line %" PRIu64 " was refused: %s", batch->last_line,
			outcome_name(result.outcome));
		stop_reading(loader, EXIT_DATA);
		return false;
	}
	if (pushes && result.count < batch->entries)
		loader->refused += batch->entries - result.count;
	return true;
}

static void on_result(struct loader *loader, const struct client_fact *fact)
{
	struct load_batch *batch = find_batch(loader, fact->ticket);
	bool is_unknown = fact->reason == ERROR_INDETERMINATE || fact->reason == ERROR_TIMEOUT;

	ASSERT(batch);
	loader->in_flight--;
	batch->outcome = is_unknown ? BATCH_UNKNOWN : BATCH_NOT_STORED;
	if (fact->reason == OK && was_applied(loader, batch, fact->bytes)) {
		batch->outcome = BATCH_STORED;
		loader->has_stored = true;
		settle(loader);
		return;
	}
	loader->has_failed = true;
	loader->is_rejected |= fact->reason == OK;
	if (loader->reason == OK || is_unknown)
		loader->reason = fact->reason;
}

/* Call it after a failure, when nothing is in flight. Returns whether the load continues; otherwise sets the exit status. */
static bool retry_batches(struct loader *loader)
{
	bool keeps_order = !loader->is_rejected;

	LIST_EACH (link, &loader->batches)
		keeps_order &= LIST_OF(link, struct load_batch, link)->outcome == BATCH_NOT_STORED;
	if (keeps_order && remote_retry(loader->remote, loader->reason)) {
		loader->has_failed = false;
		loader->resends = true;
		loader->reason = OK;
		return true;
	}
	if (loader->status == EXIT_YES)
		stop_reading(loader, report_load_failure(loader, loader->reason));
	return false;
}

/* ---- the main loop ---- */

/* Waits for a leader with an empty linearizable read, so that no input is consumed before it can be stored. */
static int await_leader(struct remote *remote)
{
	struct client_fact answer;
	enum error error = remote_ask(remote, &(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG}, &answer);

	return error == OK ? EXIT_YES : remote_outcome(remote, error);
}

static int load(struct loader *loader)
{
	struct client_fact fact;

	do {
		while (!(loader->has_failed && loader->in_flight == 0) && remote_take(loader->remote, &fact))
			if (fact.kind == CLIENT_RESULT)
				on_result(loader, &fact);
		if (loader->has_failed && loader->in_flight == 0 && !retry_batches(loader))
			return loader->status;
		read_entries(loader);
		/* Hold back a partial batch only while another is in flight: stdin may stay idle for hours. */
		if (!loader->ended && list_is_empty(&loader->batches))
			(void)send_batch(loader);
		if (loader->ended && send_batch(loader) && list_is_empty(&loader->batches))
			return loader->status;
	} while (remote_wait(loader->remote, true, MSEC_NEVER));
	return report_load_failure(loader, ERROR_CANCELLED);
}

/* ---- the report after a failure ---- */

/* Appends a clause such as "lines 3 to 7 are in map 'm'". */
static void put_range(const struct loader *loader, const struct load_batch *range, struct buffer *text)
{
	static const char *const stored[] = {"are not in", "may or may not be in", "are in"};
	static const char *const removed[] = {"were not taken out of", "may or may not be in", "are no longer in"};
	char clause[ENTRY_NAME_MAX + 128];

	snprintf(clause, sizeof clause, "%slines %" PRIu64 " to %" PRIu64 " %s %s '%s'", text->size > 0 ? "; " : "",
		range->first_line, range->last_line, (loader->removes ? removed : stored)[range->outcome],
		collection_kind_name(loader->shape.kind), loader->invocation->store);
	buffer_append(text, bytes_of_text(clause));
	if (range->outcome == BATCH_STORED && loader->refused > 0)
		buffer_append(text, bytes_of_text(", except those that the full queue refused"));
}

static void report_progress(const struct loader *loader)
{
	struct load_batch range = {.first_line = 1, .last_line = loader->stored_lines, .outcome = BATCH_STORED};
	struct buffer text = {0};
	bool is_prefix = true;   /* the stored lines are exactly those up to stored_lines */

	LIST_EACH (link, &loader->batches) {
		const struct load_batch *batch = LIST_OF(link, struct load_batch, link);

		is_prefix &= batch->outcome == BATCH_NOT_STORED;
		if (batch->outcome != range.outcome) {
			if (range.last_line > 0)
				put_range(loader, &range, &text);
			range = (struct load_batch){.first_line = batch->first_line, .outcome = batch->outcome};
		}
		range.last_line = batch->last_line;
	}
	if (range.outcome != BATCH_NOT_STORED && range.last_line > 0)
		put_range(loader, &range, &text);
	if (!is_prefix)
		buffer_append(&text, bytes_of_text(loader->removes ? "; no later line was taken out" : "; no later line is"));
	if (text.size > 0)
		report("stopped", NULL, "%.*s", (int)text.size, (const char *)text.data);
	else
		report("stopped", NULL, "no line %s %s '%s'", loader->removes ? "was taken out of" : "is in",
			collection_kind_name(loader->shape.kind), loader->invocation->store);
	buffer_fini(&text);
}

int collection_load_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct input_format format = input_format_parse(settings->format, settings->separator, settings->header);
	struct loader loader = {.invocation = invocation, .has_keys = collection_takes_keys(invocation)};
	int status;

	if (invocation->count > 0)
		usage_error("unexpected operand '%s': entries are read from stdin", invocation->operand[0]);
	list_init(&loader.batches);
	loader.removes = loader.has_keys && strcmp(invocation->verb, "add") != 0;
	loader.remote = collection_find(invocation, (struct remote_wanted){.writes = true, .limits_silence = true},
		&loader.shape);
	status = await_leader(loader.remote);
	if (status == EXIT_YES) {
		loader.input = collection_input_open(
			&(struct collection_input_options){.loop = runtime_loop(remote_runtime(loader.remote)),
				.shape = &loader.shape,
				.format = format,
				.has_keys = loader.has_keys,
				.has_nul = loader.has_keys && invocation->settings->common.null});
		status = load(&loader);
		if (loader.leased > 0)
			warn("skipped %" PRIu64 " key%s written with --while: a lease cannot be loaded", loader.leased,
				loader.leased == 1 ? "" : "s");
		if (loader.refused > 0)
			report("full", NULL,
				"%" PRIu64 " entries were not stored: the queue is full, and their priorities are too low",
				loader.refused);
		if (status != EXIT_YES) {
			report_progress(&loader);
		} else if (loader.refused > 0) {
			collection_explain_full(loader.remote, invocation->settings, &loader.shape);
			status = EXIT_NO;
		}
		collection_input_close(loader.input);
	}
	status = remote_free(loader.remote, status);
	while (!list_is_empty(&loader.batches))
		drop_batch(LIST_OF(loader.batches.next, struct load_batch, link));
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&loader.part[i]);
	buffer_fini(&loader.sequence);
	buffer_fini(&loader.command);
	return status;
}
