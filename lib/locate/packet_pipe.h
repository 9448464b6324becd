/*
 * packet_pipe.h - packets through a pair of descriptors, as wire/tunnel_wire.h has them; either end.
 *
 * A pipe keeps what it is given, and packets that come late are worse than none. So what does not fit into a short queue is dropped.
 */
#ifndef RUNTIME_PACKET_PIPE_H
#define RUNTIME_PACKET_PIPE_H

#include "wire/tunnel_wire.h"

struct uv_loop_s;
struct packet_pipe;

struct packet_pipe_options {
	struct uv_loop_s *loop;      /* borrowed */
	int in, out;                 /* descriptors; borrowed */
	/* Near side: what the other one said of itself, once, before any frame; false: it cannot be used. NULL: the far side, which greets. */
	bool (*greeted)(void *self, const char *greeting);
	void (*came)(void *self, const struct piped *frame);
	void (*came_all)(void *self); /* after a batch of frames */
	void (*ended)(void *self);   /* the other side is gone, or is none. The pipe is not to be closed from inside this call */
	void *self;
};

struct packet_pipe *packet_pipe_open(const struct packet_pipe_options *options);
void packet_pipe_close(struct packet_pipe *pipe); /* the loop must run once more; NULL is fine */

void packet_pipe_greet(struct packet_pipe *pipe, const char *greeting);
void packet_pipe_put(struct packet_pipe *pipe, const struct piped *frame); /* copied */
void packet_pipe_flush(struct packet_pipe *pipe);

#endif
