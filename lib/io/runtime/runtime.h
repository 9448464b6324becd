/*
 * runtime.h - a node in the real world: its event loop, links, clock, disk, signals and same-host rendezvous.
 *
 * The runtime owns the turn. Each time before the loop would block, the runtime ticks the node, lets the program take
 * its turn (pull facts, move data, call node verbs), carries out the node's effects and flushes the packets:
 *
 *     packets, timers, descriptors -> node events -> node_tick -> program->turn -> effects -> links_flush
 *
 * Then it may keep polling for a short while before it sleeps: see spin.h.
 */
#ifndef RUNTIME_RUNTIME_H
#define RUNTIME_RUNTIME_H

#include "core/base/log.h"
#include "node/node.h"
#include "io/local/local.h"

struct uv_loop_s;
struct runtime;
struct bearer;
struct policy_store;

struct program {
	/* Pulls facts and moves data. Called again at once after runtime_again(), otherwise when something happened. */
	void (*turn)(void *self, msec now);
	/* Returns when turn() is due even if nothing happens; may be NULL. */
	msec (*deadline)(void *self);
	/*
	 * Called for the first SIGINT, SIGTERM or SIGHUP (a second one ends the process), for SIGUSR1, and for
	 * SIGPIPE as runtime_mind_reader describes. If SIGHUP was ignored when the program started, as under nohup,
	 * it stays ignored, except with stays_on_hangup.
	 */
	void (*signal)(void *self, int signal_number);
};

struct runtime_options {
	struct id network;
	const struct keypair *identity;     /* borrowed */
	const char *bind;                   /* "[::]:0", "0.0.0.0:6677"; NULL: a wildcard, with a port that the system picks */
	char *const *peer;            /* PEERID@HOST:PORT[,HOST:PORT...] or HOST:PORT; names are looked up until that works */
	size_t peer_count;
	char *const *tag;
	size_t tag_count;
	struct bearer *bearer;              /* taken, also on failure: the tickets to present; NULL: none */
	struct access *access;              /* borrowed; NULL: this process has no host file */
	struct policy_store *policies;      /* borrowed: where the policies of `access` are stored; NULL: nowhere */
	/*
	 * HOST:PORT to put first into the entry, or NULL. If the host has a name, the program looks it up (runtime_advertise);
	 * the runtime then leaves the order of the addresses alone.
	 */
	const char *advertise;
	bool guest;                         /* only asks others: see node_options */
	uint64_t traits;                    /* see node_options */
	bool local;                         /* same-host rendezvous */
	bool leads;                         /* guests of this host ask us first: see local_lead */
	bool has_store;                     /* they ask us if there is none that leads, and no other member before us */
	bool shares;                        /* one connection to a peer for all protocols: see links_options, node_options */
	bool brief;                         /* guests: a few small questions, which a node of this host gets without a network */
	enum { PEERS_ANY, PEERS_FIRST_ONLY } admits;   /* see pins_peer in links_options */
	const char *service;                /* guests: token of a node that is asked first if the rendezvous has none; NULL: none */
	char *const *contact;               /* clients without `peer`: valid addresses, used if the first local node is not enough */
	size_t contact_count;
	bool lan;                           /* finds nodes of this LAN, and is found by them: see mdns.h */
	const char *dht_routers;            /* HOST:PORT,...: finds nodes anywhere, and is found by them: see dht_loop.h. NULL: does not */
	msec timeout;                       /* the user's -W, which extends the wait for a silent DHT; 0: not given */
	bool stays_on_hangup;               /* SIGHUP asks for something, as SIGUSR1 does, and ends nothing */
	bool no_names;                      /* this and the next one: see node_options */
	const char *host;
	msec purge_after;                   /* see node_options */
	size_t record_max;                  /* 0: RECORD_MAX */
	uint64_t relay_rate;                /* bytes a second that we carry for others at most; 0: none */
	enum log_level log_level;
	const char *program_name;           /* starts log lines on stderr */
	/* Tells the program's user something in words. Also gets what the node logs as a warning. NULL: that goes to the log. */
	warner *warn;
	warner *notice;                     /* logs a normal event, as a daemon does; NULL: none are logged */
	const struct program *program;
	void *self;                         /* first argument of the program's functions */
};

