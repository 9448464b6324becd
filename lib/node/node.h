/*
 * node.h - a whole node without the world around it: it owns the machines, routes links to them by protocol, and turns what one
 * machine reports into what another should do (wiring.c). Pure: a driver (lib/io/runtime, or a simulator) hands in events and
 * time, carries out effects, and pulls facts.
 *
 * Order of a turn: events go in; node_tick, if node_deadline has come; then node_next_effect until it returns false. Facts may
 * be pulled at any time; calls that are made in answer to them may cause new effects.
 */
#ifndef NODE_NODE_H
#define NODE_NODE_H

#include "mesh/discovery/announce.h"
#include "mesh/discovery/catalog.h"
#include "mesh/discovery/exchange.h"
#include "node/report.h"
#include "consensus/service/client.h"
#include "consensus/service/groups.h"
#include "consensus/service/permit.h"
#include "streams/protocol/streams.h"
#include "core/wire/limits.h"
#include "core/wire/protocol.h"

#define NODE_LISTED_MAX ENTRY_SET_MAX   /* tags, streams, groups in the entry of a node, of each; others do not see more */

struct access;
struct node;

struct node_options {
	struct id network;
	const struct keypair *identity;    /* borrowed */
	const struct crypto *crypto;       /* borrowed */
	const struct log *log;             /* borrowed; NULL: silent */
	uint64_t seed;
	size_t named_peers;   /* how many the user gave, for reports; node_add_bootstrap adds those that have an address */
	bool guest;                        /* it asks, and leaves no trace: no entry, no gossip, no streams of its own */
	msec purge_after;                  /* msec without news until a peer is dropped; 0: CATALOG_PURGE_AFTER */
	uint64_t traits;                   /* further bits of our entry's capabilities: SKILL_DURABLE */
	bool relays;                       /* the driver carries packets for other nodes, and our entry says so */
	bool shares;                       /* our entry asks peers to use the connection that there is: SKILL_ONE_CONNECTION */
	bool no_names;                     /* keep the texts behind ids out of the entry */
	const char *host;                  /* borrowed: what lists call the host; NULL: nothing */
	struct entry_cache *pool;          /* borrowed; shared with other nodes of this process; NULL: none */
	const struct access *access;       /* borrowed; NULL: this process has no host file */
};

struct node *node_new(const struct node_options *options, msec now, msec wall);
void node_free(struct node *node);     /* with everything in it; NULL is fine */

/* ---- events, from the driver ---- */

void node_set_wall(struct node *node, msec now, msec wall);
/* A connection was proven. hello: the entry that the peer presented (empty: a guest). from: where the peer is reached. */
void node_met(struct node *node, msec now, const struct id *peer, const struct address *from, struct bytes hello);
void node_linked(struct node *node, msec now, enum protocol protocol, const struct link *link);
void node_unlinked(struct node *node, msec now, enum protocol protocol, link_id link, enum error reason);
MUST_CHECK enum error node_received(struct node *node, msec now, enum protocol protocol, link_id link, struct blob *message);
void node_sent(struct node *node, msec now, enum protocol protocol, link_id link, size_t bytes);
void node_set_link_growth(struct node *node, link_id link, size_t bytes);   /* streams_set_growth */
void node_report_link_load(struct node *node, msec now, link_id link, const struct link_load *load); /* streams_report_load */
void node_set_rtt(struct node *node, const struct id *peer, uint64_t rtt_us);
void node_set_relay(struct node *node, const struct id *peer, const struct address *relay);   /* group_peer_relay */
void node_set_way(struct node *node, const struct id *peer, enum way way);   /* how we reach it; WAY_NONE: we have no connection */
void node_tick(struct node *node, msec now);
msec node_deadline(const struct node *node);
bool node_credit_at_once(enum protocol protocol);

/* Takes the oldest effect. A CONNECT has its addresses filled in from the catalog. false: there is none. */
bool node_next_effect(struct node *node, struct effect *effect);
/* Fills in the known addresses of dial->peer, best first. dial->count must be 0. */
void node_fill_dial(const struct node *node, struct dial *dial);

/* What to present in hellos: our newest entry; empty for a guest, and after node_depart. Borrowed until the next call. */
struct bytes node_hello(struct node *node, msec now);

/* ---- what we say about ourselves ---- */

