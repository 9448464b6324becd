/*
 * collection_settings.h - the settings of mosaik-map, -vec, -set, -cell, -once and -pqueue, from the command line and
 * the environment. All six share one table of options; each program names the rows that it takes.
 */
#ifndef CMD_COLLECTION_SETTINGS_H
#define CMD_COLLECTION_SETTINGS_H

#include "program/client/placement.h"
#include "program/lease/command_style.h"
#include "program/verbs/change_text.h"
#include "program/verbs/verbs.h"
#include "program/options/options.h"
#include "program/options/vote_settings.h"

#define COLLECTION_TIMEOUT 5000   /* msec for a whole one-shot, unless -W is given */
#define COLLECTION_ROWS_MAX 80

struct worker_settings {
	uint64_t attempts;             /* 0: not given; UINT64_MAX: inf. It also sets `retries` */
	msec idle;                     /* MSEC_NEVER: not given */
	msec drain;                    /* from the first signal until the jobs are stopped */
	enum framing framing;          /* of the command's input */
	struct command_style style;
};

/* The jobs of a pqueue that a verb applies to. */
struct job_selection {
	bool taken, running, delayed, failed, done;   /* ls, len */
	bool all, now, assumes_dead;            /* retry */
};

struct update_settings {
	bool allows_empty;             /* a CMD without output may erase a value */
};

struct collection_settings {
	struct common common;
	struct columns columns;        /* from -o of common: enum verb_column, or for watch enum change_column */
	const char *key_path;          /* -k; NULL: none */
	const char *id;                /* of the store that is asked, or how it begins; NULL: not given */
	const char *types;             /* -T; NULL: bytes when serving, otherwise the types that the store is listed with */
	/* serve */
	const char *data;              /* NULL: in memory */
	uint64_t expect;
	struct vote_settings vote;
	bool force;                    /* destroy */
	const char *new_key;           /* recover */
	bool from_survivors;           /* recover */
	const char *discard;           /* resolve; this and the next two: NULL if not given */
	const char *history;           /* dump, status, members */
	const char *archive;           /* dump */
	/* reads and writes */
	bool local;                    /* -L */
	uint64_t min_version;          /* 0: any; for `wait`, the version to wait for */
	bool print_version;
	struct revision_options revision;
	struct update_settings update;
	struct texts prefixes;         /* every --prefix */
	const char *prefix;            /* the only one; NULL: all keys */
	/* cas, wait, watch */
	const char *from;              /* cas: a value; watch: the first version wanted. NULL: not given */
	const char *to;                /* cas; NULL: not given */
	bool absent;
	bool delete;
	struct texts messages;         /* every -m of add; its value - is not stdin */
	const char *value;             /* wait, and verbs that need one; NULL: not given */
	uint64_t members;              /* wait: replicas that are up; 0: not given */
	bool initial;
	uint64_t retries;              /* watch: as in hook.h, and the next one; take */
	msec settle;
	bool follow;
	uint64_t count;                /* -c; 0: all */
	/* load: see input_format.h */
	const char *format;
	const char *separator;
	bool header;
	/* pqueue */
	bool highest;                  /* --max */
	bool descending;               /* --desc */
	struct job_selection selection;
	uint64_t parallel;             /* work: -P; 0: not given */
	msec delay;                    /* push; 0: not given */
	const char *at_text;           /* push, add; NULL: not given */
	msec at, every;                /* see struct job_record; 0: not given */
	struct push_conditions push;
	struct worker_settings worker;
	msec job_timeout;              /* work, take; 0: not given */
	bool outcomes;                 /* watch: also report how jobs end */
	bool holds;                    /* put, add: --while */
	msec ttl;                      /* put, add, cas, txn; 0: not given */
};

extern const struct collection_settings collection_settings_defaults;
extern const struct help_note collection_help_notes[];

/* Copies the options that the verbs of this kind take to out[COLLECTION_ROWS_MAX], and adds the end mark. */
void collection_settings_rows(enum collection_kind kind, struct option_row *out);

#endif
