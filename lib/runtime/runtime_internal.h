/*
 * runtime_internal.h - what the parts of the runtime share.
 *
 *     runtime.c         the loop, the turn, signals, opening and closing
 *     runtime_locate.c    how we find others, and how they find us
 */
#ifndef RUNTIME_RUNTIME_INTERNAL_H
#define RUNTIME_RUNTIME_INTERNAL_H

#include <uv.h>

#include "runtime/relays.h"
#include "runtime/runtime.h"
#include "runtime/spin.h"

#define RUNTIME_SIGNALS 4        /* that we handle */
#define RUNTIME_NEAR_MAX 8
#define RUNTIME_POSTED_MAX 3

struct runtime {
	struct runtime_options options;
	struct log log;
	uv_loop_t loop;
	uv_prepare_t prepare;
	uv_idle_t idle;
	uv_timer_t timer;
	uv_signal_t signal[RUNTIME_SIGNALS];
	struct reader_watch *reader; /* watches stdout's reader; NULL: nobody asked for that, or there is none */
	struct node *node;
	struct links *links;
	struct guest_links *guest_links; /* NULL: without the same-host rendezvous */
	struct local *local;
	struct arbiter *arbiter;
	struct orphans *orphans;
	struct peers *peers;
	struct lan *lan;             /* NULL: we do not look around there */
	msec lan_by;                 /* who is on the LAN has answered by then */
	struct address near[RUNTIME_NEAR_MAX]; /* where members of the LAN said they were, the last ones */
	size_t near_count;           /* how often somebody did */
	msec near_at;                /* when one of them is dialled again, if we are alone */
	struct dht_loop *dht;        /* NULL: we do not look there */
	msec dht_by;                 /* what is in the DHT was found by then */
	struct dial posted[RUNTIME_POSTED_MAX]; /* members that left a note there, for guests to ask */
	size_t posted_count;
	struct relays relays;
	bool has_met_relay;          /* since they were reviewed */
	struct bell *bell;           /* NULL: nobody tells us when our addresses change */
	struct dial token;
	struct dial advertised;      /* addresses that stay first in it, whatever ours are */
	struct buffer hello;         /* the entry as links have it */
	struct spin spin;
	uint64_t traffic;            /* bytes in and out when the last turn began */
	uint64_t events;             /* from links; shows a turn that more came in */
	msec node_due;               /* node_deadline at the end of the last round */
	msec housekeeping_due;
	msec give_back_due;
	uint64_t handshakes[2];      /* their count at the last give_back, and at the one before */
	msec leave_by;
	unsigned signals;
	bool asking;                 /* guests: runtime_ask was called */
	size_t asked;                /* how many members the last runtime_ask asked */
	bool only_looks;             /* they have failed, but others may still be found */
	bool asked_one;              /* only the node of this host that is asked first, */
	msec others_at;              /* and the others then */
	size_t ask_more;             /* how many of this host to ask next */
	msec ask_more_at;            /* when to ask them, if nobody has answered */
	bool serves_locks;
	bool again;
	bool leaving;
	bool shut;
};

/* runtime_locate.c. In the order in which they are called: first our own addresses are known, last our file is published. */
void runtime_open_addresses(struct runtime *runtime);
void runtime_take_addresses(struct runtime *runtime);     /* again: others find us elsewhere by now */
MUST_CHECK enum error runtime_open_peers(struct runtime *runtime, const char **what);
void runtime_open_local(struct runtime *runtime);
void runtime_open_lan(struct runtime *runtime);
void runtime_open_dht(struct runtime *runtime);
void runtime_look_around(struct runtime *runtime, msec now);      /* once a second: dials those nearby, if we are alone */
bool runtime_is_listed(const struct runtime *runtime, const struct address *at);   /* as that of a member */
msec runtime_ask_deadline(const struct runtime *runtime); /* guests: when to ask more, or when nobody will answer any more */
void runtime_ask_more(struct runtime *runtime, msec now);

#endif