/*
 * On return everything is up: the socket is bound, the entry signed, the rendezvous file written, and the first dials
 * are under way. ERROR_BAD_TEXT: *what is the bind address or peer at fault. ERROR_SYSTEM: errno
 * says why the address in *what could not be bound.
 */
MUST_CHECK enum error runtime_open(const struct runtime_options *options, struct runtime **out, const char **what);

/* Runs until the node has left, which runtime_leave() starts. */
void runtime_run(struct runtime *runtime);
/*
 * For programs that wait in the middle of their work: takes one turn, sleeps until something may have happened, and returns. It
 * does not sleep if runtime_again() was called since it last returned.
 */
void runtime_wait(struct runtime *runtime);
/*
 * Lets the loop of `outer` run `inner` too, until one of them leaves or closes. `inner` is a guest, and may be in another
 * network. The state of the process belongs to `outer`: signals, orphans, validators and key lists.
 */
void runtime_nest(struct runtime *outer, struct runtime *inner);
/* Closes everything; asserts that libuv has nothing left. Not to be called inside a turn. NULL is fine. */
void runtime_close(struct runtime *runtime);

struct node *runtime_node(struct runtime *runtime);
void runtime_set_memory_limit(struct runtime *runtime, uint64_t bytes);   /* of the process; above 0 */
/* NULL without a host file. The caller may adopt a policy; the next turn applies, stores and forwards it. */
struct access *runtime_access(struct runtime *runtime);
bool runtime_holds_links(const struct runtime *runtime); /* inbound ones, while the node waits for the policy at its start */
/* A static sentence if this host is revoked, or if its peers have been refusing it; otherwise NULL. */
const char *runtime_refusal(struct runtime *runtime);
void runtime_report(struct runtime *runtime, report_sink *told, void *self);       /* see node_report */
struct uv_loop_s *runtime_loop(struct runtime *runtime);   /* for stdio.h */
/* The arbiter for groups in memory; borrowed. NULL: there is none, as always without the same-host rendezvous. */
const struct arbiter *runtime_arbiter(const struct runtime *runtime);
msec runtime_now(struct runtime *runtime);
msec runtime_now_after_wait(struct runtime *runtime);      /* reads the clock again, after the caller has blocked */
msec runtime_wall(struct runtime *runtime);                /* msec since 1970 */

/* Lets the program's signal() handle the next signal as if it were the first. */
void runtime_forget_signals(struct runtime *runtime);
/* Call it before the blocking writes of a shutdown. From then on, a second SIGINT or SIGTERM ends the process without the loop. */
void runtime_prepare_to_block(const struct runtime *runtime);

void runtime_again(struct runtime *runtime);    /* another turn soon, without blocking */

/*
 * Leaves in good order: says goodbye to everybody, flushes what was accepted for at most `within` msec, and closes
 * the connections. Then runtime_run returns. The program's turn is not called any more.
 */
void runtime_leave(struct runtime *runtime, msec within);
/* How long the last message of a stream may need on the slowest path, if it is lost twice. */
msec runtime_flush_time(const struct runtime *runtime);

/*
 * From now on the program's signal() gets SIGPIPE as soon as nobody reads stdout any more, even if the program has
 * nothing to write.
 */
void runtime_mind_reader(struct runtime *runtime);

/*
 * The peer with this index in runtime_options.peer: its addresses (none: not resolved yet) and its key. That is the key in
 * its token, otherwise the last key that answered at one of its addresses, otherwise zero.
 */
