/*
 * job_add.c - `add STORE PRIORITY -`: adds a job for each line of stdin, and prints the keys in the same order.
 *
 * Only one batch is in flight, so that no line is added after one that the full queue has refused.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/mosaik-collections/job_report.h"
#include "cmd/mosaik-collections/limit_advice.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/values/field.h"
#include "program/stdio/text_feed.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/sequence.h"
#include "stores/entries/entry_line.h"

#define BATCH_BYTES (128u << 10)
#define BATCH_JOBS 4096

struct job_adder {
	struct remote *remote;
	struct collection_shape shape;
	struct verb_options options;
	struct text_feed *lines;   /* NULL with -0 */
	struct feed *records;      /* only with -0 */
	struct buffer priority, value, batch;
	size_t key_size;
	uint64_t line;             /* the last one that was read */
	uint64_t line_of[BATCH_JOBS];   /* for each job of the batch */
	size_t jobs;
	uint64_t added_until;      /* the last line that is known to be added */
	uint64_t unknown_until;    /* the last line that may be added, after a failure; 0: none */
	bool has_warned;           /* of a blank line */
	unsigned doubts; /* see field_warn */
};

/* ---- batches ---- */

static int on_result(struct job_adder *adder, struct bytes answer)
{
	const struct verb_call call = {.shape = &adder->shape, .options = &adder->options};
	struct pqueue_report added;
	struct buffer keys = {0};
	struct result result;
	int status;

	if (result_decode(answer, &result) != OK || !pqueue_report_read(&result, &added) || added.stored > adder->jobs)
		return remote_malformed();
	job_report_evictions(&adder->shape, &result);
	for (size_t i = 0; i < added.stored; i++) {
		verb_show_new_key(&call, added.first_serial + i, &keys);
		adder->added_until = adder->line_of[i];
	}
	remote_note_stored(adder->remote, adder->added_until);
	status = collection_print_page(adder->remote, &keys);
	buffer_fini(&keys);
	if (status != EXIT_YES || added.stored == adder->jobs)
		return status;
	report("full", NULL, "the queue is full: line %" PRIu64 " was refused", adder->line_of[added.stored]);
	return EXIT_NO;
}

static int on_failure(struct job_adder *adder, enum error error)
{
	return adder->added_until > 0 ? remote_partial_outcome(adder->remote, error, false)
				      : remote_outcome(adder->remote, error);
}

/* Returns the exit status. */
static int send_batch(struct job_adder *adder)
{
	struct buffer command = {0};
	struct client_fact answer;
	enum error error;
	int status;

	if (adder->jobs == 0)
		return EXIT_YES;
	pqueue_add(&command,
		&(struct pqueue_addition){.conditions = verb_conditions(&adder->options),
			.priority = buffer_bytes(&adder->priority),
			.delay = (uint64_t)adder->options.delay,
			.values = buffer_bytes(&adder->batch)});
	verb_add_plan(&adder->options, &command);
	remote_check_member(adder->remote);
	error = remote_ask(adder->remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&command)},
		&answer);
	if (answer.reason == ERROR_TIMEOUT || answer.reason == ERROR_INDETERMINATE)
		adder->unknown_until = adder->line_of[adder->jobs - 1];
	status = error == OK ? on_result(adder, answer.bytes) : on_failure(adder, error);
	if (error == ERROR_NO_CAPACITY)
		limit_advice_print_quota(adder->remote, command.size);
	buffer_fini(&command);
	buffer_clear(&adder->batch);
	adder->jobs = 0;
	return status;
}

/* ---- input ---- */

/* Parses a record into adder->value. Reports an invalid one. */
static bool parse_value(struct job_adder *adder, struct bytes record)
{
	enum type type = adder->shape.type[PART_VALUE];
	char problem[VALUES_PROBLEM_SIZE];

	buffer_clear(&adder->value);
	if (values_parse(type, record, &adder->value) != OK)
		values_explain("the value ", type, record, problem);
	else if (adder->priority.size + adder->key_size + adder->value.size > COLLECTION_ENTRY_MAX)
		values_limit(COLLECTION_PQUEUE, problem);
	else
		return true;
	report("entry", NULL, "line %" PRIu64 ": %s", adder->line, problem);
	return false;
}

static enum feed_status read_value(struct job_adder *adder)
{
	enum type type = adder->shape.type[PART_VALUE];

