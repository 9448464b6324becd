/*
 * report_internal.h - for report.c and report_build.c alone.
 */
#ifndef NODE_REPORT_INTERNAL_H
#define NODE_REPORT_INTERNAL_H

#include "node/report.h"

/* Sends the answer of this node, in as many messages as it takes. Returns their bytes. */
size_t report_tell(const struct node *node, msec now, uint64_t parts, link_id link, struct outbox *out);

#endif
