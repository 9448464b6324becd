/*
 * lock_server_list.h - finds the lock servers (cmd/member/lock_service.h) that a lock client uses, and remembers them for this host.
 *
 * They are the peers of -p. Without -p, they are the servers that this host remembers. Otherwise they are the permanent servers
 * in the catalog, which comes from a node of this host or from --discover. A remembered server that is silent still counts.
 */
#ifndef GROUP_KEEPERS_H
#define GROUP_KEEPERS_H

#include "cmd/client/remote.h"

enum keepers_found {
	KEEPERS_NAMED,                   /* by -p, or remembered */
	KEEPERS_LISTED,                  /* in the catalog */
	KEEPERS_SILENT,                  /* a node that is or may be a lock server does not answer */
	KEEPERS_NONE,                    /* this host decides alone */
	KEEPERS_NONE_FOR_HOSTS,          /* the same, but the network has other hosts */
	KEEPERS_NONE_DISCOVERED          /* the same, but --discover is set and found no node */
};

/* For NAMED and LISTED, puts the servers into common->peers, which borrows them from *found. */
enum keepers_found keepers_find(struct common *common, struct texts *found);
void keepers_forget(struct texts *found);                            /* frees what keepers_find found */
/* Remembers common->peers for clients without -p. With a status, only those that it shows as permanent, if there are any. */
void keepers_remember(const struct common *common, const struct client_status *status);
void keepers_are_gone(const struct common *common);                  /* for good: nothing is remembered */
/* Where they come from if they are remembered, for messages. */
#define KEEPERS_SOURCE_SIZE (LOCAL_PATH_SIZE + 64)
void keepers_source(const struct common *common, char out[KEEPERS_SOURCE_SIZE]);

/*
 * Makes the keepers that are named known to each other, if they are not: for a moment we are a node that knows them all. A signal that
 * comes meanwhile ends this, and is noted in *signalled.
 */
void keepers_introduce(const struct common *common, int *signalled);

#endif
