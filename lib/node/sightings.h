/*
 * sightings.h - the peers whose host certificates this node has checked in the last day, for reports.
 *
 * A certificate has one record for each node that presented it, and one for all its clients. Peers without a certificate share
 * a record for each IP address and role. At a limit, a new record replaces the oldest.
 */
#ifndef NODE_SIGHTINGS_H
#define NODE_SIGHTINGS_H

#include "core/base/address.h"
#include "core/base/time.h"

#define SIGHTING_AGE_MAX ((msec)24 * 3600 * 1000)
#define SIGHTINGS_CERTIFIED_MAX 1024
#define SIGHTINGS_PER_CERTIFICATE_MAX 16
#define SIGHTINGS_UNCERTIFIED_MAX 256

struct host_certificate;

struct sighting {
	const struct host_certificate *certificate; /* outlives the list; NULL: none */
	struct id peer;			     /* kept only for a node with a certificate */
	struct address address; /* only the IP address is kept; zero: the Unix socket, a relay or a tunnel */
	bool is_client;
	msec at;
};

struct sighting_list {
	struct sighting *item;
	size_t count, capacity;
};

/* A zero-initialised one is empty. */
struct sightings {
	struct sighting_list certified, uncertified;
};

void sightings_add(struct sightings *sightings, const struct sighting *sighting);
void sightings_fini(struct sightings *sightings);

#endif
