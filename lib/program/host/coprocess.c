/*
 * coprocess.c - see coprocess.h.
 */
#include "program/host/coprocess.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/text.h"
#include "program/options/options.h"
#include "consensus/state/log_base.h"
#include "io/os/child.h"
#include "io/os/stdio.h"

#define END_WITHIN 1000                     /* msec that the command has to end after its stdin is closed */
#define READ_SIZE (64u * 1024)
#define READS_AT_ONCE 4
#define LINE_MAX_BYTES (4u * 1024 * 1024)   /* a longer reply is an error of the command */

struct coprocess {
	struct child *child;
	int to, from;
	struct output *output;
	struct input *input;
	struct buffer in;                /* input; from `at` on it was not looked at yet */
	size_t at;
	struct buffer text;              /* of the last reply returned */
	bool in_snapshot;                /* the next bytes are a snapshot: */
	uint64_t snapshot_id;
	size_t snapshot_left;            /* bytes */
	struct log_parts *snapshot;      /* NULL: it is skipped */
	uint64_t snapshot_max, snapshot_room;
	bool broken;
	bool readable;
	unsigned reads;                  /* since the last coprocess_goes_on */
	bool ended;                      /* its stdout is closed */
	bool told;                       /* the user was told of a line that is no reply */
};

static void on_readable(void *self)
{
	struct coprocess *coprocess = self;

	coprocess->readable = true;
}

static void on_writable(void *self)
{
	(void)self;   /* the turn that follows flushes */
}

enum error coprocess_start(struct uv_loop_s *loop, char *const *argv, struct coprocess **out)
{
	struct coprocess *coprocess = memory_new(sizeof *coprocess);
	int pipes[2];
	enum error error = child_start(loop, &(struct child_options){.argv = argv, .pipes = pipes}, &coprocess->child);

	if (error != OK) {
		memory_free(coprocess);
		return error;
	}
	coprocess->to = pipes[0];
	coprocess->from = pipes[1];
	coprocess->output = output_open(loop, coprocess->to, on_writable, coprocess);
	coprocess->input = input_open(loop, coprocess->from, on_readable, coprocess);
	coprocess->readable = true;
	coprocess->snapshot_max = coprocess->snapshot_room = UINT64_MAX;
	*out = coprocess;
	return OK;
}

void coprocess_free(struct coprocess *coprocess)
{
	if (!coprocess)
		return;
	output_close(coprocess->output);
	input_close(coprocess->input);
	close(coprocess->to);
	close(coprocess->from);
	child_stop(coprocess->child, END_WITHIN);
	child_free(coprocess->child);
	buffer_fini(&coprocess->in);
	buffer_fini(&coprocess->text);
	log_parts_free(coprocess->snapshot);
	memory_free(coprocess);
}

void coprocess_escape(struct bytes data, struct buffer *out)
{
	static const uint8_t letter[256] = {['\\'] = '\\', ['\t'] = 't', ['\n'] = 'n', ['\r'] = 'r', [0] = '0'};
	size_t from = 0;

	for (size_t i = 0; i < data.size; i++) {
		if (letter[data.data[i]] == 0)
			continue;
		buffer_append(out, bytes_of(data.data + from, i - from));
		buffer_append(out, bytes_of((uint8_t[]){'\\', letter[data.data[i]]}, 2));
		from = i + 1;
	}
	if (from < data.size)
		buffer_append(out, bytes_of(data.data + from, data.size - from));
}

static void put_line(struct coprocess *coprocess, const char *head, struct bytes data)
{
	struct buffer escaped = {0};

	coprocess_escape(data, &escaped);
	output_put(coprocess->output, bytes_of_text(head));
	output_put(coprocess->output, buffer_bytes(&escaped));
	output_put(coprocess->output, bytes_of("\n", 1));
	buffer_fini(&escaped);
}

void coprocess_apply(struct coprocess *coprocess, uint64_t index, uint64_t term, struct bytes data)
{
	char head[64];

	snprintf(head, sizeof head, "apply\t%llu\t%llu\t", (unsigned long long)index, (unsigned long long)term);
	put_line(coprocess, head, data);
}

