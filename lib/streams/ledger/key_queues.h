/*
 * key_queues.h - the open records of an ordered consumer group, in one queue for each key.
 *
 * Only the first record of a queue may run, and only while its key is not locked. Other records are parked. A parked record
 * moves to `released` when it may run. Nothing here is stored: the keys are read again from the records.
 */
#ifndef LEDGER_KEY_QUEUES_H
#define LEDGER_KEY_QUEUES_H

#include "core/base/list.h"
#include "core/base/table.h"

struct open_record;

struct key_queue {
	uint64_t key;
	size_t locks;
	struct list records; /* struct open_record, by offset */
};

struct key_queues {
	struct number_table queues; /* struct key_queue, by key; each has a record or a lock */
	struct list parked, released; /* struct open_record, through its `queue` */
};

void key_queues_init(struct key_queues *keys);
void key_queues_fini(struct key_queues *keys); /* after all records were removed */

void key_queues_add(struct key_queues *keys, uint64_t key, struct open_record *record); /* in the order of the offsets */
void key_queues_remove(struct key_queues *keys, struct open_record *record); /* ignores a record that was not added */
/* Parks the record and returns true, unless it may run. A record that was not added may always run. */
bool key_queues_park(struct key_queues *keys, struct open_record *record);

/* Locks are counted. Locking parks no record by itself. */
void key_queues_lock(struct key_queues *keys, uint64_t key);
void key_queues_unlock(struct key_queues *keys, uint64_t key);

#endif
