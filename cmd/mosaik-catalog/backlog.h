/*
 * backlog.h - the cells that `backlog` and `top` have in common.
 */
#ifndef CATALOG_BACKLOG_H
#define CATALOG_BACKLOG_H

#include "client/backlogs.h"
#include "cmd/io/listing.h"

/* Sets a COLUMN_NAME cell to the group's name, its id if the name is unknown, or "-" if the producer has no group. */
void backlog_print_group(struct listing *listing, size_t column, const struct backlog_row *row);

#endif
