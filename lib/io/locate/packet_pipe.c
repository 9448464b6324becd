/*
 * packet_pipe.c - see packet_pipe.h.
 */
#include "io/locate/packet_pipe.h"

#include <fcntl.h>
#include <string.h>

#include <uv.h>

#include "core/base/memory.h"
#include "io/os/stdio.h"
#include "io/os/handle_owner.h"

#define QUEUED_MAX (64 * 1024)           /* bytes in our queue; the pipe holds as many again */
#define BUFFER_SIZE (4 * TUNNEL_FRAME_MAX)
#define READS_PER_TURN 4

struct packet_pipe {
	struct packet_pipe_options options;
	uv_timer_t again;   /* fires if more input may be pending */
	struct input *input;
	struct output *output;
	bool is_greeted;
	bool has_ended;
	size_t buffered;    /* bytes read and not yet parsed */
	uint8_t buffer[BUFFER_SIZE];
};

static void end(struct packet_pipe *pipe)
{
	if (!pipe->has_ended)
		pipe->options.ended(pipe->options.self);
	pipe->has_ended = true;
}

/* Removes the first `size` bytes of the buffer. */
static void drop(struct packet_pipe *pipe, size_t size)
{
	pipe->buffered -= size;
	memmove(pipe->buffer, pipe->buffer + size, pipe->buffered);
}

/* Returns whether the greeting is complete. */
static bool read_greeting(struct packet_pipe *pipe)
{
	size_t size, at = tunnel_wire_find_greeting(bytes_of(pipe->buffer, pipe->buffered), &size);

	if (at == 0) {
		if (pipe->buffered > 2 * TUNNEL_GREETING_MAX)
			drop(pipe, pipe->buffered - TUNNEL_GREETING_MAX);
		return false;
	}
	pipe->buffer[at + size] = '\0';
	if (!pipe->options.greeted(pipe->options.self, (const char *)pipe->buffer + at)) {
		end(pipe);
		return false;
	}
	drop(pipe, at + size + 1);
	return pipe->is_greeted = true;
}

static void dispatch_frames(struct packet_pipe *pipe)
{
	struct tunnel_frame frame;
	size_t at = 0, size;

	while (!pipe->has_ended && (size = tunnel_wire_decode(bytes_of(pipe->buffer + at, pipe->buffered - at), &frame)) > 0) {
		pipe->options.received(pipe->options.self, &frame);
		at += size;
	}
	drop(pipe, at);
}

static void on_readable(void *self);

static void on_again(uv_timer_t *timer)
{
	on_readable(timer->data);
}

/* Limits the reads per turn, so that a fast sender cannot starve the loop. */
static void on_readable(void *self)
{
	struct packet_pipe *pipe = self;
	enum stdio_status status = STDIO_OK;

	for (int i = 0; i < READS_PER_TURN && status == STDIO_OK && !pipe->has_ended; i++) {
		size_t size = 0;

		status = input_read(pipe->input, pipe->buffer + pipe->buffered, BUFFER_SIZE - pipe->buffered, &size);
		pipe->buffered += size;
		if (status == STDIO_OK && (pipe->is_greeted || read_greeting(pipe)))
			dispatch_frames(pipe);
	}
	if (status == STDIO_END || status == STDIO_FAILED)
		end(pipe);
	if (pipe->has_ended)
		return;
	if (status == STDIO_OK)
		uv_timer_start(&pipe->again, on_again, 0, 0);
	pipe->options.batch_done(pipe->options.self);
}

static void on_writable(void *self)
{
	packet_pipe_flush(self);
}

struct packet_pipe *packet_pipe_open(const struct packet_pipe_options *options)
{
	struct packet_pipe *pipe = memory_new(sizeof *pipe);

	pipe->options = *options;
	pipe->is_greeted = options->greeted == NULL;
	pipe->input = input_open(options->loop, options->in, on_readable, pipe);
	pipe->output = output_open(options->loop, options->out, on_writable, pipe);
	(void)fcntl(options->out, F_SETPIPE_SZ, QUEUED_MAX);   /* it was 1 MiB, which is seconds of delay on a slow link */
	uv_timer_init(options->loop, &pipe->again);
	pipe->again.data = pipe;
	uv_timer_start(&pipe->again, on_again, 0, 0);
	return pipe;
}

void packet_pipe_close(struct packet_pipe *pipe)
{
	if (!pipe)
		return;
	input_close(pipe->input);
	output_close(pipe->output);
	uv_close((uv_handle_t *)&pipe->again, handle_owner_free);
}

void packet_pipe_greet(struct packet_pipe *pipe, const char *greeting)
{
	output_put(pipe->output, bytes_of_text(TUNNEL_GREETING));
	output_put(pipe->output, bytes_of_text(greeting));
	output_put(pipe->output, bytes_of_text("\n"));
	packet_pipe_flush(pipe);
}

void packet_pipe_put(struct packet_pipe *pipe, const struct tunnel_frame *frame)
{
	uint8_t head[TUNNEL_HEAD_SIZE];

	if (output_pending(pipe->output) > 0 && output_pending(pipe->output) + frame->data.size > QUEUED_MAX)
		packet_pipe_flush(pipe);
	if (output_pending(pipe->output) > 0 && output_pending(pipe->output) + frame->data.size > QUEUED_MAX)
		return;
	tunnel_wire_put_head(frame, head);
	output_put(pipe->output, bytes_of(head, sizeof head));
	output_put(pipe->output, frame->data);
}

void packet_pipe_flush(struct packet_pipe *pipe)
{
	enum stdio_status status = pipe->has_ended ? STDIO_OK : output_flush(pipe->output);

	if (status == STDIO_END || status == STDIO_FAILED)
		end(pipe);
}
