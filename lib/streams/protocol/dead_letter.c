/*
 * dead_letter.c - writes off records that no reader will acknowledge: they go to the owner as dead letters, or count as lost.
 *
 * Without retention, a plain consumer that is gone leaves its unacknowledged records in ledger.owed. Another reader may still
 * acknowledge them. They are written off when every remaining account has passed them, just before the window drops them.
 *
 * On disk they stay until a reader has finished them. If that reader's filter skipped them, they become dead letters
 * where that is possible, and otherwise stay for a successor.
 */
#include "streams/protocol/streams_internal.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/minmax.h"

#define ACKNOWLEDGED_RANGES_MAX 1024 /* above this, ranges that no account can still need are dropped */

/* The reader that left the records. */
struct cause {
	const struct account *group; /* NULL: plain consumers */
	bool is_excused;
};

static uint64_t first_in_memory(const struct producer *producer)
{
	return backlog_first(&producer->backlog, producer->next);
}

/* Adds the records of the range that are in memory and match. Without criteria, it adds the whole range. */
static void add_matching(const struct producer *producer, const struct criteria *criteria, struct range range,
	struct ranges *set)
{
	struct ranges matching = {.range = NULL};
	uint64_t offset = u64_max(range.first, first_in_memory(producer));

	if (criteria == NULL) {
		ranges_add(set, range.first, range.end);
		return;
	}
	while (offset < range.end) {
		struct record_cursor record_cursor = backlog_cursor(&producer->backlog, offset);
		struct bytes record;

		for (; offset < range.end && records_next(&record_cursor.rest, &record); offset++)
			if (criteria_match(criteria, record))
				ranges_add(&matching, offset, offset + 1);
		record_cursor_fini(&record_cursor);
	}
	ranges_unite(set, &matching);
	ranges_fini(&matching);
}

static void count_lost(struct producer *producer, uint64_t count, struct cause cause)
{
	struct streams_fact *fact;

	if (count == 0)
		return;
	*(cause.is_excused ? &producer->counts.lost_excused : &producer->counts.lost) += count;
	fact = producer_put_fact(producer, PRODUCER_LOST);
	fact->lost = count;
	fact->is_excused = cause.is_excused;
	if (cause.group != NULL)
		fact->group = cause.group->name;
}

/* Emits the records in producer->picking as dead letters. */
static void emit_picked(struct producer *producer, uint64_t sequence)
{
	const struct picking *picking = &producer->picking;
	struct streams_fact *fact;
	struct blob *message;

	if (picking->count == 0)
		return;
	message = blob_new(0, picking->records.size + picking->bits.size);
	memcpy(message->data, picking->records.data, picking->records.size);
	memcpy(message->data + picking->records.size, picking->bits.data, picking->bits.size);
	message->end = picking->records.size + picking->bits.size;
	fact = producer_put_fact(producer, PRODUCER_UNDELIVERED);
	fact->sequence = sequence;
	fact->count = picking->count;
	fact->message = message;
	fact->records = bytes_of(message->data, picking->records.size);
	fact->picked = bytes_of(message->data + picking->records.size, picking->bits.size);
	fact->ticket = producer->counts.dead_letters += picking->count;
}

/* Emits the records of the set as dead letters, block by block. They must all be in memory. */
static void emit_dead_letters(struct producer *producer, const struct ranges *set)
{
	struct buffer others = {0};
	uint64_t offset = 0;

	for (size_t i = 0; i < set->count;) {
		struct record_cursor record_cursor = backlog_cursor(&producer->backlog, u64_max(offset, set->range[i].first));
		uint64_t span = record_cursor.end - record_cursor.offset;

		buffer_clear(&others);
		memset(buffer_extend(&others, (size_t)(span + 7) / 8), 0xff, (size_t)(span + 7) / 8);
		for (; i < set->count && set->range[i].first < record_cursor.end; i++) {
			for (uint64_t n = u64_max(set->range[i].first, record_cursor.offset);
				n < u64_min(set->range[i].end, record_cursor.end); n++)
				others.data[(n - record_cursor.offset) / 8] &= (uint8_t)~(1u << (n - record_cursor.offset) % 8);
			if (set->range[i].end > record_cursor.end)
				break;
		}
		picking_the_rest(&producer->picking, buffer_bytes(&others), record_cursor.rest, span);
		emit_picked(producer, record_cursor.offset);
		offset = record_cursor.end;
		record_cursor_fini(&record_cursor);
	}
	buffer_fini(&others);
}

