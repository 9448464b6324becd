/*
 * store_mapping.h - limits the resident memory of a transaction that deletes many records.
 *
 * LMDB reads the first page of each value that it deletes, and the kernel maps the neighbouring pages too. Replacing a
 * snapshot would make much of the file resident, and LMDB cannot map the file again during a transaction.
 */
#ifndef STORE_STORE_MAPPING_H
#define STORE_STORE_MAPPING_H

#include <lmdb.h>
#include <stdint.h>

#define STORE_MAPPING_STEP (16u << 20) /* bytes of values between two releases */

/* A range within LMDB's read-only mapping, valid for one transaction. All zero: empty. */
struct store_mapping {
	uint8_t *first, *last;
	size_t visited; /* bytes of values since the last release */
};

/*
 * Extends the range over the values of a table, because LMDB does not report the address of its mapping. The transaction must
 * not have written anything: changed values are on the heap, and a release would erase them. Returns 0 or an error of LMDB.
 */
int store_mapping_add(struct store_mapping *mapping, MDB_txn *txn, MDB_dbi table);
/* Counts a value, and releases the pages of the range after each step. Pointers into the range stay valid. */
void store_mapping_visit(struct store_mapping *mapping, const MDB_val *value);

#endif
