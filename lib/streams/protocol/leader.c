/* leader.c - start offsets and reads of a replicated stream; see leader.h. */
#include "streams/protocol/leader.h"

#include "core/base/minmax.h"
#include "streams/protocol/streams_internal.h"

#define WRITE_TIMES_MAX 16384 /* one for each millisecond with a write */
#define SERVED_MAX 4096 /* consumers; those of the previous leader are among the first */
#define MEET_WITHIN 5000 /* msec in which a new leader has usually found any other history of its stream */

struct write_time {
	msec at;
	uint64_t offset;
};

static void note_write_time(struct producer *producer, msec now)
{
	struct queue *times = &producer->write_times;
	struct write_time oldest;

	if (!queue_is_empty(times) && ((struct write_time *)times->item)[times->count - 1].at == now)
		return;
	if (times->count - times->first == WRITE_TIMES_MAX)
		(void)queue_take(times, &oldest, sizeof oldest);
	*(struct write_time *)queue_put(times, sizeof oldest) = (struct write_time){now, producer->next};
}

/* The end of the stream at an earlier time, as far as this term remembers it. */
static uint64_t end_at(const struct producer *producer, msec at)
{
	const struct write_time *time = producer->write_times.item;
	uint64_t end = producer->next;

	for (size_t i = producer->write_times.count; i > producer->write_times.first && time[i - 1].at > at; i--)
		end = time[i - 1].offset;
	return end;
}

/* The first offset that may have another record than the consumer read there. */
static uint64_t first_reused(const struct producer *producer, uint64_t run)
{
	const struct known_past *past = producer->past;
	size_t i = 0;

	if (run == producer->run)
		return producer->next;
	while (i + 1 < past->runs && (past->run[i].number >> 32 < run >> 32 || past->run[i].number == run))
		i++;
	return past->run[i].first;
}

void leader_note_served(struct producer *producer, const struct wish *wish)
{
	if (producer->options.is_leader && producer->served.count < SERVED_MAX &&
		number_table_get(&producer->served, wish->reader.key) == NULL)
		number_table_put(&producer->served, wish->reader.key, producer);
}

/* A leader starts with every record that earlier leaders have served, unless all replicas have returned to older copies. */
bool leader_was_rolled_back(const struct producer *producer, const struct wish *wish)
{
	return producer->options.is_leader && wish->intro.run == producer->run && wish->intro.next > producer->past->next &&
		wish->started_at < producer->started_at && producer->served.count < SERVED_MAX &&
		number_table_get(&producer->served, wish->reader.key) == NULL;
}

struct beginning leader_start_offset(const struct producer *producer, const struct wish *wish)
{
	uint64_t first = producer_first(producer), next = first;

	if (wish->room == 0 && wish->intro.to.kind == LIMIT_OFFSET)
		first = u64_min(first, wish->intro.to.offset); /* records past its limit are not missed */
	if (wish->reader.run != 0 && leader_was_rolled_back(producer, wish))
		next = u64_min(wish->reader.next, producer->past->next);
	else if (producer_was_read_by(producer, &wish->reader))
		return (struct beginning){.next = u64_max(wish->reader.next, first)}; /* the consumer sees the gap */
	else if (wish->reader.run != 0)
		next = u64_min(wish->reader.next, first_reused(producer, wish->reader.run));
	else if (wish->from.kind == ORIGIN_LAST)
		next = start_offset_last(producer, wish);
	else if (wish->from.kind == ORIGIN_RECORD)
		next = u64_min(wish->from.value, producer->next);
	else if (wish->from.kind == ORIGIN_NEW ||
		(wish->from.kind == ORIGIN_USUAL && wish->room == 0 && wish->intro.to.kind == LIMIT_NONE))
		next = end_at(producer, wish->started_at);
	return (struct beginning){.next = u64_max(next, first), .missed = first - u64_min(next, first)};
}

static void send_forms(const struct number_table *subscriptions, msec now, struct outbox *out)
{
	TABLE_EACH (struct subscription, one, subscriptions) {
		const struct stream_about about = {.forms = one->producer->options.forms, .end = one->producer->next};

		if (one->link->wants_about && !one->ended)
			subscription_send(one, now, stream_wire_about(&about), out);
	}
}

void leader_set_forms(struct producer *producer, msec now, struct form_span forms, struct outbox *out)
{
	if (record_form_equal(producer->options.forms, forms))
		return;
	producer->options.forms = forms;
	send_forms(&producer->subscriptions, now, out);
	send_forms(&producer->peekers, now, out);
}

enum error leader_refusal(const struct producer *producer, const struct stream_link *link, const struct wish *wish,
	struct bytes criteria)
{
	uint64_t stored = wish->room > 0 ? criteria_needs(criteria) : 0;

	if (!wish->has_intro)
		return ERROR_NOT_ALLOWED;
	if (link->skills == 0)
		return ERROR_UNKNOWN_PEER; /* its catalog entry has not arrived */
	if ((stored & ~producer->storable) != 0)
		return ERROR_NEWER_RELEASE;
	/* A former host that has just returned must not draw consumers away from the restored stream. */
	if (wish->intro.run >> 32 > producer->run >> 32 &&
		wish->started_at + wish->intro.uptime < producer->started_at + MEET_WITHIN)
		return ERROR_NOT_LEADER;
	/* A new stream may yet be restored from a backup. A consumer of its predecessor keeps its offset by waiting. */
	bool is_new = producer->next == 0 && producer->past->runs == 1;
	return is_new && wish->intro.next > 0 && wish->intro.to.kind == LIMIT_NONE ? ERROR_NOT_LEADER : OK;
}