static void write_off(struct producer *producer, struct ranges *set, struct cause cause)
{
	uint64_t count = ranges_size(set);

	if (producer->options.tell_undelivered) {
		ranges_remove(set, 0, first_in_memory(producer));
		emit_dead_letters(producer, set);
		count -= ranges_size(set);
	}
	count_lost(producer, count, cause);
}

void write_off_account(struct producer *producer, const struct account *account, bool is_excused)
{
	struct ledger *ledger = &producer->ledger;
	struct ranges left = {.range = NULL};

	ASSERT(producer->options.keep == 0 && !account->is_group);
	ranges_add(&left, account->cursor, first_in_memory(producer));
	add_matching(producer, account->criteria, (struct range){account->cursor, producer->next}, &left);
	ranges_unite(&ledger->owed, &left);
	if (is_excused)
		ranges_unite(&ledger->owed_excused, &left);
	else
		ranges_subtract(&ledger->owed_excused, &left);
	ranges_fini(&left);
	ranges_fini(&ledger->finished); /* needed only with retention */
	ranges_fini(&ledger->filtered);
	if (ledger->acknowledged.count > ACKNOWLEDGED_RANGES_MAX)
		ranges_remove(&ledger->acknowledged, 0, first_in_memory(producer));
	if (account->criteria != NULL)
		add_matching(producer, account->criteria, (struct range){account->first, account->cursor},
			&ledger->acknowledged);
}

/* Removes the records that another reader acknowledged, or that a group is responsible for. */
static void remove_handled(const struct producer *producer, struct ranges *due)
{
	struct range all = {due->range[0].first, due->range[due->count - 1].end};
	struct ranges handled = {.range = NULL};

	LIST_EACH (node, &producer->ledger.accounts) {
		const struct account *account = account_of(node);

		add_matching(producer, account->criteria,
			(struct range){u64_max(account->first, all.first), u64_min(account->cursor, all.end)}, &handled);
	}
	ranges_subtract(due, &producer->ledger.acknowledged);
	ranges_subtract(due, &handled);
	ranges_fini(&handled);
}

void write_off_due(struct producer *producer)
{
	struct ledger *ledger = &producer->ledger;
	struct ranges due = {.range = NULL}, unexcused = {.range = NULL};
	uint64_t passed = UINT64_MAX;

	if (producer->past != NULL || ledger->owed.count == 0)
		return;
	LIST_EACH (node, &ledger->accounts)
		if (account_of(node)->presence != PRESENCE_ABSENT)
			passed = u64_min(passed, account_of(node)->cursor);
	if (ledger->owed.range[0].first >= passed)
		return;
	ranges_unite(&due, &ledger->owed);
	ranges_remove(&due, passed, UINT64_MAX);
	remove_handled(producer, &due);
	ranges_unite(&unexcused, &due);
	ranges_subtract(&unexcused, &ledger->owed_excused);
	ranges_subtract(&due, &unexcused);
	ranges_remove(&ledger->owed, 0, passed);
	ranges_remove(&ledger->owed_excused, 0, passed);
	write_off(producer, &unexcused, (struct cause){.is_excused = false});
	write_off(producer, &due, (struct cause){.is_excused = true});
	ranges_fini(&due);
	ranges_fini(&unexcused);
}

void write_off_note_left(struct producer *producer, const struct account *account)
{
	struct ledger *ledger = &producer->ledger;

	ASSERT(producer->past != NULL && !account->is_group);
	LIST_EACH (node, &ledger->accounts) {
		const struct account *other = account_of(node);

		if (other != account && other->first <= account->cursor && criteria_equal(other->criteria, account->criteria))
			return;
	}
	ranges_add(&ledger->owed, account->cursor, first_in_memory(producer));
	add_matching(producer, account->criteria, (struct range){account->cursor, producer->next}, &ledger->owed);
}

