/*
 * host_service.h - what the node that runs as a service leaves for the users of its host: the network's name, and where it listens.
 * Whoever may read its folder, as the group mosaik may, needs neither -n nor -p.
 *
 *     /run/mosaik/network             as --network-file takes it
 *     /run/mosaik/<rendezvous id>     the node's token; who knows the network knows the name of this file
 */
#ifndef CMD_HOST_SERVICE_H
#define CMD_HOST_SERVICE_H

#include <stdbool.h>

#include "local/local.h"

/* The file with the network's name, borrowed until the next call. NULL: there is none that we may read. */
const char *host_service_network(void);
/* The token of the service, if it is in this network. */
bool host_service_token(const struct id *network, char out[LOCAL_TOKEN_SIZE]);

/* For the service itself: leaves both where the manager of services says (RUNTIME_DIRECTORY), or does nothing. It removes them, too. */
void host_service_leave(const struct id *network, const struct dial *self);

#endif
