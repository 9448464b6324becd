/*
 * ledger.c - see ledger.h.
 *
 * Delivering and acknowledging change only one account. The sets over all accounts are computed on demand: about once a second,
 * and when a consumer connects or leaves.
 */
#include "streams/ledger/ledger.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "streams/records/records.h"

/* Limit for `finished`. Beyond it, the newest ranges are forgotten, so their records are redelivered. */
#define FINISHED_RANGES_MAX (2 * LEDGER_OPEN_MAX)
#define ALLOCATION_OVERHEAD 16 /* bytes */
#define WAIT_ORDER_BITS 16 /* of the offset in the key of a waiting record: equal times mostly keep their order */

static void raise_to(uint64_t *value, uint64_t least)
{
	if (*value < least)
		*value = least;
}

/* ---- changed records ---- */

void account_note_change(struct account *account, struct open_record *record)
{
	struct record_changes *changes = &account->changes;

	if (record->offset >= changes->from || record->change != 0)
		return;
	changes->change = memory_grow(changes->change, &changes->capacity, changes->count + 1, sizeof *changes->change);
	changes->change[changes->count++] = (struct record_change){record->offset, record};
	record->change = (uint32_t)changes->count;
}

void account_note_changes_from(struct account *account, uint64_t offset)
{
	account->changes.from = u64_min(account->changes.from, offset);
}

void account_forget_changes(struct account *account)
{
	struct record_changes *changes = &account->changes;

	for (size_t i = 0; i < changes->count; i++)
		if (changes->change[i].record != NULL)
			changes->change[i].record->change = 0;
	memory_free(changes->change);
	*changes = (struct record_changes){.from = account->cursor};
}

/* ---- accounts ---- */

void account_set_criteria(struct account *account, const struct criteria *criteria)
{
	criteria_free(account->criteria);
	account->criteria = criteria_copy(criteria);
}

void account_set_label(struct account *account, struct bytes label)
{
	if (label.size == 0)
		return;
	memory_free(account->label);
	account->label = memory_new(label.size + 1);
	memcpy(account->label, label.data, label.size);
}

void account_lose(struct account *account, uint64_t count)
{
	account->missed += count;
	account->lost += count;
}

uint64_t account_offset(const struct account *account)
{
	LIST_EACH (node, &account->open)
		if (!account_keeps(account, open_record_of(node)))
			return open_record_of(node)->offset;
	return account->cursor;
}

uint64_t account_first_needed(const struct account *account)
{
	return account->open_count > 0 ? open_record_of(account->open.next)->offset : account->cursor;
}

uint64_t account_backlog(const struct account *account, uint64_t next)
{
	return account->open_count - account_kept(account) + (next - account->cursor);
}

static void add_content(struct account *account, struct open_record *record)
{
	struct bytes rest = record->encoded, content;

	record->size = (uint32_t)record->encoded.size;
	account->open_bytes += record->size;
	if (account->mode.order != ORDER_NONE && records_next(&rest, &content))
		key_queues_add(&account->keys, group_mode_key(&account->mode, content), record);
}

static struct open_record *open_before(struct account *account, struct list *next, uint64_t offset, struct bytes encoded)
{
	size_t inline_size = encoded.size <= LEDGER_INLINE_MAX ? encoded.size : 0;
	struct open_record *record = memory_new(sizeof *record + inline_size);

	ASSERT(account->is_group && account->open_count < LEDGER_OPEN_MAX);
	ASSERT(next->prev == &account->open || open_record_of(next->prev)->offset < offset);
	account_note_changes_from(account, offset);
	record->offset = offset;
	record->is_marked = offset < account->exposed;
	if (inline_size > 0)
		memmove(record->own, encoded.data, inline_size); /* GCC turns a bounded memcpy into a slow `rep movs` */
	record->encoded = bytes_of(record->own, inline_size);
	list_init(&record->queue);
	list_append(next, &record->place);
	account->open_count++;
	account->inline_bytes += inline_size;
	if (inline_size < encoded.size)
		account_load(account, record, encoded);
	else
		add_content(account, record);
	return record;
}

struct open_record *account_open(struct account *account, uint64_t offset, struct bytes encoded)
{
	return open_before(account, &account->open, offset, encoded);
}

struct open_record *account_open_before(struct account *account, struct list *next, uint64_t offset)
{
	ASSERT(next == &account->open || offset < open_record_of(next)->offset);
	if (offset < account->first)
		account->first = offset;
	return open_before(account, next, offset, bytes_of(NULL, 0));
}

