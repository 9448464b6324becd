/* pool_view.h - what a member of the registry concludes about the hosts of a store from the daemons' notes and reports. */
#ifndef POOL_POOL_VIEW_H
#define POOL_POOL_VIEW_H

#include "stores/pool/pool_request.h"

enum store_quorum {
	QUORUM_IS_LOST,
	QUORUM_IS_EXPECTED, /* a majority of the hosts can serve the store, but none reports that it leads */
	QUORUM_IS_LED /* if the reports of a host are missing, that majority is enough */
};

/* The registry must have a planner. spec: NULL for any store. The view is for a move, and is valid until the next look. */
struct pool_view pool_view_look(const struct registry *registry, const struct pool_spec *spec);
const struct pool_candidate *pool_view_find(const struct pool_view *view, const struct id *peer); /* NULL: it is not up */
bool pool_view_cannot_serve(const struct pool_candidate *candidate, const struct pool_record *record);
/* Returns NULL if host `at` of the record is not up, or cannot serve the store. */
const struct pool_candidate *pool_view_find_serving(const struct pool_view *view, const struct pool_record *record, size_t at);
/* The role is ROLE_IS_UNREPORTED if no daemon leads the store. */
struct pool_report pool_view_leader(const struct pool_view *view, const struct pool_record *record);
enum store_quorum pool_view_quorum(const struct pool_view *view, const struct pool_record *record);
/* For POOL_DESTROYING: whether a daemon that is up still leads a copy, as a removed or rolled-back host can. */
bool pool_view_has_survivor(const struct pool_view *view, const struct pool_record *record);

#endif
