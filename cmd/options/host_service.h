/*
 * host_service.h - a node that runs as a system service publishes the network secret and its address for local users. Users who
 * can read its directory, such as the group mosaik, need neither -n nor -p.
 *
 *      /run/mosaik/network             the network secret, in the format of --network-file
 *      /run/mosaik/<rendezvous id>     the node's address; the file name is derived from the network secret
 *      /run/mosaik/<another id>        the path of the node's data directory
 */
#ifndef CMD_HOST_SERVICE_H
#define CMD_HOST_SERVICE_H

#include <stdbool.h>

#include "local/local.h"

/* Returns the path of the file with the network secret, valid until the next call, or NULL if it is not readable. */
const char *host_service_network(void);
/* Reads the address of the service. Returns false if the service is not in this network. */
bool host_service_token(const struct id *network, char out[LOCAL_TOKEN_SIZE]);
/* Returns the data directory of the service, valid until the next call, or NULL if the service is not in this network. */
const char *host_service_data(const struct id *network);

/* For the service, before it parses its options: with $RUNTIME_DIRECTORY set, it reads no published files. */
void host_service_claim(void);
/* For the service: writes both files to $RUNTIME_DIRECTORY, if that is set. The service manager removes them. */
void host_service_publish(const struct id *network, const struct dial *self);
void host_service_publish_data(const struct id *network, const char *data);

#endif
