/*
 * error_tail.h - `--keep-stderr`: a pipe for the stderr of a worker's commands. It passes everything on to our stderr, and
 * remembers the end. If our stderr is not read, the commands block, but the worker does not.
 */
#ifndef CMD_ERROR_TAIL_H
#define CMD_ERROR_TAIL_H

#include "core/base/bytes.h"
#include "core/base/time.h"

struct uv_loop_s;
struct error_tail;

/* All other functions accept NULL, which this one returns if it gets no pipe; errno then has the reason. */
struct error_tail *error_tail_open(struct uv_loop_s *loop);
/* Blocks until the rest is passed on, or our stderr has taken nothing for LOG_QUEUE_EXIT_WAIT. The loop must run once more. */
void error_tail_close(struct error_tail *self);
const int *error_tail_descriptor(const struct error_tail *self); /* for guardian_options.errors */

void error_tail_turn(struct error_tail *self); /* call it after each event */
msec error_tail_deadline(const struct error_tail *self); /* by guardian_clock */
/* Marks the start or the end of a job. */
void error_tail_cut(struct error_tail *self);
/* The text between the last two cuts: at most its last WORK_ERROR_MAX bytes, without final white space. Borrowed. */
struct bytes error_tail_text(const struct error_tail *self);

#endif
