/*
 * lease_table.h - the leases (stream_lease.h) on the open records of one consumer group, by holder and by deadline.
 *
 * A holder exists for as long as it has a lease. The table does not change the records.
 */
#ifndef LEDGER_LEASE_TABLE_H
#define LEDGER_LEASE_TABLE_H

#include "streams/ledger/ledger.h"

struct record_holder {
	uint64_t id; /* from stream_holder_identity */
	size_t added; /* leases so far */
	char host[ENTRY_HOST_MAX + 1]; /* from its claim, and in no checkpoint; empty: unknown */
	struct list leases; /* struct record_lease, in the order of the claim */
};

struct record_lease {
	struct list place;
	struct heap_node expiry;
	struct record_holder *holder;
	struct open_record *record;
};

struct lease_table { /* zero-initialised is empty */
	struct number_table holders; /* struct record_holder, by id */
	struct heap expiries; /* of the leases that have started */
	size_t count; /* of all leases */
};

void lease_table_fini(struct lease_table *table);
size_t lease_table_memory(const struct lease_table *table); /* bytes */

/* id: of a holder. The lease cannot expire before it is started, and then lasts for the ttl in record->member. */
struct record_lease *lease_table_add(struct lease_table *table, uint64_t id, struct open_record *record);
void lease_table_start(struct lease_table *table, msec now, struct record_lease *lease); /* or restarts it */
void lease_table_remove(struct lease_table *table, struct record_lease *lease); /* frees it */

/* These return NULL if there is none. They ignore the ttl in `id`. */
struct record_lease *lease_table_find(const struct lease_table *table, uint64_t id, uint64_t offset);
struct record_lease *lease_table_first_of(const struct lease_table *table, uint64_t id);
struct record_lease *lease_table_next_due(const struct lease_table *table, msec *due); /* *due is then MSEC_NEVER */
msec lease_table_last_due(const struct lease_table *table); /* 0: no lease has started */

/* The leases of a table that is emptied, whose holders may still be processing their records. */
struct dropped_leases { /* zero-initialised is empty */
	struct dropped_lease {
		uint64_t offset, holder;
		msec due; /* 0: it has not started, or its holder has reported a result */
	} *lease; /* by offset */
	size_t count;
};

void dropped_leases_init(struct dropped_leases *dropped, const struct lease_table *table);
void dropped_leases_fini(struct dropped_leases *dropped);
/* Ends those among `leases`, which are from stream_lease_put. Returns when the last of the others expires; 0: none is left. */
msec dropped_leases_end(struct dropped_leases *dropped, struct bytes leases);

#endif
