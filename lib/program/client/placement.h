/* placement.h - `create`, `destroy` and other requests to the pool's registry. Each returns the exit status, or exits. */
#ifndef CMD_PLACEMENT_H
#define CMD_PLACEMENT_H

#include "program/client/remote.h"
#include "stores/pool/pool_request.h"

#define PLACEMENT_TIMEOUT 60000 /* msec, unless -W or -w is given */

void placement_await(const struct common *common); /* until the registry has a leader */
/* Creates the store, unless it exists. An existing store must have the settings that `compared` names. */
int placement_ensure(const struct common *common, const struct pool_spec *spec, const struct store_settings *compared);
/* store: its kind, name and, unless they are empty, types. id: a prefix of the group id; NULL: the only store of that name. */
int placement_destroy(const struct common *common, const struct pool_spec *store, const char *id, bool force);

/* For an edit that names the replicas or the tag. It waits until the store has that number of voters. */
int placement_edit(const struct common *common, const struct pool_spec *store, const char *id,
	const struct store_settings *edit);
int placement_adopt(const struct common *common, const struct pool_spec *store);
int placement_rebalance(const struct common *common);

/* Calls `each` for every record, which is borrowed. If `least` is QUERY_LOCAL and there is no quorum, they may be stale. */
int placement_list(const struct common *common, enum query_level least,
	void (*each)(void *self, const struct pool_record *record), void *self);
bool placement_has_registry(const struct catalog *catalog); /* the catalog must be a whole one */

#endif
