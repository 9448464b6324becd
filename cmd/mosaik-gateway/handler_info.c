/* handler_info.c - `info`: the size and the settings of a store. handler_read.c finds the offsets of a stream first. */
#include "cmd/mosaik-gateway/handlers.h"

#include "program/client/store_report.h"
#include "streams/replica/stream_state.h"

enum { FIRST, NEXT, RUN, RUN_FIRST, OFFSETS };

static const struct column stream_columns[] = {{"first", COLUMN_NUMBER}, {"next", COLUMN_NUMBER}, {"run", COLUMN_NUMBER},
	{"run_first", COLUMN_NUMBER}, {.name = NULL}};

struct info_task {
	enum { INFO_SETTINGS, INFO_VOTERS } phase;
	uint64_t offset[OFFSETS]; /* of a stream */
	struct store_info info;
};

static void finish(struct task *task)
{
	const struct info_task *self = task->state;
	struct store_report report;

	if (task->request.kind == API_STREAM)
		store_report_init(&report, STREAM_KIND, stream_columns);
	else
		store_report_init_collection(&report, api_kind_name(task->request.kind));
	struct listing *listing = listing_new_lines(&task->output, report.column);

	if (task->request.kind == API_STREAM) {
		for (size_t i = 0; i < OFFSETS; i++)
			listing_number(listing, i, self->offset[i]);
		store_report_fill(&report, &self->info.settings, listing);
	} else {
		store_report_fill_collection(&report, &self->info, listing);
	}
	listing_end_row(listing);
	listing_free(listing);
	task_finish(task);
}

static void step(struct task *task)
{
	const struct info_task *self = task->state;

	if (self->phase == INFO_VOTERS)
		task_call(task, (struct client_request){.kind = REQUEST_HEALTH});
	else
		handler_info_query(task);
}

static enum error read_voters(struct bytes answer, struct store_settings *settings)
{
	struct client_status member;
	enum error error = client_status_decode(answer, &member);

	if (error != OK)
		return error;
	store_settings_set_number(settings, SETTING_REPLICAS, member.status.voters);
	client_status_fini(&member);
	return OK;
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct info_task *self = task->state;

	if (answer->reason != OK) {
		task_retry(task, answer->reason);
		return;
	}
	enum error error = self->phase == INFO_SETTINGS ? store_info_decode(answer->bytes, &self->info)
							: read_voters(answer->bytes, &self->info.settings);

	if (error != OK)
		task_fail(task, ERROR_MALFORMED);
	else if (self->phase == INFO_SETTINGS && store_report_needs_voters(&self->info))
		self->phase = INFO_VOTERS;
	else
		finish(task);
}

const struct task_handler handler_info = {
	.size = sizeof(struct info_task), .step = step, .on_answer = on_answer, .takes_failures = true};

void handler_info_query(struct task *task)
{
	settings_query_encode(&task->command);
	task_query(task, SNAPSHOT_NONE);
}

void handler_info_continue(struct task *task, const struct stream_info *stream)
{
	const struct stream_run *run = &stream->run[stream->runs - 1];

	task_hand_over(task, &handler_info);
	*(struct info_task *)task->state = (struct info_task){
		.offset = {[FIRST] = stream->first, [NEXT] = stream->next, [RUN] = run->number, [RUN_FIRST] = run->first}};
}
