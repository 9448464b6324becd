/*
 * collection_command.h - what mosaik-map, -vec, -set, -cell, -once and -pqueue have in common. Each of these programs
 * is a table: its name, its kind, and a line of help for each verb. What the verbs do is written here, once.
 *
 *      serve                        a replica: collection_serve_run
 *      get put del ...              a verb of verbs.h, asked of a member: collection_verb_run
 *      watch wait update ...        everything else: a row in the table of routes in collection_command.c
 */
#ifndef CMD_COLLECTION_COMMAND_H
#define CMD_COLLECTION_COMMAND_H

#include "cmd/client/remote.h"
#include "cmd/collections/collection_settings.h"
#include "cmd/collections/verbs.h"

/* The rows of help that all six programs have. */
#define COLLECTION_HELP_REPAIR {"resolve", "STORE", NULL}, {"recover", "STORE", NULL}, {"declare-dead", "STORE PEER", NULL}, \
	{"drop", "STORE", "repair or delete a store"}
#define COLLECTION_HELP_EXPORT {"dump", "STORE", NULL}, {"load", "STORE", "export JSON lines; merge JSON lines, TSV or CSV"}
#define COLLECTION_HELP_STATUS {"status", "STORE", NULL}, {"members", "STORE [-f]", "show health; list replicas (-f: follow changes)"}
/* The options that all six programs have. */
#define COLLECTION_OPTIONS "types key format separator header data from-survivors new-key discard history archive expect reader lan id " \
	"wan local min-version print-version initial retry settle from count value absent follow members"

struct collection_program {
	enum collection_kind kind;
	const char *name;                          /* "mosaik-map" */
	const char *const *examples;               /* ends with NULL */
	const struct subcommand *subcommands;      /* each a verb of the kind or a route */
	const char *options;                       /* names of rows of collection_settings.h: "types data expect" */
};

/* `dump --archive FILE`. Returns the exit status, or ends the process. */
int collection_dump_archive(enum collection_kind kind, const struct collection_settings *settings);

int collection_main(const struct collection_program *program, int argc, char **argv);

struct collection_invocation {
	const struct collection_settings *settings;
	enum collection_kind kind;
	const char *verb;                          /* as typed */
	const char *store;
	char **operand;                            /* the operands after the store and before --; not NULL-terminated */
	int count;
	char **command;                            /* the words after --, ending with NULL; NULL for routes that take none */
};

typedef int collection_run(const struct collection_invocation *invocation);

/*
 * Returns whether the verb writes and takes any number of keys. If its only operand is `-`, the keys come from stdin,
 * one per record.
 */
bool collection_takes_keys(const struct collection_invocation *invocation);

collection_run collection_serve_run;
collection_run collection_recover_run;
collection_run collection_resolve_run;
collection_run collection_declare_dead_run;
collection_run collection_drop_run;
collection_run collection_verb_run;
collection_run collection_watch_run;
collection_run collection_wait_run;
collection_run collection_status_run;          /* and members */
collection_run collection_patient_run;         /* take, and get of a once, with -w */
collection_run collection_update_run;
collection_run collection_load_run;            /* also for verbs that take keys, with - */
collection_run collection_dump_run;
collection_run collection_txn_run;             /* map */
collection_run collection_while_run;           /* map, set: put and add --while */
collection_run collection_job_run;             /* pqueue: take -- CMD */
collection_run collection_work_run;            /* pqueue */
collection_run collection_retry_run;           /* pqueue */
collection_run collection_held_run;            /* pqueue: ls and len with --taken or --failed */
collection_run collection_delete_prefix_run;   /* map, set: del and rm with --prefix */
collection_run collection_tail_run;            /* vec */
collection_run collection_subset_run;          /* set; STORE is compared with another set */

/* ---- for everything that asks a member ---- */

/*
 * Finds a member of the store, and what the store holds. If there is none, tells the user why, and ends the process. wanted: what
 * differs from the command line; the settings fill in the rest.
 */
struct remote *collection_find(const struct collection_invocation *invocation, struct remote_wanted wanted,
	struct collection_shape *shape);
/*
 * Returns the shape that -T and --capacity ask for. Types default to bytes, and to u64 for a priority. Ends the
 * process if -T is invalid.
 */
struct collection_shape collection_wanted(const struct collection_invocation *invocation);
struct collection_shape collection_shape_of(enum collection_kind kind, const char *types, uint64_t capacity);

/* Collects -j, -0, --from, --to, --prefix, --max and --desc. */
struct verb_options collection_verb_options(const struct collection_settings *settings);
/* Returns a query with the consistency that -L and --min-version ask for. */
struct client_request collection_query(const struct collection_settings *settings, struct bytes query);
/* Sends such a query, frees its text, and waits for the response. Returns the errors of remote_ask. */
MUST_CHECK enum error collection_fetch(struct remote *remote, const struct collection_settings *settings, struct buffer *query,
	struct client_fact *answer);

/* Asks one question after the other, as the call says. Returns the exit status; what is to be printed is in *output. */
int collection_ask(struct remote *remote, const struct collection_settings *settings, struct verb_call *call, struct buffer *output);

/* After a full pqueue has refused a push: reports the failed jobs that occupy it, if there are any. */
void collection_explain_full(struct remote *remote, const struct collection_settings *settings, const struct collection_shape *shape);

/* Reads all of stdin. Returns false if it exceeds size_max bytes. Exits after a read error. */
bool collection_read_stdin(size_t size_max, struct buffer *input);

/* Appends what --print-version shows. */
void collection_put_version(uint64_t version, struct buffer *output);

struct collection_pages;
/* Reads the next page of a store. Returns EXIT_YES; EXIT_NO if everything was read; or else the exit status, and the user was told. */
int collection_read_page(struct remote *remote, const struct collection_settings *settings, struct collection_pages *pages);

/*
 * To be called after each answer of verb_answer, before anything else is appended. If the verb shows one value, of type bytes
 * or str, it goes to a file or pipe as it is: the newline behind it is taken off.
 */
void collection_end_value(const struct verb_call *call, struct buffer *output);
/* Writes the whole buffer to stdout and empties it. Returns EXIT_YES, EXIT_IO (the user was told), or 128 + SIGPIPE. */
int collection_print(struct buffer *output);
/* The same between two pages: see remote_print. */
int collection_print_page(struct remote *remote, struct buffer *output);
/* Warns if the first and the last page of a list have different versions. */
void collection_warn_torn(const struct collection_shape *shape, uint64_t first, uint64_t last);
/* Writes what is left, and leaves. Returns the exit status: this one, or that of the writing if it failed. */
int collection_end(struct remote *remote, struct buffer *output, int status);
/* Says why an operand is not of its type. Returns EXIT_USAGE. */
int collection_refuse(const char *operand, enum type type);
/* For a command that reads its input before collection_find: exits unless this host's certificate allows that. */
void collection_require(const struct collection_invocation *invocation, bool writes);

#endif
