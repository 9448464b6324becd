/*
 * lease_client.h - the holder's side of a lease (lease.h): when to renew, and when the work must stop.
 *
 *      a job      another worker can take it LEASE_DURATION after the last renewal, so the work must end before then. It
 *                 starts only with enough time left, because the take may have waited long for a leader
 *      an entry   is put again if its lease expires; the work continues
 *
 * The caller supplies a clock that advances during suspend, sends the request that lease_client_next returns, and reports the
 * outcome. A lease counts from when its renewal was sent, because the client cannot know when the renewal was applied.
 */
#ifndef COLLECTIONS_LEASE_CLIENT_H
#define COLLECTIONS_LEASE_CLIENT_H

#include "core/base/time.h"

#define LEASE_CLIENT_GRACE 2000   /* msec from SIGTERM to SIGKILL for a job */
#define LEASE_CLIENT_RETRY 300    /* msec until a failed request is retried */

enum lease_client_action {
	LEASE_CLIENT_WAIT,                /* until next_at, or until an answer */
	LEASE_CLIENT_RENEW,               /* send lease_renew */
	LEASE_CLIENT_PUT                  /* send lease_put with `absent` set */
};

enum lease_client_phase { LEASE_CLIENT_RUN, LEASE_CLIENT_STOP, LEASE_CLIENT_KILL };      /* continue; SIGTERM; SIGKILL */

struct lease_client {
	bool is_job;
	bool in_flight;      /* a request awaits its answer */
	msec requested_at;   /* when that request was sent */
	msec next_at;        /* when the next request is due */
	msec renewed_at;     /* when the last successful request was sent */
	bool needs_put;      /* the lease has ended, and the entry must be put again */
	bool needs_renewal;  /* the work may not begin before a renewal */
	bool is_refused;     /* the put found the key: from another client, or from our own put whose answer was lost */
	bool is_lost;        /* the job or entry is no longer ours */
	msec lost_at;        /* when the loss was detected */
};

/* sent_at: when the successful take or put was sent. */
void lease_client_init(struct lease_client *holder, bool is_job, msec sent_at);
/* For a claim with a limit on attempts: its attempt counts only from the first renewal (lease.h), which is now due. */
void lease_client_require_renewal(struct lease_client *holder);
/* Returns false if a job needs a renewal before its work may begin. */
bool lease_client_may_begin(const struct lease_client *holder, msec now);
enum lease_client_action lease_client_next(struct lease_client *holder, msec now);
void lease_client_unsent(struct lease_client *holder, msec now);       /* the send queue is full, or no member is up */
void lease_client_unanswered(struct lease_client *holder, msec now);   /* the outcome is unknown */
void lease_client_answered(struct lease_client *holder, msec now, bool is_done);
/* Returns when a job must get SIGTERM. SIGKILL follows LEASE_CLIENT_GRACE later, still before the lease expires. */
msec lease_client_stop_at(const struct lease_client *holder);
enum lease_client_phase lease_client_phase(const struct lease_client *holder, msec now);

#endif