void account_load(struct account *account, struct open_record *record, struct bytes encoded)
{
	ASSERT(record->encoded.size == 0 && encoded.size > 0);
	record->loaded = memory_copy(encoded.data, encoded.size);
	record->encoded = bytes_of(record->loaded, encoded.size);
	account->loaded_bytes += encoded.size;
	if (record->size == 0)
		add_content(account, record);
}

size_t open_record_content_size(const struct open_record *record)
{
	struct bytes rest = record->encoded, content;

	return records_next(&rest, &content) ? content.size : record->size - record->head_size;
}

void account_drop_copy(struct account *account, struct open_record *record)
{
	if (record->loaded == NULL)
		return;
	record->head_size = (uint8_t)(record->size - open_record_content_size(record));
	account->loaded_bytes -= record->encoded.size;
	memory_free(record->loaded);
	record->loaded = NULL;
	record->encoded = bytes_of(record->own, 0);
}

size_t account_index_memory(const struct account *account)
{
	const struct number_table *keys = &account->keys.queues;

	return account->open_count * (sizeof(struct open_record) + 2 * ALLOCATION_OVERHEAD) + account->inline_bytes +
		keys->count * (sizeof(struct key_queue) + ALLOCATION_OVERHEAD) + keys->capacity * sizeof *keys->slot +
		account->waiting.capacity * sizeof(struct heap_node *);
}

void account_set_block(struct account *account, struct open_record *record, enum record_block block)
{
	account_note_change(account, record);
	account->blocked -= record->block == BLOCK_ACTIVE;
	account->blocked += block == BLOCK_ACTIVE;
	record->block = (uint8_t)block;
}

void account_delay(struct account *account, struct open_record *record, msec due)
{
	ASSERT(due >= 0);
	account_note_change(account, record);
	heap_set(&account->waiting, &record->wait, (uint64_t)due << WAIT_ORDER_BITS | record->offset % (1u << WAIT_ORDER_BITS));
}

void account_end_delay(struct account *account, struct open_record *record)
{
	if (!open_record_waits(record))
		return;
	account_note_change(account, record);
	heap_remove(&account->waiting, &record->wait);
	if (account->waiting.count == 0)
		heap_fini(&account->waiting);
}

struct open_record *account_next_due(const struct account *account, msec *due)
{
	struct heap_node *first = heap_first(&account->waiting);

	*due = first != NULL ? (msec)(first->key >> WAIT_ORDER_BITS) : MSEC_NEVER;
	return first != NULL ? LIST_OF(first, struct open_record, wait) : NULL;
}

void account_finish(struct account *account, struct open_record *record)
{
	ASSERT(account->open_count > 0 && account->open_bytes >= record->size);
	list_remove(&record->place);
	list_remove(&record->queue);
	account_end_delay(account, record);
	key_queues_remove(&account->keys, record);
	account_set_block(account, record, BLOCK_NONE);
	if (record->change != 0) /* account_set_block has noted it */
		account->changes.change[record->change - 1].record = NULL;
	account->open_count--;
	account->open_bytes -= record->size;
	*(record->loaded != NULL ? &account->loaded_bytes : &account->inline_bytes) -= record->encoded.size;
	stamp_drop(&record->stamp);
	memory_free(record->loaded);
	memory_free(record);
}

static void finish_all(struct account *account)
{
	LIST_EACH_SAFE (node, after, &account->open)
		account_finish(account, open_record_of(node));
}

/* Omits kept records. Open records are usually consecutive, so the walk ends as soon as the rest are. Periodic passes over
 * millions of them would leave no time for their delivery. It may also omit those from `limit` on. */
static void add_open(const struct account *account, uint64_t limit, struct ranges *set)
{
	uint64_t left = account->open_count, kept = account_kept(account);

	LIST_EACH (node, &account->open) {
		uint64_t offset = open_record_of(node)->offset, end = open_record_of(account->open.prev)->offset + 1;

		if (offset >= limit)
			return;
		if (end - offset == left-- && kept == 0) {
			ranges_add(set, offset, end);
			return;
		}
		if (account_keeps(account, open_record_of(node)))
			kept--;
		else
			ranges_add(set, offset, offset + 1);
	}
}

static void add_done_in(const struct account *account, struct range range, struct ranges *set)
{
	struct ranges done = {.range = NULL}, open = {.range = NULL};
	uint64_t first = account->first;

	add_open(account, range.end, &open);
	for (size_t i = 0; i < open.count; i++) {
		ranges_add(&done, first, open.range[i].first);
		first = open.range[i].end;
	}
	ranges_fini(&open);
	ranges_add(&done, first, u64_min(account->cursor, range.end));
	ranges_remove(&done, 0, range.first);
	ranges_unite(set, &done);
	ranges_fini(&done);
}

