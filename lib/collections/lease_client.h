/*
 * lease_client.h - the side of a hold (lease.h) that works meanwhile: when it renews, and when its work has to end.
 *
 *      an item       somebody else gets it HOLD_SPAN after the last renewal, so the work must be over before that. It begins only
 *                    when that is far: the taking itself may have waited long for a leader
 *      an entry      goes, and is put back; the work goes on
 *
 * The owner has the clock, one that goes on while the machine sleeps. It sends what holder_next wants, and tells what came of it. What
 * counts is when a renewal was sent: nobody here knows how long after that it was carried out.
 */
#ifndef COLLECTIONS_HOLDER_H
#define COLLECTIONS_HOLDER_H

#include <stdbool.h>

#include "base/time.h"

#define HOLDER_GRACE 2000            /* msec from SIGTERM to SIGKILL for a job */
#define HOLDER_SOON 300              /* msec until what failed is tried again */

enum holder_wish {
	HOLDER_WAITS,                /* until holder.next_at, or until an answer */
	HOLDER_RENEWS,               /* hold_renew, */
	HOLDER_PUTS                  /* hold_put, if the entry is absent: send that */
};

enum holder_work { HOLDER_WORKS, HOLDER_ENDS, HOLDER_IS_LATE };      /* goes on; is told to end; is ended by force */

struct holder {
	bool is_item;
	bool asks;                   /* a renewal is under way, */
	msec asked_at;               /* sent then */
	msec next_at;                /* of the next one */
	msec renewed_at;             /* when the last one that was carried out had been sent */
	bool returns;                /* the entry is gone, and is to be put back; */
	bool is_refused;             /* it is there: ours, if a put was carried out whose answer was lost, or somebody else's */
	bool is_over;                /* somebody else has the item or the entry, */
	msec over_at;                /* as we heard then */
};

/* sent_at: of the command that took the item or put the entry. It was carried out. */
void holder_init(struct holder *holder, bool is_item, msec sent_at);
/* false: an item needs a renewal before the work may begin. */
bool holder_may_begin(const struct holder *holder, msec now);
enum holder_wish holder_next(struct holder *holder, msec now);
void holder_unsent(struct holder *holder, msec now);                  /* there was no room, or no member */
void holder_unanswered(struct holder *holder, msec now);              /* or nobody knows what came of it */
void holder_answered(struct holder *holder, msec now, bool is_done);
/* Returns when a job must get its signal. It is killed HOLDER_GRACE later, which is still before its lease expires. */
msec holder_stop_at(const struct holder *holder);
enum holder_work holder_work(const struct holder *holder, msec now);

#endif
