/* command_output.c - see command_output.h. */
#include "program/lease/command_output.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "io/os/stdio.h"
#include "io/runtime/runtime.h"
#include "program/lease/guardian.h"

static constexpr size_t CHUNK_SIZE = 65536; /* bytes */
static constexpr size_t CHUNKS_PER_TURN = 16;
static constexpr msec PAUSE = 5;
static constexpr int PAUSED_PIPE_MIN = 1 << 20; /* bytes */

struct command_output {
	struct runtime *runtime;
	struct input *input;
	int source, file;
	size_t room; /* bytes that the file may still get */
	size_t unpaused; /* bytes that were read since the last pause */
	size_t unpaused_max; /* from which on the command is too fast for pauses */
	msec paused_until; /* by guardian_clock; MSEC_NEVER: there is no pause */
	bool is_readable, has_failed;
};

static void on_ready(void *self)
{
	((struct command_output *)self)->is_readable = true;
}

struct command_output *command_output_open(struct runtime *runtime, int source, int file, size_t size_max)
{
	struct command_output *self = memory_new(sizeof *self);

	(void)fcntl(source, F_SETFL, O_NONBLOCK);
	*self = (struct command_output){runtime, .source = source, .file = file, .room = size_max > 0 ? size_max + 1 : SIZE_MAX,
		.paused_until = MSEC_NEVER, .is_readable = true};
	self->input = input_open(runtime_loop(runtime), source, on_ready, self); /* also enlarges the pipe, if it may */
	int capacity = fcntl(source, F_GETPIPE_SZ);

	self->unpaused_max = capacity >= PAUSED_PIPE_MIN ? (size_t)capacity / 2 : 0;
	return self;
}

static void store(struct command_output *self, const uint8_t *chunk, size_t size)
{
	size = u64_min(size, self->room);
	self->room -= size;
	self->has_failed |= size > 0 && write(self->file, chunk, size) != (ssize_t)size;
}

/*
 * Most commands write 4 KiB at a time, and waking us costs them more than the write. So when the pipe is empty, it is not
 * watched for a moment. A command that half fills it in that time could block, and gets no further pause.
 */
static void copy(struct command_output *self)
{
	__attribute__((uninitialized)) uint8_t chunk[CHUNK_SIZE];

	for (size_t i = 0; i < CHUNKS_PER_TURN && self->is_readable; i++) {
		size_t size = 0;
		enum stdio_status status = input_read(self->input, chunk, sizeof chunk, &size);

		self->is_readable = status == STDIO_OK;
		self->has_failed |= status == STDIO_FAILED;
		self->unpaused += size;
		store(self, chunk, size);
		if (self->is_readable && size < sizeof chunk && self->unpaused < self->unpaused_max) {
			self->paused_until = guardian_clock() + PAUSE;
			self->unpaused = 0;
			return;
		}
	}
	if (self->is_readable)
		runtime_again(self->runtime);
}

void command_output_turn(struct command_output *self)
{
	if (!self || (self->paused_until != MSEC_NEVER && guardian_clock() < self->paused_until))
		return;
	self->paused_until = MSEC_NEVER;
	copy(self);
}

msec command_output_deadline(const struct command_output *self)
{
	return self ? self->paused_until : MSEC_NEVER;
}

bool command_output_is_complete(const struct command_output *self)
{
	struct pollfd state = {.fd = self ? self->source : -1};

	return !self || poll(&state, 1, 0) == 1;
}

bool command_output_has_overflowed(const struct command_output *self)
{
	return self && self->room == 0;
}

/* It bypasses input_read, which can defer a read to the next turn. */
static void drain(struct command_output *self)
{
	__attribute__((uninitialized)) uint8_t chunk[CHUNK_SIZE];
	ssize_t size;

	while ((size = read(self->source, chunk, sizeof chunk)) > 0)
		store(self, chunk, (size_t)size);
	self->has_failed |= size < 0;
}

bool command_output_close(struct command_output *self)
{
	if (!self)
		return true;
	if (command_output_is_complete(self))
		drain(self);
	else
		copy(self);
	bool is_copied = !self->has_failed;

	input_close(self->input);
	close(self->source);
	close(self->file);
	memory_free(self);
	return is_copied;
}
