/*
 * remote_internal.h - shared by remote.c, which runs the client, remote_lookup.c, which decides how much of the
 * catalog it fetches, and remote_report.c, which reports its outcome.
 */
#ifndef CMD_REMOTE_INTERNAL_H
#define CMD_REMOTE_INTERNAL_H

#include "client/group/group_outcome.h"
#include "program/client/remote.h"
#include "core/base/queue.h"

struct remote {
	struct remote_wanted wanted;
	struct catalog_client catalog;
	struct group_client client;
	struct blob *message;   /* of the fact that the caller has borrowed */
	struct queue events;    /* struct client_fact: those that arrived during remote_ask */
	struct group_call call; /* of the last remote_ask */
	size_t shown;           /* client.connections when the client was last shown to its member */
	unsigned breaks;        /* of the session's trail that were reported */
	uint64_t stored_until;  /* see remote_note_stored */
	uint64_t lost_until;    /* stored_until at the last break */
	char pinned[ID_TEXT_SIZE]; /* see remote_pin_group */
	enum { OUTAGE_NONE, OUTAGE_WARNED, OUTAGE_REPORTED } outage; /* what was printed about missing members or leaders */
	enum { LOOKUP_WHOLE, LOOKUP_NAME, LOOKUP_EXPLAINING, LOOKUP_EXPLAINED } lookup; /* see remote_lookup.c */
	char near[ENTRY_NAME_MAX]; /* find_result.near of the last whole catalog */
	bool is_idempotent;     /* see remote_set_idempotent */
	bool has_more_keys;     /* a wrong key is no error yet */
	bool has_reported;      /* the reason for the cancellation was printed */
};

void remote_lookup_start(struct remote *remote);      /* before the first request */
void remote_lookup_on_catalog(struct remote *remote); /* after group_client_on_catalog */
/* After a final failure to find the group: fetches the whole catalog. Blocks for at most CATALOG_MERGE_WAIT. */
void remote_lookup_explain(struct remote *remote);

/* Each prints the cause, and returns the exit status. */
int remote_report_failed(struct remote *remote); /* the client has returned a final action */
int remote_report_cancelled(struct remote *remote); /* by the deadline or the catalog; a signal prints nothing */
void remote_report_warning(struct remote *remote, enum group_client_action warning);

void remote_warn_of_wait(struct remote *remote); /* call it before each wait */
void remote_report_causes(struct remote *remote, const struct id *group); /* after group_client_fini; zero: none was found */

#define REMOTE_ADVICE_SIZE 1024

#endif
