/*
 * store_line.h - parses the argument of --serve: 'map conf users -T str:json --expect 3', 'group log'. The options are those of
 * `mosaik-map serve` and the other collections, and of `mosaik-group join`.
 */
#ifndef BOOTSTRAP_STORE_LINE_H
#define BOOTSTRAP_STORE_LINE_H

#include "cmd/shared/host/log_retention.h"
#include "cmd/shared/host/participant.h"
#include "cmd/shared/host/stream_member.h"
#include "stores/collections/collection.h"

/* The configuration of one store. It owns its strings. */
struct store_line {
	char *kind;        /* "map", ..., "group" */
	char *name;
	char *listed;                    /* the name that members publish in the catalog */
	char *key_path;                  /* NULL: none */
	struct ticket_policy *policy;    /* NULL: none */
	char *rules;       /* their texts, one on each line; NULL: none */
	bool is_log;       /* a plain group */
	bool is_stream;
	struct stream_member_options stream;
	struct collection_shape shape;   /* of a collection */
	uint8_t expect;
	struct log_retention keep;       /* retention; only if is_log */
	enum preference preference;
	bool join_only;
	bool lan;
	bool wan;
	unsigned reluctance;             /* 0: not reluctant */
	char *machine;                   /* --sm-id; NULL: none */
	char **argv;       /* the state machine, ending with NULL; NULL: none */
	uint64_t snapshot_every;
};

/* Calls `each` for every store in the text; the callback takes ownership of the strings. Invalid text exits the process. */
void store_line_read(const char *text, void (*each)(void *self, const struct store_line *line), void *self);
/* Returns whether the word is the long name of an option of a serve line, without the dashes. */
bool store_line_is_option(const char *word);
bool store_line_equal(const struct store_line *a, const struct store_line *b);
void store_line_fini(struct store_line *line);
/* The strings are borrowed from `line`. The caller sets `data`, the callbacks and `self`, whose first member must be `line`. */
struct participant_options store_line_options(struct store_line *line);
/* Computes the id of the store's group. Returns false, without a message, if its key file cannot be used. */
bool store_line_group(struct store_line *line, const struct common *common, struct id *out);

#endif
