/*
 * older_status.h - corrects the status from a member of an older version, which counts a silent member as up for as long as
 * its connection lasts. The catalog drops a silent node much sooner. The status of a current member is left unchanged.
 */
#ifndef CLIENT_OLDER_STATUS_H
#define CLIENT_OLDER_STATUS_H

#include "mesh/discovery/catalog.h"
#include "consensus/service/client.h"

/* Marks the members that the catalog does not list as silent. */
void older_status_correct(const struct catalog *catalog, struct client_status *status);

#endif
