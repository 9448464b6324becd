/*
 * pool_check.h - the invariants of the pool, in executable form. The simulator calls these functions after each step.
 *
 * A daemon never calls them: records come from peers and files, and a bad one must not abort it.
 */
#ifndef POOL_POOL_CHECK_H
#define POOL_POOL_CHECK_H

#include "stores/pool/pool_agent.h"

/* Between turns. These hold for any records and files. */
void pool_check_agent(const struct pool_agent *agent);
/* These two hold if only agents and planners have written to the registry. */
void pool_check_registry(const struct registry *registry);
void pool_check_change(const struct pool_record *before, const struct pool_record *after); /* by one command */

#endif
