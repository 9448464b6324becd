/*
 * handler_job_list.c - `ls` and `len` for the jobs of a queue that are not ready.
 */
#include "program/verbs/job_text.h"
#include "cmd/mosaik-gateway/handlers.h"

static bool counts(const struct task *task)
{
	return task->request.answer == API_GIVES_COUNT;
}

static struct collection_pages *pages_of(const struct task *task)
{
	return task->state;
}

static void on_job(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct task *task = self;

	(void)index;
	if (counts(task))
		return;
	const struct job_view job = job_view_of_page(pages_of(task), part);

	job_text_put_json(&job, &task->output);
}

/* The route `failed` has no member. */
static enum pqueue_selection selection_of(const struct api_value *member)
{
	if (member[API_DONE].name || member[API_TAKEN].name)
		return member[API_DONE].name ? PQUEUE_DONE_JOBS : PQUEUE_TAKEN_JOBS;
	return member[API_RUNNING].name    ? PQUEUE_RUNNING_JOBS
		: member[API_DELAYED].name ? PQUEUE_DELAYED_JOBS
					   : PQUEUE_FAILED_JOBS;
}

static void start(struct task *task)
{
	struct collection_pages *pages = pages_of(task);
	bool is_upgraded = channel_has_capabilities(task->user.channel, SKILL_V0_9);
	enum pages_detail shown = is_upgraded ? PAGES_WITH_RECORDS : PAGES_WITH_ERRORS;

	*pages = (struct collection_pages){.shape = task_shape(task), .entry = on_job, .self = task};
	pages_select_jobs(pages, selection_of(task->request.member), counts(task) ? PAGES_ONLY_COUNT : shown);
	task->shows_version = true;
	if (pages->list == PAGES_DONE && !is_upgraded)
		task_fail(task, ERROR_OLDER_MEMBER);
}

static void step(struct task *task)
{
	struct collection_pages *pages = pages_of(task);

	if (pages->resumes && !counts(task) && !task_next_page(task))
		return;
	if (pages_ask(pages, &task->command)) {
		task_query(task, pages->asked ? SNAPSHOT_CONTINUE : SNAPSHOT_BEGIN);
		return;
	}
	if (counts(task))
		task_put_count(task, pages->index);
	task_finish(task);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct collection_pages *pages = pages_of(task);

	task_extend(task);
	if (pages_answer(pages, answer->position, answer->bytes) != OK)
		task_fail(task, ERROR_MALFORMED);
	else if (pages->first != pages->last)
		task_fail_snapshot(task);
}

static void fini(struct task *task)
{
	pages_fini(pages_of(task));
}

const struct task_handler handler_job_list = {
	.size = sizeof(struct collection_pages), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
