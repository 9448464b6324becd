/*
 * exporter.h - --metrics [HOST:]PORT: the Prometheus exporter for this node and for the backlog of the producers on its host.
 *
 * The same port serves /health and /live. A scrape is answered at once, so the producers are polled in the background.
 * Every function that takes an exporter accepts NULL.
 */
#ifndef BOOTSTRAP_EXPORTER_H
#define BOOTSTRAP_EXPORTER_H

#include "io/runtime/runtime.h"

struct exporter;

/* Parses [HOST:]PORT. Exits the process if the text has another form. */
struct address exporter_address(const char *text);
/* Appends the body of /health, and returns whether its status is success. */
typedef bool exporter_check(void *self, struct buffer *body);

/* text: [HOST:]PORT. Exits the process if it cannot listen on that address. */
struct exporter *exporter_start(struct runtime *runtime, const char *text, exporter_check *check, void *self);
void exporter_close(struct exporter *exporter);      /* the loop must run once more */

/* Returns true if the fact is a report, and then takes ownership of its message. */
bool exporter_on_fact(struct exporter *exporter, const struct node_fact *fact);
void exporter_turn(struct exporter *exporter, msec now);
msec exporter_deadline(const struct exporter *exporter);

#endif
