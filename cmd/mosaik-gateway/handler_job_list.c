/*
 * handler_job_list.c - `ls` and `len` for the taken or failed jobs of a queue.
 */
#include "cmd/shared/verbs/job_text.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "core/wire/skill.h"

static bool counts(const struct task *task)
{
	return task->request.answer == API_GIVES_COUNT;
}

static void on_job(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct task *task = self;

	(void)index;
	if (!counts(task))
		job_text_put(task->state, part, &task->output);
}

static void start(struct task *task)
{
	enum pages_list list = task->request.member[API_FAILED].name ? PAGES_FAILED : PAGES_TAKEN;
	struct collection_pages *pages = task->state;

	*pages = (struct collection_pages){.shape = task_shape(task),
		.list = list,
		.last_list = list,
		.entry = on_job,
		.self = task};
	if (list == PAGES_FAILED)
		pages->detail = channel_has_capabilities(task->user.channel, SKILL_V0_8) ? PAGES_WITH_ERRORS : PAGES_WITH_FAILURES;
	task->shows_version = true;
}

static void step(struct task *task)
{
	struct collection_pages *pages = task->state;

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
	struct collection_pages *pages = task->state;

	task_extend(task);
	if (pages_answer(pages, answer->position, answer->bytes) != OK)
		task_fail(task, ERROR_MALFORMED);
	else if (pages->first != pages->last)
		task_fail_snapshot(task);
}

static void fini(struct task *task)
{
	pages_fini(task->state);
}

const struct task_handler handler_job_list = {
	.size = sizeof(struct collection_pages), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