void leader_write(struct producer *producer, msec now, struct supply batch, struct outbox *out)
{
	const struct stamp_span *span = queue_first(batch.stamps, sizeof *span);

	producer_stamp(producer, &span->stamp);
	note_write_time(producer, now);
	producer_write_forms(producer, now, (struct batch){batch.blob, batch.count}, batch.compressed, out);
	producer->written_at = now;
	leader_memory_trim_cache(producer);
}

bool leader_skip(struct producer *producer, msec now, uint64_t count)
{
	if (receiver_count(producer) > 0 || crew_after(producer, NULL) != NULL)
		return false;
	note_write_time(producer, now);
	backlog_fini(&producer->backlog);
	producer->ledger.next = producer->next += count;
	window_update(producer);
	return true;
}

/* A record that a member holds is dropped when it returns; see crew_make_ready. */
static void drop_deleted(struct account *group, uint64_t first)
{
	LIST_EACH_SAFE (node, after, &group->open) {
		if (open_record_of(node)->offset >= first)
			break;
		if (!open_record_of(node)->is_held) {
			account_lose(group, 1);
			account_finish(group, open_record_of(node));
		}
	}
}

void leader_set_capabilities(struct producer *producer, uint64_t skills)
{
	if (skills == producer->storable)
		return;
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew))
		account_note_changes_from(crew->account, 0); /* they decide what is stored of a record */
	producer->storable = skills;
}

void leader_set_retry(struct producer *producer, struct retry_policy policy)
{
	producer->options.tries_max = policy.attempts;
	producer->options.backoff = policy.backoff;
}

/* The state machine now rejects the first checkpoint of a group that a member has created. */
void leader_require_groups(struct producer *producer, msec now, bool is_required, struct outbox *out)
{
	bool was_required = producer->options.requires_groups;

	producer->options.requires_groups = is_required;
	for (struct crew *crew = crew_after(producer, NULL), *next; is_required && !was_required && crew != NULL; crew = next) {
		next = crew_after(producer, crew);
		if (crew->commit.version == 0)
			(void)producer_change_group(producer->streams, now, producer,
				&(struct group_change){.name = crew->account->name, .deletes = true}, out);
	}
}

void leader_set_cache(struct producer *producer, size_t size)
{
	ASSERT(size > 0);
	producer->options.keep = size;
}

/* Until a rewind is committed, the stream deletes the records that the group had finished. It has opened none of them again. */
static void pass_finished(struct crew *crew, uint64_t first)
{
	uint64_t end = u64_min(first, crew->commit.rewound_from);

	if (end <= crew->account->cursor)
		return;
	crew->account->cursor = end;
	record_cursor_fini(&crew->fresh);
	crew_note_cursor(crew);
}

void leader_trim(struct producer *producer, msec now, uint64_t first, struct outbox *out)
{
	if (first <= producer_first(producer))
		return;
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		pass_finished(crew, first);
		drop_deleted(crew->account, first);
		if (checkpoint_records_below(&crew->commit.failed, first) > 0)
			account_note_changes_from(crew->account, 0);
		crew->account->lost += checkpoint_records_expire(&crew->commit.failed, first);
		crew->account->failed = crew->commit.failed.count;
	}
	producer_retained_from(producer->streams, now, producer, first, out);
	/* Ends the reads of deleted records. */
	producer_supply(producer->streams, now, producer, (struct supply){.sequence = 0, .count = first}, out);
}

/* The offset whose read delays this consumer; UINT64_MAX: none. */
static uint64_t awaited_by(const struct subscription *subscription)
{
	if (subscription->crew != NULL)
		return subscription->crew->asks ? subscription->crew->wanted : UINT64_MAX;
	return subscription->asks ? subscription->unsent : UINT64_MAX;
}

static enum read_demand add_demand(enum read_demand demand, const struct criteria *criteria)
{
	return criteria == NULL || demand == DEMAND_REPLAY ? DEMAND_REPLAY : DEMAND_SEARCH;
}

enum read_demand leader_read_demand(const struct producer *producer, uint64_t offset)
{
	enum read_demand demand = DEMAND_NONE;

	for (size_t i = 0; i < producer->peekers.count; i++) {
		const struct subscription *subscription = producer->peekers.slot[i].value;

		if (awaited_by(subscription) == offset)
			demand = add_demand(demand, subscription->criteria);
	}
	LIST_EACH (node, &producer->crews)
		if (crew_of(node)->asks && crew_of(node)->wanted == offset)
			demand = add_demand(demand, crew_of(node)->account->criteria);
	for (const struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew))
		if (crew->scan.awaits_read && crew->scan.selected.end == offset)
			demand = add_demand(demand, crew->account->criteria);
	return demand;
}

void leader_report_damage(struct producer *producer, msec now, struct range lost, struct outbox *out)
{
	for (size_t i = 0; i < receiver_count(producer); i++) {
		struct subscription *subscription = receiver_at(producer, i);
		uint64_t offset = awaited_by(subscription);

		if (offset >= lost.first && offset < lost.end && !subscription_is_full(subscription))
			subscription_send(subscription, now, stream_wire_damaged(offset, lost.end - offset), out);
	}
}