void node_set_addresses(struct node *node, msec now, const struct address *address, size_t count);
/* The texts of tags, streams and groups become ids by id_from_text. The caller has checked them. */
void node_add_tag(struct node *node, msec now, const char *tag);
/* Adds a JWT of ours (ticket.h), for the rules of other nodes. false: too large, or CARD_TICKETS_MAX are there. */
MUST_CHECK bool node_add_ticket(struct node *node, msec now, struct bytes token);
void node_remove_ticket(struct node *node, msec now, struct bytes token);
/* The same for a ticket that is not a JWT. */
MUST_CHECK bool node_add_raw_ticket(struct node *node, msec now, struct bytes data);
void node_remove_raw_ticket(struct node *node, msec now, struct bytes data);
/* The id that entries and tickets name a network by. It does not reveal the network secret. */
static inline struct id node_public_network(const struct id *network)
{
	return id_derive(network, bytes_of_text("entry"));
}
/* Judges every peer again, because a rule has other keys now, or a validator has delivered a result. */
void node_rules_changed(struct node *node, msec now);

/* ---- finding others ---- */

/* This peer is dialled for ever, while it is neither a neighbour nor listed; see announce_add_bootstrap. Returns its number. */
size_t node_add_bootstrap(struct node *node, msec now, const struct dial *dial);
bool node_misses_bootstrap(const struct node *node, size_t number);
size_t node_bootstraps_reached(const struct node *node);   /* how many of them are not missed */
void node_move_bootstrap(struct node *node, msec now, size_t number, const struct dial *dial);   /* it has other addresses */
/* Its host name has these addresses, which may be those of several nodes; see announce_resolved. */
void node_resolved(struct node *node, msec now, size_t number, const struct address *address, size_t count);
/* This peer is dialled once, because it is probably there: one on the same host, for example. */
void node_add_hint(struct node *node, msec now, const struct dial *dial);
/*
 * For guests: asks a member for everything it knows. Several may be asked at once: NODE_LISTED follows the first answer,
 * NODE_LIST_FAILED the last failure, or the one that says most.
 */
void node_ask(struct node *node, msec now, const struct dial *dial);
bool node_awaits_answer(const struct node *node);   /* an answer to node_ask is due */
/* Whether every node_ask has been answered or has failed. Answers after the first yield no fact, but fill the catalog too. */
bool node_asks_are_finished(const struct node *node);

/* Like node_ask, but if no answer is due, the result yields no fact and only updates the catalog. */
void node_refresh_from(struct node *node, msec now, const struct dial *dial);
/*
 * For guests: node_stay keeps the link of the next answer, and node_ask_again asks on it again, which costs one small message
 * each way if nothing changed. Facts as for node_ask. false: there is no such link (any more), or its answer is still due.
 */
void node_stay(struct node *node);
bool node_ask_again(struct node *node, msec now);
void node_watch_lists(struct node *node, struct exchange_watcher watcher);   /* see exchange_watch */

const struct catalog *node_catalog(const struct node *node);
const struct access *node_access(const struct node *node);   /* NULL without a host file */
size_t node_neighbours(const struct node *node);
bool node_is_calm(const struct node *node); /* see announce_is_calm */

/* Counted since the start. */
struct node_counters {
	struct announce_counters announce;
	struct exchange_counters exchange;
	uint64_t entries_refused;          /* malformed, badly signed or of another network */
};
struct node_counters node_count(const struct node *node);

/* We are the newer of two processes with one key. The other one goes on, so we must not say goodbye in its name. */
void node_give_way(struct node *node);

/* Quits all groups, and sends a signed goodbye to everybody (not after node_give_way). Streams are left as they are. */
void node_depart(struct node *node, msec now);

/* ---- streams ---- */

/* stream: borrowed, here and for a consumer. It appears in our entry at once. NULL: this node produces it already. */
struct producer *node_produce(struct node *node, msec now, const char *stream, const struct producer_options *options);
/* Sends a batch, as producer_write does: the blob is taken, and dropped if nobody is subscribed. */
void node_write(struct node *node, msec now, struct producer *producer, struct blob *batch, uint64_t count);
void node_finish_compression(struct node *node, struct producer *producer, const struct compression_job *job);
void node_end(struct node *node, msec now, struct producer *producer);
/* The answers to PRODUCER_WANTED and PRODUCER_SOUGHT: producer_supply, producer_sought. */
void node_supply(struct node *node, msec now, struct producer *producer, struct supply batch);
void node_sought(struct node *node, msec now, link_id link, uint64_t sequence);
void node_reach_end(struct node *node, msec now, struct producer *producer); /* see producer_reach_end */
void node_set_forms(struct node *node, msec now, struct producer *producer, struct form_span forms); /* see leader_set_forms */
void node_groups_stored(struct node *node, msec now, struct producer *producer, uint64_t count); /* producer_groups_stored */
/* See producer_retained_from, producer_dead_letters_stored, producer_change_group and producer_shut_down. */
void node_kept_from(struct node *node, msec now, struct producer *producer, uint64_t first);
void node_dead_letters_stored(struct node *node, msec now, struct producer *producer, uint64_t ticket);
bool node_change_group(struct node *node, msec now, struct producer *producer, const struct group_change *change);
void node_shut_down_producer(struct node *node, msec now, struct producer *producer);
void node_stop_producing(struct node *node, msec now, struct producer *producer);

