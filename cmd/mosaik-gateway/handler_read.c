/*
 * handler_read.c - `info` and `read` of a replicated stream. The next page is read when the caller has room for it.
 *
 * `recover` and `restore` start a new run, which uses offsets again. So the runs are checked at each new member.
 * A read with `wait` repeats `info` after each change of the replica's status, until a record matches.
 * A time in `from` or `to` is looked up once, before the first `info`.
 * A read from a cursor begins one record earlier, which it only checks.
 */
#include <inttypes.h>

#include "core/base/minmax.h"
#include "program/formats/json_put.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "core/wire/cbor.h"
#include "io/os/host.h"
#include "streams/records/records.h"
#include "streams/replica/stream_query.h"

#define RETRY_DELAY 100 /* msec */
#define POLL_INTERVAL 1000 /* msec; a frozen replica reports no changes */
#define OUTPUT_SIZE 16384 /* bytes of lines that are sent together */
#define PAGE_PER_RECORD 256 /* bytes of the first page; each further page is twice as large */

struct read_task {
	enum { READ_INFO, READ_WAITING, READ_RECORDS, READ_RETRY } phase;
	uint64_t run; /* that `range` belongs to; 0: the range is not known yet */
	struct range range; /* that is left to read */
	uint64_t limit; /* from `to`; range.end is also limited by the end of the stream */
	size_t times_found; /* of `from` and `to`, in this order; one that is no time counts as found */
	uint64_t time_offset[2];
	size_t connections; /* of the channel, at the last info */
	msec retry_at, poll_at;
	uint64_t sent; /* records */
	uint64_t page_size; /* bytes of the last page that was requested */
	struct resume_cursor unchecked; /* zero: there is none, or its record is no longer retained */
	struct buffer page; /* the last answer, until all of it is sent */
};

/* Returns whether the records below this offset are still those that this run had. */
static bool is_intact(const struct stream_info *info, uint64_t run, uint64_t offset)
{
	for (size_t i = info->runs; i-- > 0;) {
		if (info->run[i].number == run)
			return true;
		if (info->run[i].first < offset)
			return false;
	}
	return false;
}

/* Returns the next position that needs a lookup, or NULL. */
static const struct given_position *next_time(const struct task *task, struct read_task *read)
{
	const struct given_position *position[] = {&task->request.selection.from, &task->request.selection.to};

	for (; read->times_found < 2; read->times_found++)
		if (position[read->times_found]->origin.kind == ORIGIN_AGE)
			return position[read->times_found];
	return NULL;
}

static uint64_t offset_of(struct origin origin, uint64_t time_offset, const struct stream_info *info)
{
	uint64_t offset = origin.kind == ORIGIN_AGE ? time_offset : 0;

	if (origin.kind == ORIGIN_RECORD)
		return origin.value;
	if (origin.kind == ORIGIN_NEW || origin.kind == ORIGIN_LAST)
		offset = u64_less(info->next, origin.value);
	return u64_max(u64_min(offset, info->next), info->first);
}

static bool may_wait(struct task *task, const struct read_task *read)
{
	return read->sent == 0 && read->range.first < read->limit && task_now(task) < task_waits_until(task);
}

static bool has_enough(const struct task *task, const struct read_task *read)
{
	return task->request.member[API_COUNT].name && read->sent == task->request.member[API_COUNT].number;
}

static bool refuse_cursor(struct task *task)
{
	return api_fail(&task->error, 410, "gap", "the record before the cursor was removed or changed by a rollback");
}

static bool set_range(struct task *task, struct read_task *read, const struct stream_info *info)
{
	const struct origin from = task->request.selection.from.origin, to = task->request.selection.to.origin;

	if (read->run == 0) {
		read->run = task->request.member[API_RUN].number;
		read->limit = to.kind == ORIGIN_USUAL ? UINT64_MAX : offset_of(to, read->time_offset[1], info);
		read->range = (struct range){offset_of(from, read->time_offset[0], info), read->limit};
		if (from.kind == ORIGIN_AGE && read->time_offset[0] < info->first)
			read->range.first = read->time_offset[0];
		if (task->request.selection.cursor.offset > info->next)
			return refuse_cursor(task);
		if (task->request.selection.cursor.offset > info->first) {
			read->unchecked = task->request.selection.cursor;
			read->range.first--;
		}
	}
	if (read->run != 0 && !is_intact(info, read->run, read->range.first))
		return api_fail(&task->error, 410, "gap",
			"the stream was recovered or replaced; its current run starts at offset %" PRIu64,
			info->run[info->runs - 1].first);
	if (read->range.first > info->next)
		return api_fail(&task->error, 400, "offset", "the stream ends at offset %" PRIu64, info->next);
	if (read->unchecked.offset > 0 && read->range.first < info->first) {
		read->range.first = read->unchecked.offset;
		read->unchecked.offset = 0;
	}
	if (read->range.first < info->first)
		return api_fail(&task->error, 410, "missed", "the records before offset %" PRIu64 " were deleted", info->first);
	read->run = info->run[info->runs - 1].number;
	if (read->range.first == info->next && may_wait(task, read))
		read->phase = READ_WAITING;
	read->range.end = u64_min(read->sent == 0 ? read->limit : read->range.end, info->next);
	read->range.end = u64_max(read->range.end, read->unchecked.offset);
	return true;
}

