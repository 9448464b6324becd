/* handler_group_admin.c - lists and changes the consumer groups of a stream, by driving a consumer_admin.h. */
#include "cmd/mosaik-gateway/handlers.h"
#include "cmd/mosaik-gateway/leader_call.h"
#include "program/api/api_admin.h"
#include "program/consumers/group_rows.h"
#include "program/formats/json_put.h"
#include "io/keys/key.h"
#include "streams/records/criteria.h"
#include "streams/records/json_field.h"
#include "streams/replica/stream_batch.h"

struct admin_task {
	struct consumer_admin admin;
	struct leader_call call;
	bool has_started; /* `start` runs again after a failover */
	size_t rows_left; /* the last records of admin.group, which are not listed yet */
	struct buffer page; /* the records that were last read for `content` */
	bool is_page_new; /* it was read for the next of those rows */
};

static const struct checkpoint_record *next_record(const struct admin_task *self)
{
	const struct checkpoint_records *records = &self->admin.group.records;

	return &records->record[records->count - self->rows_left];
}

static void start(struct task *task)
{
	struct admin_task *self = task->state;
	struct admin_order order = api_admin_order(&task->request);
	uint64_t seed;

	if (self->has_started)
		return;
	self->has_started = true;
	key_entropy(&seed, sizeof seed);
	order.idle_until = api_request_waits(&task->request) ? task_waits_until(task) : 0;
	order.hides_name = task->runner->channels.catalog->common.no_names;
	order.is_upgraded = (group_operation_spares_failed(&order.operation) || order.idle_until != 0) &&
		channel_has_capabilities(task->user.channel, SKILL_V0_9);
	consumer_admin_init(&self->admin, task->received_at, &order, seed);
}

static void put_content(struct listing *listing, const struct group_mode *mode, struct bytes record)
{
	[[gnu::cleanup(buffer_fini)]] struct buffer key = {};

	listing_text(listing, RECORD_ROW_DATA, record);
	if (mode->order != ORDER_BY_KEY)
		return;
	json_field_decode(criteria_skip_bom(record), bytes_of_text(mode->field), &key);
	listing_text(listing, RECORD_ROW_KEY, buffer_bytes(&key));
}

/* Stops at a record whose content must be read first. A record that was deleted meanwhile has none. */
static void put_records(struct task *task, struct admin_task *self)
{
	const struct group_checkpoint *group = &self->admin.group;
	bool is_delayed = task->request.member[API_DELAYED].name != NULL,
	     wants_content = task->request.member[API_CONTENT].name != NULL;
	struct column columns[RECORD_ROW_COLUMNS];
	struct bytes content;

	group_rows_record_columns(is_delayed, wants_content ? ROW_ENDS_WITH_DATA : ROW_ENDS_WITH_CAUSE, columns);
	struct listing *listing = listing_new_lines(&task->output, columns);

	for (; self->rows_left > 0; self->rows_left--) {
		const struct checkpoint_record *record = next_record(self);

		if (!group_rows_lists_record(&self->admin, record, is_delayed))
			continue;
		bool has_content = stream_page_find_record(buffer_bytes(&self->page), record->offset, &content);

		if (wants_content && !has_content && !self->is_page_new)
			break;
		self->is_page_new = false;
		(void)group_rows_fill_record(&self->admin, record, is_delayed, listing);
		if (has_content)
			put_content(listing, &group->mode, content);
		listing_end_row(listing);
	}
	listing_free(listing);
}

/* Returns true once all records of the group are listed, and the caller has room for more. */
static bool continue_records(struct task *task, struct admin_task *self)
{
	if (self->rows_left > 0)
		put_records(task, self);
	if (task->output.size > 0 && !task_next_page(task))
		return false;
	if (self->rows_left == 0)
		return true;
	stream_query_encode(&(struct stream_query){.kind = STREAM_QUERY_RECORDS, .number = next_record(self)->offset},
		&task->command);
	task_call(task, (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG});
	return false;
}

static void take_page(struct task *task, struct admin_task *self, const struct client_fact *answer)
{
	if (answer->reason != OK || !stream_page_is_plain(answer->bytes)) {
		task_fail(task, answer->reason != OK ? answer->reason : ERROR_MALFORMED);
		return;
	}
	buffer_assign(&self->page, answer->bytes);
	self->is_page_new = true;
}

static bool list_group(struct task *task, struct admin_task *self)
{
	if (task->request.action == API_DO_LIST_GROUPS) {
		struct listing *listing = listing_new_lines(&task->output, group_rows_columns);

		group_rows_put(&self->admin, listing);
		listing_free(listing);
	} else {
		self->rows_left = self->admin.group.records.count;
	}
	return continue_records(task, self);
}

