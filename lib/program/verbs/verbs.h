/*
 * verbs.h - the one-shot verbs of the collections: what a word and its operands ask for, and what the answer means
 * for stdout and the exit status. Nothing here knows about networks. The caller sends each request that verb_next
 * makes to a member, as a command if verb_proposes and as a query otherwise, and passes the answer to verb_answer.
 *
 *      while (verb_next(&call, &request))          one request after the other; a list goes on page by page
 *              status = verb_answer(&call, answer of the request, &output);
 */
#ifndef CMD_VERBS_H
#define CMD_VERBS_H

#include "program/verbs/collection_pages.h"
#include "program/values/values.h"
#include "program/formats/columns.h"
#include "program/options/subcommand.h"
#include "stores/collections/collection.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/result.h"

enum verb_form {
	VERB_TEXT,           /* one per line: a single value unescaped; several as columns between TABs, escaped */
	VERB_NUL,            /* unescaped, each ended by NUL */
	VERB_JSON,           /* one object per line */
	VERB_JSON_OPEN       /* only for a change or a new key: the caller adds members, and ends the object and the line */
};

/* The columns that -o can name. A vec has an index, and a map a revision; the other columns are stored parts. */
enum verb_column {
	COLUMN_OF_PRIORITY = PART_PRIORITY, COLUMN_OF_KEY = PART_KEY, COLUMN_OF_VALUE = PART_VALUE, COLUMN_OF_INDEX = PARTS,
	COLUMN_OF_REVISION, VERB_COLUMNS
};

/* Returns false if this kind of collection has no such column; see columns.h. */
bool verb_columns_read(enum collection_kind kind, const char *text, struct columns *out,
	char problem[COLUMNS_PROBLEM_SIZE]);

struct row_field {
	bool is_there;
	enum type type;
	struct bytes stored;
	const char *name;            /* the name in JSON */
};

/* Appends one row of an entry or a change. The columns are indices into `field`. */
void verb_put_row(enum verb_form form, const struct columns *columns, const struct row_field *field, struct buffer *out);

/* For push, add and load of a pqueue. With none of them, a push removes no job that has another key or value. */
struct push_conditions {
	bool if_absent, replace, evict;
	bool no_evict;               /* only names the default */
};

/* Returns why these conditions cannot be combined, or NULL. */
const char *verb_push_conflict(const struct push_conditions *push);

/* For the keys of a map; see collections/map_wire.h. */
struct revision_options {
	const char *required;        /* put, del: a number; NULL: any */
	bool is_shown;
};

struct verb_options {
	const char *from, *to;       /* cas; NULL: not given */
	const char *prefix;          /* of keys; NULL: all */
	size_t from_size, to_size, prefix_size;   /* of those that may contain NUL; 0: up to the first NUL */
	const char *value;           /* what else the verb needs to know; NULL: not given */
	msec ttl;                    /* put, add, cas, incr: the entry goes after so long; 0: it stays */
	msec delay;                  /* push to a pqueue: until the job is ready; 0: none */
	msec at, every;              /* push to a pqueue: see struct job_record; 0: not given */
	struct push_conditions push;
	struct revision_options revision;
	bool highest;                /* take the highest, not the lowest */
	bool descending;
	const struct bytes *input;   /* what `-` as the last operand stands for; NULL: `-` itself */
	enum verb_form form;
	struct columns columns;      /* enum verb_column; count 0: all */
};

enum verb_shown {                    /* what to print of a positive answer */
	SHOWN_NOTHING,
	SHOWN_VALUE,
	SHOWN_COUNT,
	SHOWN_TTL,
	SHOWN_NEW_KEY,               /* of a job that was added */
	SHOWN_ENTRIES,               /* for a pqueue or a list */
	SHOWN_STANDING               /* for a once: the value that is set, also if somebody else set it */
};

struct verb_call;

/* What a verb does if it is no single request. A program has a function for each. */
enum verb_action {
	VERB_IS_REQUEST, VERB_DO_SERVE, VERB_DO_RESOLVE, VERB_DO_RECOVER, VERB_DO_DECLARE_DEAD, VERB_DO_DROP, VERB_DO_STATUS,
	VERB_DO_MEMBERS, VERB_DO_DUMP, VERB_DO_LOAD, VERB_DO_WATCH, VERB_DO_WAIT, VERB_DO_UPDATE, VERB_DO_TXN, VERB_DO_SUBSET,
	VERB_DO_TAIL, VERB_DO_WORK, VERB_DO_RETRY, VERB_DO_CREATE, VERB_DO_DESTROY, VERB_DO_SCALE, VERB_DO_ADOPT,
	VERB_DO_INFO, VERB_DO_EDIT, VERB_DO_RESULT, VERB_DO_FAILED, VERB_ACTIONS
};

struct verb {
	struct subcommand row;
	enum verb_action action;     /* the other members are only for VERB_IS_REQUEST */
	const char *usage;           /* of its operands */
	const char *spec;            /* each operand a letter: k v p key, value, priority; n a number; r a range */
	bool repeats;                /* the last operand may be repeated: a request each or, if the verb writes, one for all */
	bool writes;
	bool minds;                  /* OUTCOME_NOTHING is a no; otherwise a write that had nothing to do counts as done */
	enum verb_shown shown;
	/*
	 * The request: one of these. part: the operand; all of them as a sequence, if the verb repeats and writes; without
	 * operands, --prefix. parts, numbers: two operands in their order.
	 */
	void (*bare)(struct buffer *out);
	void (*part)(struct buffer *out, struct bytes part);
	void (*parts)(struct buffer *out, struct bytes first, struct bytes second);
	void (*number)(struct buffer *out, uint64_t number);
	void (*numbers)(struct buffer *out, uint64_t first, uint64_t second);
	void (*other)(const struct verb_call *call, struct buffer *out);
};

