/*
 * print.h - the lists of mosaik-catalog.
 */
#ifndef CATALOG_PRINT_H
#define CATALOG_PRINT_H

#include "program/client/catalog_client.h"
#include "cmd/mosaik-catalog/settings.h"
#include "program/options/exit.h"
#include "program/stdio/listing.h"
#include "node/node.h"

/* Exits with 64 if -o names a column that this list (or that of "me") does not have. */
void print_check(const struct catalog_settings *settings, const char *what);
/*
 * what: peers, tags or streams. peer: the beginning of an id, or NULL. Returns the exit status, which is 1
 * for an empty list.
 */
int print_catalog(const struct catalog_settings *settings, const char *what, const char *peer, struct catalog_client *client);

/* Returns the first name that a peer publishes for the id, borrowed from the catalog; empty if there is none. */
struct bytes print_name_of(const struct catalog *catalog, const struct id *id);
/* Sets the cells addr, tags, streams and groups of a peer, starting at this column. */
void print_card(struct listing *listing, size_t column, const struct card *card);
void print_way(struct listing *listing, size_t column, enum way way);   /* how a peer is reached: direct, relayed, piped */
/* Ends a list on stdout. Returns the exit status: 1 for an empty list, 74 for EIO. */
int print_close(struct listing *listing);

int print_self(const struct catalog_settings *settings, struct dial token);

#endif
