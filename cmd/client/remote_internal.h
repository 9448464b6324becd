/*
 * remote_internal.h - shared by remote.c and remote_report.c.
 */
#ifndef CMD_CLIENT_REMOTE_INTERNAL_H
#define CMD_CLIENT_REMOTE_INTERNAL_H

#include "base/queue.h"
#include "client/group_client.h"
#include "cmd/client/remote.h"

struct remote {
	struct remote_wanted wanted;
	struct catalog_client catalog;
	struct group_client client;
	struct blob *message;   /* of the fact that the caller has borrowed */
	struct queue events;    /* struct client_fact: those that arrived during remote_ask */
	bool has_more_keys;     /* a wrong key is no error yet */
	bool has_reported;      /* the reason for the cancellation was printed */
};

/* Each prints an error message. */
void remote_report_missing(struct remote *remote, int status); /* no member was found */
int remote_report_refusal(const struct remote *remote);        /* returns the exit status */
void remote_report_cancelled(struct remote *remote);           /* may change the exit status in catalog.over */
enum access_verb remote_verb(const struct remote_wanted *wanted);
int remote_report_denial(struct remote *remote);   /* for GROUP_CLIENT_DENIED; returns the exit status */

#endif
