/*
 * serve_lines.c - see serve_lines.h.
 */
#include "cmd/mosaik-collections/serve_lines.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/list.h"
#include "core/base/memory.h"
#include "program/verbs/collection_line.h"
#include "cmd/mosaik-collections/job_report.h"
#include "program/options/printed.h"
#include "program/stdio/text_feed.h"
#include "io/os/stdio.h"
#include "stores/collections/export.h"

#define PENDING_MAX (1024 * 1024)      /* bytes waiting for stdout above which no more lines are begun */
#define UNDER_WAY_MAX 512              /* lines at a time */
#define LINES_A_TURN 1024              /* lines read in one turn, even if they say nothing: endless input must stop nobody */

struct line {
	struct list place;                 /* in the order of stdin */
	uint64_t number;                   /* line of stdin, from 1 on */
	uint64_t ticket;                   /* of the request under way */
	struct collection_line text;
	struct verb_call call;
	struct buffer request;             /* under way */
	struct buffer shown;
	bool is_done;
};

struct serve_lines {
	struct serve_lines_options options;
	struct text_feed *feed;            /* NULL: stdin has ended */
	struct output *output;             /* NULL: stdout is gone */
	struct list lines;                 /* under way */
	size_t count;
	struct line *next;                 /* was read but not begun; NULL: none */
	uint64_t number;
	uint64_t ticket;
	unsigned warned;                   /* see field_warn */
	uint64_t failures;                 /* lines that were reported as invalid or refused */
	bool awaits_leader;                /* that was reported, and no line has finished since */
};

struct serve_lines *serve_lines_open(const struct serve_lines_options *options)
{
	struct serve_lines *lines = memory_new(sizeof *lines);

	lines->options = *options;
	lines->ticket = options->ticket;
	list_init(&lines->lines);
	lines->output = output_open(runtime_loop(options->runtime), STDOUT_FILENO, printed_wake, NULL);
	lines->feed = text_feed_open(runtime_loop(options->runtime), TEXT_LINES, GROUP_COMMAND_MAX);
	return lines;
}

static void line_free(struct line *line)
{
	verb_fini(&line->call);
	collection_line_fini(&line->text);
	buffer_fini(&line->request);
	buffer_fini(&line->shown);
	memory_free(line);
}

static void close_feed(struct serve_lines *lines)
{
	text_feed_close(lines->feed);
	lines->feed = NULL;
}

int serve_lines_close(struct serve_lines *lines)
{
	if (!lines)
		return EXIT_YES;
	int status = lines->failures > 0 ? EXIT_DATA : EXIT_YES;

	if (lines->failures > 0)
		report("line", NULL, "%" PRIu64 " of the lines of stdin failed", lines->failures);
	if (!list_is_empty(&lines->lines))
		report("stopped", NULL, "line %" PRIu64 " of stdin and the lines after it may not have been executed",
			LIST_OF(lines->lines.next, struct line, place)->number);
	LIST_EACH_SAFE(place, after, &lines->lines)
		line_free(LIST_OF(place, struct line, place));
	if (lines->next)
		line_free(lines->next);
	close_feed(lines);
	output_close(lines->output);
	memory_free(lines);
	return status;
}

static void complain(struct serve_lines *lines, const struct line *line, const char *problem)
{
	lines->failures++;
	report("line", NULL, "line %" PRIu64 " of stdin: %s", line->number, problem);
}

static void complain_of_job(struct serve_lines *lines, const struct line *line)
{
	const struct push_conditions *push = &line->call.options->push;
	char text[VALUES_PROBLEM_SIZE];

	(void)job_report_refusal(&line->call, text);
	if (line->call.outcome == OUTCOME_FULL && !push->evict && !push->no_evict)
		snprintf(text + strlen(text), sizeof text - strlen(text),
			"; 'edit' raises its capacity, and a queue that is not above it accepts --evict");
	complain(lines, line, text);
}

