/* lease_table.c - see lease_table.h. */
#include "streams/ledger/lease_table.h"

#include <stdlib.h>

#include "core/base/memory.h"
#include "streams/ledger/stream_lease.h"

#define ALLOCATION_OVERHEAD 16 /* bytes */

void lease_table_fini(struct lease_table *table)
{
	heap_fini(&table->expiries); /* it writes to the leases */
	TABLE_EACH (struct record_holder, holder, &table->holders)
		LIST_EACH_OF_SAFE (struct record_lease, lease, place, &holder->leases)
			memory_free(lease);
	number_table_free_all(&table->holders);
	table->count = 0;
}

size_t lease_table_memory(const struct lease_table *table)
{
	return table->count * (sizeof(struct record_lease) + ALLOCATION_OVERHEAD) +
		table->holders.count * (sizeof(struct record_holder) + ALLOCATION_OVERHEAD) +
		table->holders.capacity * sizeof *table->holders.slot + table->expiries.capacity * sizeof(struct heap_node *);
}

static struct record_holder *find_holder(const struct lease_table *table, uint64_t id)
{
	return number_table_get(&table->holders, stream_holder_identity(id));
}

struct record_lease *lease_table_add(struct lease_table *table, uint64_t id, struct open_record *record)
{
	struct record_holder *holder = find_holder(table, id);
	struct record_lease *lease = memory_new(sizeof *lease);

	if (holder == NULL) {
		holder = memory_new(sizeof *holder);
		holder->id = stream_holder_identity(id);
		list_init(&holder->leases);
		number_table_put(&table->holders, holder->id, holder);
	}
	holder->added++;
	lease->holder = holder;
	lease->record = record;
	list_append(&holder->leases, &lease->place);
	table->count++;
	return lease;
}

void lease_table_start(struct lease_table *table, msec now, struct record_lease *lease)
{
	heap_set(&table->expiries, &lease->expiry, (uint64_t)(now + stream_holder_ttl(lease->record->member)));
}

void lease_table_remove(struct lease_table *table, struct record_lease *lease)
{
	list_remove(&lease->place);
	heap_remove(&table->expiries, &lease->expiry);
	if (list_is_empty(&lease->holder->leases))
		memory_free(number_table_remove(&table->holders, lease->holder->id));
	table->count--;
	memory_free(lease);
}

/* A claim has at most STREAM_LEASES_MAX records, and callers usually report them in order. */
struct record_lease *lease_table_find(const struct lease_table *table, uint64_t id, uint64_t offset)
{
	const struct record_holder *holder = find_holder(table, id);

	if (holder == NULL)
		return NULL;
	LIST_EACH_OF (struct record_lease, lease, place, &holder->leases)
		if (lease->record->offset == offset)
			return lease;
	return NULL;
}

struct record_lease *lease_table_first_of(const struct lease_table *table, uint64_t id)
{
	const struct record_holder *holder = find_holder(table, id);

	return holder != NULL ? LIST_OF(holder->leases.next, struct record_lease, place) : NULL;
}

struct record_lease *lease_table_next_due(const struct lease_table *table, msec *due)
{
	struct heap_node *first = heap_first(&table->expiries);

	*due = first != NULL ? (msec)first->key : MSEC_NEVER;
	return first != NULL ? LIST_OF(first, struct record_lease, expiry) : NULL;
}

msec lease_table_last_due(const struct lease_table *table)
{
	msec last = 0;

	TABLE_EACH (const struct record_holder, holder, &table->holders)
		LIST_EACH_OF (const struct record_lease, lease, place, &holder->leases)
			last = msec_max(last, (msec)lease->expiry.key);
	return last;
}

static int compare_offsets(const void *a, const void *b)
{
	uint64_t one = ((const struct dropped_lease *)a)->offset, other = ((const struct dropped_lease *)b)->offset;

	return (one > other) - (one < other);
}

void dropped_leases_init(struct dropped_leases *dropped, const struct lease_table *table)
{
	*dropped = (struct dropped_leases){.lease = memory_new(table->count * sizeof *dropped->lease)};
	TABLE_EACH (const struct record_holder, holder, &table->holders)
		LIST_EACH_OF (const struct record_lease, lease, place, &holder->leases)
			dropped->lease[dropped->count++] = (struct dropped_lease){lease->record->offset, holder->id,
				(msec)lease->expiry.key};
	qsort(dropped->lease, dropped->count, sizeof *dropped->lease, compare_offsets);
}

void dropped_leases_fini(struct dropped_leases *dropped)
{
	memory_free(dropped->lease);
	*dropped = (struct dropped_leases){.count = 0};
}

msec dropped_leases_end(struct dropped_leases *dropped, struct bytes leases)
{
	msec last = 0;

	for (size_t i = 0; dropped->count > 0 && i < leases.size / STREAM_LEASE_SIZE; i++) {
		struct stream_lease ended = stream_lease_at(leases, i);
		struct dropped_lease *lease = bsearch(&(struct dropped_lease){.offset = ended.offset}, dropped->lease,
			dropped->count, sizeof *lease, compare_offsets);

		if (lease != NULL && lease->holder == stream_holder_identity(ended.holder))
			lease->due = 0;
	}
	for (size_t i = 0; i < dropped->count; i++)
		last = msec_max(last, dropped->lease[i].due);
	return last;
}
