/*
 * lease_renewer.h - a client's lease on one key: its identity, its requests and its renewals. collections/lease_client.h
 * decides when to renew. All times are by guardian_clock.
 */
#ifndef CMD_LEASE_RENEWER_H
#define CMD_LEASE_RENEWER_H

#include "cmd/lease/fallback.h"
#include "collections/lease.h"
#include "collections/lease_client.h"
#include "collections/result.h"

struct lease_renewer {
	struct remote *remote;           /* borrowed */
	struct id holder;
	char host[LEASE_HOST_MAX + 1];
	struct buffer key;               /* in stored form; the caller fills it in */
	struct lease_client timing;
	struct fallback fallback;
	uint64_t ticket;                 /* of the renewal in flight */
};

/* A decoded answer. Its values are borrowed until the next call that uses the remote. */
struct lease_renewer_answer {
	struct result result;
	uint64_t version;
};

/* consequence: see fallback.h. */
void lease_renewer_init(struct lease_renewer *renewer, struct remote *remote, const char *consequence);
void lease_renewer_fini(struct lease_renewer *renewer);
/* Call this before each request for a new lease. It draws a new holder id, and starts the lease's clock. */
void lease_renewer_begin(struct lease_renewer *renewer, bool is_job);

/* These wait for the answer, free their buffers and return an exit status. They report any failure to the user. */
int lease_renewer_propose(struct lease_renewer *renewer, struct buffer *command, struct lease_renewer_answer *out);
int lease_renewer_propose_either(struct lease_renewer *renewer, struct buffer *newer, struct buffer *older,
	struct lease_renewer_answer *out);
int lease_renewer_query(struct lease_renewer *renewer, struct buffer *query, struct lease_renewer_answer *out);

/* Sends the command that lease_client_next has requested, without waiting. Frees the buffer. */
void lease_renewer_send(struct lease_renewer *renewer, struct buffer *command);
/* Passes the answers that have arrived to `timing`. */
void lease_renewer_receive(struct lease_renewer *renewer);
/* Sleeps until the next renewal is due or an event arrives. */
void lease_renewer_wait(struct lease_renewer *renewer);

#endif
