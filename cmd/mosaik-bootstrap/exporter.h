/*
 * exporter.h - --metrics [HOST:]PORT: serves the metrics of this node and the backlog of the producers on its host.
 *
 * A scrape is answered at once, so the producers are polled in the background. Except for exporter_start, every function
 * accepts NULL.
 */
#ifndef BOOTSTRAP_EXPORTER_H
#define BOOTSTRAP_EXPORTER_H

#include "runtime/runtime.h"

struct exporter;

/* Ends the process if it cannot listen there. */
struct exporter *exporter_start(struct runtime *runtime, const char *text);
void exporter_close(struct exporter *exporter);      /* the loop must run once more */

/* Returns whether the fact is a report, whose message is then taken. */
bool exporter_hear(struct exporter *exporter, const struct node_fact *fact);
void exporter_turn(struct exporter *exporter, msec now);
msec exporter_deadline(const struct exporter *exporter);

#endif
