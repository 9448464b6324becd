/*
 * node_internal.h - what the parts of the node share: node.c, node_groups.c, node_streams.c, wiring.c and dial.c.
 */
#ifndef NODE_NODE_INTERNAL_H
#define NODE_NODE_INTERNAL_H

#include "mesh/access/access.h"
#include "core/base/queue.h"
#include "core/base/rng.h"
#include "node/holders.h"
#include "node/known_stores.h"
#include "node/own_replicas.h"
#include "node/node.h"
#include "node/presence.h"
#include "node/sightings.h"

/* What a consumer was told of a producer. */
struct told_producer {
	uint64_t start;                /* start time of the incarnation that it was told of */
	msec until;                    /* wall clock: its tickets are good until then, as last judged; MSEC_NEVER: for ever */
	bool doubted;                  /* hidden as crashed since then; remembered, so that its return is no new producer */
};

/* A consumer and what the catalog has told it. */
struct node_consumer {
	struct consumer *consumer;
	struct id stream;
	struct peer_rule rule;         /* the producers that it wants */
	struct id_table told;          /* peer -> struct told_producer *: the producers it was told of */
	msec due;                      /* when a ticket becomes valid or expires: the rule is judged again; MSEC_NEVER */
	char group[ENTRY_NAME_MAX + 1]; /* the name of its consumer group; empty: it is in none */
	msec started_at;
	struct node_consumer *next;
};

/* The machine that a link belongs to. */
struct port {
	const struct machine_ops *ops;
	void *self;
};

struct node_trouble {
	char *about;
	char *text;
	enum fault_code code;
	char *kind, *name;
	struct node_trouble *next;
};

/* A bootstrap peer, for reports. */
struct node_seed {
	struct dial dial;
	enum error failure;   /* of the last dial; OK: none has failed */
};

struct node_client {
	struct client *client;
	struct node_client *next, *next_woken;
	struct node *node;
	uint64_t rank;   /* higher for a newer client */
};

/* A producer with a rule about its subscribers. */
struct node_producer {
	struct producer *producer;
	struct node_producer *next;
};

struct node {
	struct node_options options;
	struct catalog catalog;
	struct announce *announce;
	struct exchange *exchange;
	struct streams *streams;
	struct groups *groups;
	struct reports *reports;
	struct node_traffic traffic;
	struct node_trouble *troubles;
	const char *entry_fault;       /* see node_card_review; NULL: none */
	struct known_stores known_stores;
	struct holder_table holders;
	struct own_replicas replicas;
	struct sightings sightings;
	struct presence_set presence;
	uint64_t refusals_sent, refusals_received;
	uint64_t stored_policy[ACCESS_CAS_MAX];   /* versions */
	size_t bootstraps;               /* added by node_add_bootstrap */
	struct node_seed *seed;          /* one for each of them */
	size_t seed_capacity;
	msec started_at;
	struct id_table name_checks;   /* group -> struct name_check *, of node_names.c */
	uint64_t names_revision;       /* of the catalog, when they were last reviewed */
	msec names_due;                /* the earliest of their deadlines */
	enum { GATE_REVIEWED, GATE_REVIEW_DUE } gate_review;   /* see node_gate_on_fact */
	struct id_table probes;        /* peer -> struct probe *, of node_probe.c */
	struct node_client *clients;
	struct node_client *woken;     /* the clients that may have facts or deadlines; both lists have the newest first */
	struct number_table client_links;   /* link of a client, until its last event -> struct client *, later &nobody */
	char nobody;
	uint64_t group_seed;
	msec now;                      /* time of the last event, for verbs of clients that do not get the time */
	msec judged_ahead;             /* the wall clock minus `now`, as of the last time that all rules were judged */
	struct outbox outbox;
	struct id_table observed;      /* peer -> struct address *: where we met it; only for peers in the catalog */
	struct node_consumer *consumers;
	struct node_producer *producers;
	/*
	 * struct node_fact: only the node's own; those of streams, groups and clients wait in their machines. There are as many
	 * as links and dials can fail in one turn.
	 */
	struct queue facts;
	size_t asks;                   /* guests: questions under way */
	size_t unfinished_asks;        /* the same, including those that another answer has overtaken */
	link_id asks_from;             /* their links have this id or a later one: earlier questions are answered */
	enum error ask_failure;        /* the most telling one, while questions are under way */
	link_id answered_on;           /* the link of the last answer, which may be kept and asked on again; 0: none */
	uint64_t first_start;          /* of our own entry, before announce_outdo raised it */
	struct version rival;          /* of our own entry, by another process, which is being dialled on rival_link */
	struct address rival_address;
	link_id rival_link;            /* 0: none */
	bool rival_told;               /* our owner was told of it */
	msec obsolete_until;           /* see node_obsolete.h; 0: no such node is known */
	enum error refusal;            /* this and the next six: see node_refusal.h */
	msec refusal_due;              /* of NODE_REFUSED; 0: none is due */
	msec refusal_until;
	enum error cut_off;            /* what our entry says */
	struct id_table hinted;        /* its keys: peers of hints, until we are admitted */
	bool is_refusal_confirmed;
	bool was_admitted;
	bool gives_way;                /* we leave to an older process with our key */
	bool departed;                 /* nothing of ours is presented any more */
};