void write_off_skipped(struct producer *producer)
{
	struct ledger *ledger = &producer->ledger;
	struct ranges due = {.range = NULL}, unfinished = {.range = NULL};

	if (producer->past == NULL || ledger->owed.count == 0)
		return;
	ranges_remove(&ledger->owed, 0, ledger->first); /* retention reports what it deletes */
	ledger_unfinished(ledger, &unfinished);
	ranges_unite(&due, &ledger->owed);
	ranges_subtract(&due, &unfinished);
	ranges_subtract(&ledger->owed, &due);
	if (due.count > 0)
		remove_handled(producer, &due);
	ranges_unite(&ledger->stranded, &due);
	ranges_remove(&due, 0, first_in_memory(producer));
	if (producer->options.tell_undelivered && due.count > 0) {
		emit_dead_letters(producer, &due);
		ranges_add(&due, due.range[0].first, due.range[due.count - 1].end);
		absent_readers_serve(&ledger->absent, NULL, &due);
	}
	ranges_fini(&due);
	ranges_fini(&unfinished);
}

struct streams_fact *write_off_record(struct producer *producer, const struct open_record *record, enum streams_fact_kind kind)
{
	struct streams_fact *fact = producer_put_fact(producer, kind);

	fact->sequence = record->offset;
	fact->count = 1;
	fact->attempts = record->attempts;
	fact->status = record->status;
	fact->message = blob_copy(record->encoded);
	fact->records = blob_bytes(fact->message);
	if (producer->options.tell_undelivered)
		fact->ticket = ++producer->counts.dead_letters;
	return fact;
}

void write_off_group(struct producer *producer, struct account *group)
{
	struct ranges left = {.range = NULL}, open = {.range = NULL};

	ASSERT(producer->options.keep == 0 && group->is_group);
	add_matching(producer, group->criteria, (struct range){group->cursor, producer->next}, &left);
	uint64_t count = group->open_count + ranges_size(&left);

	group->missed += count;
	*(producer->options.tell_undelivered ? &group->failed : &group->lost) += count;
	group->cursor = producer->next;
	LIST_EACH_SAFE (node, after, &group->open) {
		struct open_record *record = open_record_of(node);

		if (producer->options.tell_undelivered)
			write_off_record(producer, record, PRODUCER_UNDELIVERED);
		else
			ranges_add(&open, record->offset, record->offset + 1);
		account_finish(group, record);
	}
	ranges_unite(&left, &open);
	write_off(producer, &left, (struct cause){.group = group});
	ranges_fini(&left);
	ranges_fini(&open);
}

/* ---- new records ---- */

/* Sets the bits in producer->delivered of the records that a reader gets later. Returns true if it gets all of them. */
static bool claim(struct producer *producer, const struct record_run *batch, const struct criteria *criteria,
	uint64_t record_max)
{
	struct bytes rest = batch->records, record;

	if (criteria == NULL && rest.size <= record_max)
		return true;
	for (uint64_t n = 0; records_next(&rest, &record); n++)
		if (record.size <= record_max && criteria_match(criteria, record))
			producer->delivered.data[n / 8] |= (uint8_t)(1u << n % 8);
	return false;
}

static bool is_claimed(struct producer *producer, const struct record_run *batch)
{
	LIST_EACH (node, &producer->ledger.accounts) {
		const struct account *account = account_of(node);
		bool reads_later = account->is_group ? account->presence != PRESENCE_ABSENT
						     : account->presence == PRESENCE_AWAITED;

		if (reads_later && claim(producer, batch, account->criteria, UINT64_MAX))
			return true;
	}
	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		const struct subscription *subscription = subscription_at(producer, i);

		if (subscription->lags && claim(producer, batch, subscription->criteria, subscription->record_max))
			return true;
	}
	return false;
}

/* An absent group misses new records. That is a loss, unless the owner writes without any consumer. */
static void pass_absent_group(struct producer *producer, struct account *group, const struct record_run *batch)
{
	uint64_t count = batch->count;

	if (group->criteria != NULL) {
		picking_by_criteria(&producer->picking, group->criteria, batch->records, batch->count);
		count = producer->picking.count;
	}
	group->missed += count;
	group->lost += group->mode.order != ORDER_NONE ? count : 0;
	group->first = group->cursor = producer->next;
	if (producer->subscriptions.count > 0)
		producer->counts.lost += count;
}

void write_off_unwanted(struct producer *producer, const struct record_run *batch, bool is_delivered)
{
	ASSERT(producer->options.keep == 0 && batch->sequence + batch->count == producer->next);
	LIST_EACH (node, &producer->absent)
		pass_absent_group(producer, crew_of(node)->account, batch);
	if (!producer->options.tell_undelivered || is_delivered || is_claimed(producer, batch))
		return;
	picking_the_rest(&producer->picking, buffer_bytes(&producer->delivered), batch->records, batch->count);
	emit_picked(producer, batch->sequence);
}
