/*
 * known_stores.h - the stores, daemons and producers with data that a node has seen, and what has become of them.
 * Reports name those that are absent, so that `status` and backups can tell a complete network from the rest of one.
 *
 * A card has a note with the origin of each store and spool: the time at which its data was created. If only later origins are
 * listed, the data was replaced. Without such notes, the identities of the nodes that listed a store are compared.
 * A store was rolled back if its sole voter starts below an index that was posted as committed (own_replicas.h).
 *
 * A store that a daemon names as destroyed (discovery/pool_note.h) stays dismissed, even if a host returns with an old copy.
 *
 * There are two stored forms. The first has only the stores, which is all that survives a new network secret.
 *
 *      [1, network fingerprint, [[id, listed name, absent since]...]]
 *      [2, network fingerprint, [[id, listed name, absent since, kind, fate, is durable, peer, start, update, listers,
 *          host, origin, witness, dismissed, failed run, history, sole since, reached, lost up to, waits]...]]
 *
 * The last six fields may be missing.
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
#define KNOWN_DESTROYED ((uint64_t)INT64_MAX) /* as the time of a dismissal: the pool has destroyed the store */
#define KNOWN_WAITS_SIZE 256 /* bytes */

struct node;

struct seen_store {
	enum known_kind kind;
	enum report_fate fate;
	bool is_durable; /* it has data on disk, or is a daemon */
	bool is_placed; /* not stored */
	msec absent_since; /* wall clock; 0: a node lists it */
	uint64_t revision; /* of the last catalog that listed it */
	struct id listers; /* a Bloom filter of the nodes that have listed it */
	uint64_t origin; /* of its data on disk; 0: unknown */
	uint64_t witness; /* version.start of the last card with that origin */
	uint64_t origin_revision, rival_revision; /* of the last catalogs with that origin, and with a later one */
	uint64_t dismissed; /* `seen` of the last dismissal; 0: none */
	uint64_t failed_run; /* version.start of the last node whose replica has ended with an error; 0: none */
	struct sole_period sole; /* the latest one; `first` is not stored */
	msec sole_changed_at; /* wall clock: when `sole` last counted as a change */
	uint64_t lost_up_to; /* the index that was committed before a rollback; 0: there was none */
	uint8_t waits[KNOWN_WAITS_SIZE]; /* of this node's own replica of a queue; see collections/pqueue_waits.h */
	size_t waits_size;
	/* The last node that listed it. */
	struct id peer;
	struct version version;
	struct address address; /* not stored */
	char host[ENTRY_HOST_MAX + 1];
	char listed[]; /* a store: see discovery/group_name.h. A daemon: its host name or short id. A producer: its stream */
};

#define LAST_DAEMONS_MAX 16

/* A node that keeps no table still remembers some daemons, so that the loss of all daemons can be reported. */
struct last_daemon {
	enum { LAST_DAEMON_NONE, LAST_DAEMON_LISTED, LAST_DAEMON_GONE } state;
	struct id peer;
	uint64_t seen; /* the `update` of its version */
	msec gone_at; /* monotonic clock */
	bool has_pool;
	char host[ENTRY_HOST_MAX + 1];
};

struct last_daemons {
	uint64_t revision; /* of the catalog at the last look */
	msec search_at; /* for further daemons in a large catalog */
	struct last_daemon daemon[LAST_DAEMONS_MAX];
};

/* Zero-initialised: empty. */
struct known_stores {
	struct id_table
		stores; /* struct seen_store; by group id, by the daemon's peer id, or by a hash of producer and stream */
	uint64_t changes; /* grows whenever the stored form should be written */
	uint64_t first_unstored; /* set by the owner: the first of node_known_changes that its disk lacks; 0: it has no disk */
	uint64_t revision; /* of the catalog at the last scan */
	msec scan_at;
	struct last_daemons last_daemons;
};

/* The table that the node reports (REPORT_OF_KNOWN_STORES, REPORT_OF_ABSENT). Only the node's owner fills it. */
struct known_stores *node_known_stores(struct node *node);
uint64_t node_known_changes(const struct node *node); /* of this table and of the holders, which are stored together */
bool node_knows_running_spool(const struct node *node, msec now); /* of a producer or a publisher */

struct known_origin {
	uint64_t created; /* msec since 1970; 0: there is no data yet */
	bool is_on_disk;
	uint64_t generation; /* of a placed store; 0: none */
};

/* subject: a group or a stream that the node lists. */
void known_publish_origin(struct node *node, msec now, const struct id *subject, struct known_origin origin);

void known_publish_group(struct node *node, msec now, const struct id *id); /* the origin of one of the node's groups */

struct known_origin known_origin_of(const struct card *card, const struct id *subject);

bool known_is_daemon(const struct card *card);
bool known_is_permanent(const struct card *card); /* a daemon that serves something; the far end of a tunnel does not */

/* Call it in every turn. It scans a changed catalog, at an average of at most one peer per millisecond. */
void known_stores_observe(struct known_stores *known, msec now, const struct catalog *catalog);
/* Call it after every change of the catalog. A daemon without a pool is forgotten when it stops cleanly. */
bool known_stores_has_outage(const struct known_stores *known); /* the catalog lists none of its last daemons */
void known_stores_observe_daemon(struct known_stores *known, msec now, const struct catalog *catalog);
msec known_stores_deadline(const struct known_stores *known, const struct catalog *catalog);
/* Returns the msec since a node last listed it. */
msec known_stores_age(const struct seen_store *store, msec wall);
bool known_stores_was_listed_by(const struct seen_store *store, const struct id *peer); /* rarely, also if it was not */
bool known_stores_is_expected(const struct seen_store *store); /* it is a named store, and was not dismissed */
/* Has no effect if the entry was listed after `seen`, which is the `update` of a version. It ends when that happens. */
void known_stores_dismiss(struct known_stores *known, msec wall, const struct id *id, uint64_t seen);
/* Iterates, from *at = 0, over dismissals, goodbyes and failures, which a node may have missed. *out borrows its name. */
bool known_stores_next_ended(const struct known_stores *known, size_t *at, struct report_absent *out);
void known_stores_merge_ended(struct known_stores *known, msec wall, const struct report_absent *item);
void known_stores_merge_replica(struct known_stores *known, msec wall, const struct report_replica *item);
enum absence_cause known_stores_cause(const struct seen_store *store);
struct id known_producer_id(const struct id *peer, const struct id *stream); /* the key of its entry */
void known_stores_set_waits(struct known_stores *known, struct seen_store *store, struct bytes waits); /* copies them */

void known_stores_encode(const struct known_stores *known, const struct id *network, unsigned format, struct buffer *out);
/* Reads either form, and adds the entries that `out` lacks, or none. ERROR_MALFORMED, ERROR_DIFFERENT_NETWORK. */
MUST_CHECK enum error known_stores_decode(struct bytes stored, const struct id *network, struct known_stores *out);
void known_stores_fini(struct known_stores *known);

#endif
