/*
 * groups_internal.h - what the files of the groups machine share.
 *
 *      groups --- links (by link id) ---> groups_link --+--> bond (of a peer in a group), one of its lanes
 *         |                                             +--> served (a client of a group)
 *         |                                             +--> nothing: a guest, or closed
 *         +--- hosted (by group id) ---> group, bonds (by peer), clients, history
 *         +--- requests (by our ticket): what clients asked of groups
 *         +--- timers (earliest first), facts (in order)
 *
 * A groups_link lives from the first event about a link (outbox_connect, linked) to the last (unlinked). Its bond or
 * client may let go of it earlier. Then it is LINK_CLOSED, and whatever still arrives is ignored.
 *
 *      groups.c       entry points, links, effects and facts of groups
 *      admit.c        tickets of members and clients
 *      permit.c       permissions of members and clients
 *      bond.c         handshakes and lanes
 *      bond_accept.c  a bond that a peer opens, and which of two bonds stands
 *      beat.c         the periodic messages of idle groups, shared between bonds
 *      balance.c      how many leaders move at once
 *      serve.c        clients and their requests
 *      serve_follow.c clients that follow a group, and the history from which they resume
 *      serve_memory.c the memory that clients take
 */
#ifndef SERVICE_GROUPS_INTERNAL_H
#define SERVICE_GROUPS_INTERNAL_H

#include "core/base/heap.h"
#include "core/base/list.h"
#include "core/base/log.h"
#include "core/base/memory_account.h"
#include "core/base/queue.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "consensus/member/group_memory.h"
#include "consensus/service/bond_wire.h"
#include "consensus/service/client_wire.h"
#include "consensus/service/groups.h"
#include "consensus/service/history.h"
#include "consensus/service/prefix_index.h"
#include "consensus/service/request_table.h"
#include "consensus/service/unit.h"

/* ---- timers ---- */

enum groups_timer_kind { TIMER_LINK, TIMER_BOND, TIMER_GROUP };

struct groups_timer {
	struct heap_node node;
	enum groups_timer_kind kind;
};

void groups_timer_set(struct groups *groups, struct groups_timer *timer, msec due);   /* MSEC_NEVER stops it */

/* ---- links ---- */

enum groups_link_role {
	LINK_GUEST,                /* opened by a peer that has proven nothing yet; its timer runs */
	LINK_BOND,
	LINK_SERVED,
	LINK_CLOSED                /* closed by us: only unlinked() is still to come */
};

/* What is known about a client that has sent TICKETS. */
struct presented {
	struct admission admission;
	bool is_proven;                      /* `handshake` has arrived, and its proof holds */
	struct handshake handshake;
	uint64_t told;                       /* the version of our tickets that it has; 0: none */
};

struct groups_link {
	struct link link;                    /* peer and binding: zero while dialling */
	enum groups_link_role role;
	bool linked;
	struct groups_timer timer;           /* GUEST */
	struct bond *bond;                   /* BOND */
	enum raft_lane lane;                 /* BOND: which of its lanes */
	struct served *served;               /* SERVED */
	struct presented *presented;         /* GUEST, SERVED; may be NULL */
	size_t outstanding;                  /* bytes sent and not acknowledged */
};

/* Closes a link for good. Its bond or client has let go of it. */
void groups_close_link(struct groups *groups, struct groups_link *link, enum error reason, struct outbox *out);
void groups_send(struct groups_link *link, struct blob *message, struct outbox *out);   /* taken */

/* ---- the machine ---- */

#define LEADER_MOVES_MAX 8

struct leader_move {
	struct id group;
	msec until;
};

