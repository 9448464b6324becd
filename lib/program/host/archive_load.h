/*
 * archive_load.h - reads an archive (state/archive.h) for `dump --archive`.
 */
#ifndef CMD_ARCHIVE_LOAD_H
#define CMD_ARCHIVE_LOAD_H

#include "consensus/state/replica.h"

/* Creates an empty state with this signature. Returns false if the signature belongs to another kind of store. */
typedef bool archive_state(void *self, struct bytes signature, struct state *out);

struct archive_request {
	const char *path;
	const char *kind; /* "map", ..., "group": for messages */
	archive_state *state;
	void *self;
};

/* Fills *out, which the caller releases with replica_fini. Exits if the file cannot be used. */
void archive_load(const struct archive_request *request, struct replica *out);

#endif
