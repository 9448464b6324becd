/*
 * troubles.h - collects the faults that nodes report for a store: it cannot be served, or its data was found damaged.
 */
#ifndef CMD_CLIENT_TROUBLES_H
#define CMD_CLIENT_TROUBLES_H

#include "program/client/catalog_client.h"

struct troubles {
	char **line;                 /* "web1: map 'conf' is not served: ..." */
	size_t count, capacity;
};

struct network_view;

void troubles_clear(struct troubles *troubles);   /* also frees the memory */

/* Queries these peers about one store, concurrently and with a short timeout; `group` NULL: the nodes that serve stores. The
 * catalog client must have fetched the catalog. Its other facts are dropped meanwhile. */
struct troubles_about {
	const char *kind, *name;
	const struct id *peer;
	size_t count;
	const struct id *group; /* also query the nodes that list this group, which may be in another history */
};
void troubles_ask(struct troubles *troubles, struct catalog_client *guest, const struct troubles_about *about);
/* Adds the faults of one store, or all if `about` is NULL, each after its node's host name or short id. */
void troubles_add(struct troubles *troubles, const struct network_view *view, const struct troubles_about *about);

#endif
