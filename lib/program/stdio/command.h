/*
 * command.h - runs the CMD after `--`, for programs that wrap one.
 */
#ifndef CMD_COMMAND_H
#define CMD_COMMAND_H

#include "io/os/child.h"
#include "io/runtime/runtime.h"

/*
 * input: for its stdin; NULL: it gets our stdin. Returns NULL if the command could not be started. The user was then
 * told, and *status is 127 (no such program), 126 (it cannot be run) or 125 (no process could be created).
 */
struct child *command_start(struct runtime *runtime, char *const *argv, const struct bytes *input, int *status);
/* The same; pipes[1] is the read end of its stdout, which the caller closes. */
struct child *command_start_answering(struct runtime *runtime, char *const *argv, const struct bytes *input, int pipes[2], int *status);
/* The same with pipes to its stdin and from its stdout (child_options.pipes), which the caller closes. */
struct child *command_start_piped(struct runtime *runtime, char *const *argv, int pipes[2], int *status);

/* For callers that start a command in another way: reports the reason in errno, and returns the status as above. */
int command_failed(const char *name);

#endif
