/* pool_names.h - decides whether the name of a store is in use, and which stores a daemon announces as destroyed. */
#ifndef POOL_POOL_NAMES_H
#define POOL_POOL_NAMES_H

#include "mesh/discovery/pool_note.h"
#include "stores/pool/pool_request.h"

/* A store that the node has seen in the catalog. */
struct pool_sighting {
	struct id group;
	enum { SIGHTING_EXPECTED, SIGHTING_DISMISSED } fate;
	enum { LISTED_NOWHERE, LISTED_AS_SERVED, LISTED_AS_PLACED } listing; /* now, with data or a generation */
	uint64_t generation; /* for pool_names_review: that of a listing as placed */
};

/* Whether a group's name in a card (group_name.h) is that of the spec, as for pool_spec_same_name. */
bool pool_names_match(const char *listed, const struct pool_spec *spec);

/*
 * Returns the use of a name after one more store of that name was seen. Begin with NAME_IS_FREE.
 * destroyed: the text of the daemon's own "destroyed" note.
 */
enum pool_name_use pool_names_add_use(enum pool_name_use use, const struct pool_sighting *store, const char *destroyed,
	const struct tombstones *tombstones);

/*
 * Announces a destroyed store that the node still expects, as after a restart that has lost the dismissal. Withdraws the id of
 * an adopted one that a later store uses again. store->listing matters only if `destroyed` names the store.
 */
void pool_names_review(const struct pool_sighting *store, const struct tombstones *tombstones, char destroyed[POOL_NOTE_SIZE]);

#endif
