/*
 * pool_edit.h - the registry's part in an edit of --replicas or --on. It writes nothing, because the store's log owns them.
 *
 *      1. POOL_SCALE checks the hosts, and is answered with POOL_NEEDS_EDIT.
 *      2. The client edits the store.
 *      3. POOL_SCALE with edit_index is answered with POOL_AWAITS_MOVES, until it is POOL_DONE.
 *      4. After an edit of the replicas, the client asks the store until it has the voters.
 */
#ifndef POOL_POOL_EDIT_H
#define POOL_POOL_EDIT_H

#include "stores/pool/pool_request.h"

/* Returns the first request. store: as for POOL_DESTROY. */
struct pool_request pool_edit_request(const struct pool_spec *store, const struct store_settings *edit);
/* Whether enough hosts fit this record. Those that stay count, unless they lack a tag that is new. */
bool pool_edit_has_hosts(const struct registry *registry, const struct pool_record *edited, const char *old_tag,
	struct pool_census *census);
/* The answer has the store's live record. */
enum pool_verdict pool_edit_decide(const struct registry *registry, const struct pool_request *request,
	struct pool_answer *answer);

#endif
