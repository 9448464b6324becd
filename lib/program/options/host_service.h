/*
 * host_service.h - a node that runs as a system service publishes the network secret and its address for local users. Users who
 * can read its directory, such as the group mosaik, need neither -n nor -p.
 *
 *      /run/mosaik/network             the network secret, in the format of --network-file
 *      /run/mosaik/network.host        the host file of --users-host-file, if there is one
 *      /run/mosaik/<rendezvous id>     the node's address; the file name is derived from the network secret
 *      /run/mosaik/<another id>        the path of the node's data directory
 */
#ifndef CMD_HOST_SERVICE_H
#define CMD_HOST_SERVICE_H

#include "io/local/local.h"

/* These return where the service publishes the secret and the users' host file while it runs. NULL in the service itself. */
const char *host_service_network(void);
const char *host_service_host_file(void);
/* Reads the address of the service. Returns false if the service is not in this network. */
bool host_service_token(const struct id *network, char out[LOCAL_TOKEN_SIZE]);
/* Returns the data directory of the service, valid until the next call, or NULL if the service is not in this network. */
const char *host_service_data(const struct id *network);

/* For the service, before it parses its options: with $RUNTIME_DIRECTORY set, it reads no published files. */
void host_service_claim(void);
/* For the service: writes both files to $RUNTIME_DIRECTORY, if that is set. The service manager removes them. */
void host_service_publish(const struct id *network, const struct dial *self);
/* Call it first, so that no user finds the secret without the host file. text: NULL removes a file that is left over. */
void host_service_publish_host_file(const char *text);
void host_service_publish_data(const struct id *network, const char *data);

#endif
