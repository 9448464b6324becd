/*
 * known_stores.h - the collections that a node has seen in its catalog, so that a backup can name those that it lacks.
 *
 * The stored form is the CBOR array [1, network fingerprint, [[group, listed name, absent since]...]].
 */
#ifndef NODE_KNOWN_STORES_H
#define NODE_KNOWN_STORES_H

#include "core/base/table.h"
#include "mesh/discovery/catalog.h"

#define KNOWN_STORES_MAX 2048                        /* at this number, those that have been absent longest are forgotten */
#define KNOWN_STORES_SPAN ((msec)35 * 24 * 3600000)  /* msec for which an absent store is remembered; covers monthly backups */
#define KNOWN_STORES_SIZE_MAX (1u << 20)             /* bytes of the stored form */

struct node;

struct seen_store {
	msec absent_since; /* wall clock; 0: a node lists it */
	uint64_t revision; /* of the last catalog that listed it */
	char listed[];     /* see discovery/group_name.h */
};

/* Zero-initialised: empty. */
struct known_stores {
	struct id_table stores; /* struct seen_store by group id */
	uint64_t changes;       /* grows whenever the stored form changes */
	uint64_t revision;      /* of the catalog at the last scan */
	msec scan_at;
};

/* The table that the node reports (REPORT_OF_KNOWN_STORES). It stays empty unless the node's owner fills it. */
struct known_stores *node_known_stores(struct node *node);

/* Call it in every turn. It scans a changed catalog, at an average of at most one peer per millisecond. */
void known_stores_observe(struct known_stores *known, msec now, const struct catalog *catalog);
/* Returns the msec since a node last listed the store, at most KNOWN_STORES_SPAN. */
msec known_stores_age(const struct seen_store *store, msec wall);

void known_stores_encode(const struct known_stores *known, const struct id *network, struct buffer *out);
/* `out` must be empty, and stays empty on failure. ERROR_MALFORMED, ERROR_DIFFERENT_NETWORK. */
MUST_CHECK enum error known_stores_decode(struct bytes stored, const struct id *network, struct known_stores *out);
void known_stores_fini(struct known_stores *known);

#endif
