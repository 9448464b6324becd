/*
 * group_names.h - the names under which the peers of a catalog list one group.
 *
 * The id of a group with a key file does not depend on its name, so two names can have the same id.
 */
#ifndef NODE_GROUP_NAMES_H
#define NODE_GROUP_NAMES_H

#include "mesh/discovery/catalog.h"

struct group_names {
	bool has_ours;                   /* a peer lists the group under our name, or without a name */
	const char *other;               /* another name; NULL: none. Borrowed until the catalog changes */
	const struct card *other_peer;   /* the longest-running peer with another name; borrowed likewise */
};

/* name: as in a card. The catalog's own entry is ignored. */
struct group_names group_names_in(const struct catalog *catalog, const struct id *group, const char *name);

#endif