void account_add_done(const struct account *account, struct ranges *set)
{
	add_done_in(account, (struct range){0, UINT64_MAX}, set);
}

/* The same, but only under the account's present filter. */
static void add_covered(const struct account *account, struct ranges *set)
{
	add_done_in(account, (struct range){account->criteria_from, UINT64_MAX}, set);
}

static uint64_t first_covered(const struct account *account)
{
	return u64_max(account->first, account->criteria_from);
}

bool account_has_all(const struct account *account)
{
	return account->criteria == NULL && !account->has_gaps;
}

static void free_account(struct account *account)
{
	finish_all(account);
	account_forget_changes(account);
	checkpoint_image_fini(&account->taken);
	key_queues_fini(&account->keys);
	buffer_fini(&account->lessees);
	list_remove(&account->place);
	criteria_free(account->criteria);
	memory_free(account->label);
	memory_free(account);
}

struct account *ledger_open_account(struct ledger *ledger, uint64_t first, const struct criteria *criteria)
{
	struct account *account = memory_new(sizeof *account);

	ASSERT(first <= ledger->next);
	account->first = account->cursor = first;
	account->criteria = criteria_copy(criteria);
	list_init(&account->open);
	key_queues_init(&account->keys);
	list_append(&ledger->accounts, &account->place);
	return account;
}

static void limit(struct ranges *set)
{
	if (set->count > FINISHED_RANGES_MAX)
		set->count = FINISHED_RANGES_MAX;
}

static void add_passed(struct ledger *ledger, const struct account *account)
{
	account_add_done(account, &ledger->finished);
	if (account_has_all(account))
		add_covered(account, &ledger->acknowledged);
	else
		account_add_done(account, &ledger->filtered);
}

void ledger_add_done(struct ledger *ledger, const struct account *account)
{
	add_passed(ledger, account);
	if (account->is_group)
		raise_to(&ledger->exposed, account->cursor > account->exposed ? account->cursor : account->exposed);
	else if (account->cursor > account->first)
		raise_to(&ledger->consumed, account->cursor);
	if (account->has_successors)
		succession_add(&ledger->succession, account->criteria, (struct range){account->first, account->cursor});
}

static void serve_absent(struct ledger *ledger, const struct account *account)
{
	struct ranges done = {.range = NULL};

	if (ledger->absent.count == 0)
		return;
	add_covered(account, &done);
	absent_readers_serve(&ledger->absent, account->criteria, &done);
	ranges_fini(&done);
}

void ledger_close_account(struct ledger *ledger, struct account *account)
{
	ledger_add_done(ledger, account);
	serve_absent(ledger, account);
	limit(&ledger->filtered);
	limit(&ledger->finished);
	free_account(account);
}

struct account *ledger_find_group(const struct ledger *ledger, const struct id *name)
{
	LIST_EACH (node, &ledger->accounts)
		if (account_of(node)->is_group && id_equal(&account_of(node)->name, name))
			return account_of(node);
	return NULL;
}

void ledger_rewind(struct ledger *ledger, struct account *account, uint64_t offset)
{
	ASSERT(account->is_group && offset <= ledger->next);
	account_add_done(account, &ledger->finished);
	ranges_add(&ledger->finished, account->first, offset);
	if (account->criteria != NULL)
		account_add_done(account, &ledger->filtered);
	else
		ranges_remove(&ledger->filtered, first_covered(account), offset);
	limit(&ledger->finished);
	finish_all(account);
	raise_to(&account->exposed, account->cursor);
	account->first = account->cursor = offset;
	account->missed = account->criteria_from = 0;
}

/* ---- derived sets ---- */

static void list_unfinished(const struct ledger *ledger, uint64_t end, struct ranges *out)
{
	struct ranges done = {.range = NULL};

	ASSERT(out->count == 0);
	LIST_EACH (node, &ledger->accounts)
		add_done_in(account_of(node), (struct range){0, end}, &done);
	ranges_add(out, ledger->first, end);
	ranges_subtract(out, &ledger->finished);
	ranges_subtract(out, &done);
	ranges_fini(&done);
}

void ledger_unfinished(const struct ledger *ledger, struct ranges *out)
{
	list_unfinished(ledger, ledger->next, out);
}

uint64_t ledger_first_unfinished(const struct ledger *ledger)
{
	struct ranges unfinished = {.range = NULL};
	uint64_t first;

	ledger_unfinished(ledger, &unfinished);
	first = ranges_lowest(&unfinished, ledger->next);
	ranges_fini(&unfinished);
	return first;
}

