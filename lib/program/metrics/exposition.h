/*
 * exposition.h - prints a node's metrics in the Prometheus text format. Labels name stores, streams, consumer groups, CAs,
 * spools and absent daemons, and never a network or a secret.
 */
#ifndef CMD_EXPOSITION_H
#define CMD_EXPOSITION_H

#include <stdio.h>

#include "client/survey/overview.h"

struct exposed;
struct exposition {                 /* zero-initialised: empty */
	struct exposed *item;
	size_t count, capacity;
	struct backlogs backlogs;   /* may come from several producers */
	struct id_table absent;     /* struct overview_absent */
	char version[ENTRY_NAME_MAX + 1];
};

/* Adds an item of a node's report; items must come in the report's order. self: the exposition. */
void exposition_add(void *self, const struct id *peer, const struct report_item *item);
/* card: of that node, for the names. The backlog is summed for each stream and consumer group, and named from the catalog. */
void exposition_print(struct exposition *exposition, const struct catalog *catalog, const struct card *card, FILE *out);
/* Copies a consumer group of another host. Its series get the label `host`, and stay out of the sums of this host. */
void exposition_add_remote(struct exposition *exposition, const struct card *from, const struct report_backlog *backlog);
void exposition_fini(struct exposition *exposition);

#endif