	for (;;) {
		struct bytes record;
		enum feed_status status = adder->lines ? text_feed_next(adder->lines, &record)
						       : feed_next(adder->records, &record);

		if (status != FEED_RECORD)
			return status;
		adder->line++;
		if (entry_line_check(&adder->shape, LINE_OF_DECLARED_ENTRY, record) == LINE_HAS_NUL) {
			report("entry", NULL, "line %" PRIu64 " has a NUL byte; if NUL ends each value, add -0", adder->line);
			return FEED_BAD;
		}
		record = values_trimmed(type, record);
		if (adder->lines)
			field_warn(adder->line,
				field_doubts_of_text(PART_VALUE, type, record) |
					field_doubts_of_whole(adder->lines, type, record) |
					(field_doubts_of_line(record) & ~(unsigned)FIELD_ESCAPE),
				&adder->doubts);
		if (record.size > 0 || adder->records)
			return parse_value(adder, record) ? FEED_RECORD : FEED_BAD;
		if (!adder->has_warned)
			warn("line %" PRIu64 " is empty; empty lines are skipped", adder->line);
		adder->has_warned = true;
	}
}

static bool has_room(const struct job_adder *adder)
{
	return adder->jobs < (adder->options.push.evict ? PQUEUE_NAMED_MAX : BATCH_JOBS) &&
		adder->priority.size + adder->batch.size + adder->value.size <= BATCH_BYTES;
}

/* Returns the exit status. */
static int add_all(struct job_adder *adder)
{
	for (;;) {
		enum feed_status input = read_value(adder);
		bool was_idle = adder->jobs == 0;   /* otherwise input may arrive while the batch is sent */
		int status = input == FEED_RECORD && has_room(adder) ? EXIT_YES : send_batch(adder);

		if (status != EXIT_YES || input == FEED_END)
			return status;
		if (input == FEED_BAD || input == FEED_FAILED)
			return input == FEED_BAD ? EXIT_DATA : EXIT_IO;
		if (input == FEED_RECORD) {
			sequence_put(&adder->batch, buffer_bytes(&adder->value));
			adder->line_of[adder->jobs++] = adder->line;
		} else if (was_idle && !collection_await_input(adder->remote)) {
			return on_failure(adder, ERROR_CANCELLED);
		}
	}
}

/* ---- the command ---- */

static void report_progress(const struct job_adder *adder)
{
	uint64_t lost = remote_lost_until(adder->remote);
	char caveat[64] = "";

	if (lost > 0)
		snprintf(caveat, sizeof caveat, ", but lines 1 to %" PRIu64 " may be lost", lost);
	if (adder->unknown_until > 0)
		report("stopped", NULL,
			"lines %" PRIu64 " to %" PRIu64 " may or may not have been added%s%s; no later line was",
			adder->added_until + 1, adder->unknown_until, adder->added_until > 0 ? "; the earlier lines were" : "",
			caveat);
	else if (adder->added_until > 0)
		report("stopped", NULL, "lines 1 to %" PRIu64 " were added%s; no later line was", adder->added_until, caveat);
	else
		report("stopped", NULL, "no line was added");
}

/* Waits for a leader, so that no input is consumed before it can be stored. Returns the exit status. */
static int prepare(struct job_adder *adder, const char *priority)
{
	const enum type *type = adder->shape.type;
	struct client_fact answer;
	enum error error;

	if (values_parse_part(PART_PRIORITY, type[PART_PRIORITY], bytes_of_text(priority), &adder->priority) != OK)
		return collection_refuse(priority, type[PART_PRIORITY]);
	if (type[PART_KEY] == TYPE_BOOL) {
		report("operand", NULL, VERB_NO_NEW_KEYS);
		return EXIT_USAGE;
	}
	if (verb_has_plan(&adder->options) && !remote_has_capabilities(adder->remote, SKILL_V0_9))
		return remote_outcome(adder->remote, ERROR_OLDER_MEMBER);
	pqueue_serial_key(type[PART_KEY], PQUEUE_WALL_MAX * PQUEUE_SERIALS_PER_MSEC, &adder->value);
	adder->key_size = adder->value.size;
	error = remote_ask(adder->remote, &(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG}, &answer);
	return error == OK ? EXIT_YES : remote_outcome(adder->remote, error);
}

int collection_add_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct job_adder adder = {.options = collection_verb_options(settings)};
	int status;

	if (settings->print_version)
		usage_error("--print-version needs exactly one job");
	adder.remote = collection_find(invocation,
		(struct remote_wanted){.permission = ACCESS_WRITE, .waiting = WAITS_WHILE_RESPONSIVE}, &adder.shape);
	status = prepare(&adder, invocation->operand[0]);
	if (status == EXIT_YES) {
		struct uv_loop_s *loop = runtime_loop(remote_runtime(adder.remote));

		if (settings->common.null)
			adder.records = feed_open_null(loop, GROUP_COMMAND_MAX);
		else
			adder.lines = text_feed_open(loop, TEXT_LINES, GROUP_COMMAND_MAX);
		status = add_all(&adder);
		if (status == EXIT_NO)
			collection_explain_full(adder.remote, settings, &adder.shape, 1);
		if (status != EXIT_YES)
			report_progress(&adder);
		feed_close(adder.records);
		text_feed_close(adder.lines);
	}
	buffer_fini(&adder.priority);
	buffer_fini(&adder.value);
	buffer_fini(&adder.batch);
	return remote_free(adder.remote, status);
}