/* The outbox, set to mark the effects that follow with this protocol. */
static inline struct outbox *node_outbox(struct node *node, enum protocol protocol)
{
	node->outbox.protocol = (uint8_t)protocol;
	return &node->outbox;
}

/* wiring.c: carries facts from machine to machine until none is left. Called at the end of every event. */
void node_settle(struct node *node, msec now);
/* Tells a consumer of every producer that the catalog already lists. */
void node_introduce(struct node *node, msec now, struct node_consumer *consumer);
/* Judges consumers' rules anew when the time of a ticket has come; node_judge_all: all rules, after the wall clock was set. */
void node_judge_tickets(struct node *node, msec now);
msec node_tickets_deadline(const struct node *node);
void node_judge_all(struct node *node, msec now);
/* A link to this peer is open, so its round trip is known now: do our consumers still want it as a producer? */
void node_judge_producer(struct node *node, msec now, const struct id *peer);
void node_fact_put(struct node *node, const struct node_fact *fact);
void node_consumer_free(struct node_consumer *consumer);

/* node_groups.c */
struct port node_groups_port(const struct node *node, link_id link);
void node_tick_clients(struct node *node, msec now);
msec node_clients_deadline(const struct node *node);
void node_check_clients(const struct node *node);
void node_free_groups(struct node *node);
bool node_next_group_fact(struct node *node, struct node_fact *fact);
bool node_next_client_fact(struct node *node, struct node_fact *fact);
bool node_has_client_fact(const struct node *node);
void node_tell_groups(struct node *node, msec now, const struct card *card, bool departed);
void node_introduce_groups(struct node *node, msec now);    /* after events were lost: goes through the whole catalog again */
void node_tickets_changed(struct node *node, msec now);     /* after a change of the tickets in our card */
void node_judge_groups(struct node *node, msec now);        /* the part of node_judge_all for groups and clients */
void node_quit_all_groups(struct node *node, msec now);
void node_show_group(struct node *node, msec now, const struct id *group, const struct node_group *join);   /* in our entry */

/* node_card.c: reports a fault if the entry that was just signed lacks names that other nodes need. */
void node_card_review(struct node *node, msec now);

/* node_names.c: groups with checks_name. node_names_add takes the place of node_show_group. */
void node_names_add(struct node *node, msec now, const struct id *group, const struct node_group *join);
void node_names_remove(struct node *node, const struct id *group);   /* any group is fine */
void node_names_review(struct node *node, msec now);
void node_names_recheck(struct node *node);   /* the next review checks every name again */
msec node_names_deadline(const struct node *node);
void node_names_clear(struct node *node);

/* node.c: the id of a valid name. node_card_insert also adds it to a set of our entry, with its text. */
struct id node_id_of(const char *text);
struct id node_card_insert(struct node *node, msec now, struct id_set *set, const char *text);
/* node.c: removes an id from our entry, and its text as well, unless the id still stands for something else there. */
void node_card_remove(struct node *node, msec now, struct id_set *set, const struct id *id);

/* dial.c: the addresses to try, best first: for the peer that this card describes, or for dial->peer. */
struct dial node_dial_of(const struct node *node, const struct card *theirs);

#endif
