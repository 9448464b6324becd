/* pool_bulletin.h - publishes a daemon's reports and remarks in its card, and reads the reports of the other daemons. */
#ifndef BOOTSTRAP_POOL_BULLETIN_H
#define BOOTSTRAP_POOL_BULLETIN_H

#include "node/node.h"
#include "stores/pool/pool_agent.h"

/* Zero-initialised: empty. */
struct pool_bulletin {
	size_t pages; /* of reports, as published */
	struct id_table daemons; /* the parsed reports, by peer */
};

void pool_bulletin_publish(struct pool_bulletin *bulletin, msec now, struct node *node, const struct pool_agent *agent);
/* Borrowed until the card has changed, or left the catalog. NULL: the daemon publishes no reports. */
const struct pool_reports *pool_bulletin_read(struct pool_bulletin *bulletin, const struct card *card);
void pool_bulletin_fini(struct pool_bulletin *bulletin);

#endif
