/*
 * redial.h - decides when a connection is silent, when its peer is dialled again, and when it is replaced. No I/O.
 *
 *      live --- no packet for too long ---> silent: dial at once, then with backoff --- a packet arrives ---> live
 *
 * Silence alone closes nothing: the peer may only be stalled, and closing would make its writes indeterminate. A connection is
 * closed only when the peer has passed the hello on another path, and the old path is still silent; or twice on
 * the same path, without answering on the old connection in between.
 */
#ifndef LINKS_REDIAL_H
#define LINKS_REDIAL_H

#include "core/base/time.h"

struct redial_path {
	msec heard_at;        /* when the last packet arrived */
	msec asked_at;        /* when the first packet after that left which needs an answer, or when the keep-alive will */
	msec probe_timeout;   /* RFC 9002 section 6.2.1 */
	msec silent_max;      /* the shortest silence that counts */
};

struct redial {               /* zero-initialised is live */
	msec due;             /* when to call redial_check */
	msec delay;           /* from the last dial to the next; 0: the connection is live */
	msec heard_at;        /* of the path, when it was found silent */
	msec answer_by;       /* the path is known to work, so a packet is due by then; 0: not known */
	bool is_deferred;     /* the last check ran late and decided nothing */
};

enum redial_action {
	REDIAL_WAIT,
	REDIAL_DIAL,          /* dial the peer at all its addresses */
	REDIAL_RECOVERED      /* the connection was silent and is live again */
};

/* Returns when the path counts as silent, unless a packet arrives first. */
msec redial_silent_at(const struct redial_path *path);
/* Call at redial->due, which it moves. */
enum redial_action redial_check(struct redial *redial, msec now, const struct redial_path *path);
/* Call when path->asked_at may have become earlier. Returns whether redial->due has moved. */
bool redial_advance(struct redial *redial, const struct redial_path *path);
/* Whether redial_check found the connection silent, and nothing has arrived since. */
bool redial_is_silent(const struct redial *redial, const struct redial_path *path);

/* Whether a new connection on another path replaces this one. is_busy: its links send something about once a second. */
bool redial_is_replaced(const struct redial_path *path, msec now, bool is_busy);
/*
 * Call when a new connection has passed the hello on the same path. Returns whether the peer has forgotten this one. A dialler
 * cannot say so: its first connection id has no stateless reset token (RFC 9000 section 10.3). May move redial->due.
 */
bool redial_is_forgotten(struct redial *redial, msec now, const struct redial_path *path);
/*
 * The peer's silence may have begun later than ours, and then it has kept the connection that we replaced. Returns when a
 * further connection makes it close that one too, or MSEC_NEVER if the first came late enough.
 */
msec redial_confirm_at(const struct redial_path *path, msec now);

#endif
