/*
 * runtime_internal.h - state shared by the files of the runtime.
 *
 *     runtime.c          the loop, the turn, signals, opening and closing
 *     runtime_locate.c   peer discovery and our own addresses
 *     runtime_access.c   access policies and refusals
 *     runtime_hold.c     links that wait for the policy at the start
 *     runtime_nest.c     a second runtime inside the loop of the first
 *     runtime_memory.c   the memory account and its audit
 *     runtime_heap.c     trims near the memory limit, and the gaps that they leave
 */
#ifndef RUNTIME_RUNTIME_INTERNAL_H
#define RUNTIME_RUNTIME_INTERNAL_H

#include <uv.h>

#include "core/base/memory_account.h"
#include "io/allocator/allocator_watch.h"
#include "mesh/access/access.h"
#include "mesh/access/policy_wait.h"
#include "mesh/access/trail.h"
#include "io/links/intake.h"
#include "io/runtime/relays.h"
#include "io/runtime/runtime.h"
#include "io/runtime/spin.h"
#include "node/node_lookup.h"

#define RUNTIME_SIGNALS 4        /* number of signals handled */
#define RUNTIME_MDNS_MAX 16
#define RUNTIME_DHT_PEERS_MAX 16

struct peer_check;

struct refusal_log {
	msec next_at;
	uint64_t skipped;          /* refusals since the last line */
};

struct runtime_access {
	uint64_t generation;       /* that the links were last reviewed for */
	uint64_t version[ACCESS_CAS_MAX];               /* of the policies that were logged */
	msec due;    /* of the next look at the stored policies */
	msec sightings_due;        /* of the next runtime_renew_sightings */
	bool has_fault;
	enum error refusal;        /* why a peer last refused us; OK: none has */
	msec refused_at;
	struct refusal_log refused_us;
	struct trail trail;
	struct policy_wait wait;
	struct number_table held;  /* link_id -> struct held_link */
};

struct runtime_heap {
	struct allocator_watch watch;
	struct memory_claim waste;
	uint64_t repacked_at; /* the least waste since the last repack, in bytes */
	msec trim_at, trim_span; /* of the next trim while there is waste */
	bool is_trimming; /* at the last turn */
	msec measure_at; /* of the address space */
	uint64_t reviewed_pool; /* bytes, when such a measurement last changed the shares */
};

struct runtime_memory {
	enum { RUNTIME_MEMORY_UNLIMITED, RUNTIME_MEMORY_COUNTED, RUNTIME_MEMORY_AUDITED } phase;
	struct memory_claim connections, windows, loads;
	struct runtime_heap heap;
	struct client_intake intake;
};

struct runtime_nesting {
	struct runtime *inner, *outer; /* at most one is not NULL */
	bool is_inner; /* stays set when the two are separated */
	uv_poll_t *watcher; /* in the outer runtime: of the inner loop's descriptor */
	msec due; /* in the outer runtime: when the inner loop must run even if that is not readable */
};

/* A brief client asks its first named peer before the others, which saves their handshakes if that peer is near. */
struct head_start {
	enum { HEAD_START_OVER, HEAD_START_UNUSED, HEAD_START_DIALLING, HEAD_START_PROBING, HEAD_START_EXTENDED } phase;
	msec until;
	size_t deferred; /* the peers 1 to this number have yet to be asked */
	struct deferred_ask ask; /* if `deferred` is not 0 */
};

