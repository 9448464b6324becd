/*
 * store_line.h - what --serve asks for: 'map conf users -T str:json --expect 3', 'group log'. The words are those of `mosaik-map serve`
 * and the like, and of `mosaik-group join` without a CMD.
 */
#ifndef BOOTSTRAP_STORE_LINE_H
#define BOOTSTRAP_STORE_LINE_H

#include "cmd/member/log_retention.h"
#include "cmd/member/participant.h"
#include "collections/collection.h"

/* One store. All texts are its own. */
struct store_line {
	char *kind;                  /* "map", ..., "group" */
	char *name;
	char *listed;                /* how members list it */
	char *key_path;              /* NULL: none */
	bool is_log;                 /* a plain group */
	struct collection_shape shape; /* unless it is a log */
	uint8_t expect;
	struct log_keep keep;        /* if it is one */
	enum preference preference;
	bool join_only;
	bool lan;
};

/* Calls `each` for every store of a line; its argument is taken. A line that is wrong ends the process, as a command line does. */
void store_line_read(const char *text, void (*each)(void *self, const struct store_line *line), void *self);
bool store_line_equal(const struct store_line *a, const struct store_line *b);
void store_line_fini(struct store_line *line);
/* What the participant is to do, without its data, `over` and `self`: that has to begin with the line. Borrowed from the line. */
struct participant_options store_line_options(struct store_line *line);
/* Computes the id of the store's group. Returns false, without a message, if its key file cannot be used. */
bool store_line_group(struct store_line *line, const struct common *common, struct id *out);

#endif
