/*
 * lock_server_list.h - finds the lock servers (lock_service.h) of a lock client, and remembers them on this host.
 *
 * They are the peers of -p, or else the remembered servers, or else the permanent servers in the catalog. The catalog comes
 * from a node of this host, its contacts or --discover. A remembered server counts even if it is unreachable.
 */
#ifndef CMD_LOCK_SERVER_LIST_H
#define CMD_LOCK_SERVER_LIST_H

#include "program/client/remote.h"

enum lock_servers_found {
	LOCK_SERVERS_NAMED,            /* by -p, or remembered */
	LOCK_SERVERS_LISTED,           /* in the catalog */
	LOCK_SERVERS_UNREACHABLE,      /* a node that is or may be a lock server does not answer */
	LOCK_SERVERS_NONE
};

/* For NAMED and LISTED, puts the servers into common->peers, which borrows them from *found. */
enum lock_servers_found lock_server_list_find(struct common *common, struct texts *found);
void lock_server_list_free(struct texts *found);                            /* frees the result of lock_server_list_find */
/* Appends the remembered servers. The caller frees them in the same way. */
void lock_server_list_read(const struct common *common, struct texts *out);
/* The same for the permanent servers in the catalog, or else the temporary ones. *out must be empty. */
void lock_server_list_add_listed(const struct catalog *catalog, struct texts *out);
/* Remembers common->peers for clients without -p. With a status, only those that it shows as permanent, if there are any. */
void lock_server_list_remember(const struct common *common, const struct client_status *status);
/* Remembers the group's permanent members instead. status: has passed the quorum check for common->peers.
 * Returns false, and changes nothing, if there are none, or if the catalog lacks a voter. */
bool lock_server_list_renew(const struct common *common, const struct client_status *status, const struct catalog *catalog);
void lock_server_list_forget(const struct common *common);                  /* deletes the remembered servers */
/* Describes the file of remembered servers, for messages. */
#define LOCK_SERVERS_SOURCE_SIZE (LOCAL_PATH_SIZE + 64)
void lock_server_list_source(const struct common *common, char out[LOCK_SERVERS_SOURCE_SIZE]);

/* Runs a short-lived node that connects to all named lock servers, so that they discover each other through gossip. A signal
 * ends it early and is stored in *signalled. It runs for at most `timeout` msec. */
void lock_server_list_introduce(const struct common *common, msec timeout, int *signalled);

#endif