const struct verb *verb_table(enum collection_kind kind);   /* all verbs; ends with a row without a name */
/* These two know only requests. verb_find: NULL if the kind has no such verb. verb_list: the n-th verb; NULL after the last. */
const struct verb *verb_find(enum collection_kind kind, const char *name);
const struct verb *verb_list(enum collection_kind kind, size_t n);

#define VERB_OPERANDS_MAX 3
#define VERB_NO_NEW_KEYS "add cannot generate keys of type bool; use push"

struct verb_call {
	/* Filled in by the caller; borrowed. */
	const struct collection_shape *shape;
	const struct verb *verb;
	const struct verb_options *options;
	char *const *operand;
	const size_t *operand_size;  /* for operands that may contain NUL; NULL: none does */
	size_t count;
	bool batches;                /* a `get` of several entries may use export_lookups; see verb_can_batch */
	bool is_upgraded;            /* all members have SKILL_V0_9; needed only with verb_wants_upgrade */

	/* Operands of the current request, in stored form. */
	struct buffer part[PARTS];
	enum part given[2];          /* which of them the first two operands are */
	struct buffer many;          /* a sequence (collections/sequence.h) */
	uint64_t number[2];
	struct pqueue_range range;
	struct buffer from, to;      /* for cas and for ranges */

	/* State of the call. */
	bool ended;
	/* After a cas has failed: it reads a value that the result left out, or repeats with the spelling of result_respells. */
	enum { RESPELLING_NONE, RESPELLING_READS, RESPELLING_REPEATS } respelling;
	enum outcome outcome;        /* of the last answer */
	uint64_t revision;           /* in the last answer; 0: none */
	size_t asked;                /* how many requests were made; with `batches`, how many lookups were answered */
	struct collection_pages pages;   /* of a list */

	/* Tells the user what is wrong: after verb_next with an operand, after verb_answer with the command. */
	char problem[VALUES_PROBLEM_SIZE];
};

/* Returns false, and why, if no text can match the start of this store's keys, because they are stored in binary. */
bool verb_check_prefix(const struct collection_shape *shape, struct bytes prefix, char problem[VALUES_PROBLEM_SIZE]);
/* Returns whether the verb reads page by page. */
bool verb_is_list(const struct verb *verb);
/* Returns whether the request can have this option of the command line. option: its long name, without dashes. */
bool verb_has_option(const struct verb *verb, const char *option);
bool verb_is_swap(const struct verb *verb);   /* cas */
bool verb_is_increment(const struct verb *verb);
bool verb_can_batch(const struct verb_call *call);   /* whether it reads several entries */
/* Returns whether the verb pushes or adds a job to a pqueue. */
bool verb_is_push(const struct verb *verb);
/* Returns the conditions (collections/pqueue_intake.h) of `add`. `push` and `load` may have one more. */
unsigned verb_conditions(const struct verb_options *options);
/* With `at` or `every`, wraps the pqueue_push_with or pqueue_add in *command. It then needs SKILL_V0_9. */
void verb_add_plan(const struct verb_options *options, struct buffer *command);
bool verb_has_plan(const struct verb_options *options);
bool verb_needs_upgrade(const struct verb_call *call); /* its command needs SKILL_V0_9 */
/* Returns whether the call needs the upgrade, or is a `get` of jobs, which shows more with SKILL_V0_9. */
bool verb_wants_upgrade(const struct verb_call *call);
/* Returns whether the verb takes this many operands. */
bool verb_takes(const struct verb *verb, size_t count);

/*
 * Appends the next request. Returns false if there is none, or if an operand is invalid. In that case call->problem
 * is not empty, and it is a usage error.
 */
bool verb_next(struct verb_call *call, struct buffer *request);
bool verb_proposes(const struct verb_call *call);   /* whether that request is a command */
bool verb_is_midway(const struct verb_call *call);  /* whether a write needs another request before its outcome is known */
/* Appends what is to be printed. Returns the exit status so far; if that is neither yes nor no, call->problem says why. */
int verb_answer(struct verb_call *call, struct bytes answer, struct buffer *output);
const char *verb_problem_word(const struct verb_call *call);   /* the error word for that problem */
/* Appends an entry as `ls` prints it. index: for a vec. Only call->shape and call->options are used. */
void verb_show_entry(const struct verb_call *call, uint64_t index, const struct bytes part[PARTS], struct buffer *output);
/* Returns the message if a list in this form cannot print the entry exactly, or NULL. index: 0 for the first entry. */
const char *verb_why_unlisted(const struct verb_call *call, uint64_t index, const struct bytes part[PARTS]);
/* Appends a key as `add` prints it. Only call->shape and call->options are used. */
void verb_show_new_key(const struct verb_call *call, uint64_t serial, struct buffer *output);
/* Appends a number as `len` prints it. Only call->options is used. */
void verb_show_count(const struct verb_call *call, uint64_t count, struct buffer *output);
/* Appends the revision that a write has assigned. */
void verb_show_revision(enum verb_form form, uint64_t revision, struct buffer *output);
void verb_fini(struct verb_call *call);

#endif