struct groups {
	struct groups_options options;
	struct rng rng;
	struct number_table links;           /* struct groups_link */
	struct id_table hosted;              /* struct hosted */
	struct list touched;                 /* struct hosted: those that an input has touched, so settle is due */
	struct id_table channels;            /* struct beat_channel */
	struct list due_beats;               /* those with a beat to send */
	struct leader_move move[LEADER_MOVES_MAX];
	struct list stirred;                 /* struct hosted; see groups_next_stirred */
	struct request_table requests;       /* struct request, by our ticket */
	uint64_t next_ticket;
	size_t watchers;                     /* of all groups */
	bool refuses_clients;
	struct id decoy;                     /* stands for the proof key of any group that we are not in */
	struct heap timers;                  /* struct groups_timer */
	struct queue facts;                  /* struct groups_fact */
	struct groups_counters counters;
	struct memory_account *account;
	struct memory_claim views_claim, requests_claim;
	struct list queued;                  /* struct hosted: those that wait for the account */
	uint64_t memory_limit;               /* bytes; 0: not set */
	uint64_t memory_drift;               /* bytes by which the use has changed since memory_budget_divide */
	uint64_t memory_pool;                /* bytes of the account's pool, at that time */
	size_t client_count;                 /* of all groups */
	uint64_t command_bytes;              /* of all requests */
	uint64_t answer_bytes;               /* reserved or in flight, of all clients */
	struct list oversized;               /* struct request: those that wait for room beyond their client's share */
	msec stall_check_at;                 /* see served_memory_drop_stalled */
	struct blob *last_event;             /* see served_memory_deduplicate; may be NULL */
	struct ticket_set tickets;           /* our own */
	uint64_t tickets_version;            /* from 1 on */
	msec wall_ahead;                     /* the wall clock minus `now` */
	msec review_wall;                    /* wall clock: no admission changes by itself before this; or MSEC_NEVER */
	bool must_review;                    /* admit_review is due at once */
	bool admissions_changed;
	bool is_excluded;                    /* see permit_set_excluded */
};

/* Paces the events for the follows of a group; see serve_follow.c. */
struct fanout {
	uint64_t added;                      /* bytes that have ever entered the history; a reset or a status counts as 1 */
	uint64_t settled, settled_next;      /* `added` and history.next at the last settle; later events are not sent yet */
	msec slice_at;
	size_t slice_clients;                /* that had their turn at slice_at */
};

/* One group of this node. */
struct hosted {
	struct groups *groups;
	struct group *group;
	struct id id;
	struct list stirred;
	struct id proof_key;
	struct id name;                      /* hash of the name that members must have; zero: any */
	const struct ticket_policy *policy;  /* NULL: no tickets are required */
	char *target_kind, *target_name;     /* see struct group_permit; NULL: not set */
	bool (*needs_read)(struct bytes query);
	bool (*needs_work)(struct bytes command);
	bool (*is_work_query)(struct bytes query);
	bool (*allows_command)(const struct host_certificate *certificate, struct bytes command);
	bool (*is_member_command)(struct bytes command);
	void (*note_sender)(const struct state *state, struct bytes command, const char *name, struct buffer *out);
	struct admission own;
	struct id_table admissions;          /* struct admission, by member */
	uint64_t hello_version;              /* of the hello that the bonds were told */
	bool hello_due;                      /* bonds that came up since may not know it */
	struct id_table bonds;               /* struct bond, by peer */
	struct list clients;                 /* struct served */
	size_t client_count;
	struct memory_use memory;            /* at the last settle; its log includes `history` */
	struct memory_claim state_claim, fixed_claim, images_claim, tables_claim;
	struct list queued_place;            /* in groups->queued */
	uint64_t written;                    /* bytes that may have entered the state since the last settle */
	uint64_t replaced;                   /* bytes that have ever left the state; an estimate */
	struct list readers;                 /* struct served: those that have taken a view, the oldest first */
	uint64_t quota;                      /* bytes; 0: none */
	size_t pinned_count;                 /* clients that address one history */
	struct list ungranted;               /* struct served: those that wait for a session */
	uint64_t restored_at;                /* position of the last restore that this process has applied; 0: none */
	struct list feeding;                 /* struct served: those with commands that wait for room */
	struct list due_pages;               /* struct request: later pages of snapshots, which now have room */
	bool has_drowned;                    /* a client has drowned since the last sweep */
	struct history history;
	struct list follows;                 /* struct follow, unless it is parked; ascending by `pumped` */
	struct prefix_index parked;          /* struct follow */
	struct fanout fanout;
	bool status_changed;                 /* clients that follow the status should be told, */
	msec status_after;                   /* but not before this */
	uint64_t status_position;            /* the one that they were told */
	uint64_t status_conditions;          /* digest of the conditions of the members then */
	msec served_at;                      /* the last instant at which clients were not sent to other members */
	size_t status_followers;
	size_t watchers;                     /* clients that follow anything */
	uint64_t timed_token;                /* of the write whose latency is being measured */
	msec timed_since;                    /* 0: there is none */
	struct list touched_place;           /* in groups->touched */
	struct groups_timer timer;
};

void groups_touch(struct hosted *hosted);    /* settles it at the end of the present call */
void groups_touch_quietly(struct hosted *hosted);   /* the same for a repeated message, which need not wake the owner */
void balance_tick(struct hosted *hosted, msec now);   /* after each tick of its group */

/* ---- bonds ---- */

enum bond_state {
	BOND_IDLE,                 /* no link; the timer says when it is dialled */
	BOND_OPENING,              /* three links, no lane open; the timer ends it */
	BOND_UP                    /* a lane is open; the timer ends it unless all are, or it answers a ping */
};

