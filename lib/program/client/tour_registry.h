/* tour_registry.h - blocking queries to the leader of the pool's registry during a tour. */
#ifndef CMD_CLIENT_TOUR_REGISTRY_H
#define CMD_CLIENT_TOUR_REGISTRY_H

#include "program/client/tour.h"
#include "stores/pool/pool_request.h"

/* Zero-initialised: empty. The caller frees `record`. */
struct tour_records {
	struct pool_record *record;
	size_t count, capacity;
};

bool tour_registry_is(const struct tour_group *group);
/* A linearizable query. Returns false if the leader has not answered it. */
bool tour_registry_query(struct tour *tour, struct tour_group *registry, const struct pool_request *request,
	struct pool_answer *out);
/* Appends all records. It appends fewer only if the time is up, or if the registry is no longer pending. */
void tour_registry_list(struct tour *tour, struct tour_records *out);
/* Finishes each group that is pending or down, if the registry confirms that it was destroyed. */
void tour_registry_skip_destroyed(struct tour *tour);

#endif