void coprocess_query(struct coprocess *coprocess, uint64_t id, struct bytes data)
{
	char head[40];

	snprintf(head, sizeof head, "query\tq%llu\t", (unsigned long long)id);
	put_line(coprocess, head, data);
}

void coprocess_snapshot(struct coprocess *coprocess, uint64_t index)
{
	char line[48];

	snprintf(line, sizeof line, "snapshot\ts%llu\n", (unsigned long long)index);
	output_put(coprocess->output, bytes_of_text(line));
}

void coprocess_restore(struct coprocess *coprocess, size_t size)
{
	char line[48];

	snprintf(line, sizeof line, "restore\t%zu\n", size);
	output_put(coprocess->output, bytes_of_text(line));
}

void coprocess_restore_part(struct coprocess *coprocess, struct bytes part)
{
	output_put(coprocess->output, part);
}

size_t coprocess_pending(const struct coprocess *coprocess)
{
	return output_pending(coprocess->output);
}

size_t coprocess_memory(const struct coprocess *coprocess)
{
	return coprocess->in.capacity + coprocess->text.capacity;
}

void coprocess_limit_snapshot(struct coprocess *coprocess, uint64_t size_max, uint64_t room)
{
	coprocess->snapshot_max = size_max;
	coprocess->snapshot_room = room;
}

/* Reads an ID; its first letter says what the reply answers. Returns false if it is not a valid ID. */
static bool parse_id(struct bytes id, struct coprocess_reply *out)
{
	out->to = REPLY_APPLY;
	if (id.size > 0 && id.data[0] == 'q')
		out->to = REPLY_QUERY;
	else if (id.size > 0 && id.data[0] == 's')
		out->to = REPLY_SNAPSHOT;
	if (out->to != REPLY_APPLY)
		id = bytes_of(id.data + 1, id.size - 1);
	return text_number(id, UINT64_MAX, &out->id);
}

/* Reads the head of a snapshot, whose bytes follow the line. */
static bool begin_snapshot(struct coprocess *coprocess, struct bytes line, const struct coprocess_reply *reply)
{
	uint64_t size;

	if (reply->to != REPLY_SNAPSHOT || !text_number(line, UINT64_MAX, &size))
		return false;
	coprocess->broken = size > LOG_BASE_MAX;
	coprocess->in_snapshot = !coprocess->broken;
	coprocess->snapshot_id = reply->id;
	coprocess->snapshot_left = (size_t)size;
	if (coprocess->in_snapshot && size <= coprocess->snapshot_max)
		coprocess->snapshot = log_parts_new((size_t)size);
	return true;
}

enum reply_line { LINE_REPLY, LINE_HEAD, LINE_STRANGE };

static enum reply_line parse(struct coprocess *coprocess, struct bytes line, struct coprocess_reply *out)
{
	struct bytes verb = text_take(&line, "\t"), id = text_take(&line, "\t");

	out->snapshot = NULL;
	if (!parse_id(id, out))
		return LINE_STRANGE;
	if (bytes_equal(verb, bytes_of_text("snap")))
		return begin_snapshot(coprocess, line, out) ? LINE_HEAD : LINE_STRANGE;
	out->ok = bytes_equal(verb, bytes_of_text("ok"));
	if (!out->ok && !bytes_equal(verb, bytes_of_text("err")))
		return LINE_STRANGE;
	buffer_clear(&coprocess->text);
	if (!text_unescape(line, &coprocess->text))
		return LINE_STRANGE;
	out->text = buffer_bytes(&coprocess->text);
	return LINE_REPLY;
}

