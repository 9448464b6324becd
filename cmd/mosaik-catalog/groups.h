/*
 * groups.h - queries the health of all groups and stores.
 */
#ifndef CMD_MOSAIK_CATALOG_GROUPS_H
#define CMD_MOSAIK_CATALOG_GROUPS_H

#include "cmd/client/view.h"

/* Asks enough replicas for overview_freshest of each listed group. The view has REPORT_OF_GROUPS. Takes at most 2 s. */
void groups_query(struct network_view *view);

#endif
