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
#ifndef COLLECTIONS_HOLDER_H
#define COLLECTIONS_HOLDER_H

#include <stdbool.h>

#include "base/time.h"

#define HOLDER_GRACE 2000            /* msec from SIGTERM to SIGKILL for a job */
#define HOLDER_SOON 300              /* msec until a failed request is retried */

enum holder_wish {
	HOLDER_WAITS,                /* until holder.next_at, or until an answer */
	HOLDER_RENEWS,               /* send lease_renew */
	HOLDER_PUTS                  /* send lease_put with `absent` set */
};

enum holder_work { HOLDER_WORKS, HOLDER_ENDS, HOLDER_IS_LATE };      /* continue; SIGTERM; SIGKILL */

struct holder {
	bool is_item;
	bool asks;                   /* a request awaits its answer */
	msec asked_at;               /* when that request was sent */
	msec next_at;                /* when the next request is due */
	msec renewed_at;             /* when the last successful request was sent */
	bool returns;                /* the lease has ended, and the entry must be put again */
	bool is_refused;             /* the put found the key: from another client, or from our own put whose answer was lost */
	bool is_over;                /* the job or entry is no longer ours */
	msec over_at;                /* when the loss was detected */
};

/* sent_at: when the successful take or put was sent. */
void holder_init(struct holder *holder, bool is_item, msec sent_at);
/* Returns false if a job needs a renewal before its work may begin. */
bool holder_may_begin(const struct holder *holder, msec now);
enum holder_wish holder_next(struct holder *holder, msec now);
void holder_unsent(struct holder *holder, msec now);                  /* the send queue is full, or no member is up */
void holder_unanswered(struct holder *holder, msec now);              /* the outcome is unknown */
void holder_answered(struct holder *holder, msec now, bool is_done);
/* Returns when a job must get SIGTERM. SIGKILL follows LEASE_CLIENT_GRACE later, still before the lease expires. */
msec holder_stop_at(const struct holder *holder);
enum holder_work holder_work(const struct holder *holder, msec now);

#endif
