/*
 * remote_internal.h - shared by remote.c, the driver of client/group_client.h, and remote_errors.c, its messages.
 */
#ifndef CMD_REMOTE_INTERNAL_H
#define CMD_REMOTE_INTERNAL_H

#include "base/queue.h"
#include "client/group_client.h"
#include "cmd/client/remote.h"

struct remote {
	struct remote_wanted wanted;
	struct catalog_client catalog;
	struct group_client client;
	struct blob *message;   /* of the fact that the caller has borrowed */
	struct queue events;    /* struct client_fact: those that arrived during remote_ask */
	bool has_reported;      /* the reason for the cancellation was printed */
};

/* Prints why there is no usable member. */
void remote_report_missing(struct remote *remote, int status);
/* Prints why the client was cancelled, unless it was by a signal, and corrects the exit status. */
void remote_report_cancelled(struct remote *remote);

#endif
