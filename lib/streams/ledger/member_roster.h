/*
 * member_roster.h - the members of a group without order that may be running commands.
 *
 * These members have no lease, so their commands outlive any link or leader, and no timeout proves that they have ended.
 * A member therefore stays listed until it parts, loses its link while it has no record, or is known to have ended.
 * Checkpoints store the list.
 *
 *      PRESENT --- it loses its link, or the leader changes ---> LOST --- it joins ---> RETURNED --- it reports ---> PRESENT
 */
#ifndef LEDGER_MEMBER_ROSTER_H
#define LEDGER_MEMBER_ROSTER_H

#include "core/base/id.h"
#include "core/base/table.h"

struct roster_entry {
	uint64_t key;
	uint64_t serial; /* the caller's; it shows whether a checkpoint has the entry */
	enum { ROSTER_PRESENT, ROSTER_LOST, ROSTER_RETURNED } state;
	uint64_t carried_links; /* its earlier links whose records still run */
};

struct member_roster { /* zero-initialised is empty */
	struct number_table entries; /* struct roster_entry, by key */
};

/*
 * The key for a member whose peer id belongs to one process: the first 64 bits of that id. A leader that has never met the
 * member can match this key with the goodbye of its node, which must therefore follow the end of its commands.
 */
uint64_t member_roster_key_of(const struct id *peer);

void member_roster_fini(struct member_roster *roster);
void member_roster_add_lost(struct member_roster *roster, uint64_t key); /* unless it is listed */
/* Returns the member's entry, which is valid until member_roster_leave; NULL: a connected member has this key. */
struct roster_entry *member_roster_join(struct member_roster *roster, uint64_t key, uint64_t serial);
void member_roster_report(struct roster_entry *entry, uint64_t carried_links);

enum roster_departure { ROSTER_PARTS, ROSTER_DROPS_IDLE, ROSTER_DROPS_WITH_RECORDS };
void member_roster_leave(struct member_roster *roster, struct roster_entry *entry, enum roster_departure how);
void member_roster_forget_lost(struct member_roster *roster);

uint64_t member_roster_count_unknown(const struct member_roster *roster); /* the members that are not PRESENT */
bool member_roster_has_carried(const struct member_roster *roster); /* a present member runs a record of an earlier link */

#endif
