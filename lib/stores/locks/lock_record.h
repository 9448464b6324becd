/*
 * lock_record.h - what a lock server stores about itself, beside the log of the lock group.
 *
 *     [version, peer, lineage, is_founder, is_named, has_left, owes_pause, token, grace, [name ...]]  checksum
 *
 * The checksum is the BLAKE3 hash of the CBOR array.
 */
#ifndef LOCKS_LOCK_RECORD_H
#define LOCKS_LOCK_RECORD_H

#include "stores/locks/lock_carryover.h"

#define LOCK_RECORD_SIZE_MAX (256u << 10)

/* Zero-initialised is the record of a new server. */
struct lock_record {
	struct id peer;              /* the server's key */
	struct id lineage;           /* the last history that it belonged to; zero: none */
	bool is_founder;             /* it bootstrapped that history */
	bool is_named;               /* another lock server has named it as a peer, or an operator has recovered it */
	bool has_left;               /* it left the group once, and never bootstraps again */
	/* from earlier histories; the current one must still pause (has_holder) or raise its token */
	struct lock_carryover owed;
};

void lock_record_fini(struct lock_record *record);   /* leaves it empty and valid */
void lock_record_encode(const struct lock_record *record, struct buffer *out);
/* ERROR_MALFORMED. After OK, release *out with lock_record_fini. */
MUST_CHECK enum error lock_record_decode(struct bytes encoded, struct lock_record *out);

#endif
