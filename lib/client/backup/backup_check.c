/*
 * backup_check.c - see backup_check.h.
 *
 * The collection itself judges the items. Whether it accepts one depends on the previous item, and for a lease or a TTL also on
 * the entry with its key. So the content is restored in windows that overlap by one item, and a window of leases and TTLs is
 * preceded by their entries.
 */
#include "client/backup/backup_check.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/wire/cbor.h"
#include "stores/collections/sequence.h"

#define WINDOW_SIZE (1u << 20) /* bytes */

struct check {
	const struct backup_store *store;
	struct bytes entries; /* the part of the content that has them */
	struct bytes unsearched; /* the end of `entries` */
	struct bytes searched_key; /* of the last search */
	struct bytes item[BACKUP_CHECK_WINDOW + 1]; /* the window; borrowed from the content */
	size_t count, size;
};

/* An entry is [key, ...], or [priority, key, value] in a queue. A lease or a TTL is [null, key, value]. */
static struct bytes key_of(const struct check *check, struct bytes item)
{
	struct cbor in;

	cbor_init_list(&in, item, SIZE_MAX);
	if (cbor_peek(&in) == CBOR_NULL)
		cbor_null(&in);
	else if (check->store->shape.kind == COLLECTION_PQUEUE)
		(void)cbor_bytes(&in);
	return cbor_bytes(&in);
}

static bool find_entry(struct check *check, struct bytes key, struct bytes *entry)
{
	check->searched_key = key;
	for (struct bytes rest = check->unsearched; sequence_next(&rest, entry); check->unsearched = rest) {
		int order = bytes_compare(key_of(check, *entry), key);

		if (order >= 0)
			return order == 0;
		backup_pager_count(check->store->pager, entry->size);
	}
	return false;
}

static void add(struct check *check, struct bytes item)
{
	check->item[check->count++] = item;
	check->size += item.size;
	backup_pager_count(check->store->pager, item.size);
}

static int compare_offsets(const void *a, const void *b)
{
	const struct bytes *first = a, *second = b;

	return (first->data > second->data) - (first->data < second->data);
}

/* Restores the items in the order of the file, each once. Those from `kept` on, at most two, begin the next window. */
static bool check_window(struct check *check, size_t kept)
{
	struct state state = collection_new(&check->store->shape);
	struct bytes overlap[2];
	size_t overlap_count = check->count - kept;
	bool is_valid = true;

	memcpy(overlap, check->item + kept, overlap_count * sizeof *overlap);
	qsort(check->item, check->count, sizeof *check->item, compare_offsets);
	for (size_t i = 0; is_valid && i < check->count; i++)
		if (i == 0 || check->item[i].data != check->item[i - 1].data)
			is_valid = state.ops->restore(state.self, check->item[i]) == OK;
	state.ops->free(state.self);
	check->count = check->size = 0;
	for (size_t i = 0; i < overlap_count; i++)
		add(check, overlap[i]);
	return is_valid;
}

/* Adds a lease or a TTL with its entry. Returns false if the keys descend here. */
static bool add_with_entry(struct check *check, struct bytes item)
{
	struct bytes key = key_of(check, item), entry;
	bool ascends = bytes_compare(key, check->searched_key) >= 0;

	if (!ascends)
		check->unsearched = check->entries;
	if (find_entry(check, key, &entry))
		add(check, entry);
	add(check, item);
	return ascends;
}

bool backup_check_collection(const struct backup_store *store)
{
	struct check *check = memory_new(sizeof *check);
	struct bytes rest = store->content, item;
	size_t previous = 0; /* where the last item begins in the window, with its entry */
	bool is_valid = true, ascends = true;

	check->store = store;
	for (uint64_t number = 0; is_valid && sequence_next(&rest, &item); number++) {
		/* Leases ascend by key, and then TTLs do. Other orders fail at once, so there are only a few searches. */
		if (!ascends || check->count >= BACKUP_CHECK_WINDOW || check->size >= WINDOW_SIZE)
			is_valid = check_window(check, previous);
		previous = check->count;
		if (number < store->entries) {
			check->entries = check->unsearched = bytes_of(store->content.data, store->content.size - rest.size);
			add(check, item);
		} else {
			ascends = add_with_entry(check, item);
		}
	}
	is_valid = is_valid && rest.size == 0 && check_window(check, check->count);
	memory_free(check);
	return is_valid;
}