/* Prints and frees the lines at the front that are done. */
static void settle(struct serve_lines *lines)
{
	while (!list_is_empty(&lines->lines)) {
		struct line *line = LIST_OF(lines->lines.next, struct line, place);

		if (!line->is_done)
			return;
		if (lines->output)
			output_put(lines->output, buffer_bytes(&line->shown));
		list_remove(&line->place);
		lines->count--;
		line_free(line);
	}
}

static void put_next(struct serve_lines *lines, struct line *line, struct group *group, msec now)
{
	buffer_clear(&line->request);
	if (!verb_next(&line->call, &line->request)) {
		if (line->call.problem[0] != '\0')
			complain(lines, line, line->call.problem);
		line->is_done = true;
	} else if (verb_proposes(&line->call)) {
		line->ticket = ++lines->ticket;
		group_propose(group, now, line->ticket, buffer_bytes(&line->request));
	} else {
		const struct collection_settings *settings = lines->options.invocation->settings;

		line->ticket = ++lines->ticket;
		group_query(group, now, &(struct group_query){.ticket = line->ticket, .deadline = MSEC_NEVER,
			.level = settings->local && !verb_is_midway(&line->call) ? QUERY_LOCAL : QUERY_STRONG,
			.position = settings->min_version, .query = buffer_bytes(&line->request), .takes_snapshot = verb_is_list(line->text.verb)});
	}
}

/* Parses a record into `next`. If it is invalid, reports that and skips it. */
static void read_line(struct serve_lines *lines, struct bytes record)
{
	struct line_words words = {.shape = &lines->options.shape, .is_foreign = text_in_is_foreign(text_feed_text(lines->feed))};
	struct line *line;

	lines->number++;
	if (line_words_is_blank(record))
		return;
	line = memory_new(sizeof *line);
	line->number = lines->number;
	if (!collection_line_read(&words, record, &line->text)) {
		complain(lines, line, words.problem);
		line_free(line);
		return;
	}
	field_warn(line->number, words.doubts, &lines->warned);
	line->text.options.form = collection_verb_options(lines->options.invocation->settings).form;
	line->call = (struct verb_call){.shape = &lines->options.shape, .verb = line->text.verb, .options = &line->text.options,
		.operand = line->text.operand, .count = line->text.count};
	line->call.batches = verb_can_batch(&line->call);
	lines->next = line;
}

static bool may_begin(const struct serve_lines *lines, const struct group *group)
{
	const struct line *first;

	if (lines->count == UNDER_WAY_MAX || !group_has_room(group)
		|| (lines->output && output_pending(lines->output) >= PENDING_MAX))
		return false;
	if (!lines->next || list_is_empty(&lines->lines))
		return true;
	/* A cas of JSON may be sent twice (result_respells), and later writes must not overtake it. */
	if (lines->options.shape.type[PART_VALUE] == TYPE_JSON && LIST_OF(lines->lines.prev, struct line, place)->text.options.from)
		return false;
	/* Nor may they overtake the later requests of a push. */
	if (verb_is_midway(&LIST_OF(lines->lines.prev, struct line, place)->call))
		return false;
	first = LIST_OF(lines->lines.next, struct line, place);
	return first->text.verb->writes == lines->next->text.verb->writes;
}

/* Invalid text must not end the replica, which may hold the only copy. It is reported, and yields an empty record. */
static enum feed_status next_record(struct serve_lines *lines, struct bytes *record)
{
	struct text_in *text = text_feed_text(lines->feed);
	enum feed_status status;

	*record = bytes_of_text("");
	if (text_in_problem(text))
		return text_feed_discard(lines->feed);
	status = text_feed_next(lines->feed, record);
	if (status != FEED_BAD)
		return status;
	lines->failures++;
	if (!text_in_pass_long(text))
		report("stopped", NULL, "the rest of stdin is ignored; the replica keeps running");
	return FEED_RECORD;
}

