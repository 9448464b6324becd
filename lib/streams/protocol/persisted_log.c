/* persisted_log.c - see persisted_log.h. */
#include "streams/protocol/persisted_log.h"

#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "streams/ledger/ledger_filters.h"
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"

#include <string.h>

/* ---- retention ---- */

uint64_t producer_first(const struct producer *producer)
{
	return producer->past != NULL ? producer->ledger.first : backlog_first(&producer->backlog, producer->next);
}

/* Reports the records before `first` that absent readers needed. A spool loses those that no other reader acknowledged. */
static void report_deleted_backlog(struct producer *producer, uint64_t first)
{
	struct ranges held = {.range = NULL}, unserved = {.range = NULL};

	absent_readers_held(&producer->ledger.absent, &held);
	absent_readers_unserved(&producer->ledger.absent, &unserved);
	ranges_remove(&held, first, UINT64_MAX);
	ranges_remove(&unserved, first, UINT64_MAX);
	if (held.count > 0)
		producer_put_fact(producer, PRODUCER_BACKLOG_RELEASED)->untaken = ranges_size(&held);
	if (producer->past->is_spool)
		producer->counts.lost += ranges_size(&unserved);
	ranges_fini(&held);
	ranges_fini(&unserved);
}

/* A spool with only filtering readers stays at its limit, so the total is reported only when it reaches a new power of two. */
static void report_deleted_unclaimed(struct producer *producer, uint64_t first)
{
	uint64_t before = producer->counts.unclaimed;

	producer->counts.unclaimed += first - u64_min(first, ledger_first_unclaimed(&producer->ledger, NULL));
	if ((producer->counts.unclaimed ^ before) > before)
		producer_put_fact(producer, PRODUCER_FILTERED_RELEASED)->untaken = producer->counts.unclaimed;
}

void producer_retained_from(struct streams *streams, msec now, struct producer *producer, uint64_t first, struct outbox *out)
{
	ASSERT(producer->streams == streams && producer->past != NULL && first <= producer->next);
	window_pass_filtered(producer);
	ledger_serve_absent(&producer->ledger);
	write_off_skipped(producer);
	if (first <= producer->ledger.first)
		return;
	report_deleted_backlog(producer, first);
	if (producer->past->is_spool)
		report_deleted_unclaimed(producer, first);
	ledger_expire(&producer->ledger, first);
	crews_expire(producer);
	crews_feed(producer, now, out);
	window_update(producer);
}

void producer_note_damage(struct producer *producer, uint64_t first, uint64_t count)
{
	uint64_t end = first < producer->next && count < producer->next - first ? first + count : producer->next;

	producer->counts.damaged += count;
	producer->ledger.unnumbered += first == UINT64_MAX ? count : 0;
	ranges_add(&producer->counts.damaged_offsets, first, end);
}

/* Returns the first offset that a spool must retain for its accounts. */
static uint64_t needed_by_accounts(const struct producer *producer)
{
	uint64_t needed = UINT64_MAX;

	LIST_EACH (node, &producer->ledger.accounts) {
		const struct account *account = account_of(node);

		if (account->is_group || producer->options.on_slow == SLOW_BLOCK)
			needed = u64_min(needed, account_first_needed(account));
	}
	return needed;
}

/* Returns the first offset that a spool retains while it has room. */
static uint64_t wanted_by_readers(const struct ledger *ledger)
{
	struct ranges held = {.range = NULL};

	absent_readers_held(&ledger->absent, &held);
	uint64_t wanted = u64_min(ranges_lowest(&held, UINT64_MAX), ledger_lowest(ledger, PRESENCE_AWAITED));
	ranges_fini(&held);
	return u64_min(wanted, ledger_first_unclaimed(ledger, NULL));
}

struct deletion_limits producer_deletion_limits(const struct producer *producer, msec now, enum deletion_rule rule)
{
	const struct ledger *ledger = &producer->ledger;
	bool is_starting = now - producer->started_at < STREAM_STARTUP;
	uint64_t needed;

	if (rule == DELETE_FINISHED) {
		needed = u64_min(ledger_first_unfinished(ledger), needed_by_accounts(producer));
		return (struct deletion_limits){needed,
			u64_min(needed, is_starting || producer->is_gathering ? ledger->first : wanted_by_readers(ledger))};
	}
	if (producer->options.on_slow != SLOW_BLOCK)
		return (struct deletion_limits){UINT64_MAX, UINT64_MAX};
	needed = ledger_lowest(ledger, PRESENCE_AWAITED);
	/* Expiry waits for a disconnected reader only if the producer's own restart disconnected it. */
	if (rule == DELETE_BY_AGE)
		needed = u64_min(ledger_lowest(ledger, PRESENCE_CONNECTED),
			is_starting ? u64_max(needed, ledger->interrupted) : UINT64_MAX);
	return (struct deletion_limits){needed, needed};
}

/* ---- runs ---- */

