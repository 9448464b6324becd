/*
 * exposition.h - how a node is, in the text format of Prometheus. Labels name stores, streams and consumer groups,
 * and never a network, a key or a peer.
 */
#ifndef CMD_EXPOSITION_H
#define CMD_EXPOSITION_H

#include <stdio.h>

#include "cmd/metrics/backlogs.h"

struct exposed;
struct exposition {              /* zero-initialised: empty */
	struct exposed *item;
	size_t count, capacity;
	struct backlogs backlogs;    /* may come from several producers */
};

/* Takes what a node says about itself, in its order. self: the exposition. */
void exposition_hear(void *self, const struct id *peer, const struct report_item *item);
/* card: of that node; it has the names. The backlog is summed for each stream and consumer group, and named from the catalog. */
void exposition_print(struct exposition *exposition, const struct catalog *catalog, const struct card *card, FILE *out);
void exposition_fini(struct exposition *exposition);

#endif