struct consumer *node_consume(struct node *node, msec now, const char *stream, const struct consumer_options *options);
void node_probe_producers(struct node *node, msec now, struct consumer *consumer);   /* member_lease_probe */
msec node_lease_until(const struct node *node, link_id link, uint64_t offset);      /* member_lease_until */
void node_consumed(struct node *node, link_id link, size_t message_bytes);
void node_taken(struct node *node, link_id link, uint64_t next);
void node_done(struct node *node, link_id link, uint64_t sequence, enum task_outcome outcome);
bool node_is_assigned(const struct node *node, link_id link, uint64_t sequence);
void node_fail(struct node *node, link_id link, uint64_t sequence, const struct member_failure *failed);
void node_answer(struct node *node, link_id link, uint64_t sequence, struct bytes answer);
void node_request(struct node *node, link_id link);    /* consumer_ask */
void node_acknowledge(struct node *node, link_id link);
void node_part(struct node *node, link_id link, const struct parting *parting);
void node_part_all(struct node *node, struct consumer *consumer, const struct parting *why);   /* consumer_leave and _stop */
void node_stop_consuming(struct node *node, msec now, struct consumer *consumer);

/*
 * Checks that the leader of a replicated stream still has a quorum, which each new subscription proves. CONSUMER_LOST follows at
 * once, and CONSUMER_SUBSCRIBED when a leader answers. false: no subscription was running.
 */
bool node_resubscribe(struct node *node, msec now, struct consumer *consumer);

/* How many producers of the stream the catalog lists now that the consumer wants. */
size_t node_producers_listed(const struct node *node, const struct consumer *consumer);

/* ---- groups ---- */

struct node_group {
	const char *name;                      /* the text shown in our entry; NULL: none */
	bool is_common;                        /* every network has a group of that name: with no_names it is shown, too */
	const struct group_options *options;   /* its peer and log are replaced by ours; state: taken */
	bool has_machine;                      /* our owner runs the state machine, which other members may do without */
	/*
	 * The id does not depend on the name, so another store may have it. A member without a history then appears in our entry
	 * only after a check of the catalog. See NODE_GROUP_NAME.
	 */
	bool checks_name;
	struct group_permit permit;            /* zero: a peer with a certificate needs a permission for every kind and name */
	const struct ticket_policy *policy;    /* borrowed until the group is quit; its digest is in the terms; NULL: none */
};

/*
 * Joins a group in two steps. The owner calls group_new with the options that node_group_options returns, in a thread if there is
 * much data. The node then adopts the group, which is taken, also if that fails. ERROR_STALE: this node is in it already.
 */
struct group_options node_group_options(struct node *node, const struct group_options *options);
MUST_CHECK enum error node_group_adopt(struct node *node, msec now, const struct node_group *join, struct group *group);
/* The decision on our own tickets. NULL: the group has no rules. Borrowed until the next call of the node. */
const struct admission *node_group_admission(const struct node *node, const struct id *group);
/* To be called after any verb of group.h on this group. */
void node_group_turn(struct node *node, msec now, const struct id *group);
/* Ends our part in a group: after GROUP_LEFT, or at once. node_depart does this for every group. */
void node_group_quit(struct node *node, msec now, struct group *group);
/* Lists our groups no more, so that clients go elsewhere. See groups_refuse_clients, and groups_is_idle for node_has_answered. */
void node_refuse_clients(struct node *node, msec now);
bool node_has_answered(const struct node *node);
void node_group_persisted(struct node *node, msec now, const struct id *group, uint64_t token, enum error status);

