/*
 * aside.h - where records go besides the stream: stdout (--tee, --replies).
 */
#ifndef PRODUCE_ASIDE_H
#define PRODUCE_ASIDE_H

#include "io/os/stdio.h"

struct aside {
	struct output *output;       /* NULL: not wanted */
	bool is_blocked;
};

void aside_open(struct aside *aside, struct uv_loop_s *loop);
/* Drops what is pending. Does nothing if it was not opened. */
void aside_close(struct aside *aside);

/* So much is pending that nothing more should be read. */
bool aside_is_full(const struct aside *aside);
/* To be asked when nothing more comes: everything is written, and a file has it on its disk. Until then, a turn follows. */
bool aside_is_empty(const struct aside *aside);
/* Returns STDIO_OK even if not everything is written yet; STDIO_END and STDIO_FAILED as output_flush. */
enum stdio_status aside_flush(struct aside *aside);

#endif