/* A group can still deliver the open records that it has a copy of. */
static void remove_copies(const struct ledger *ledger, struct ranges *set)
{
	LIST_EACH (node, &ledger->accounts) {
		struct ranges copies = {.range = NULL};

		if (set->count == 0)
			return;
		LIST_EACH (open, &account_of(node)->open)
			if (open_record_of(open)->encoded.size > 0)
				ranges_add(&copies, open_record_of(open)->offset, open_record_of(open)->offset + 1);
		ranges_subtract(set, &copies);
		ranges_fini(&copies);
	}
}

void ledger_expire(struct ledger *ledger, uint64_t first)
{
	struct ranges unfinished = {.range = NULL};

	ASSERT(first >= ledger->first && first <= ledger->next);
	list_unfinished(ledger, first, &unfinished);
	remove_copies(ledger, &unfinished);
	ledger->expired += ranges_size(&unfinished);
	ranges_fini(&unfinished);
	ranges_remove(&ledger->finished, 0, first);
	ranges_remove(&ledger->acknowledged, 0, first);
	ranges_remove(&ledger->filtered, 0, first);
	ranges_remove(&ledger->stranded, 0, first);
	absent_readers_expire(&ledger->absent, first);
	succession_expire(&ledger->succession, first);
	ledger->first = first;
}

static void add_backlog(const struct account *group, uint64_t next, struct ranges *set)
{
	struct ranges backlog = {.range = NULL};

	add_open(group, UINT64_MAX, &backlog);
	ranges_add(&backlog, group->cursor, next);
	ranges_unite(set, &backlog);
	ranges_fini(&backlog);
}

/* An element of the array that ledger_only_copies sorts. */
struct filtered {
	const struct criteria *filter;
	const struct account *account;
};

static int compare_filters(const void *a, const void *b)
{
	return criteria_compare(((const struct filtered *)a)->filter, ((const struct filtered *)b)->filter);
}

/* Adds the backlogs of accounts that have the same filter, without the records that one of them has acknowledged. */
static void add_only_copies(const struct ledger *ledger, enum presence presence, const struct filtered *same, size_t count,
	struct ranges *set)
{
	struct ranges backlog = {.range = NULL}, done = {.range = NULL};

	for (size_t i = 0; i < count; i++)
		if (same[i].account->is_group && same[i].account->presence >= presence)
			add_backlog(same[i].account, ledger->next, &backlog);
	for (size_t i = 0; i < count && backlog.count > 0; i++)
		if (!same[i].account->has_gaps)
			add_covered(same[i].account, &done);
	ranges_subtract(&backlog, &done);
	ranges_unite(set, &backlog);
	ranges_fini(&backlog);
	ranges_fini(&done);
}

void ledger_only_copies(const struct ledger *ledger, enum presence presence, struct ranges *out)
{
	struct ranges done = {.range = NULL};
	struct filtered *sorted = NULL;
	size_t count = 0, capacity = 0;

	ASSERT(out->count == 0);
	LIST_EACH (node, &ledger->accounts) {
		sorted = memory_grow(sorted, &capacity, count + 1, sizeof *sorted);
		sorted[count++] = (struct filtered){account_of(node)->criteria, account_of(node)};
	}
	if (count > 0)
		qsort(sorted, count, sizeof *sorted, compare_filters);
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && criteria_equal(sorted[end].filter, sorted[first].filter))
			end++;
		add_only_copies(ledger, presence, sorted + first, end - first, out);
	}
	memory_free(sorted);
	LIST_EACH (node, &ledger->accounts)
		if (out->count > 0 && account_has_all(account_of(node)))
			add_covered(account_of(node), &done);
	ranges_subtract(out, &done);
	ranges_subtract(out, &ledger->acknowledged);
	ranges_remove(out, 0, ledger->first);
	ranges_fini(&done);
}

/* Returns the first retained record of the set that no reader with these criteria, or with none, has acknowledged or will
 * get. Frees the set. */
static uint64_t first_uncovered(const struct ledger *ledger, const struct criteria *criteria, struct ranges *set)
{
	LIST_EACH_OF (const struct account, account, place, &ledger->accounts) {
		if (account->criteria == NULL ? !account->has_gaps : criteria_equal(account->criteria, criteria))
			ranges_remove(set, first_covered(account),
				account->presence == PRESENCE_CONNECTED ? UINT64_MAX : account_offset(account));
	}
	ranges_subtract(set, &ledger->acknowledged);
	if (criteria != NULL && criteria_equal(ledger->succession.criteria, criteria))
		ranges_subtract(set, &ledger->succession.done);
	ranges_remove(set, 0, ledger->first);
	uint64_t first = ranges_lowest(set, ledger->next);
	ranges_fini(set);
	return first;
}

