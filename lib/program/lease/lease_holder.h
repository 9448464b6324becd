/*
 * lease_holder.h - the identity under which this process holds a lease.
 */
#ifndef CMD_LEASE_HOLDER_H
#define CMD_LEASE_HOLDER_H

#include "stores/collections/lease.h"

struct lease_holder {
	struct id id;   /* random */
	char host[LEASE_HOST_MAX + 1];
};

/* host: the name to display; NULL: that of this host. */
void lease_holder_init(struct lease_holder *holder, const char *host);

#endif