void past_begin(struct producer *producer, const struct past *from)
{
	struct known_past *past = memory_new(sizeof *past);

	ASSERT(from->runs > 0 && from->runs <= STREAM_RUNS_MAX && from->first <= from->next);
	past->is_spool = from->is_spool;
	past->next = from->next;
	past->runs = from->runs;
	memcpy(past->run, from->run, from->runs * sizeof from->run[0]);
	producer->past = past;
	producer->run = from->run[from->runs - 1].number;
	producer->next = from->next;
	ledger_init(&producer->ledger, from->first, from->next);
	if (!ledger_decode(&producer->ledger, from->offsets) || !from->was_clean)
		ledger_mark_all(&producer->ledger);
	ledger_filters_decode(&producer->ledger, from->filters);
	producer->start_offset = ledger_first_unfinished(&producer->ledger);
	producer->start_succession = succession_copy(&producer->ledger.succession);
	crews_restore(producer, producer->started_at);
	readers_restore(producer);
	crews_expire(producer);
}

bool producer_was_read_by(const struct producer *producer, const struct reader_claim *claim)
{
	const struct known_past *past = producer->past;

	if (claim->run == producer->run && claim->next <= producer->next)
		return true;
	for (size_t i = 0; past != NULL && i + 1 < past->runs; i++)
		if (past->run[i].number == claim->run && claim->next <= past->run[i + 1].first)
			return true;
	return false;
}

bool producer_ran_without(const struct producer *producer, const struct reader_claim *claim)
{
	const struct known_past *past = producer->past;

	for (size_t i = 0; past != NULL && i + 2 < past->runs; i++)
		if (past->run[i].number == claim->run)
			return true;
	return false;
}

/* ---- replay from disk ---- */

void producer_want(struct producer *producer, uint64_t sequence)
{
	struct streams_fact *fact = producer_put_fact(producer, PRODUCER_WANTED);

	ASSERT(producer->past != NULL && sequence >= producer->ledger.first && sequence < producer->next);
	fact->sequence = sequence;
}

/* part: NULL if the records in `range` are unreadable. */
static void supply_subscription(struct subscription *subscription, const struct record_cursor *part, struct range range)
{
	subscription->asks = false;
	record_cursor_fini(&subscription->excerpt);
	if (part != NULL) {
		subscription->excerpt = record_cursor_share(part, subscription->unsent);
		return;
	}
	range.end = u64_min(range.end, subscription->limit);
	subscription->dropped += range.end - subscription->unsent;
	subscription->unsent = range.end;
}

/* Serves every reader that waits for one of these records. */
static void serve(struct producer *producer, msec now, const struct record_cursor *part, struct range range, struct outbox *out)
{
	for (size_t i = 0; i < receiver_count(producer); i++) {
		struct subscription *subscription = receiver_at(producer, i);

		if (!subscription->asks || subscription->unsent < range.first || subscription->unsent >= range.end)
			continue;
		supply_subscription(subscription, part, range);
		producer_catch_up(subscription, now, subscription->unsent, out);
	}
	LIST_EACH_OF (struct crew, crew, place, &producer->crews) {
		if (!crew->asks || crew->wanted < range.first || crew->wanted >= range.end)
			continue;
		crew_supply(crew, part, range);
		if (crew_attendance(crew) > 0)
			crew_feed(crew, now, out);
	}
	if (part != NULL && producer->options.requires_groups)
		crews_supply_scans(producer, part);
}

void producer_supply(struct streams *streams, msec now, struct producer *producer, struct supply batch, struct outbox *out)
{
	struct range range = {batch.sequence, batch.sequence + batch.count};
	struct record_cursor part = {.message = batch.blob, .first = range.first, .offset = range.first, .end = range.end};

	ASSERT(producer->streams == streams && batch.count > 0 && producer->past != NULL);
	if (batch.blob != NULL) {
		part.rest = blob_bytes(batch.blob);
		stream_wire_batch(batch.blob, batch.sequence, batch.count);
		if (batch.stamps != NULL)
			record_cursor_add_stamps(&part, batch.stamps);
		if (batch.compressed != NULL)
			part.compressed = blob_keep(batch.compressed);
	}
	ASSERT(range.end <= producer->next);
	serve(producer, now, batch.blob != NULL ? &part : NULL, range, out);
	record_cursor_fini(&part);
}

/* ---- offset lookup ---- */

static bool needs_start_lookup(const struct producer *producer, const struct wish *wish)
{
	if (wish->from.kind != ORIGIN_AGE)
		return false;
	return wish->room > 0 ? crew_find(producer, &wish->name) == NULL : !producer_was_read_by(producer, &wish->reader);
}

static bool needs_end_lookup(const struct producer *producer, const struct wish *wish)
{
	if (producer->options.is_leader)
		return !wish->has_end;
	return wish->has_intro && wish->room == 0 && wish->intro.to.kind == LIMIT_END && wish->from.kind != ORIGIN_NEW &&
		!wish->has_end;
}

