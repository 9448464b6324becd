/* error_tail.c - see error_tail.h. */
#include "program/lease/error_tail.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/work/retry_policy.h"
#include "io/os/log_queue.h"
#include "io/os/stdio.h"
#include "program/lease/guardian.h"

#define CHUNK_SIZE 65536 /* bytes; a pipe holds as much by default */
#define PENDING_MAX (16U * CHUNK_SIZE) /* bytes; beyond them, the end of a job waits for the reader of our stderr */
#define RECENT_MAX (4U * WORK_ERROR_MAX) /* bytes; the rest is room for final white space */
#define RETRY_AFTER 20 /* msec until a full stderr is tried again */

struct error_tail {
	int ends[2];
	struct input *input;
	bool is_readable;
	struct buffer pending; /* not yet passed on */
	struct buffer recent; /* since the last cut */
	struct buffer text;
};

static void on_ready(void *tail)
{
	struct error_tail *self = tail;

	self->is_readable = true;
}

static void add(struct error_tail *self, struct bytes chunk)
{
	buffer_append(&self->pending, chunk);
	buffer_append(&self->recent, chunk);
	buffer_drop_front(&self->recent, u64_less(self->recent.size, RECENT_MAX));
}

/* Other processes share our stderr, so it must stay blocking. After POLLOUT, a pipe takes PIPE_BUF bytes at once. */
static void pass_on(struct error_tail *self, int timeout)
{
	struct pollfd room = {.fd = STDERR_FILENO, .events = POLLOUT};
	size_t done = 0;

	while (done < self->pending.size && poll(&room, 1, timeout) > 0) {
		ssize_t size = write(STDERR_FILENO, self->pending.data + done, u64_min(self->pending.size - done, PIPE_BUF));

		if (size >= 0)
			done += (size_t)size;
		else if (errno != EINTR && errno != EAGAIN)
			done = self->pending.size;
	}
	buffer_drop_front(&self->pending, done);
}

/* It bypasses input_read, which can defer a read to the next turn. */
static void drain(struct error_tail *self)
{
	__attribute__((uninitialized)) uint8_t chunk[CHUNK_SIZE];
	ssize_t size = read(self->ends[0], chunk, sizeof chunk);

	if (size > 0)
		add(self, bytes_of(chunk, (size_t)size));
	pass_on(self, self->pending.size > PENDING_MAX ? -1 : 0);
}

struct error_tail *error_tail_open(struct uv_loop_s *loop)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0)
		return NULL;
	struct error_tail *self = memory_new(sizeof *self);

	(void)fcntl(ends[0], F_SETFL, O_NONBLOCK);
	*self = (struct error_tail){.ends = {ends[0], ends[1]}, .is_readable = true};
	self->input = input_open(loop, ends[0], on_ready, self);
	return self;
}

void error_tail_close(struct error_tail *self)
{
	if (self == NULL)
		return;
	drain(self);
	pass_on(self, LOG_QUEUE_EXIT_WAIT);
	input_close(self->input);
	close(self->ends[0]);
	close(self->ends[1]);
	buffer_fini(&self->pending);
	buffer_fini(&self->recent);
	buffer_fini(&self->text);
	memory_free(self);
}

const int *error_tail_descriptor(const struct error_tail *self)
{
	return self != NULL ? &self->ends[1] : NULL;
}

void error_tail_turn(struct error_tail *self)
{
	__attribute__((uninitialized)) uint8_t chunk[CHUNK_SIZE];

	if (self == NULL)
		return;
	pass_on(self, 0);
	while (self->is_readable && self->pending.size == 0) {
		size_t size = 0;

		self->is_readable = input_read(self->input, chunk, sizeof chunk, &size) == STDIO_OK;
		add(self, bytes_of(chunk, size));
		pass_on(self, 0);
	}
}

msec error_tail_deadline(const struct error_tail *self)
{
	return self != NULL && self->pending.size > 0 ? guardian_clock() + RETRY_AFTER : MSEC_NEVER;
}

void error_tail_cut(struct error_tail *self)
{
	if (self == NULL)
		return;
	drain(self);
	const uint8_t *text = self->recent.data;
	size_t end = self->recent.size;

	while (end > 0 && isspace(text[end - 1]))
		end--;
	size_t start = u64_less(end, WORK_ERROR_MAX);

	while (start > 0 && start < end && (text[start] & 0xc0) == 0x80) /* inside a UTF-8 character */
		start++;
	buffer_clear(&self->text);
	if (start < end)
		buffer_append(&self->text, bytes_of(text + start, end - start));
	buffer_clear(&self->recent);
}

struct bytes error_tail_text(const struct error_tail *self)
{
	return self != NULL ? buffer_bytes(&self->text) : bytes_of(NULL, 0);
}