int serve_lines_begin(struct serve_lines *lines, struct group *group, msec now)
{
	uint64_t last = lines->number + LINES_A_TURN;
	struct bytes record;

	while ((lines->feed || lines->next) && may_begin(lines, group)) {
		if (lines->number == last && !lines->next) {
			runtime_again(lines->options.runtime);
			return EXIT_YES;
		}
		if (lines->next) {
			struct line *line = lines->next;

			lines->next = NULL;
			list_append(&lines->lines, &line->place);
			lines->count++;
			put_next(lines, line, group, now);
			settle(lines);
			continue;
		}
		switch (next_record(lines, &record)) {
		case FEED_RECORD:
			read_line(lines, record);
			break;
		case FEED_WAIT:
			return EXIT_YES;
		case FEED_END:
			close_feed(lines);
			break;
		case FEED_BAD:
		case FEED_FAILED:
			return EXIT_IO;
		}
	}
	return EXIT_YES;
}

static struct line *line_of(struct serve_lines *lines, uint64_t ticket)
{
	LIST_EACH_OF(struct line, line, place, &lines->lines)
		if (line->ticket == ticket && !line->is_done)
			return line;
	return NULL;
}

/* Reads the other pages of a list from its snapshot, which is NULL after the last. Returns the exit status. */
static int read_rest(struct line *line, void **view)
{
	struct buffer request = {0}, answer = {0};
	int status = EXIT_YES;

	while (status == EXIT_YES && *view && verb_next(&line->call, &request)) {
		enum error error = export_read(NULL, view, buffer_bytes(&request), &answer);

		ASSERT(error == OK);
		status = verb_answer(&line->call, buffer_bytes(&answer), &line->shown);
		buffer_clear(&request);
		buffer_clear(&answer);
	}
	buffer_fini(&request);
	buffer_fini(&answer);
	return status;
}

/* The group refuses all writes that it has not sent, together and in order, so they keep their order. */
static void propose_again(struct serve_lines *lines, struct line *line, struct group *group, msec now)
{
	if (!lines->awaits_leader)
		warn("line %" PRIu64 " of stdin is waiting for a leader", line->number);
	lines->awaits_leader = true;
	line->ticket = ++lines->ticket;
	group_propose(group, now, line->ticket, buffer_bytes(&line->request));
}

void serve_lines_answer(struct serve_lines *lines, struct group *group, msec now, const struct group_fact *fact)
{
	struct line *line = line_of(lines, fact->ticket);
	void *view = fact->view;
	int status = EXIT_NO;

	if (line && group && fact->kind == GROUP_RESULT && fact->reason == ERROR_NOT_LEADER) {
		propose_again(lines, line, group, now);
		return;
	}
	lines->awaits_leader = false;
	if (line && fact->reason == OK)
		status = verb_answer(&line->call, fact->bytes ? blob_bytes(fact->bytes) : bytes_of(NULL, 0), &line->shown);
	if (status == EXIT_YES)
		job_report_answer(&line->call, blob_bytes(fact->bytes));
	else if (status == EXIT_NO && line && fact->reason == OK && verb_is_push(line->text.verb))
		complain_of_job(lines, line);
	if (status == EXIT_YES)
		status = read_rest(line, &view);
	if (view)
		export_read_end(view);
	if (!line)
		return;
	if (fact->reason != OK || (status != EXIT_YES && status != EXIT_NO)) {
		if (fact->reason == ERROR_NO_CAPACITY)
			snprintf(line->call.problem, sizeof line->call.problem, "the store has reached a quota, memory or disk limit");
		else if (fact->reason != OK)
			snprintf(line->call.problem, sizeof line->call.problem, "this replica %s", error_text(fact->reason));
		complain(lines, line, line->call.problem);
		line->is_done = true;
	} else if (group) {
		put_next(lines, line, group, now);
	}
	settle(lines);
}

int serve_lines_flush(struct serve_lines *lines)
{
	int status = lines->output ? printed_output(lines->output) : EXIT_YES;

	if (status == EXIT_YES)
		return EXIT_YES;
	output_close(lines->output);
	lines->output = NULL;
	return status;
}
