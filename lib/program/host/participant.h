/*
 * participant.h - membership in a group for as long as a program runs: key, storage, joining, leaving.
 */
#ifndef CMD_PARTICIPANT_H
#define CMD_PARTICIPANT_H

#include "program/host/other_secret.h"
#include "program/host/participant_faults.h"
#include "program/host/participant_memory.h"
#include "program/host/participant_quarantine.h"
#include "program/host/participant_veto.h"
#include "program/session/session.h"
#include "disk/raftlog/store_recover.h"

struct async_job;
struct group_permit;
struct participant_log;
struct store;
struct store_census;

/* The owner's files inside the directory of the store. These functions may block, and run in any thread. */
struct annex_files_ops {
	enum store_trouble (*open)(const char *directory, const struct id *group, void **files); /* sets errno on failure */
	void (*drop)(void *files);
};

struct participant_options {
	const char *kind;                /* "group", "map", ...: see group_name.h */
	const char *name;                /* as the user typed it */
	const char *listed;              /* the name that members list */
	const char *key_path;            /* -k; NULL: none */
	const struct ticket_policy *policy;   /* --require-ticket; borrowed until participant_close; NULL: none */
	const char *data;                /* directory; NULL: keep everything in memory */
	/* Creates an empty state: at the start, and again after our history lost against another one. */
	struct state (*state)(void *self);
	/*
	 * The group is over: it was left (with the status of participant_leave), or it failed. NULL: the participant then
	 * leaves the session.
	 */
	void (*over)(void *self, int status);
	/* For participant_try: the data was read. EXIT_YES; or the user was told why it cannot be used, and there is no participant. */
	void (*opened)(void *self, int status);
	const struct annex_files_ops *annex; /* NULL: the owner has no files beside the store */
	/* With `annex`: the group has not run yet. Takes `files`. Returns EXIT_YES, or prints an error and returns its status. */
	int (*attach)(void *self, struct group *group, void *files);
	void (*detach)(void *self);      /* called by participant_close, when the group is gone; may be NULL */
	void *self;                      /* first argument of all these */
	const struct group_permit *permit;   /* its target is ignored; borrowed; NULL: the default */
	bool has_machine;                /* as in node.h */
	bool external;                   /* this and the next three as in group.h */
	bool join_only;
	bool tell_applied;
	bool tell_changes;
	enum store_timing timing;
	unsigned reluctance;             /* see raft_tuning.h; 0: the default */
	bool observers_read;             /* as in group.h */
	bool is_lock_group;              /* the group of the network's lock servers; it is common, as in node.h */
	msec lease_span;                 /* participant_recover: how long a lease of the lost history can last; 0: it has none */
	/* participant_recover: warns about damage in files beside the Raft store; may be NULL. */
	void (*check_survivor)(const char *name, const struct store_recovery *, const struct store_recovery_result *);
	/* For participant_veto.h: like lock_bootstrap_silent_peer. NULL: the owner casts the vetoes itself. */
	const char *(*silent_peer)(const struct session *session, char text[ADDRESS_TEXT_SIZE]);
	enum { STOP_LEAVES, STOP_KEEPS_VOTE } on_stop;   /* what participant_leave does; a vote can be kept only with `data` */
	enum other_secret_rule on_other_secret;
	enum preference preference;
	const struct store_settings *settings;   /* borrowed; see group_options.own_settings */
	uint64_t quota;                  /* bytes; 0 or UINT64_MAX: none */
	struct memory_shortage *shortage;   /* is set if the store ends, or is not opened, for lack of memory; may be NULL */
	uint64_t generation, adoption;   /* as in group.h */
	uint8_t expect;
	uint8_t copies_min;
};

struct participant {
	struct session *session;
	struct participant_options options;
	struct group *group;             /* NULL before it is opened and after it has ended */
	struct store *store;             /* NULL: in memory */
	struct async_job *errand;           /* reads the data; NULL: that is over */
	struct participant_log *log;     /* NULL: changes of leader and voters are not logged */
	char *listed;                    /* a copy of the one in the options */
	struct participant_quarantine quarantine;
	struct participant_veto veto;
	struct participant_memory memory;
	struct other_secret other_secret;
	msec handover_by;                /* see participant_handover.h; 0: it has not begun */
	struct id id;
	int key_lock;                    /* descriptor that locks the key kept with the data; -1: none */
	bool is_leaving;
	bool is_online;
	msec online_changed_at;          /* or its first turn; 0: neither */
	enum member_condition told_disk;        /* the disk fault that was last reported, or CONDITION_OK */
	msec measure_at;                 /* when the disk is measured next */
	struct participant_size size;
	uint64_t annex_bytes;            /* set by the owner: its own files, which count as used by the store */
	uint64_t snapshots;              /* how often the whole content was fetched, the last time at snapshot_version */
	uint64_t snapshot_version;
	size_t refused_peers, obstacles; /* as last reported: see group_admission.h */
	bool is_ticket_refused;          /* as last reported, */
	enum jwt_fault ticket_fault;     /* and why */
	bool told_others;
	bool is_name_placed;             /* it has ended because the pool has a store of that name */
	size_t seen;                     /* how many peers there were at the last search for other groups of this name */
	struct participant_history history;
};

/*
 * Opens the session and joins the group, or ends the process with one line. Without -i the key is kept with the data,
 * because the promises stored there belong to one identity.
 * how: NULL if another participant has already opened the session.
 */
void participant_open(struct participant *participant, struct session *session, const struct session_options *how,
	const struct participant_options *options);

/*
 * The same for one group of several in an open session: the data is read in a thread, and then `opened` is called. Returns EXIT_YES; or
 * another exit status, and the user was told why it cannot be opened: there is no participant then, and `opened` is not called.
 * census: of options->data, borrowed; may be NULL.
 */
int participant_try(struct participant *participant, struct session *session, const struct participant_options *options,
	const struct store_census *census);

/*
 * To be called for every fact of the node. Returns true if the fact is about this group. Facts that do not concern
 * the owner are handled here; *out then has the kind GROUP_ROOM. When the group is over, calls `over` or leaves the
 * session.
 */
bool participant_fact(struct participant *participant, msec now, const struct node_fact *fact, struct group_fact *out);

/*
 * Prints the state of the group and the node on stderr. participant_turn does this whenever --stats asks for it,
 * unless `over` is set.
 */
void participant_stats(struct participant *participant);
/* To be called once per turn, and after any verb of group.h. */
void participant_adopt(struct participant *participant, msec now, uint64_t generation); /* sets options.adoption */
uint64_t participant_generation(const struct participant *participant); /* like group_role_generation */
void participant_turn(struct participant *participant, msec now);
/* When participant_turn is due at the latest. */
msec participant_deadline(const struct participant *participant);
/* Leaves the group in good order, or only stops: see on_stop. When that is done, the session is left with `status`. */
void participant_leave(struct participant *participant, msec now, int status);
/* Quits the group at once, as after a storage failure, and ends with this status. */
void participant_halt(struct participant *participant, int status);
/* For session_options.closing: closes whatever is still open. */
void participant_close(struct participant *participant);

#endif
