/*
 * packet_pipe.h - carries packets over a pair of descriptors in the format of wire/tunnel_wire.h. Used by both ends.
 *
 * A pipe never drops data, and late packets are worse than lost ones. Packets that do not fit in a short queue are dropped.
 */
#ifndef LOCATE_PACKET_PIPE_H
#define LOCATE_PACKET_PIPE_H

#include "core/wire/tunnel_wire.h"

struct uv_loop_s;
struct packet_pipe;

struct packet_pipe_options {
	struct uv_loop_s *loop;           /* borrowed */
	int in, out;                      /* descriptors; borrowed */
	/* Near side: called once with the greeting, before any frame; return false to reject it. NULL on the far side. */
	bool (*greeted)(void *self, const char *greeting);
	void (*received)(void *self, const struct tunnel_frame *frame);
	void (*batch_done)(void *self);   /* after a batch of frames */
	void (*ended)(void *self);        /* the other end closed or was rejected; do not close the pipe from this callback */
	void *self;
};

struct packet_pipe *packet_pipe_open(const struct packet_pipe_options *options);
void packet_pipe_close(struct packet_pipe *pipe); /* the loop must run once more; accepts NULL */

void packet_pipe_greet(struct packet_pipe *pipe, const char *greeting);
void packet_pipe_put(struct packet_pipe *pipe, const struct tunnel_frame *frame); /* copied */
void packet_pipe_flush(struct packet_pipe *pipe);

#endif
