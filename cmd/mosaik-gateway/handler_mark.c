/* handler_mark.c - reads the mark of a named publisher. */
#include "program/api/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "program/formats/json_put.h"
#include "streams/replica/stream_query.h"

void handler_mark_query(struct task *task)
{
	struct buffer name = {0};

	if (!api_operands_publisher(&task->request, &name, &task->error)) {
		task_finish(task);
	} else {
		stream_query_encode(&(struct stream_query){STREAM_QUERY_MARKS, .id = stream_mark_key(buffer_bytes(&name))},
			&task->command);
		task_query(task, SNAPSHOT_NONE);
	}
	buffer_fini(&name);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct stream_marks marks;

	if (stream_marks_decode(answer->bytes, &marks) != OK) {
		task_fail(task, ERROR_MALFORMED);
		return;
	}
	uint64_t mark = stream_marks_take(&marks).number;

	json_put_open(&task->output, NULL, '{');
	json_put_number(&task->output, "mark", mark);
	json_put_digits(&task->output, "mark_str", mark);
	json_put_close(&task->output, "}\n");
	task_finish(task);
}

const struct task_handler handler_mark = {.step = handler_mark_query, .on_answer = on_answer};