uint64_t ledger_first_unclaimed(const struct ledger *ledger, const struct criteria *criteria)
{
	struct ranges filtered = {.range = NULL};

	ranges_unite(&filtered, &ledger->filtered);
	LIST_EACH (node, &ledger->accounts)
		if (!account_has_all(account_of(node)))
			ranges_add(&filtered, account_of(node)->first, ledger->next);
	return first_uncovered(ledger, criteria, &filtered);
}

uint64_t ledger_first_unserved(const struct ledger *ledger, const struct criteria *criteria)
{
	struct ranges unserved = {.range = NULL};

	for (size_t i = 0; i < ledger->absent.count; i++)
		if (criteria_equal(ledger->absent.reader[i].criteria, criteria))
			ranges_unite(&unserved, &ledger->absent.reader[i].unserved);
	return first_uncovered(ledger, criteria, &unserved);
}

void ledger_serve_absent(struct ledger *ledger)
{
	absent_readers_serve(&ledger->absent, NULL, &ledger->acknowledged);
	absent_readers_serve(&ledger->absent, ledger->succession.criteria, &ledger->succession.done);
	LIST_EACH (node, &ledger->accounts)
		serve_absent(ledger, account_of(node));
}

uint64_t ledger_lowest(const struct ledger *ledger, enum presence presence)
{
	uint64_t lowest = UINT64_MAX;

	LIST_EACH (node, &ledger->accounts)
		if (account_of(node)->presence <= presence && account_offset(account_of(node)) < lowest)
			lowest = account_offset(account_of(node));
	return lowest;
}

void ledger_mark_all(struct ledger *ledger)
{
	ledger->exposed = ledger->next;
	LIST_EACH (node, &ledger->accounts) {
		account_of(node)->exposed = ledger->next;
		if (account_of(node)->mode.order != ORDER_NONE)
			buffer_append(&account_of(node)->lessees, group_lessees_unknown());
		LIST_EACH (open, &account_of(node)->open)
			open_record_of(open)->is_marked = true;
	}
}

/* ---- lifecycle ---- */

void ledger_init(struct ledger *ledger, uint64_t first, uint64_t next)
{
	ASSERT(first <= next);
	*ledger = (struct ledger){.first = first, .next = next, .interrupted = UINT64_MAX};
	list_init(&ledger->accounts);
}

void ledger_fini(struct ledger *ledger)
{
	LIST_EACH_SAFE (node, after, &ledger->accounts)
		free_account(account_of(node));
	ranges_fini(&ledger->acknowledged);
	ranges_fini(&ledger->finished);
	succession_fini(&ledger->succession);
	absent_readers_fini(&ledger->absent);
	ranges_fini(&ledger->filtered);
	ranges_fini(&ledger->stranded);
	ranges_fini(&ledger->owed);
	ranges_fini(&ledger->owed_excused);
}

static void check_account(const struct account *account, uint64_t next)
{
	uint64_t least = account->first;
	size_t count = 0, bytes = 0, copied = 0;

	LIST_EACH (node, &account->open) {
		ASSERT(open_record_of(node)->offset >= least);
		least = open_record_of(node)->offset + 1;
		bytes += open_record_of(node)->size;
		copied += open_record_of(node)->encoded.size;
		count++;
	}
	ASSERT(least <= account->cursor && account->cursor <= next);
	ASSERT(count == account->open_count && bytes == account->open_bytes && count <= LEDGER_OPEN_MAX);
	ASSERT(copied == account->inline_bytes + account->loaded_bytes);
	ASSERT(account->is_group || (count == 0 && account->presence != PRESENCE_ABSENT));
}

void ledger_check(const struct ledger *ledger)
{
	ASSERT(ledger->first <= ledger->next && ledger->exposed <= ledger->next && ledger->consumed <= ledger->next);
	ranges_check(&ledger->acknowledged);
	ranges_check(&ledger->finished);
	ranges_check(&ledger->filtered);
	ranges_check(&ledger->stranded);
	ranges_check(&ledger->succession.done);
	ranges_check(&ledger->succession.skips);
	ranges_check(&ledger->owed);
	ranges_check(&ledger->owed_excused);
	LIST_EACH (node, &ledger->accounts)
		check_account(account_of(node), ledger->next);
}
