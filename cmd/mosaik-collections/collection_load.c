/*
 * collection_load.c - loads entries from stdin into a store (collection_input.h). They replace existing entries; a vec appends
 * them, and a pqueue refuses a key that it has. `put STORE -` is an alias. `add`, `rm` and `del STORE -` work the same way,
 * but each record is a key, written as on the command line.
 *
 *     lines -> entries -> batches of BATCH_BYTES -> commands, pipelined up to the member's limit -> results
 *
 * A batch is one atomic command in a pipeline (group/write_pipeline.h). If a batch fails and cannot be retried, stderr reports
 * which lines are stored, which are not, and which may be.
 *
 * A key with a TTL is a batch of its own. Jobs with a state need another command, which is used from the first such job on.
 * The same holds for jobs with a record (outcomes/job_record.h).
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/group/write_pipeline.h"
#include "cmd/mosaik-collections/job_report.h"
#include "cmd/mosaik-collections/limit_advice.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/stdio/progress.h"
#include "program/values/collection_input.h"
#include "stores/collections/cell_wire.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/once_wire.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/sequence.h"
#include "stores/collections/set_wire.h"
#include "stores/collections/vec_wire.h"
#include "stores/outcomes/outcome_wire.h"

#define BATCH_BYTES (128u * 1024)
#define JOB_STATE_MAX 20   /* bytes that pqueue_job_put adds for the state */

/* Appends the command for a batch: a sequence of entries or keys, or the value of a cell or once. */
typedef void batch_encoder(struct buffer *out, struct bytes batch);

static batch_encoder *const entry_encoders[COLLECTION_KINDS] = {
	[COLLECTION_MAP] = map_put_many,
	[COLLECTION_VEC] = vec_extend,
	[COLLECTION_SET] = set_add_many,
	[COLLECTION_CELL] = cell_set,
	[COLLECTION_ONCE] = once_set,
	[COLLECTION_PQUEUE] = pqueue_push_many,
};

struct loader {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct collection_input *input;
	struct buffer part[PARTS];   /* of the last entry */
	struct buffer sequence;      /* of the batch that is being filled */
	struct buffer records;       /* of its jobs, if carries_records */
	uint64_t first_line, last_line, entries; /* of that batch */
	struct buffer command;       /* scratch space for its encoding */
	batch_encoder *encode;
	struct write_pipeline pipeline;
	struct progress progress;
	struct progress_now sent;
	uint64_t refused;            /* entries that a full queue rejected */
	uint64_t present;            /* jobs that were not stored because the queue has their keys, without --if-absent */
	unsigned conditions;         /* enum pqueue_condition */
	uint64_t leased;             /* keys that were skipped */
	struct entry_state state;    /* of the entry in `part` */
	bool has_keys;               /* each record is a key, unescaped, and nothing else */
	bool removes;                /* the keys are to be removed */
	bool has_pending;            /* the entry in `part` is not in a batch yet */
	bool carries_records;
	bool ended;                  /* nothing more is read */
	int status;
};

/* ---- sending ---- */

static bool is_single(const struct loader *loader)
{
	return loader->shape.kind == COLLECTION_CELL || loader->shape.kind == COLLECTION_ONCE;
}

/* Returns false if a batch has failed, or cannot be sent now. */
static bool send_queued(struct loader *loader)
{
	const struct pipeline_write *batch;
	struct client_request request;
	uint64_t ticket;

	while ((batch = write_pipeline_next(&loader->pipeline, &request)) != NULL) {
		if (loader->pipeline.in_flight == 0 && batch->ticket == 0)
			remote_check_member(loader->remote);
		ticket = remote_is_cancelled(loader->remote) ? 0 : remote_send(loader->remote, &request);
		if (ticket == 0)
			break;
		write_pipeline_sent(&loader->pipeline, ticket);
	}
	return write_pipeline_wants_input(&loader->pipeline);
}

static void add_conditions(struct loader *loader)
{
	struct buffer push = loader->command;

	loader->command = (struct buffer){0};
	pqueue_push_with(&loader->command, loader->conditions, buffer_bytes(&push));
	buffer_fini(&push);
}

static void add_records(struct loader *loader)
{
	struct buffer push = loader->command;

	loader->command = (struct buffer){0};
	outcome_push(&loader->command, 0, buffer_bytes(&loader->records), buffer_bytes(&push));
	buffer_clear(&loader->records);
	buffer_fini(&push);
}