struct runtime {
	struct runtime_options options;
	struct log log;
	uv_loop_t loop;
	uv_prepare_t prepare;
	uv_idle_t idle;
	uv_timer_t timer;
	uv_signal_t signal[RUNTIME_SIGNALS];
	struct reader_watch *reader;                    /* watches stdout's reader; NULL: not requested, or no reader */
	struct node *node;
	struct links *links;
	struct unix_links *unix_links;                  /* NULL: the same-host rendezvous is off */
	struct local *local;
	struct arbiter *arbiter;
	struct orphans *orphans;
	struct named_peers *named_peers;
	msec silent_lookup_at;     /* the earliest next lookup of runtime_resolve_if_silent; 0: there was none */
	struct mdns *mdns;         /* NULL: mDNS is off */
	msec mdns_deadline;        /* nodes on the LAN have responded by then */
	struct address mdns_found[RUNTIME_MDNS_MAX];    /* ring of the latest addresses found */
	size_t mdns_count;         /* total found */
	msec mdns_redial_at;                            /* when to redial one of them if we have no neighbour */
	struct dht_loop *dht;                           /* NULL: the DHT is off */
	msec dht_read_deadline;                         /* the first DHT read has finished by then */
	struct dial dht_found[RUNTIME_DHT_PEERS_MAX];   /* ring of members found, for a client to query */
	size_t dht_count;
	struct relays relays;
	struct runtime_access access;
	struct runtime_memory memory;
	struct runtime_nesting nesting;
	struct address other_host; /* the first one that we met; port 0: none. See runtime_has_met_other_host */
	bool has_met_relay;        /* since the last relays_review */
	struct netmon *netmon;                          /* NULL: address changes are not monitored */
	struct dial token;
	struct dial advertised;                         /* always listed first in `token` */
	struct buffer hello;                            /* our catalog entry, as passed to links */
	struct spin spin;
	uint64_t traffic;          /* bytes in and out when the last turn began */
	uint64_t events;    /* count of link events; lets a turn detect new input */
	msec node_due;      /* node_deadline at the end of the last round */
	msec housekeeping_due;
	msec tickets_due;
	msec give_back_due;
	struct allocator_load load;
	struct allocator_trim trim;
	uint64_t handshakes[2];                         /* counts at the last two calls of give_back */
	msec leave_by;
	unsigned signals;
	bool asking;        /* clients: runtime_ask was called */
	size_t asked;       /* members queried by the last runtime_ask */
	bool only_discovering;                          /* those queries failed, but discovery is still running */
	bool asked_one;     /* only the preferred local node was queried */
	msec others_at;     /* when to query the other members */
	struct head_start head_start;
	size_t ask_more;    /* how many local nodes to query next */
	msec ask_more_at;          /* when to query them if there is no reply */
	msec ask_rest_at; /* when to query further addresses of large names; MSEC_NEVER: after a failure; 0: not at all */
	bool serves_locks;
	bool again;
	bool is_in_wait;    /* the program has its turn only when runtime_wait returns */
	bool leaving;
	bool shut;
};

/* runtime_locate.c, in call order: our addresses are determined first, and our rendezvous file is published after them. */
void runtime_open_addresses(struct runtime *runtime);
void runtime_update_addresses(struct runtime *runtime);     /* after our addresses have changed */
bool runtime_is_member(void *self, const struct id *peer);  /* whether the catalog has the peer; self: the runtime */
MUST_CHECK enum error runtime_open_peers(struct runtime *runtime, const char **what);
void runtime_open_local(struct runtime *runtime);
void runtime_open_mdns(struct runtime *runtime);
void runtime_open_dht(struct runtime *runtime);
void runtime_discover(struct runtime *runtime, msec now);   /* once a second; redials if we have no neighbour */
/* Call when a peer does not answer. If no other host does either, all may have moved, so the names of -p are resolved again. */
void runtime_resolve_if_silent(struct runtime *runtime);
bool runtime_is_listed(const struct runtime *runtime, const struct address *at); /* as a member's address */
msec runtime_ask_deadline(const struct runtime *runtime); /* clients: next query round, or end of discovery */
void runtime_ask_more(struct runtime *runtime, msec now);

void runtime_take_turn(struct runtime *runtime); /* in runtime.c; as before each poll of its loop */

/* runtime_nest.c. Without an inner runtime, these do nothing. */
void runtime_nest_run_due(struct runtime *outer, msec now); /* at the start of a turn */
msec runtime_nest_flush(struct runtime *outer, msec now); /* at its end; returns when the next one is due */
void runtime_nest_end(struct runtime *either);

/* runtime_memory.c */
void runtime_memory_open(struct runtime *runtime);
void runtime_memory_close(struct runtime *runtime);
void runtime_memory_turn(struct runtime *runtime); /* at the end of each turn */

/* runtime_heap.c */
void runtime_heap_turn(struct runtime *runtime); /* before the step of a trim */

/* runtime_hold.c */
bool runtime_hold_link(struct runtime *runtime, enum protocol protocol, const struct link *link); /* false: it need not wait */
bool runtime_is_held(const struct runtime *runtime, link_id link);
MUST_CHECK enum error runtime_hold_message(struct runtime *runtime, link_id link, struct blob *message); /* kept; ERROR_BUSY */
void runtime_drop_held(struct runtime *runtime, link_id link);
void runtime_release_held(struct runtime *runtime, msec now); /* after runtime_follow_policies, which ends refused links */

/* runtime_access.c */
void runtime_open_access(struct runtime *runtime);
void runtime_close_access(struct runtime *runtime);
void runtime_on_peer_check(void *self, const struct peer_check *check);
void runtime_note_refusal(struct runtime *runtime, enum error reason); /* reason: why a link ended */
void runtime_report_refusal(struct runtime *runtime); /* as a fault, before a report */
void runtime_renew_sightings(struct runtime *runtime, msec now); /* once a second */
void runtime_follow_policies(struct runtime *runtime, msec now); /* in every round */
msec runtime_policies_deadline(const struct runtime *runtime);

#endif
