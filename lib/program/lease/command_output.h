/*
 * command_output.h - copies a command's stdout from a pipe into a file in memory.
 *
 * As in a pipeline, the output is complete when every process has closed the pipe, possibly after the command's exit.
 */
#ifndef CMD_COMMAND_OUTPUT_H
#define CMD_COMMAND_OUTPUT_H

#include <stddef.h>

#include "core/base/time.h"

struct runtime;
struct command_output;

/* Takes both descriptors. The file gets at most size_max + 1 bytes, and the rest is discarded. size_max 0: no limit. */
struct command_output *command_output_open(struct runtime *runtime, int source, int file, size_t size_max);
/* Also copies what is left in the pipe. Returns false if a copy has failed. The loop must run once more. */
bool command_output_close(struct command_output *self);

/* These and command_output_close accept NULL, which is a complete output. */
void command_output_turn(struct command_output *self); /* call it after each event, and at the deadline */
msec command_output_deadline(const struct command_output *self); /* by guardian_clock */
bool command_output_is_complete(const struct command_output *self); /* no process can add to it */
bool command_output_has_overflowed(const struct command_output *self);

#endif