bool producer_seek(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish)
{
	bool is_start = needs_start_lookup(producer, wish);
	struct streams_fact *fact;

	if (producer->past == NULL || (!is_start && !needs_end_lookup(producer, wish)))
		return false;
	link->wish = *wish;
	link->wish.has_end = !is_start;
	link->seeks = producer;
	stream_timer_set(producer->streams, &link->timer, msec_after(now, STREAM_HANDSHAKE_MAX));
	fact = producer_put_fact(producer, is_start ? PRODUCER_SOUGHT : PRODUCER_END_SOUGHT);
	fact->peer = link->peer;
	fact->link = link->id;
	if (is_start) {
		fact->age = (msec)wish->from.value;
		fact->date = wish->date;
	}
	return true;
}

void producer_sought(struct streams *streams, msec now, link_id id, uint64_t sequence, struct outbox *out)
{
	struct stream_link *link = number_table_get(&streams->links, id);
	struct producer *producer = link != NULL ? link->seeks : NULL;
	struct wish wish;

	if (producer == NULL)
		return;
	wish = link->wish;
	if (wish.has_end)
		wish.end = sequence;
	else
		wish.from = (struct origin){ORIGIN_RECORD,
			start_offset_misses_by_time(&wish) ? sequence : u64_max(sequence, producer_first(producer))};
	link->wish = (struct wish){.criteria = NULL};
	link->seeks = NULL;
	stream_timer_set(streams, &link->timer, MSEC_NEVER);
	producer_accept(producer, now, link, &wish, out);
}

void producer_reach_end(struct streams *streams, msec now, struct producer *producer, struct outbox *out)
{
	ASSERT(producer->streams == streams && producer->past != NULL);
	for (size_t i = 0; i < receiver_count(producer); i++) {
		struct subscription *subscription = receiver_at(producer, i);

		if (!subscription->stops_at_end || subscription->ended || subscription->limit <= producer->next)
			continue;
		subscription->limit = producer->next;
		producer_catch_up(subscription, now, subscription->lags ? subscription->unsent : producer->next, out);
	}
}

void producer_stop_seeking(struct stream_link *link)
{
	criteria_free(link->wish.criteria);
	link->wish.criteria = NULL;
	link->seeks = NULL;
}

/* ---- state stored for the next start ---- */

void past_note_stop(struct producer *producer)
{
	uint64_t lowest = ledger_lowest(&producer->ledger, PRESENCE_CONNECTED);

	LIST_EACH_SAFE (node, after, &producer->readers) {
		if (reader_is_restored(reader_of(node)))
			reader_forget(reader_of(node));
		else
			lowest = u64_min(lowest, reader_of(node)->account->cursor);
	}
	producer->ledger.interrupted = lowest < producer->next ? lowest : UINT64_MAX;
	write_off_skipped(producer);
	producer->past->is_closing = true;
}

void producer_encode_offsets(const struct producer *producer, struct buffer *out)
{
	ledger_encode(&producer->ledger, out);
}

void producer_encode_filters(const struct producer *producer, struct buffer *out)
{
	ledger_filters_encode(&producer->ledger, out);
}

void producer_limit_offsets(struct producer *producer, size_t bytes)
{
	producer->offsets_limit = bytes;
}

uint64_t producer_groups_created(const struct producer *producer)
{
	return producer->groups_created;
}

void producer_groups_stored(struct streams *streams, msec now, struct producer *producer, uint64_t count, struct outbox *out)
{
	ASSERT(producer->streams == streams && count >= producer->groups_stored && count <= producer->groups_created);
	producer->groups_stored = count;
	crews_feed(producer, now, out);
}

bool persisted_offsets_are_valid(struct bytes offsets)
{
	struct ledger ledger;
	bool is_valid;

	ledger_init(&ledger, 0, INT64_MAX);
	is_valid = ledger_decode(&ledger, offsets);
	ledger_fini(&ledger);
	return is_valid;
}

bool persisted_log_find_group(struct bytes offsets, const char *label, struct id *name)
{
	struct ledger ledger;
	bool is_known;

	ledger_init(&ledger, 0, INT64_MAX);
	(void)ledger_decode(&ledger, offsets);
	is_known = ledger_find_group(&ledger, name) != NULL;
	LIST_EACH (node, &ledger.accounts) {
		const struct account *group = account_of(node);

		if (!is_known && group->label != NULL && strcmp(group->label, label) == 0) {
			*name = group->name;
			is_known = true;
		}
	}
	ledger_fini(&ledger);
	return is_known;
}

void stream_runs_put(struct buffer *out, const struct stream_run *run, size_t count)
{
	cbor_put_array(out, count);
	for (size_t i = 0; i < count; i++) {
		cbor_put_array(out, 2);
		cbor_put_uint(out, run[i].number);
		cbor_put_uint(out, run[i].first);
	}
}

size_t stream_runs_get(struct cbor *in, struct stream_run out[STREAM_RUNS_MAX])
{
	size_t count = cbor_array(in, STREAM_RUNS_MAX);

	for (size_t i = 0; i < count; i++) {
		cbor_array_of(in, 2);
		out[i].number = cbor_uint(in);
		out[i].first = cbor_uint_up_to(in, STREAM_NUMBER_MAX);
		if (!stream_run_is_persistent(out[i].number) || (i > 0 && out[i].first < out[i - 1].first))
			cbor_fail(in);
	}
	return count;
}