struct dial runtime_named_peer(const struct runtime *runtime, size_t index);
/* The last key that answered at the first address of that peer, whichever key its token has; zero: none. */
struct id runtime_named_occupant(const struct runtime *runtime, size_t index);
/* Marks this node as a lock server in the rendezvous, so that lock clients of this host wait for it if it is silent. */
void runtime_serve_locks(struct runtime *runtime);

/* Our own token: our id, and the addresses at which others can dial us. */
struct dial runtime_token(const struct runtime *runtime);
/*
 * Where does this peer, which we have dialled, see us? out: that address. It also finds out whether others can dial us there, which takes a second: ask
 * again until it is more than RUNTIME_SEEN. Members of earlier releases, and those of this host, say less.
 */
enum runtime_view {
	RUNTIME_UNSEEN,
	RUNTIME_SEEN,                /* at an address of this host */
	RUNTIME_OPEN,                /* and others can dial us there */
	RUNTIME_GUARDED,             /* but they cannot: a firewall lets in only answers */
	RUNTIME_TRANSLATED           /* at another address: there is a NAT in between */
};
enum runtime_view runtime_seen_by(const struct runtime *runtime, const struct id *peer, struct address *out);
enum way runtime_way(const struct runtime *runtime, const struct id *peer);   /* how we reach it now */
struct id runtime_pinned_peer(const struct runtime *runtime);   /* with PEERS_FIRST_ONLY; zero: none yet */
/* What came of dht_routers. */
enum runtime_dht {
	RUNTIME_DHT_OFF,
	RUNTIME_DHT_SILENT,                 /* no node of the DHT answers, or none yet */
	RUNTIME_DHT_EMPTY,                  /* nobody is found there, nor are we, because others could not dial us */
	RUNTIME_DHT_NAMED,                  /* others are found there, and were dialled */
	RUNTIME_DHT_LISTED                  /* only we are */
};
enum runtime_dht runtime_dht(const struct runtime *runtime);
/* These addresses come first among ours from now on. */
void runtime_advertise(struct runtime *runtime, const struct dial *first);
/* UDP datagrams and the bytes of their payloads, since the start. */
struct runtime_traffic {
	uint64_t bytes_received, bytes_sent, packets_received, packets_sent;
	uint64_t bytes_relayed;              /* carried for others */
};
struct runtime_traffic runtime_traffic(const struct runtime *runtime);

/*
 * For guests: asks every peer of -p, and a few members of the rendezvous, at once. While none answers, more
 * members of this host are asked. Peers whose names are still being looked up are asked when their addresses are
 * known. The first answer counts. Returns how many are being asked or looked up; 0: there is nobody to ask. May be
 * called again after NODE_LIST_FAILED.
 */
size_t runtime_ask(struct runtime *runtime);
/*
 * After NODE_LIST_FAILED: if only the node of this host was asked that is asked first, asks the others now. Returns how many are being asked, looked up or
 * looked for.
 */
size_t runtime_ask_others(struct runtime *runtime);
bool runtime_is_resolving(const struct runtime *runtime);   /* a peer of -p is in its first lookup, or has yet to answer */
/* Asks this peer of the catalog, and nobody else until the next runtime_ask. */
void runtime_ask_peer(struct runtime *runtime, const struct id *peer);
/* True if the last runtime_ask found nobody to ask, and every name that is being looked up has failed at least once. */
bool runtime_is_asking_in_vain(const struct runtime *runtime);
bool runtime_found_nobody(const struct runtime *runtime);   /* no member was named, and none found */

/* To be called after everything is closed: the process dies of the signal, so that its parent sees 128 + n. */
_Noreturn void runtime_die_of(int signal_number);

/* Returns whether a node or client of another host has connected since the start. Always false without mDNS and the DHT. */
bool runtime_has_met_other_host(const struct runtime *runtime);

/* Until this time, peers may be missing only because an exec: command was restarted. 0: none was restarted. */
msec runtime_recovers_until(const struct runtime *runtime);
/* Whether the connection for streams to a peer on another host has fallen silent. */
bool runtime_stream_is_silent(const struct runtime *runtime, const struct id *peer);

#endif
