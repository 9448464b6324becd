/*
 * dismiss.h - makes the nodes of a network clear a loss or an absence that they report; see survey/dismissal.h.
 */
#ifndef CMD_CLIENT_DISMISS_H
#define CMD_CLIENT_DISMISS_H

#include "client/survey/dismissal.h"
#include "program/client/catalog_client.h"

/* Prints a line for each dismissal. Returns the exit status, which is EXIT_NO if no node reports anything of that name. */
int dismiss_everywhere(const struct common *common, struct dismissal_request request);
/* For nodes that were removed, and that the catalog may still list. peers: its keys are their ids. */
void dismiss_nodes(struct catalog_client *client, const struct id_table *peers);

#endif
