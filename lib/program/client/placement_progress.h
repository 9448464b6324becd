/*
 * placement_progress.h - the progress line of `rebalance`. The registry plans a few moves at a time, so there is no total.
 */
#ifndef CMD_PLACEMENT_PROGRESS_H
#define CMD_PLACEMENT_PROGRESS_H

#include "program/client/remote.h"

struct placement_progress;

/* `new` and `show` list the stores if a line is to be drawn. They ignore errors, which the next request reports. */
struct placement_progress *placement_progress_new(const struct common *common, struct remote *registry);
void placement_progress_show(struct placement_progress *progress, struct remote *registry);
void placement_progress_free(struct placement_progress *progress); /* erases the line; NULL is fine */

#endif
