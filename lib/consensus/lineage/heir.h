/*
 * heir.h - keeps returning hosts from serving the history that `recover` has left behind.
 *
 * A recovered history is the heir of its ancestors; the fork after a rollback is not. An ancestor that learns of its heir,
 * from a profile or from the pool's registry, redirects its clients, whatever its strength. It keeps its data, and the
 * conflict stays.
 *
 * The heir may be discarded, or give way. So a claim is void once one of its hosts is a member of the ancestor.
 */
#ifndef GROUPS_HEIR_H
#define GROUPS_HEIR_H

#include "core/base/id.h"

#define HEIR_HOSTS_MAX 8

/* Zero-initialised: there is no heir. */
struct heir {
	struct id lineage;
	size_t hosts;
	struct id host[HEIR_HOSTS_MAX]; /* peers that are known to serve it */
};

#endif
