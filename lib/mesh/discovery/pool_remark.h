/*
 * pool_remark.h - placed stores that work, but could be placed better. The leader of the registry publishes one note for
 * each kind of remark, and `status` prints them.
 *
 *      "pool remark N"         "COUNT KIND NAME": the number of such stores, and the first of them
 */
#ifndef DISCOVERY_POOL_REMARK_H
#define DISCOVERY_POOL_REMARK_H

#include "mesh/discovery/pool_note.h"

/* The numbers are in the subjects. */
enum pool_remark {
	REMARK_SINGLE_COPY, /* in a pool of three or more hosts */
	REMARK_LACKS_TAG, /* a host of the store does */
	REMARK_ZONE_HAS_QUORUM, /* and a host in another zone fits */
	POOL_REMARKS
};

struct pool_remark_note {
	uint64_t count;
	char kind[8], name[POOL_NOTE_SIZE];
};

struct id pool_remark_id(const struct id *peer, enum pool_remark remark);
void pool_remark_format(size_t count, const char *kind, const char *name, char out[POOL_NOTE_SIZE]);
bool pool_remark_read(const struct card *card, enum pool_remark remark, struct pool_remark_note *out); /* false: none */

#endif
