/*
 * groups.h - queries the health of all groups and stores.
 */
#ifndef CMD_MOSAIK_CATALOG_GROUPS_H
#define CMD_MOSAIK_CATALOG_GROUPS_H

#include "cmd/client/catalog_client.h"

/* name: NULL if no member publishes one. status: NULL if no member answered. Both are borrowed. */
typedef void groups_visitor(void *self, const struct id *id, const char *name, const struct group_status *status);

/* Calls `visit` for each group in the catalog, which the client must have fetched. Takes at most two seconds. */
void groups_visit(struct catalog_client *guest, groups_visitor *visit, void *self);

#endif
