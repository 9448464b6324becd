/*
 * clone_watch.h - refuses the start of a node that gave way to another process with its key, and reports a fault at the node
 * that stayed. keys/duplicate.h has the files. Without them nothing is refused, and the fault ends after a minute.
 */
#ifndef CMD_CLONE_WATCH_H
#define CMD_CLONE_WATCH_H

#include "io/runtime/runtime.h"

struct clone_watch;

/* directory: the node's data, which need not exist yet; copied; NULL: none. Exits with status 77 if the node is refused. */
struct clone_watch *clone_watch_open(const char *directory, const struct id *self);
void clone_watch_close(struct clone_watch *watch);

/* Prints and records a NODE_DUPLICATE. */
void clone_watch_on_duplicate(struct clone_watch *watch, struct runtime *runtime, const struct node_fact *fact);
void clone_watch_turn(struct clone_watch *watch, struct runtime *runtime, msec now);
msec clone_watch_deadline(const struct clone_watch *watch);

#endif