static void retry(struct task *task, struct read_task *read, enum error reason)
{
	read->phase = READ_RETRY;
	read->retry_at = task_now(task) + RETRY_DELAY;
	if (read->sent == 0 && task_now(task) < task_waits_until(task))
		task_extend(task);
	if (read->retry_at + RETRY_DELAY >= task->deadline)
		task_fail(task, reason);
}

static void on_info(struct task *task, struct read_task *read, struct bytes answer)
{
	struct stream_info info;

	read->phase = READ_RECORDS;
	read->connections = task->user.channel->client.connections;
	if (stream_info_decode(answer, &info) != OK) {
		task_fail(task, ERROR_MALFORMED);
	} else if (info.runs == 0 || info.intake == STREAM_IS_RESTORING) {
		retry(task, read, ERROR_BUSY);
	} else if (task->request.action == API_DO_STREAM_INFO) {
		handler_info_continue(task, &info);
	} else if (!set_range(task, read, &info)) {
		task_finish(task);
	}
}

static void on_time(struct task *task, struct read_task *read, struct bytes answer)
{
	struct cbor in;

	cbor_init(&in, answer);
	read->time_offset[read->times_found++] = cbor_uint(&in);
	if (cbor_end(&in) != OK)
		task_fail(task, ERROR_MALFORMED);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct read_task *read = task->state;

	if (answer->reason == ERROR_STREAM_NOT_FOUND && read->phase == READ_RECORDS) {
		api_fail(&task->error, 500, "damaged", "no replica has the record at offset %" PRIu64, read->range.first);
		task_finish(task);
	} else if (answer->reason != OK) {
		retry(task, read, answer->reason); /* if the record was deleted, the next info shows that */
	} else if (next_time(task, read)) {
		on_time(task, read, answer->bytes);
	} else if (read->phase == READ_INFO) {
		on_info(task, read, answer->bytes);
	} else if (read->connections != task->user.channel->client.connections) {
		read->phase = READ_INFO;
	} else if (stream_page_is_plain(answer->bytes) && stream_page_range(answer->bytes).first == read->range.first) {
		buffer_append(&read->page, answer->bytes);
	} else {
		task_fail(task, ERROR_MALFORMED);
	}
}

/* The members are a subset of those of `mosaik-consume -j`. */
static void put_record(struct task *task, struct read_task *read, msec produced, struct bytes record)
{
	char cursor[RESUME_CURSOR_TEXT_SIZE];

	resume_cursor_format(resume_cursor_after(read->range.first, (uint64_t)produced, record), cursor);
	json_put_open(&task->output, NULL, '{');
	json_put_number(&task->output, "run", read->run);
	json_put_number(&task->output, "produced", (uint64_t)produced);
	json_put_text(&task->output, "cursor", cursor);
	json_put_number(&task->output, "seq", read->range.first++);
	json_put_name(&task->output, NULL);
	values_member("data", TYPE_BYTES, record, &task->output);
	json_put_close(&task->output, "}\n");
	read->sent++;
}

static bool check_cursor(struct task *task, struct read_task *read, msec produced, struct bytes record)
{
	if (resume_cursor_after(read->range.first++, (uint64_t)produced, record).checksum != read->unchecked.checksum) {
		refuse_cursor(task);
		task_finish(task);
		return false;
	}
	read->unchecked.offset = 0;
	return true;
}