static void put_result(struct task *task, const struct consumer_admin *admin)
{
	enum api_action action = task->request.action;
	bool has_records = action == API_DO_RETRY_RECORDS || action == API_DO_DISMISS_RECORDS;

	if (has_records && admin->result.records == 0 && !admin->order.operation.is_for_all) {
		api_fail(&task->error, 404, "not-found", "none of these offsets is that of a %s record",
			task->request.member[API_NOW].name ? "delayed" : "failed");
		return;
	}
	if (task->request.answer != API_GIVES_GROUP_CHANGE)
		return;
	json_put_open(&task->output, NULL, '{');
	if (has_records)
		json_put_number(&task->output, "count", admin->result.records);
	if (action == API_DO_DISMISS_RECORDS)
		json_put_number(&task->output, "lost", admin->result.lost);
	if (action == API_DO_PAUSE_GROUP)
		json_put_number(&task->output, "running", admin->result.running);
	if (action == API_DO_REWIND) {
		json_put_number(&task->output, "offset", admin->offset);
		json_put_number(&task->output, "skipped", admin->result.records);
	}
	json_put_close(&task->output, "}\n");
}

static const struct {
	unsigned status;
	const char *word, *text;
} refusals[] = {
	[ADMIN_REJECTED] = {503, "busy", "the stream is being restored or recovered"},
	[ADMIN_NO_GROUP] = {404, "no-group", "the stream has no such consumer group; 'groups' lists them"},
	[ADMIN_PAST_END] = {400, "offset", "that offset is beyond the end of the stream; 'info' shows it"},
	[ADMIN_MISSED] = {410, "missed", "records from that position on may have been deleted; 'begin' accepts that"},
	[ADMIN_IN_USE] = {409, "in-use", "the consumer group has members; stop them first"},
	[ADMIN_OTHER_SHAPE] = {409, "exists",
		"the consumer group exists with another filter or order, which cannot be changed"},
	[ADMIN_OTHER_POLICY] = {409, "exists",
		"the consumer group exists with other 'attempts' or 'backoff'; add 'if_absent', or use 'edit-group'"},
	[ADMIN_NOT_OLDEST] = {400, "offset",
		"the stream keeps only unfinished records, so its first group would delete those before 'from'; "
		"omit it, or run 'mosaik stream trim'"},
	[ADMIN_FULL] = {409, "full", "the stream has no room for another consumer group; delete one"},
	[ADMIN_FOLLOWS_MARK] = {400, "offset",
		"the consumer group of a stage follows the mark in its target; move that with 'mosaik stream reset-mark'"},
	[ADMIN_STILL_RUNNING] = {504, "deadline", "the consumer group is on hold, but some of its records still run"},
	[ADMIN_RESUMED] = {409, "mismatch", "the consumer group was resumed during the wait, so records may run"},
};

static void finish(struct task *task, const struct consumer_admin *admin)
{
	if (admin->verdict == ADMIN_FAILED || admin->verdict == ADMIN_MALFORMED) {
		task_fail(task, admin->verdict == ADMIN_FAILED ? admin->error : ERROR_MALFORMED);
		return;
	}
	if (admin->verdict == ADMIN_DONE)
		put_result(task, admin);
	else if (admin->verdict == ADMIN_STILL_RUNNING && admin->result.hosts[0] != '\0')
		api_fail(&task->error, 504, "deadline", "the consumer group is on hold, but records may still run on %s",
			admin->result.hosts);
	else
		api_fail(&task->error, refusals[admin->verdict].status, refusals[admin->verdict].word, "%s",
			refusals[admin->verdict].text);
	task_finish(task);
}

static void step(struct task *task)
{
	struct admin_task *self = task->state;
	struct consumer_admin *admin = &self->admin;
	struct client_request request;
	enum admin_step next;

	if (!task->request.writes && !http_has_room(task->exchange) && !task_next_page(task))
		return;
	if (self->rows_left > 0 && !continue_records(task, self))
		return;
	while ((next = consumer_admin_next(admin, task_now(task), &task->command, &request)) == ADMIN_LISTS)
		if (!list_group(task, self))
			return;
	if (next == ADMIN_HAS_ENDED)
		finish(task, admin);
	else if (admin->has_changed && task_is_unwanted(task))
		task_finish(task);
	else if (next == ADMIN_WAITS)
		task_wake_at(task, admin->resume_at);
	else
		task_call(task, request);
}

/* A pause that waits is committed, so no later failure may claim that it was not applied. */
static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct admin_task *self = task->state;
	struct consumer_admin *admin = &self->admin;
	bool may_resend = task->user.call.request.is_idempotent && answer->reason != ERROR_OLDER_MEMBER;

	if (self->rows_left > 0) {
		take_page(task, self, answer);
		return;
	}
	if (may_resend && !leader_call_take(task, &self->call, answer))
		return;
	consumer_admin_on_answer(admin, task_now(task), answer, self->call.was_resent);
	self->call.was_resent = false;
	if (admin->has_changed && admin->order.idle_until != 0) {
		task->effect = API_MAYBE_APPLIED;
		task_extend(task);
	}
}

static void fini(struct task *task)
{
	struct admin_task *self = task->state;

	consumer_admin_fini(&self->admin);
	buffer_fini(&self->page);
}

const struct task_handler handler_group_admin = {.size = sizeof(struct admin_task),
	.start = start,
	.step = step,
	.on_answer = on_answer,
	.takes_failures = true,
	.fini = fini};
