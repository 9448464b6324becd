/* handler_edit.c - changes the settings in a store's log. For a placement, handler_placement.c runs before and after it. */
#include "cmd/mosaik-gateway/handlers.h"

#include "client/group/settings_edit.h"
#include "program/options/retention_text.h"

struct edit_task {
	enum { EDIT_READS, EDIT_PROPOSES } phase;
	struct store_info info;
	struct pool_call call; /* of handler_placement.c; without a verb, the registry has no part */
};

static bool may_delete_backlog(const struct store_info *info, const struct store_settings *edit)
{
	return edit->keep.deletes_finished && !info->settings.keep.deletes_finished && info->entries > 0;
}

static bool keeps_other_limits(struct task *task, struct stream_retention present)
{
	const struct api_settings *edit = &task->request.settings;
	char whole[RETENTION_TEXT_SIZE];

	if (edit->force || !store_settings_has(&edit->given, SETTING_KEEP) ||
		!stream_retention_drops_limit(edit->given.keep, present))
		return true;
	retention_text_format(stream_retention_complete(edit->given.keep, present), whole);
	return api_fail(&task->error, 409, "would-lose",
		"the edit would remove a limit that it does not name; to keep that limit, set 'keep' to '%s', or add 'force'",
		whole);
}

static void step(struct task *task)
{
	struct edit_task *self = task->state;

	if (self->phase == EDIT_READS) {
		handler_info_query(task);
		return;
	}
	enum error error = settings_edit_prepare(&self->info, &task->request.settings.given, &task->command);

	if (error == OK && may_delete_backlog(&self->info, &task->request.settings.given)) {
		api_fail(&task->error, 409, "not-empty",
			"'unfinished' may delete the stream's records at once; use 'mosaik stream edit', which checks that");
		task_finish(task);
	} else if (error == OK && !keeps_other_limits(task, self->info.settings.keep)) {
		task_finish(task);
	} else if (error == OK) {
		task_propose(task);
	} else if (error == ERROR_OLDER_MEMBER) {
		task_fail(task, error);
	} else {
		api_fail(&task->error, 409, "served", "only a placed store has 'replicas' and 'on'");
		task_finish(task);
	}
}

static void on_result(struct task *task, struct bytes result)
{
	const struct edit_task *self = task->state;
	struct pool_call call = self->call;
	enum error error = settings_edit_judge(result, &call.progress.request.edit_index);

	if (error == ERROR_BUSY) {
		api_fail(&task->error, 503, "busy", "the store does not accept these settings now");
		task_finish(task);
	} else if (error != OK) {
		task_fail(task, error);
	} else if (call.progress.request.verb == POOL_SCALE) {
		handler_placement_continue(task, &call);
	} else {
		buffer_append(&task->output, bytes_of_text("{}\n"));
		task_finish(task);
	}
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct edit_task *self = task->state;

	if (answer->reason != OK)
		task_retry(task, answer->reason); /* a stream is busy until its leader has opened it */
	else if (self->phase == EDIT_PROPOSES)
		on_result(task, answer->bytes);
	else if (store_info_decode(answer->bytes, &self->info) == OK)
		self->phase = EDIT_PROPOSES;
	else
		task_fail(task, ERROR_MALFORMED);
}

const struct task_handler handler_edit = {
	.size = sizeof(struct edit_task), .step = step, .on_answer = on_answer, .takes_failures = true};

void handler_edit_continue(struct task *task, const struct pool_call *call)
{
	const struct edit_task next = {.call = *call};

	task_hand_over(task, &handler_edit);
	*(struct edit_task *)task->state = next;
	task_turn_to(task, API_ASKS_TARGET);
}
