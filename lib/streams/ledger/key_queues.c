/* key_queues.c - see key_queues.h. */
#include "streams/ledger/key_queues.h"

#include "core/base/memory.h"
#include "streams/ledger/ledger.h"

static struct key_queue *find_or_add(struct key_queues *keys, uint64_t key)
{
	struct key_queue *queue = number_table_get(&keys->queues, key);

	if (queue == NULL) {
		queue = memory_new(sizeof *queue);
		queue->key = key;
		list_init(&queue->records);
		number_table_put(&keys->queues, key, queue);
	}
	return queue;
}

/* Releases the first record if it may run now, or frees a queue that is no longer used. */
static void advance(struct key_queues *keys, struct key_queue *queue)
{
	if (queue->locks > 0)
		return;
	if (list_is_empty(&queue->records)) {
		memory_free(number_table_remove(&keys->queues, queue->key));
		return;
	}
	struct open_record *first = LIST_OF(queue->records.next, struct open_record, key_place);

	if (!first->is_parked)
		return;
	first->is_parked = false;
	list_move(&keys->released, &first->queue);
}

void key_queues_init(struct key_queues *keys)
{
	keys->queues = (struct number_table){0};
	list_init(&keys->parked);
	list_init(&keys->released);
}

void key_queues_fini(struct key_queues *keys)
{
	ASSERT(list_is_empty(&keys->parked) && list_is_empty(&keys->released));
	number_table_free_all(&keys->queues);
}

void key_queues_add(struct key_queues *keys, uint64_t key, struct open_record *record)
{
	struct key_queue *queue = find_or_add(keys, key);

	ASSERT(list_is_empty(&queue->records) ||
		LIST_OF(queue->records.prev, struct open_record, key_place)->offset < record->offset);
	record->key_queue = queue;
	list_append(&queue->records, &record->key_place);
}

void key_queues_remove(struct key_queues *keys, struct open_record *record)
{
	if (record->key_queue == NULL)
		return;
	list_remove(&record->key_place);
	advance(keys, record->key_queue);
	record->key_queue = NULL;
}

bool key_queues_park(struct key_queues *keys, struct open_record *record)
{
	const struct key_queue *queue = record->key_queue;

	record->is_parked = queue != NULL && (queue->locks > 0 || queue->records.next != &record->key_place);
	if (record->is_parked) {
		list_move(&keys->parked, &record->queue);
	}
	return record->is_parked;
}

void key_queues_lock(struct key_queues *keys, uint64_t key)
{
	find_or_add(keys, key)->locks++;
}

void key_queues_unlock(struct key_queues *keys, uint64_t key)
{
	struct key_queue *queue = number_table_get(&keys->queues, key);

	ASSERT(queue != NULL && queue->locks > 0);
	queue->locks--;
	advance(keys, queue);
}
