/*
 * lock_server_list.h - finds the lock servers (cmd/member/lock_service.h) of a lock client, and remembers them on this host.
 *
 * They are the peers of -p, or else the remembered servers, or else the permanent servers in the catalog. The catalog comes
 * from a node of this host or from --discover. A remembered server counts even if it is unreachable.
 */
#ifndef GROUP_KEEPERS_H
#define GROUP_KEEPERS_H

#include "cmd/client/remote.h"

enum keepers_found {
	KEEPERS_NAMED,                   /* by -p, or remembered */
	KEEPERS_LISTED,                  /* in the catalog */
	KEEPERS_SILENT,                  /* a node that is or may be a lock server does not answer */
	KEEPERS_NONE,                    /* only the host lock applies */
	KEEPERS_NONE_FOR_HOSTS,          /* the same, but the network has other hosts */
	KEEPERS_NONE_DISCOVERED          /* the same, but --discover is set and found no node */
};

/* For NAMED and LISTED, puts the servers into common->peers, which borrows them from *found. */
enum keepers_found keepers_find(struct common *common, struct texts *found);
void keepers_forget(struct texts *found);                            /* frees the result of lock_server_list_find */
/* Remembers common->peers for clients without -p. With a status, only those that it shows as permanent, if there are any. */
void keepers_remember(const struct common *common, const struct client_status *status);
void keepers_are_gone(const struct common *common);                  /* deletes the remembered servers */
/* Describes the file of remembered servers, for messages. */
#define KEEPERS_SOURCE_SIZE (LOCAL_PATH_SIZE + 64)
void keepers_source(const struct common *common, char out[KEEPERS_SOURCE_SIZE]);

/* Runs a short-lived node that connects to all named lock servers, so that they discover each other through gossip. A signal
 * ends it early and is stored in *signalled. */
void keepers_introduce(const struct common *common, int *signalled);

#endif
