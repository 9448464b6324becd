/*
 * troubles.h - stores that a node should serve and cannot, or whose data was found damaged: nodes say so when they are asked.
 */
#ifndef CMD_CLIENT_TROUBLES_H
#define CMD_CLIENT_TROUBLES_H

#include "cmd/client/catalog_client.h"

struct troubles {
	char **line;                 /* "web1: map 'conf' is not served: ..." */
	size_t count, capacity;
};

/* Adds what a peer says. It is called by its host's name, if it has one. */
void troubles_add(struct troubles *troubles, const struct catalog *catalog, const struct id *peer, struct bytes text);
void troubles_clear(struct troubles *troubles);   /* also releases it */

/*
 * Asks these peers about one store, all at once and not for long; peer NULL: the nodes that serve stores. The guest has an answer
 * already. What else comes for it meanwhile is dropped.
 */
struct troubles_about {
	const char *kind, *name;
	const struct id *peer;
	size_t count;
	const struct id
		*group; /* with `peer`: the nodes that list this group are asked too, as they may be in another history */
};
void troubles_ask(struct troubles *troubles, struct guest *guest, const struct troubles_about *about);

#endif
