/*
 * report_internal.h - private to report.c and report_build.c.
 */
#ifndef NODE_REPORT_INTERNAL_H
#define NODE_REPORT_INTERNAL_H

#include "node/report.h"

/* Sends this node's report in one or more messages. Returns their total size in bytes. */
size_t report_send(const struct node *node, msec now, uint64_t parts, link_id link, struct outbox *out);

#endif