/* Ends the batch that is being filled. Returns the result of send_queued. */
static bool send_batch(struct loader *loader)
{
	if (loader->entries > 0) {
		if (loader->command.size == 0) /* a key with a TTL is already encoded */
			loader->encode(&loader->command,
				buffer_bytes(is_single(loader) ? &loader->part[PART_VALUE] : &loader->sequence));
		if (loader->conditions != 0 || loader->carries_records)
			add_conditions(loader);
		if (loader->carries_records)
			add_records(loader);
		write_pipeline_add(&loader->pipeline, loader->first_line, loader->last_line, loader->entries,
			buffer_bytes(&loader->command));
		loader->sent.records += loader->entries;
		loader->sent.bytes += loader->command.size;
		buffer_clear(&loader->sequence);
		buffer_clear(&loader->command);
		loader->entries = 0;
	}
	return send_queued(loader);
}

/* ---- entries ---- */

static bool has_part(const struct loader *loader, enum part part)
{
	return loader->has_keys ? part == PART_KEY : collection_has(loader->shape.kind, part);
}

static bool carries_job_states(const struct loader *loader)
{
	return loader->encode == pqueue_push_jobs;
}

static size_t size_of_entry(const struct loader *loader)
{
	size_t size = carries_job_states(loader) ? JOB_STATE_MAX : 0;

	if (loader->carries_records || job_record_is_set(&loader->state.record))
		size += 2 * JOB_RECORD_OVERHEAD + loader->state.record.text.size; /* with the wrapper */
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
	int status = write_pipeline_last(&loader->pipeline, WRITE_STORED) == 0
		? remote_outcome(loader->remote, reason)
		: remote_partial_outcome(loader->remote, reason, !appends);

	if (reason == ERROR_NO_CAPACITY)
		limit_advice_print_quota(loader->remote, GROUP_COMMAND_MAX);
	return status;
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

/* Batches use the shorter encoding until a job has a state. */
static bool is_first_job_with_state(const struct loader *loader)
{
	struct pqueue_job_state job = job_state(loader);

	return loader->shape.kind == COLLECTION_PQUEUE && !carries_job_states(loader) &&
		(job.attempts > 0 || job.delay > 0 || job.is_failed);
}

/* Returns false, and stops reading, if the queue cannot get the job's record. */
static bool admit_record(struct loader *loader)
{
	if (!remote_has_capabilities(loader->remote, SKILL_V0_9)) {
		stop_reading(loader, remote_outcome(loader->remote, ERROR_OLDER_MEMBER));
	} else if (size_of_entry(loader) > GROUP_COMMAND_MAX) {
		report("too-large", NULL, "line %" PRIu64 ": the job with its state exceeds the limit of %u bytes",
			collection_input_line(loader->input), GROUP_COMMAND_MAX);
		stop_reading(loader, EXIT_DATA);
	}
	loader->carries_records = !loader->ended;
	return !loader->ended;
}

static void add_entry(struct loader *loader)
{
	struct bytes key = buffer_bytes(&loader->part[PART_KEY]), value = buffer_bytes(&loader->part[PART_VALUE]);
	struct pqueue_job_state job = job_state(loader);

	if (has_ttl(loader)) {
		lease_put_ttl(&loader->command, key, value, loader->state.left);
	} else if (carries_job_states(loader)) {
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
	if (loader->carries_records)
		outcome_add_record(&loader->records, &loader->state.record);
	loader->last_line = collection_input_line(loader->input);
	if (loader->entries++ == 0)
		loader->first_line = loader->last_line;
}

/* Puts the entry into the batch or, if that is full, into the next one. Returns false if there is no room for it now. */
static bool batch_entry(struct loader *loader)
{
	size_t size = loader->sequence.size + loader->records.size;
	bool fits = size == 0 || size + size_of_entry(loader) <= COLLECTION_ENTRY_MAX;
	bool has_record = job_record_is_set(&loader->state.record);
	bool changes_form = is_first_job_with_state(loader) || (has_record && !loader->carries_records) ||
		(loader->carries_records && size_of_entry(loader) > GROUP_COMMAND_MAX);

	if ((!fits || has_ttl(loader) || changes_form) && !send_batch(loader))
		return false;
	loader->has_pending = false;
	if (is_first_job_with_state(loader))
		loader->encode = pqueue_push_jobs;
	loader->carries_records &= !changes_form;
	if (loader->ended || (has_record && !admit_record(loader)))
		return false;
	add_entry(loader);
	if (is_single(loader) || has_ttl(loader) || loader->sequence.size + loader->records.size >= BATCH_BYTES ||
		(loader->shape.kind == COLLECTION_PQUEUE && loader->entries == PQUEUE_NAMED_MAX))
		return send_batch(loader);
	return true;
}

static void read_entries(struct loader *loader)
{
	if (loader->ended || !send_queued(loader))
		return;
	while (!loader->ended) {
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

static void count_jobs(struct loader *loader, uint64_t sent, const struct result *result)
{
	struct pqueue_report pushed = {.stored = result->count};

	(void)pqueue_report_read(result, &pushed);
	if (!loader->invocation->settings->push.if_absent)
		loader->present += pushed.skipped;
	if (pushed.stored + pushed.skipped < sent)
		loader->refused += sent - pushed.stored - pushed.skipped;
	job_report_refusals(&loader->shape, result);
	job_report_evictions(&loader->shape, result);
}

/* Checks the store's result for a committed batch. Returns the reason for write_pipeline_on_result. */
static enum error check_result(struct loader *loader, const struct client_fact *fact)
{
	const struct pipeline_write *batch = write_pipeline_find(&loader->pipeline, fact->ticket);
	bool pushes = loader->shape.kind == COLLECTION_PQUEUE && !loader->removes;
	struct result result;

	if (result_decode(fact->bytes, &result) != OK) {
		stop_reading(loader, remote_malformed());
		return ERROR_INDETERMINATE;
	}
	if (result.outcome == OUTCOME_MISMATCH && !pushes) {
		report("set-before", NULL, "%s '%s' is already set", collection_kind_name(loader->shape.kind),
			loader->invocation->store);
		stop_reading(loader, EXIT_NO);
		return ERROR_BAD_TEXT;
	}
	if (result.outcome == OUTCOME_RANGE && pushes) {
		stop_reading(loader, job_report_keeps_none(loader->remote, "it cannot store those of the input"));
		return ERROR_BAD_TEXT;
	}
	/* FULL: the queue had room for no entry of this batch. Later entries may have higher priorities. */
	if (outcome_is_refusal(result.outcome) && !(pushes && result.outcome == OUTCOME_FULL)) {
		report("refused", NULL, "the batch that ends at line %" PRIu64 " was refused: %s", batch->range.last,
			outcome_name(result.outcome));
		stop_reading(loader, EXIT_DATA);
		return ERROR_BAD_TEXT;
	}
	remote_note_stored(loader->remote, batch->range.last);
	if (pushes)
		count_jobs(loader, batch->entries, &result);
	return OK;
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
	struct write_pipeline *pipeline = &loader->pipeline;
	struct client_fact fact;

	do {
		while (!write_pipeline_is_stopped(pipeline) && remote_take(loader->remote, &fact))
			if (fact.kind == CLIENT_RESULT)
				write_pipeline_on_result(pipeline, fact.ticket,
					fact.reason == OK ? check_result(loader, &fact) : fact.reason);
		if (write_pipeline_is_stopped(pipeline)) {
			if (!write_pipeline_can_retry(pipeline) || !remote_retry(loader->remote, pipeline->reason))
				return loader->status != EXIT_YES ? loader->status
								  : report_load_failure(loader, pipeline->reason);
			write_pipeline_rewind(pipeline);
		}
		read_entries(loader);
		/* Hold back a partial batch only while another is in flight: stdin may stay idle for hours. */
		if (loader->ended || write_pipeline_is_empty(pipeline))
			(void)send_batch(loader);
		if (loader->ended && write_pipeline_is_empty(pipeline))
			return loader->status;
		progress_show(&loader->progress, remote_now(loader->remote), &loader->sent);
	} while (remote_wait(loader->remote, true, loader->progress.due));
	return report_load_failure(loader, ERROR_CANCELLED);
}

/* ---- the report after a failure ---- */

/* Appends a clause such as "lines 3 to 7 are in map 'm'". */
static void put_range(const struct loader *loader, const struct write_range *range, struct buffer *text)
{
	static const char *const stored[] = {"are not in", "may or may not be in", "are in"};
	static const char *const removed[] = {"were not taken out of", "may or may not be in", "are no longer in"};
	char clause[ENTRY_NAME_MAX + 128];

	snprintf(clause, sizeof clause, "%slines %" PRIu64 " to %" PRIu64 " %s %s '%s'", text->size > 0 ? "; " : "",
		range->first, range->last, (loader->removes ? removed : stored)[range->outcome],
		collection_kind_name(loader->shape.kind), loader->invocation->store);
	buffer_append(text, bytes_of_text(clause));
	if (range->outcome == WRITE_STORED && loader->refused + loader->present > 0)
		buffer_append(text, bytes_of_text(", except those that the queue refused"));
}

static void report_progress(const struct loader *loader)
{
	struct queue ranges = {0};
	struct write_range range;
	struct buffer text = {0};
	uint64_t lost = remote_lost_until(loader->remote);
	bool is_prefix = lost == 0;   /* the stored lines are exactly the first ones */

	if (lost > 0)
		put_range(loader, &(struct write_range){1, lost, WRITE_UNKNOWN}, &text);
	write_pipeline_ranges(&loader->pipeline, &ranges);
	while (queue_take(&ranges, &range, sizeof range) && !(range.outcome == WRITE_REFUSED && queue_is_empty(&ranges))) {
		is_prefix &= range.outcome == WRITE_STORED;
		range.first = range.first > lost ? range.first : lost + 1;
		if (range.first <= range.last)
			put_range(loader, &range, &text);
	}
	queue_fini(&ranges);
	if (!is_prefix)
		buffer_append(&text, bytes_of_text(loader->removes ? "; no later line was taken out" : "; no later line is"));
	if (text.size > 0)
		report("stopped", NULL, "%.*s", (int)text.size, (const char *)text.data);
	else
		report("stopped", NULL, "no line %s %s '%s'", loader->removes ? "was taken out of" : "is in",
			collection_kind_name(loader->shape.kind), loader->invocation->store);
	buffer_fini(&text);
}

/* Reports the entries that were not stored, and returns the exit status. */
static int report_result(const struct loader *loader, int status)
{
	const struct collection_settings *settings = loader->invocation->settings;

	if (loader->leased > 0)
		warn("skipped %" PRIu64 " key%s written with --while: a lease cannot be loaded", loader->leased,
			loader->leased == 1 ? "" : "s");
	if (loader->present > 0)
		report("exists", NULL,
			"%" PRIu64 " entries were not stored: the queue has jobs with their keys; use 'add' for new keys, "
			"--if-absent to skip them, or --replace to overwrite those jobs",
			loader->present);
	if (loader->refused > 0)
		report("full", NULL, "%" PRIu64 " entries were not stored: the queue is full", loader->refused);
	if (status != EXIT_YES) {
		report_progress(loader);
		return status;
	}
	if (loader->refused > 0)
		collection_explain_full(loader->remote, settings, &loader->shape, loader->refused);
	return loader->refused + loader->present > 0 ? EXIT_NO : EXIT_YES;
}

int collection_load_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct input_format format = input_format_parse(settings->format, settings->separator, settings->header);
	struct verb_options options = collection_verb_options(settings);
	struct loader loader = {.invocation = invocation, .has_keys = collection_takes_keys(invocation)};
	int status;

	if (invocation->count > 0)
		usage_error("unexpected operand '%s': entries are read from stdin", invocation->operand[0]);
	if (!loader.has_keys && settings->common.null)
		usage_error("entries on stdin cannot end with NUL (-0); use the output of dump or 'ls -j'");
	write_pipeline_init(&loader.pipeline, PIPELINE_CHAIN);
	loader.encode = loader.has_keys ? verb_find(invocation->kind, invocation->verb)->part
					: entry_encoders[invocation->kind];
	loader.removes = loader.has_keys && strcmp(invocation->verb, "add") != 0;
	loader.remote = collection_find(invocation,
		(struct remote_wanted){.permission = ACCESS_WRITE, .waiting = WAITS_WHILE_RESPONSIVE}, &loader.shape);
	status = await_leader(loader.remote);
	/* Even an equal job may be another one, because two queues can generate the same key. */
	if (invocation->kind == COLLECTION_PQUEUE && !loader.removes)
		loader.conditions = verb_conditions(&options) | (settings->push.replace ? 0u : PQUEUE_IF_ABSENT);
	if (status == EXIT_YES) {
		loader.progress = progress_begin_input(&settings->common, remote_started(loader.remote));
		loader.input = collection_input_open(
			&(struct collection_input_options){.loop = runtime_loop(remote_runtime(loader.remote)),
				.shape = &loader.shape,
				.format = format,
				.has_keys = loader.has_keys,
				.keeps_first = (loader.conditions & PQUEUE_IF_ABSENT) != 0,
				.has_nul = loader.has_keys && invocation->settings->common.null});
		status = load(&loader);
		progress_end(&loader.progress);
		if (status == EXIT_YES)
			collection_input_summarize(loader.input);
		status = report_result(&loader, status);
		collection_input_close(loader.input);
	}
	status = remote_free(loader.remote, status);
	write_pipeline_fini(&loader.pipeline);
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&loader.part[i]);
	buffer_fini(&loader.sequence);
	buffer_fini(&loader.records);
	buffer_fini(&loader.command);
	return status;
}