/* A client of a group somewhere else; self and log are replaced by ours. Guests may have clients, too. */
struct client *node_client(struct node *node, msec now, const struct client_options *options, const struct dial *dial);
/* Dials again, after CLIENT_DOWN. */
void node_client_dial(struct node *node, msec now, struct client *client, const struct dial *dial);
/* See client.h. */
MUST_CHECK enum error node_client_ask(struct node *node, struct client *client, const struct client_request *request);
void node_client_hang_up(struct node *node, struct client *client);   /* see client_hang_up */
void node_client_free(struct node *node, struct client *client);   /* no facts follow */

/* ---- reports ---- */

/*
 * Asks a peer how it is; parts: enum report_part. link: the one of its last answer, to be used again, or 0. Returns the link.
 * NODE_REPORT tells the answer, which may never come.
 */
link_id node_report_ask(struct node *node, const struct id *peer, link_id link, uint64_t parts);
/* Tells what this node would answer, without a link. What `told` is given is borrowed; its peer is this node. */
void node_report(const struct node *node, msec now, report_sink *told, void *self);
void node_report_dismiss(struct node *node, link_id link, const struct report_dismissal *dismissal);
void node_report_end(struct node *node, link_id link);             /* closes it; no facts follow. 0, or one that is gone, is fine */
/* Keeps a connection with a relay, or with a member for which we relay: see reports_hold. */
void node_hold(struct node *node, const struct id *peer);
void node_let_go(struct node *node, const struct id *peer);
void node_ping_held(struct node *node, const struct id *peer);                /* see reports_ping */
bool node_held_peer(const struct node *node, link_id link, struct id *out);   /* see reports_held_peer */
/*
 * Whether this peer runs on our host, so that no relay can help to reach it. is_behind_nat: a host of another network may have
 * our private address, so equal addresses are no proof.
 */
bool node_is_on_this_host(const struct node *node, const struct card *theirs, bool is_behind_nat);
/*
 * Something that this node should do and cannot, for people who ask how it is: about what, and a sentence of at most ENTRY_NAME_MAX
 * bytes. NULL: it can again.
 */
void node_set_trouble(struct node *node, const char *about, const char *text);
/* The same, with a code that other nodes can evaluate. The strings are copied. */
struct node_fault {
	enum fault_code code;
	const char *kind, *name;           /* of the store that it concerns; NULL: none */
	const char *text;                  /* NULL: the fault has ended */
};
void node_set_fault(struct node *node, const char *about, struct node_fault fault);
/* What the sockets carried. To be told before a question about it is handed in. */
struct node_traffic {
	uint64_t sent, received;           /* bytes */
	uint64_t connections;              /* that were opened, by either side */
};
void node_set_traffic(struct node *node, const struct node_traffic *traffic);

/* ---- facts ---- */

struct node_fact {
	enum {
		NODE_STREAM,               /* stream: see streams.h */
		NODE_NEIGHBOUR_UP,         /* peer */
		NODE_NEIGHBOUR_DOWN,       /* peer, reason */
		NODE_BOOTSTRAP_FAILED,     /* peer (zero: unknown), address, reason: it is tried again */
		NODE_GREETED,              /* peer: its hello came while an answer to node_ask is due, and it is listed now */
		NODE_LISTED,               /* peer: it answered node_ask, and the catalog is filled */
		NODE_LIST_FAILED,          /* reason */
		NODE_GROUP,                /* group, group_fact: see group.h; its bytes are taken by the reader */
		NODE_GROUP_PERSIST,        /* group, persist: taken; answered by node_group_persisted */
		/* group, reason: a peer lists it under another name. OK: we go on. Otherwise the owner must quit the group. */
		NODE_GROUP_NAME,
		NODE_CLIENT,               /* client, client_fact: see client.h; its message is taken by the reader */
		NODE_REPORT,               /* report: its message is taken by the reader */
		NODE_REFUSED,              /* reason: see node_refusal.h */
		NODE_DUPLICATE             /* address: where another live process has our key; is_newer: we are the newer one */
	} kind;
	struct streams_fact stream;
	struct id group;
	struct group_fact group_fact;
	struct persist *persist;
	struct client *client;
	struct client_fact client_fact;
	struct report_fact report;
	struct id peer;
	struct address address;
	bool is_newer;
	enum error reason;
};

bool node_next_fact(struct node *node, struct node_fact *fact);   /* false: there is none */
bool node_has_fact(const struct node *node);

void node_check(const struct node *node);

#endif
