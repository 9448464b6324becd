/*
 * exporter.h - --metrics [HOST:]PORT: the Prometheus exporter for this node and for the backlog of the producers on its host.
 *
 * A scrape is answered at once, so the producers are polled in the background. Except for exporter_start, every function
 * accepts NULL.
 */
#ifndef BOOTSTRAP_EXPORTER_H
#define BOOTSTRAP_EXPORTER_H

#include "runtime/runtime.h"

struct exporter;

/* Parses [HOST:]PORT. Exits the process if the text has another form. */
struct address exporter_address(const char *text);
/* text: [HOST:]PORT. Exits the process if it cannot listen on that address. */
struct exporter *exporter_start(struct runtime *runtime, const char *text);
void exporter_close(struct exporter *exporter);      /* the loop must run once more */

/* Returns true if the fact is a report, and then takes ownership of its message. */
bool exporter_on_fact(struct exporter *exporter, const struct node_fact *fact);
void exporter_turn(struct exporter *exporter, msec now);
msec exporter_deadline(const struct exporter *exporter);

#endif