struct bond_lane {
	struct groups_link *link;            /* NULL: none yet */
	bool open;                           /* both proofs were right */
	struct blob **early;                 /* messages sent before that */
	size_t early_count, early_capacity;
	size_t early_bytes;
};

/* The last message on one topic that was sent or received in full. */
struct beat_slot {
	struct blob *message;                /* NULL: none */
	uint64_t alias;                      /* 0: the receiver does not remember it */
	struct bond *bond;                   /* only for a received one, as is the next */
	uint64_t number;                     /* of the latest beat that has repeated it */
};

/* A peer of the group: bonded, or to be bonded with. */
struct bond {
	struct hosted *hosted;
	struct id peer;
	bool listed;                         /* its entry says that it is in this group */
	bool told;                           /* the group's log says so */
	bool is_barred;                      /* its last link showed that it may not be a member */
	struct id name;                      /* hash of its name for the group; zero: not known */
	struct id lineage;                   /* of its last hello */
	enum bond_state state;
	bool ours;                           /* we opened it */
	bool pinged;
	uint64_t number;
	uint64_t hello_version;              /* of the hello that it was told */
	struct bond_lane lane[LANES];
	struct {
		struct beat_channel *channel;    /* NULL: the control lane is not open */
		struct list place;
		struct beat_slot sent[GROUP_TOPICS], received[GROUP_TOPICS];
	} beat;
	msec since;                          /* UP: since when */
	msec retry;
	struct groups_timer timer;
};

struct bond *bond_find_or_new(struct hosted *hosted, const struct id *peer);
/* To be called after listed or told has changed. The bond is dialled soon, or forgotten if nobody wants it. */
void bond_review(struct bond *bond, msec now);
void bond_linked(struct bond *bond, struct groups_link *link, struct outbox *out);       /* a link that we opened is up */
MUST_CHECK enum error bond_receive(struct bond *bond, msec now, struct groups_link *link, struct bytes message,
	struct outbox *out);
void bond_tick(struct bond *bond, msec now, struct outbox *out);
/* Ends the bond for this reason, and closes its links. The bond may be freed. */
void bond_end(struct bond *bond, msec now, enum error reason, struct outbox *out);
bool bond_send(struct bond *bond, enum raft_lane lane, struct blob *message, struct outbox *out);   /* taken; false: dropped */
void bond_tell_hello(struct bond *bond, struct outbox *out);                            /* unless it knows the present one */
void bond_ping(struct bond *bond, msec now, struct outbox *out);
void bond_free(struct bond *bond);                                                       /* leaves its links alone */
void bond_detach(struct bond *bond, enum error reason, struct outbox *out);             /* closes its links */
bool bond_is_through(const struct bond *bond);                                           /* all lanes are open */

/* beat.c */
void beat_join(struct bond *bond);           /* its control lane has opened */
void beat_leave(struct bond *bond);          /* may be repeated */
void beat_forget_sent(struct bond *bond);    /* it sends a hello */
void beat_forget_received(struct bond *bond);   /* it has received one */
void beat_send(struct bond *bond, enum group_topic topic, struct blob *message, struct outbox *out);   /* as bond_send */
void beat_flush(struct groups *groups, struct outbox *out);
MUST_CHECK enum error beat_receive_remember(struct bond *bond, msec now, struct bytes encoded);
MUST_CHECK enum error beat_receive(struct bond *carrier, msec now, struct bytes encoded);

/* bond_names.c: whether a peer with this hello may open a lane. */
bool bond_name_admits(const struct bond *bond, const struct group_hello *theirs);

/* bond_accept.c: a guest's handshake as a member, after its proof was found right. */
void bond_accept(struct hosted *hosted, msec now, struct groups_link *link, const struct handshake *handshake,
	struct outbox *out);
void bond_prove(const struct hosted *hosted, const struct groups_link *link, struct handshake *handshake, enum bond_side side);
bool bond_proof_holds(const struct id *key, const struct groups_link *link, const struct handshake *handshake,
	enum bond_side side);

/* ---- clients ---- */

#define SERVED_REQUESTS_MAX 4096             /* of one client: not answered yet */
#define SERVED_WAITING_MAX (8u << 20)        /* bytes of its commands that wait for room */
#define SERVED_OUTSTANDING_MAX (16u << 20)   /* bytes of answers that it has not read; then it is dropped */
#define FOLLOWS_MAX 16                       /* of one client */
#define FOLLOW_SLICE 8                       /* clients of a group that get their turn in one millisecond */
#define FOLLOW_DEFERRED_MAX (64u << 10)      /* bytes of events that may wait for a client's turn */
#define FOLLOW_AHEAD_MAX ((1u << 20) + FOLLOW_DEFERRED_MAX)   /* bytes of events on their way to it */

