/*
 * session.h - what every program does that joins a network: identity, runtime, deadline, readiness, statistics, and
 * leaving.
 */
#ifndef CMD_SESSION_H
#define CMD_SESSION_H

#include "consensus/state/disk_budget.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "program/session/host_access.h"
#include "io/runtime/runtime.h"

#define LONG_RUNNING 2000        /* msec after which the user hears that others can guess the network's name */
#define ALONE_FOR 500            /* msec to find others, before the user hears that a peer of -p is of no use */
#define LEAVE_WITHIN 1000        /* msec for goodbyes and flushes at the end */
#define INTERRUPT_WITHIN 2000    /* msec to deliver what was accepted before a signal */

/* Work that delays the node's departure after session_leave. Meanwhile it gets the turns instead of the program. */
struct session_linger {
	/* Returns true while it needs more turns. takes_facts: false in the first call, which is inside the program's turn. */
	bool (*turn)(void *self, msec now, bool takes_facts);
	msec (*deadline)(void *self);
	void *self;
};

struct stats;

/* Fields that session_stats prints before those of the node. */
struct session_own_stats {
	void (*add)(void *self, struct stats *stats);   /* NULL: none */
	void *self;
};

/* See participant_memory.h. */
struct session_memory {
	msec find_at, totals_at;     /* when the limit and the next two are determined again */
	unsigned warning;
	struct id largest;
	uint64_t limit;              /* bytes; 0: not determined yet */
	size_t stores_on_disk;       /* that are open */
	struct disk_budget disk;
	bool is_disk_full;           /* as last reported */
};

struct session {
	char service[LOCAL_TOKEN_SIZE];    /* see host_service.h */
	char **default_peers;        /* of a member without -p: the service, and the host's contacts */
	struct runtime *runtime;
	struct keypair identity;
	struct clone_watch *clone_watch;
	struct host_access host;     /* zero without a host file */
	const struct common *common;
	const struct program *program;   /* gets its turns and signals from the session */
	void *player;                /* first argument of its functions */
	char *data;                  /* the data directory, or the state directory of a daemon without one; may be NULL */
	msec started_at;
	msec names_due;              /* when to check that the names of -p lead to other nodes; MSEC_NEVER: not needed */
	msec judge_at;               /* when the network's name is judged; MSEC_NEVER: it was, or need not be */
	msec deadline;               /* -W; MSEC_NEVER: none */
	msec stats_due;              /* --stats; MSEC_NEVER: none */
	int status;                  /* what session_close returns */
	bool was_signalled;
	int died_of;                 /* signal to die of after everything is closed; 0: none */
	struct address *told;        /* peers of -p that the user knows to be no way into the network */
	size_t told_count;
	size_t told_capacity;
	struct session_memory memory;
	size_t closing_stores;       /* see store_close_counted */
	bool release_differs;        /* a peer that we dialled runs a release that cannot talk to this one */
	bool is_daemon, has_store;   /* from the options */
	bool is_refused;             /* an error about host certificates was printed */
	enum error warned_refusal;   /* the last one that was only a warning */
	bool leaving;
	struct session_linger linger;   /* may be set after session_open; skipped for EXIT_REFUSED */
	bool is_lingering;
	struct session_own_stats own_stats;   /* may be set after session_open */
	void (*closing)(void *self);
	void *self;
};

struct session_options {
	const struct common *common;
	const struct program *program;
	void *self;                  /* first argument of the program's functions */
	bool guest;
	const char *bind;            /* used when -b was not given; NULL: a wildcard and any port */
	const char *advertise;
	const char *data;            /* the data directory, which also stores the access policy; NULL: none */
	size_t record_max;
	uint64_t relay_rate;         /* see runtime.h */
	msec purge_after;            /* 0: the library's default */
	bool is_daemon;              /* it keeps trying while the network refuses its host */
	bool stays_on_hangup;        /* this and the next one: see runtime_options */
	bool leads;
	bool has_store;
	bool shares;
	bool brief;
	const struct keypair *identity;   /* used instead of -i; copied; NULL: none */
	void (*closing)(void *self);      /* called when the loop has ended, before anything is closed; NULL: none */
};

/*
 * Opens everything, or ends the process with one line and an exit status. The session belongs to the caller. A member
 * that runs for long and can be reached from elsewhere warns, once, if others can guess the network's name.
 */
void session_open(struct session *session, const struct session_options *options);
/* Runs until the session is left and closes everything. Returns the exit status, or dies of session->died_of. */
int session_run(struct session *session);

/* Writes the newline of --ready-fd, once. */
void session_ready(struct session *session);
/*
 * Ends the session in good order with this exit status; 128 + SIGPIPE means death by that signal. Only the first call
 * counts.
 */
void session_leave(struct session *session, int status);
/* Ends the session, and then dies of the signal, so that the parent sees 128 + n. */
void session_leave_signal(struct session *session, int signal_number);

/*
 * Handles facts that concern every program. If a peer of -p is no way into the network, and nobody else was found
 * either, the user is told once, with the reason. If another process runs with our key, the user is told both
 * addresses. Returns true if that process is the older one, or if the network refuses this host: the program must then leave
 * with EXIT_REFUSED.
 */
bool session_hear(struct session *session, const struct node_fact *fact);

/* For a program that gives up: returns whether host certificates keep it out of the network, and prints that once. */
bool session_report_refusal(struct session *session);
/* For a program that may not be reading facts: whether session_hear would end it because of host certificates. */
bool session_is_refused(struct session *session);

/* What the host of a peer is called; NULL: it does not say. Borrowed from the catalog. */
const char *session_host_of(const struct session *session, const struct id *peer);

/* The exit status of a program that found nobody: EXIT_UNAVAILABLE, or EXIT_PROTOCOL if only another release is there. */
int session_found_nobody(const struct session *session);

/* True when -W has passed. */
bool session_is_late(const struct session *session, msec now);
/* True when a statistics line is due; sets the next. */
bool session_stats_due(struct session *session, msec now);
/*
 * Returns whether --stats needs a last line because the program is about to leave: one that ran for less than the
 * interval has printed none.
 */
bool session_stats_last(const struct session *session);
/* The earlier of the deadlines of -W and --stats. */
msec session_deadline(const struct session *session);

/* These exit as session_open would if the tickets of --ticket, or the value of --name, are invalid. */
struct bearer *session_check_tickets(const struct common *common); /* the caller closes the result; NULL: no tickets */
void session_check_host_name(const char *name);
/* The name that this process gives its host, which may be stored in `out`; NULL: none. */
const char *session_host_name(const struct common *common, char out[ENTRY_HOST_MAX + 1]);

#endif
