/*
 * handler_job_list.c - `ls` and `len` for the jobs of a queue that are not ready.
 */
#include "cmd/shared/verbs/job_text.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "core/wire/skill.h"

struct job_list_task {
	struct collection_pages pages;
	uint64_t count; /* of the selected jobs */
};

static bool counts(const struct task *task)
{
	return task->request.answer == API_GIVES_COUNT;
}

static struct collection_pages *pages_of(const struct task *task)
{
	return &((struct job_list_task *)task->state)->pages;
}

static void on_job(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct task *task = self;
	struct job_list_task *list = task->state;
	bool is_delayed = list->pages.state.phase == ENTRY_DELAYED;

	(void)index;
	if (task->request.member[is_delayed ? API_RUNNING : API_DELAYED].name)
		return;
	list->count++;
	if (!counts(task))
		job_text_put(&list->pages, part, &task->output);
}

static void start(struct task *task)
{
	enum pages_list list = task->request.member[API_FAILED].name ? PAGES_FAILED : PAGES_TAKEN;
	struct collection_pages *pages = pages_of(task);

	*pages = (struct collection_pages){.shape = task_shape(task),
		.list = list,
		.last_list = list,
		.with_states = task->request.member[API_RUNNING].name || task->request.member[API_DELAYED].name,
		.entry = on_job,
		.self = task};
	if (list == PAGES_FAILED)
		pages->detail = channel_has_capabilities(task->user.channel, SKILL_V0_8) ? PAGES_WITH_ERRORS
											 : PAGES_WITH_FAILURES;
	task->shows_version = true;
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
		task_put_count(task, ((struct job_list_task *)task->state)->count);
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
	.size = sizeof(struct job_list_task), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