struct follow {
	struct served *served;
	struct prefix_entry entry;           /* in hosted->follows or hosted->parked */
	bool is_parked;                      /* see serve_follow.c */
	uint64_t ticket;
	enum follow_what what;
	bool is_detailed;                    /* see client_request */
	struct blob *filter;
	uint64_t next;                       /* number in the history of the next event to look at */
	uint64_t pumped;                     /* fanout.settled at its last turn */
	uint64_t position;                   /* LOG: of the next record; 0: not known yet */
	bool lost;                           /* an event that it needed has left the history: RESET is due */
	bool is_anew;                        /* RESET is due because the group has another history now */
	bool changed;                        /* STATUS: tell it again */
};

struct served {
	struct hosted *hosted;
	struct groups_link *link;
	struct list place;
	struct list requests;
	size_t request_count;
	struct list waiting;                 /* requests PROPOSE whose commands wait for room */
	size_t waiting_bytes;
	struct list feeding_place;           /* in hosted->feeding while `waiting` is not empty */
	struct unit unit;                    /* commands that wait for the rest of their unit */
	struct {
		struct list place;           /* in hosted->ungranted */
		struct list staged;          /* requests that wait for a SEAL */
		msec since;                  /* when the first was staged; MSEC_NEVER: none yet */
		size_t size;                 /* bytes of unanswered commands, sealed or not */
		uint64_t id;                 /* of the first SEAL; 0: none yet */
		enum error refusal;          /* of all further commands; OK: none */
	} session;
	struct follow follow[FOLLOWS_MAX];
	size_t follow_count;
	uint64_t access;                     /* the number of its handshake: see client.h */
	struct group_view view;              /* its snapshot: see enum client_snapshot */
	struct {
		struct list place;           /* in hosted->readers */
		uint64_t state_size, replaced;   /* of the group, when the view was taken */
	} reader;
	size_t command_bytes;                /* of its requests */
	struct {
		size_t reserved;             /* bytes, by its requests */
		size_t in_flight;            /* bytes of replies on the link */
		uint64_t first_delayed;      /* our ticket of the query behind which later ones wait; 0: none */
	} answers;
	size_t window;                       /* bytes, as last announced; 0: it has requested none */
	msec stalled_since;                  /* it has exceeded its share, and acknowledged nothing; or MSEC_NEVER */
	bool is_stalled;                     /* a follow waits for room on the link */
	enum error chain_refusal;            /* why the first chained command was refused; OK: none was */
	bool may_write, may_serve;           /* by its certificate; every client may read */
	bool drowned;                        /* it does not read, and is to be dropped */
};

/* Asked of the group under a ticket of ours. A request outlives its client until the group has answered. */
struct request {
	struct served *served;               /* NULL: the client is gone */
	struct list place;                   /* in served->requests */
	struct list waiting_place;
	struct hosted *hosted;
	struct request_node node;            /* our ticket; 0: none yet */
	uint64_t theirs;
	size_t command_bytes;
	size_t answer_bytes;                 /* its part of served->answers.reserved */
	size_t wanted_bytes;                 /* what it has waited for in groups->oversized; or 0 */
	struct list room_place;              /* in groups->oversized or hosted->due_pages */
	msec proposed_at;                    /* MSEC_NEVER: it is no command */
	bool feed;                           /* PROPOSE: answered when the group has it */
	bool is_chained, is_staged;          /* PROPOSE: see struct client_request */
	bool acquires_lease;                 /* PROPOSE without a session: see state_ops */
	struct blob *message;                /* holds the command while that waits */
	struct bytes command;
};

void served_accept(struct hosted *hosted, struct groups_link *link, const struct handshake *handshake, struct outbox *out);
MUST_CHECK enum error served_receive(struct served *served, msec now, struct blob *message, struct outbox *out);
void served_drop(struct served *served);                    /* its link is gone, or is being closed */
/* A result or an answer for a ticket of ours. */
void served_answer(struct groups *groups, msec now, const struct group_fact *fact, struct outbox *out);
void served_feed(struct hosted *hosted, msec now, struct outbox *out);             /* resumes commands and pages that waited for room */
void served_sweep(struct hosted *hosted, msec now, struct outbox *out);      /* drops the clients that do not read, or are redirected */
void served_forget(struct hosted *hosted);                  /* drops the requests of a group that is being removed */
void served_reply(struct served *served, const struct client_reply *reply, struct outbox *out);
struct request *served_request_new(struct served *served, const struct client_request *asked);
uint64_t served_request_number(struct request *request);    /* assigns the next ticket, and returns it */
void served_request_free(struct request *request);

