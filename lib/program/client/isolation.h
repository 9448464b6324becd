/*
 * isolation.h - detects a catalog that is incomplete, because only one host has answered and no peer of -p was reached.
 *
 * A command must not conclude from such a catalog that something is absent or that the network is healthy. The functions that
 * return a bool need a client that has fetched a catalog. If they return true, `out` names the peers and the likely cause.
 */
#ifndef CMD_CLIENT_ISOLATION_H
#define CMD_CLIENT_ISOLATION_H

#include "program/client/catalog_client.h"

#define ISOLATION_TEXT_SIZE 640

/* Checks the client's own peers. Does not block. */
bool isolation_check(const struct catalog_client *client, char out[ISOLATION_TEXT_SIZE]);
/* Also checks the peers of the node that answered, if the client has none. It may block briefly, and discards facts. */
bool isolation_examine(struct catalog_client *client, char out[ISOLATION_TEXT_SIZE]);
/* After catalog_client_merge_all: while the client is isolated, gives slow peers at most `timeout` msec more to answer. */
void isolation_await_peers(struct catalog_client *client, msec timeout);

#endif
