/*
 * collection_job_list.c - `ls` and `len` for the jobs that are not ready, and the hint that failed jobs fill its capacity.
 */
#include <inttypes.h>
#include <string.h>

#include "cmd/mosaik-collections/limit_advice.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/verbs/job_text.h"
#include "program/values/values.h"

struct job_list {
	struct collection_shape shape;
	struct collection_pages pages;
	struct verb_options options;
	bool counts; /* and prints no job */
	struct buffer output;
	const char *refusal; /* why an entry was left out; NULL: none was */
};

static void put_field(struct job_list *list, enum type type, struct bytes value, const char *separator)
{
	values_field(type, value, &list->output);
	buffer_append(&list->output, bytes_of_text(separator));
}

static void show_job(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct job_list *list = self;
	struct buffer *output = &list->output;

	if (list->counts)
		return;
	const struct job_view job = job_view_of_page(&list->pages, part);

	if (list->options.columns.count > 0) {
		const struct verb_call call = {.shape = &list->shape, .options = &list->options};
		const char *refusal = verb_why_unlisted(&call, index, part);

		if (refusal)
			list->refusal = refusal;
		else
			job_text_put_row(&job, list->options.form, &list->options.columns, output);
		return;
	}
	if (list->options.form == VERB_JSON) {
		job_text_put_json(&job, output);
		return;
	}
	for (unsigned i = 0; i < PARTS; i++)
		put_field(list, list->shape.type[i], part[i], "\t");
	put_field(list, TYPE_BYTES, list->pages.host, "\t");
	put_field(list, TYPE_U64, list->pages.tries, "\n");
}

static void skip_job(void *self, uint64_t index, const struct bytes part[PARTS])
{
	(void)self;
	(void)index;
	(void)part;
}

int collection_count_selections(const struct job_selection *selection)
{
	return selection->taken + selection->running + selection->delayed + selection->failed + selection->done;
}

static enum pqueue_selection selection_of(const struct job_selection *selection)
{
	if (selection->failed || selection->done)
		return selection->done ? PQUEUE_DONE_JOBS : PQUEUE_FAILED_JOBS;
	return selection->running ? PQUEUE_RUNNING_JOBS : selection->delayed ? PQUEUE_DELAYED_JOBS : PQUEUE_TAKEN_JOBS;
}

static enum pages_detail detail_of(const struct job_list *list, bool is_upgraded)
{
	if (list->counts)
		return PAGES_ONLY_COUNT;
	if (list->options.form != VERB_JSON && !job_text_has_details(&list->options.columns))
		return PAGES_PLAIN;
	return is_upgraded ? PAGES_WITH_RECORDS : PAGES_WITH_ERRORS;
}

int collection_held_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	const struct job_selection *selection = &settings->selection;
	struct job_list list = {.options = collection_verb_options(settings),
		.counts = strcmp(invocation->verb, "len") == 0,
		.pages = {.shape = &list.shape, .entry = show_job, .self = &list}};
	struct remote *remote;
	int status = EXIT_YES;

	if (invocation->count != 0)
		usage_error("unexpected operand '%s'", invocation->operand[0]);
	remote = collection_find(invocation, (struct remote_wanted){.waiting = WAITS_FOR_RESULT}, &list.shape);
	bool is_upgraded = remote_has_capabilities(remote, SKILL_V0_9);

	if (selection->done && !is_upgraded)
		status = remote_outcome(remote, ERROR_OLDER_MEMBER);
	pages_select_jobs(&list.pages, selection_of(selection), detail_of(&list, is_upgraded));
	while (status == EXIT_YES && (status = collection_read_page(remote, settings, &list.pages)) == EXIT_YES)
		status = list.pages.resumes ? collection_print_page(remote, &list.output) : EXIT_YES;
	if (list.counts && status == EXIT_NO)
		verb_show_count(&(struct verb_call){.options = &list.options}, list.pages.index, &list.output);
	if (status == EXIT_NO)
		status = collection_check_torn(&list.shape, list.pages.first, list.pages.last);
	if (status == EXIT_YES && list.refusal) {
		report("refused", NULL, "%s", list.refusal);
		status = EXIT_DATA;
	}
	status = collection_end(remote, &list.output, status);
	pages_fini(&list.pages);
	buffer_fini(&list.output);
	return status;
}

void collection_explain_full(struct remote *remote, const struct collection_settings *settings,
	const struct collection_shape *shape, uint64_t refused)
{
	struct collection_pages pages = {.shape = shape, .list = PAGES_FAILED, .last_list = PAGES_FAILED, .entry = skip_job};

	/* One page keeps a refused push quick, however many jobs have failed. */
	if (collection_read_page(remote, settings, &pages) == EXIT_YES && pages.index > 0)
		report("full", NULL,
			"the queue is full: %s%" PRIu64 " failed job%s toward its --capacity; see 'ls --failed' and 'rm'",
			pages.resumes ? "at least " : "", pages.index, pages.index == 1 ? " counts" : "s count");
	pages_fini(&pages);
	limit_advice_print_capacity(remote, &settings->push, refused);
}