/* Does one read(2). Returns false if nothing came. */
static bool fill(struct coprocess *coprocess)
{
	size_t size;

	if (!coprocess->readable || coprocess->ended || coprocess->reads == READS_AT_ONCE)
		return false;
	coprocess->reads++;
	buffer_drop_front(&coprocess->in, coprocess->at);
	coprocess->at = 0;
	switch (input_read(coprocess->input, buffer_extend(&coprocess->in, READ_SIZE), READ_SIZE, &size)) {
	case STDIO_OK:
		coprocess->in.size -= READ_SIZE - size;
		return true;
	case STDIO_AGAIN:
		coprocess->readable = false;
		break;
	case STDIO_END:
	case STDIO_FAILED:
		coprocess->ended = true;
		break;
	}
	coprocess->in.size -= READ_SIZE;
	return false;
}

static struct bytes unread(const struct coprocess *coprocess)
{
	return bytes_of(coprocess->in.data + coprocess->at, coprocess->in.size - coprocess->at);
}

/* Takes what has arrived of the snapshot. Returns true if that was all of it. */
static bool take_snapshot(struct coprocess *coprocess, struct coprocess_reply *out)
{
	size_t size = u64_min(unread(coprocess).size, coprocess->snapshot_left);

	if (coprocess->snapshot_left > coprocess->snapshot_room) {
		log_parts_free(coprocess->snapshot);
		coprocess->snapshot = NULL;
	}
	if (coprocess->snapshot)
		log_parts_append(coprocess->snapshot, bytes_of(unread(coprocess).data, size));
	coprocess->at += size;
	coprocess->snapshot_left -= size;
	if (coprocess->snapshot_left > 0)
		return false;
	*out = (struct coprocess_reply){.to = REPLY_SNAPSHOT, .ok = true, .id = coprocess->snapshot_id,
		.snapshot = coprocess->snapshot};
	coprocess->snapshot = NULL;
	coprocess->in_snapshot = false;
	return true;
}

/* A long reply has enlarged the buffers. */
static void release_buffers(struct coprocess *coprocess)
{
	if (coprocess->text.capacity > READ_SIZE)
		buffer_fini(&coprocess->text);
	if (coprocess->in.capacity > 2 * READ_SIZE && coprocess->at == coprocess->in.size) {
		buffer_fini(&coprocess->in);
		coprocess->at = 0;
	}
}

/* Handles one line. Returns true if it is a reply. */
static bool take_line(struct coprocess *coprocess, size_t size, struct coprocess_reply *out)
{
	struct bytes line = bytes_of(unread(coprocess).data, size);
	enum reply_line kind;

	coprocess->at += size + 1;
	kind = parse(coprocess, line, out);
	if (kind == LINE_STRANGE && !coprocess->told) {
		warn("the command printed a line that is not a reply (ok TAB ID TAB RESULT); such lines are ignored");
		coprocess->told = true;
	}
	return kind == LINE_REPLY;
}

bool coprocess_next(struct coprocess *coprocess, struct coprocess_reply *out)
{
	(void)output_flush(coprocess->output);
	release_buffers(coprocess);
	while (!coprocess->broken) {
		struct bytes rest = unread(coprocess);
		const uint8_t *end = rest.size > 0 && !coprocess->in_snapshot ? memchr(rest.data, '\n', rest.size) : NULL;

		if (coprocess->in_snapshot && take_snapshot(coprocess, out))
			return true;
		if (end) {
			if (take_line(coprocess, (size_t)(end - rest.data), out))
				return true;
			continue;
		}
		coprocess->broken = !coprocess->in_snapshot && rest.size > LINE_MAX_BYTES;
		if (!fill(coprocess))
			return false;
	}
	return false;
}

bool coprocess_goes_on(struct coprocess *coprocess)
{
	bool goes_on = coprocess->reads == READS_AT_ONCE && !coprocess->broken;

	coprocess->reads = 0;
	return goes_on;
}

bool coprocess_is_broken(const struct coprocess *coprocess)
{
	return coprocess->broken;
}

bool coprocess_has_ended(const struct coprocess *coprocess, int *status)
{
	return child_has_ended(coprocess->child, status);
}

void coprocess_signal(struct coprocess *coprocess, int signal_number)
{
	child_signal(coprocess->child, signal_number);
}
