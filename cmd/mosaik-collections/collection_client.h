/*
 * collection_client.h - the steps that the subcommands of the collection programs share: find a store, read it, and print.
 */
#ifndef CMD_COLLECTION_CLIENT_H
#define CMD_COLLECTION_CLIENT_H

#include "cmd/mosaik-collections/collection_settings.h"
#include "program/client/remote.h"
#include "program/verbs/shape_text.h"

struct collection_invocation {
	const struct collection_settings *settings;
	enum collection_kind kind;
	const char *verb;     /* as typed */
	const char *store;
	char **operand;       /* the operands after the store and before --; not NULL-terminated */
	int count;
	char **command;       /* the words after --, ending with NULL; NULL for routes that take none */
};

/* Whether the verb writes and takes any number of keys. If its only operand is `-`, the keys are the records of stdin. */
bool collection_takes_keys(const struct collection_invocation *invocation);
/* Whether the operand of a verb that takes keys is `-`. Exits if there are other operands too. */
bool collection_has_key_input(const struct collection_invocation *invocation);
/* For a command that reads its input before collection_find: exits unless this host's certificate allows the access. */
void collection_require(const struct collection_invocation *invocation, bool writes);
/* Reads all of stdin. Returns false if it exceeds size_max bytes. Exits after a read error. */
bool collection_read_stdin(size_t size_max, struct buffer *input);
/* Blocks until stdin may have more, while no request is in flight. Returns false if the client is cancelled. */
bool collection_await_input(struct remote *remote);

/* Connects to a member of the store, or prints an error and exits. The settings complete `wanted`. */
struct remote *collection_find(const struct collection_invocation *invocation, struct remote_wanted wanted,
	struct collection_shape *shape);
struct collection_shape collection_wanted(const struct collection_invocation *invocation);

/* Collects -j, -0, --from, --to, --prefix, --max and --desc. */
struct verb_options collection_verb_options(const struct collection_settings *settings);
/* Returns a query with the consistency of -L and --min-version. */
struct client_request collection_query(const struct collection_settings *settings, struct bytes query);
/* Sends such a query, frees its text, and waits for the response. Returns the errors of remote_ask. */
MUST_CHECK enum error collection_fetch(struct remote *remote, const struct collection_settings *settings, struct buffer *query,
	struct client_fact *answer);
/* Reads the next page of a store. Returns EXIT_YES, EXIT_NO after the last page, or the status of an error that it printed. */
int collection_read_page(struct remote *remote, const struct collection_settings *settings, struct collection_pages *pages);

/* Appends the output of --print-version. */
void collection_put_version(uint64_t version, struct buffer *output);
/* Writes the buffer to stdout and empties it. Returns EXIT_YES, EXIT_IO after printing an error, or 128 + SIGPIPE. */
int collection_print(struct buffer *output);
/* The same between two pages: see remote_print. */
int collection_print_page(struct remote *remote, struct buffer *output);
/* For the versions of the first and the last page of a list. If they differ, prints an error and returns EXIT_TEMPORARY. */
int collection_check_torn(const struct collection_shape *shape, uint64_t first, uint64_t last);
/* Prints the output, and frees it and the remote. Returns `status`, or the status of a failure to print. */
int collection_end(struct remote *remote, struct buffer *output, int status);
/* Checks --prefix with verb_check_prefix. Returns EXIT_YES, or EXIT_USAGE after printing an error. */
int collection_check_prefix(const struct collection_settings *settings, const struct collection_shape *shape);
/* Reports an operand that is not of its type. Returns EXIT_USAGE. */
int collection_refuse(const char *operand, enum type type);

#endif
