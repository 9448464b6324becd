/*
 * lease_renewer.h - a client's lease on one key: its identity, its requests and its renewals. collections/lease_client.h
 * decides when to renew. All times are by guardian_clock.
 */
#ifndef CMD_LEASE_H
#define CMD_LEASE_H

#include "cmd/lease/fallback.h"
#include "collections/lease.h"
#include "collections/lease_client.h"
#include "collections/result.h"

struct lease {
	struct remote *remote;           /* borrowed */
	struct id holder;
	char host[HOLD_WHO_MAX + 1];
	struct buffer key;               /* in stored form; the caller fills it in */
	struct holder timing;
	struct fallback fallback;
	uint64_t ticket;                 /* of the renewal in flight */
};

/* A decoded answer. Its values are borrowed until the next call that uses the remote. */
struct lease_answer {
	struct result result;
	uint64_t version;
};

/* consequence: see fallback.h. */
void lease_init(struct lease *lease, struct remote *remote, const char *consequence);
void lease_fini(struct lease *lease);
/* Call this before each request for a new lease. It draws a new holder id, and starts the lease's clock. */
void lease_begin(struct lease *lease, bool is_job);

/* These wait for the answer, free their buffers and return an exit status. They report any failure to the user. */
int lease_propose(struct lease *lease, struct buffer *command, struct lease_answer *out);
int lease_propose_either(struct lease *lease, struct buffer *newer, struct buffer *older, struct lease_answer *out);
int lease_query(struct lease *lease, struct buffer *query, struct lease_answer *out);

/* Sends the command that lease_client_next has requested, without waiting. Frees the buffer. */
void lease_send(struct lease *lease, struct buffer *command);
/* Passes the answers that have arrived to `timing`. */
void lease_receive(struct lease *lease);
/* Sleeps until the next renewal is due or an event arrives. */
void lease_wait(struct lease *lease);

#endif
