/*
 * enqueue.h - mosaik-produce --enqueue: stores the input as one file in the inbox of --data (journal/inbox.h).
 */
#ifndef PRODUCE_ENQUEUE_H
#define PRODUCE_ENQUEUE_H

#include "cmd/mosaik-produce/settings.h"

/*
 * Reads stdin or -m to its end, and returns the exit status. Either all records are enqueued or none. Joins no network. After
 * SIGINT, SIGTERM or SIGHUP it prints a message and ends the process with that signal.
 */
int enqueue_run(const struct produce_settings *settings, const char *stream);

#endif
