/*
 * pool_service.h - --pool: the daemon's replica of the registry, and its placed stores. stores/pool/pool_agent.h decides;
 * this module connects it to the node, the disk and stores.h. Except in pool_service_open, the service may be NULL.
 */
#ifndef BOOTSTRAP_POOL_SERVICE_H
#define BOOTSTRAP_POOL_SERVICE_H

#include "cmd/mosaik-bootstrap/stores.h"
#include "program/locks/lock_service.h"

struct pool_service;

struct pool_options { /* everything is borrowed */
	struct session *session;
	struct stores *stores;
	struct stores_setup *setup; /* the service sets its callbacks */
	struct lock_service *locks; /* NULL: none */
	const char *data;
	const char *zone; /* NULL: none */
	msec repair_after; /* MSEC_NEVER: never */
};

struct pool_service *pool_service_open(const struct pool_options *options); /* reads the data directory, and blocks */
void pool_service_close(struct pool_service *pool); /* after stores_close */

void pool_service_on_fact(struct pool_service *pool, msec now, const struct node_fact *fact); /* takes nothing */
void pool_service_on_reload(struct pool_service *pool);
void pool_service_turn(struct pool_service *pool, msec now, enum drain_mode drain); /* before stores_turn */
msec pool_service_deadline(const struct pool_service *pool);

struct served_store *pool_service_registry(const struct pool_service *pool); /* borrowed; NULL: the daemon is no member yet */
bool pool_service_has_opened(const struct pool_service *pool); /* stores.h has all copies that were on disk at the start */
bool pool_service_is_ready(const struct pool_service *pool, struct buffer *reasons); /* if not, appends a line for /health */

#endif
