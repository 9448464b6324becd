/*
 * peer_name.h - matches the text by which a user names a peer: a host name, or a prefix of its id.
 *
 * Many host names, such as "db", are also hexadecimal. So a text is an id prefix only if no candidate has it as its host name.
 */
#ifndef CLIENT_PEER_NAME_H
#define CLIENT_PEER_NAME_H

#include "mesh/discovery/catalog.h"

struct peer_name {
	const char *text; /* borrowed */
	bool is_host;
};

/* Call it for every candidate before the first match. host: NULL if it is not known. */
void peer_name_offer(struct peer_name *name, const char *host);
bool peer_name_matches(const struct peer_name *name, const struct id *peer, const char *host);

/* Returns a name to which all nodes of the catalog have been offered. */
struct peer_name peer_name_in(const struct catalog *catalog, const char *text);

#endif
