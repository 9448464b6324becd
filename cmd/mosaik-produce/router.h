/*
 * router.h - several streams from one node: each JSON record of stdin goes to the stream that its member "stream" names.
 *
 * Every stream has its own producer (produce.h) and a bounded queue. stdin is read only while all queues have room. When the
 * input or one producer fails, reading stops, and the other streams deliver their queues without an end record.
 */
#ifndef PRODUCE_ROUTER_H
#define PRODUCE_ROUTER_H

#include "cmd/mosaik-produce/settings.h"

struct router;

/* stream: the streams that records may name; if count is 0, each starts at its first record. Returns the exit status. */
int router_run(struct produce_settings *settings, char *const *stream, size_t count);
/* Passes each fact of the node to its producer. Returns false if an older process has our identity. */
bool router_pull_facts(struct router *router);

#endif
