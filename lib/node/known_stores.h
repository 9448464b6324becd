/*
 * known_stores.h - the stores, daemons and producers with data that a node has seen, and what has become of them.
 * Reports name those that are absent, so that `status` and backups can tell a complete network from the rest of one.
 *
 * There are two stored forms. Version 0.4 knows only the first, which has only the stores.
 *
 *      [1, network fingerprint, [[id, listed name, absent since]...]]
 *      [2, network fingerprint, [[id, listed name, absent since, kind, fate, is durable, peer, start, update, listers,
 *          host]...]]
 */
#ifndef NODE_KNOWN_STORES_H
#define NODE_KNOWN_STORES_H

#include "core/base/table.h"
#include "mesh/discovery/catalog.h"
#include "node/report_wire.h"

#define KNOWN_STORES_MAX 2048                        /* at this number, those that have been absent longest are forgotten */
#define KNOWN_STORES_SPAN ((msec)35 * 24 * 3600000) /* msec for which a clean departure is remembered; covers monthly backups */
#define KNOWN_STORES_SIZE_MAX (2u << 20) /* bytes of a stored form */
#define KNOWN_STORES_FORMATS 2

struct node;

struct seen_store {
	enum known_kind kind;
	enum report_fate fate;
	bool is_durable; /* it has data on disk, or is a daemon */
	msec absent_since; /* wall clock; 0: a node lists it */
	uint64_t revision; /* of the last catalog that listed it */
	struct id listers; /* a Bloom filter of the nodes that have listed it */
	/* The last node that listed it. */
	struct id peer;
	struct version version;
	struct address address; /* not stored */
	char host[ENTRY_HOST_MAX + 1];
	char listed[]; /* a store: see discovery/group_name.h. A daemon: its host name or short id. A producer: its stream */
};

/* Zero-initialised: empty. */
struct known_stores {
	struct id_table
		stores; /* struct seen_store; by group id, by the daemon's peer id, or by a hash of producer and stream */
	uint64_t changes; /* grows whenever the stored form should be written */
	uint64_t revision; /* of the catalog at the last scan */
	msec scan_at;
};

/* The table that the node reports (REPORT_OF_KNOWN_STORES, REPORT_OF_ABSENT). Only the node's owner fills it. */
struct known_stores *node_known_stores(struct node *node);

bool known_is_daemon(const struct card *card); /* one that stays; the far end of a tunnel does not */

/* Call it in every turn. It scans a changed catalog, at an average of at most one peer per millisecond. */
void known_stores_observe(struct known_stores *known, msec now, const struct catalog *catalog);
msec known_stores_deadline(const struct known_stores *known, const struct catalog *catalog);
/* Returns the msec since a node last listed it. */
msec known_stores_age(const struct seen_store *store, msec wall);
bool known_stores_is_expected(const struct seen_store *store); /* it is a store, and was not dismissed */
/* Has no effect if the entry was listed after `seen`, which is the `update` of a version. It ends when that happens. */
void known_stores_dismiss(struct known_stores *known, msec wall, const struct id *id, uint64_t seen);

void known_stores_encode(const struct known_stores *known, const struct id *network, unsigned format, struct buffer *out);
/* Reads either form, and adds the entries that `out` lacks, or none. ERROR_MALFORMED, ERROR_DIFFERENT_NETWORK. */
MUST_CHECK enum error known_stores_decode(struct bytes stored, const struct id *network, struct known_stores *out);
void known_stores_fini(struct known_stores *known);

#endif
