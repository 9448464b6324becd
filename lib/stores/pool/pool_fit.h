/* pool_fit.h - lowers the placement of a saved store until it fits the pool into which the store is restored. */
#ifndef POOL_POOL_FIT_H
#define POOL_POOL_FIT_H

#include "consensus/state/store_settings.h"
#include "stores/pool/pool_plan.h"

/*
 * census: of a request to create the store with these settings. Removes the tag, or lowers the replicas by one step; the caller
 * then asks again. Returns false, and changes nothing, if the store fits, or if the cause may be a host that is only absent.
 */
bool pool_fit_lower(const struct pool_census *census, struct store_settings *settings);

#endif