/* Returns false as task_send_page does. The lines of small records are many times larger than their page. */
static bool send_page(struct task *task, struct read_task *read)
{
	struct bytes rest = buffer_bytes(&read->page), record;
	struct stream_batch batch;

	while (stream_batch_next(&rest, &batch)) {
		if (!stream_batch_clip(&batch, read->range))
			continue;
		while (!has_enough(task, read) && records_next(&batch.records, &record)) {
			if (!http_has_room(task->exchange))
				return false;
			if (read->unchecked.offset > 0) {
				if (!check_cursor(task, read, batch.produced, record))
					return false;
				continue;
			}
			if (!criteria_match(task->request.selection.criteria, record)) {
				read->range.first++;
				continue;
			}
			put_record(task, read, batch.produced, record);
			if (task->output.size >= OUTPUT_SIZE && !task_send_page(task))
				return false;
		}
	}
	buffer_fini(&read->page);
	task_extend(task);
	if (read->range.first >= read->range.end && may_wait(task, read))
		read->phase = READ_INFO;
	return task->output.size == 0 || read->range.first >= read->range.end || has_enough(task, read) || task_send_page(task);
}

static void finish(struct task *task, const struct read_task *read)
{
	if (task->request.member[API_NEXT].name) {
		json_put_open(&task->output, NULL, '{');
		json_put_number(&task->output, "run", read->run);
		json_put_number(&task->output, "next", read->range.first);
		json_put_close(&task->output, "}\n");
	}
	task_finish(task);
}

static struct stream_query next_page(const struct task *task, struct read_task *read)
{
	const struct api_value *count = &task->request.member[API_COUNT];
	uint64_t records = u64_min(read->range.end - read->range.first, MIB);

	if (count->name && task->request.selection.criteria == NULL)
		records = u64_min(records, u64_min(count->number - read->sent, MIB) + (read->unchecked.offset > 0));
	uint64_t wanted = count->name ? u64_min(count->number, records) : records;

	read->page_size = u64_min(u64_max(2 * read->page_size, wanted * PAGE_PER_RECORD), MIB);
	return stream_query_records(read->range.first, (struct page_limit){(uint32_t)read->page_size, (uint32_t)records});
}

static void step(struct task *task)
{
	struct read_task *read = task->state;
	struct stream_query query = {.kind = STREAM_QUERY_INFO};
	msec deadline = task->deadline;

	if ((read->sent > 0 || api_request_waits(&task->request)) && task_is_unwanted(task)) {
		task_finish(task);
		return;
	}
	if (read->page.size > 0 && !send_page(task, read))
		return;
	if (read->sent == 0 && task_now(task) < task_waits_until(task) && task->user.channel->failure.status != 0) {
		read->phase = READ_INFO;
		task_reconnect(task);
		return;
	}
	if (read->phase == READ_WAITING && task_now(task) >= read->poll_at) {
		read->phase = READ_INFO;
		task_extend(task);
	}
	if (read->phase == READ_WAITING) {
		task_wake_at(task, read->poll_at);
	} else if (read->phase == READ_RETRY && task_now(task) < read->retry_at) {
		task_wake_at(task, read->retry_at);
	} else if (read->phase == READ_RETRY) {
		read->phase = READ_INFO;
		task_reconnect(task);
		task->deadline = deadline;
	} else if (read->phase == READ_RECORDS && (read->range.first >= read->range.end || has_enough(task, read))) {
		finish(task, read);
	} else {
		const struct given_position *time = next_time(task, read);

		if (time)
			query = (read->times_found == 0 ? stream_query_start_at : stream_query_offset_at)(
				(msec)stream_offset_at(*time, host_wall()).value, time->date);
		else if (read->phase == READ_RECORDS)
			query = next_page(task, read);
		read->poll_at = msec_min(task_now(task) + POLL_INTERVAL, task_waits_until(task));
		stream_query_encode(&query, &task->command);
		/* The range is from a linearizable `info` at this member, and committed records do not change. */
		task_call(task,
			(struct client_request){.kind = REQUEST_QUERY,
				.level = query.kind == STREAM_QUERY_RECORDS ? QUERY_LOCAL : QUERY_STRONG});
	}
}

static void on_fact(struct task *task, const struct client_fact *fact)
{
	struct read_task *read = task->state;

	if (fact->kind == CLIENT_EVENT || fact->kind == CLIENT_UP) {
		read->poll_at = 0;
		task_wake_at(task, 0);
	}
}

static void fini(struct task *task)
{
	struct read_task *read = task->state;

	buffer_fini(&read->page);
}

const struct task_handler handler_read = {.size = sizeof(struct read_task),
	.step = step,
	.on_answer = on_answer,
	.takes_failures = true,
	.on_fact = on_fact,
	.fini = fini};
