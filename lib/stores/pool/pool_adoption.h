/*
 * pool_adoption.h - makes the record of a store that serve lines have run so far.
 *
 * The store keeps its group id, which a later serve line can use again. So the generation is derived from the creation time
 * of its history, and a tombstone deletes only a directory that holds a record with that generation.
 */
#ifndef POOL_POOL_ADOPTION_H
#define POOL_POOL_ADOPTION_H

#include "stores/pool/pool_request.h"

/* Counts each daemon once. name: empty if it is unknown. */
void pool_adoption_add_host(struct pool_served *served, const struct id *peer, const char *name);
/* *out is valid with POOL_NEEDS_CHANGE, when the caller writes it, and with POOL_AWAITS_MEMBERS. */
enum pool_verdict pool_adoption_plan(const struct registry *registry, const struct pool_view *view,
	const struct pool_served *served, struct pool_record *out);

#endif