/* serve_memory.c; all sizes are in bytes */
size_t served_memory_share(const struct groups *groups);    /* of one client */
bool served_memory_admits(const struct served *served, size_t size);   /* another command */
void served_memory_update_window(struct served *served, struct outbox *out);   /* after a command */
void served_memory_pace(struct hosted *hosted);             /* makes the queries of its clients wait for their shares */
/* false: the request waits for room. Then the group resumes it, or it enters hosted->due_pages if it has no ticket. */
bool served_memory_reserve(struct request *request, size_t size);
void served_memory_unreserve(struct request *request);      /* before it is detached from its client */
void served_memory_release(struct served *served, size_t size);   /* the link no longer holds this much */
/* Takes an event and returns an equal one, so that the watchers of a large value share one copy. */
struct blob *served_memory_deduplicate(struct groups *groups, struct blob *message);
void served_memory_drop_stalled(struct groups *groups, msec now);   /* in every tick */
void served_memory_note_view(struct served *served);        /* it has just taken one */
/* Releases the oldest views until the others retain at most this much replaced content. */
void served_memory_limit_views(struct groups *groups, uint64_t most);

/* serve_session.c */
bool served_has_session(const struct served *served);       /* its handshake has requested one */
void served_session_note(struct hosted *hosted, const struct group_fact *fact, struct outbox *out);   /* reports a restore */
void served_session_begin(struct served *served, struct outbox *out);
void served_session_end(struct served *served);
void served_session_grant(struct hosted *hosted, msec now, struct outbox *out);   /* to the clients that wait */
void served_session_stage(struct served *served, msec now, const struct client_request *asked, struct blob *message,
	struct outbox *out);
MUST_CHECK enum error served_session_seal(struct served *served, msec now, const struct client_request *asked,
	struct outbox *out);
/* Refuses the commands that are staged, and all that follow. The first reason stays. */
void served_session_refuse(struct served *served, enum error reason, struct outbox *out);

/* admit.c */
bool admit_allows_bond(const struct hosted *hosted, const struct id *peer);
/* A guest's handshake as a client, after its proof was found right. The client is served, refused or held. */
void admit_client(struct hosted *hosted, msec now, struct groups_link *link, const struct handshake *handshake,
	struct outbox *out);
MUST_CHECK enum error admit_receive_tickets(struct groups *groups, msec now, struct groups_link *link, struct bytes message,
	struct outbox *out);
msec admit_deadline(const struct groups *groups);
void admit_review(struct groups *groups, msec now, struct outbox *out);   /* does nothing before the deadline */
void admit_forget_link(struct groups_link *link);
void admit_forget_group(struct hosted *hosted);

/* permit.c */
bool permit_allows(const struct hosted *hosted, const struct groups_link *link, enum access_verb verb);
bool permit_allows_client(const struct hosted *hosted, const struct groups_link *link);
bool permit_allows_request(const struct served *served, const struct client_request *request);
void permit_bar(struct bond *bond, msec now, enum error reason);   /* accepts NULL */
void permit_unbar(struct bond *bond, msec now, uint64_t skills);
void permit_review_bootstrap(struct hosted *hosted, msec now);

/* serve_follow.c */
/* false: the client follows too much already. */
bool follow_begin(struct served *served, const struct client_request *request, struct outbox *out);
void follow_sent(struct served *served, struct outbox *out);                 /* after link->outstanding was reduced */
void follow_flush(struct served *served, struct outbox *out);                /* sends the events that wait for its turn */
void follow_flush_all(struct hosted *hosted, struct outbox *out);
void follow_settle(struct hosted *hosted, msec now, struct outbox *out);
bool follow_needs_history(const struct hosted *hosted);                      /* an event in it was not sent yet */
msec follow_deadline(const struct hosted *hosted);
void follow_note(struct hosted *hosted, const struct group_fact *fact, struct outbox *out);

void groups_check(const void *self);

/* ---- memory_budget.c ---- */

void memory_budget_init(struct groups *groups);
void memory_budget_fini(struct groups *groups);
struct hosted *memory_budget_next_due(const struct groups *groups);   /* whose wait for the account is over; NULL: none */
void memory_budget_add(struct hosted *hosted);           /* it has just entered groups->hosted */
void memory_budget_remove(struct hosted *hosted);
void memory_budget_update(struct hosted *hosted);        /* its use may have changed */

#endif
