/*
 * pool_archives.h - reports kept copies, and the archives of placed stores that have left this host.
 *
 * A replica reports its own archives. They outlast it when the store moves, and may have the only copy of some writes.
 */
#ifndef BOOTSTRAP_POOL_ARCHIVES_H
#define BOOTSTRAP_POOL_ARCHIVES_H

#include "program/session/session.h"
#include "stores/pool/pool_agent.h"

/* The owner sets the first three members, which are borrowed, and zeroes the rest. */
struct pool_archives {
	struct session *session;
	const char *data;
	const struct pool_agent *agent;
	size_t reported; /* faults */
	msec list_at; /* MSEC_NEVER: the directory had neither */
};

void pool_archives_on_disk(struct pool_archives *archives, msec now); /* a copy may have been deleted */
/* Call it about once a second. It may read the data directory, which blocks. */
void pool_archives_turn(struct pool_archives *archives, msec now, const struct registry *registry);

#endif
