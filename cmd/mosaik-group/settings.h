/*
 * settings.h - the settings of mosaik-group, from the command line and the environment.
 */
#ifndef GROUP_SETTINGS_H
#define GROUP_SETTINGS_H

#include "program/options/options.h"
#include "program/options/vote_settings.h"

#define TIMEOUT_DEFAULT 5000   /* msec for a whole question, unless -W is given */

enum group_subject { SUBJECT_GROUP, SUBJECT_POOL };   /* of status, members and resolve */

struct group_settings {
	struct common common;
	const char *key_path;
	const char *data;
	const char *machine;           /* --sm-id: names the state machine that CMD is; NULL: none */
	const char *id;                /* of the group that is asked, or how it begins; NULL: not given */
	uint64_t expect;
	uint64_t snapshot_every;       /* join: ask CMD for a snapshot after this many commands; 0: never */
	const char *keep;              /* join: see log_retention.h; NULL: the whole log */
	uint64_t from;                 /* log: first index; 0: the oldest that is kept */
	uint64_t count;                /* log: at most this many; 0: all */
	uint64_t members;              /* wait */
	uint64_t committed;            /* wait */
	msec given_grace;              /* --grace, or GRACE_NOT_GIVEN */
	msec grace;                    /* lock */
	struct vote_settings vote;
	const char *reluctant;         /* the factor; "": the default; NULL: not given */
	const char *leader_is;         /* wait; NULL: not given */
	bool while_leader;             /* join */
	bool atomic;                   /* propose */
	bool print_index;              /* propose --feed */
	bool proposer;                 /* log */
	bool join_only;
	bool follow;
	bool strong;
	bool local;
	bool feed;
	const char *new_key;           /* recover */
	bool from_survivors;           /* recover */
	const char *discard;           /* resolve; this and the next two: NULL if not given */
	const char *history;           /* log, status, members, leader */
	const char *archive;           /* dump */
	bool leader;                   /* wait */
	bool try;                      /* lock */
	bool expired;                  /* locks: list those in a grace period */
	enum group_subject subject;
	bool locks;                    /* status, members, recover: the lock group instead of GROUP */
	bool forget_keepers;           /* lock */
};

#define GRACE_NOT_GIVEN (-1)

extern const struct group_settings settings_defaults;

/* How records are printed. common.framing says how they are read. */
enum framing settings_output(const struct group_settings *settings);

extern const struct command command;

#endif
