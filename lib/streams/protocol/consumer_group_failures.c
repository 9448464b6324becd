/*
 * consumer_group_failures.c - what a consumer group does after failures: delays, blocked keys, kept records, and the return
 * of a sole member.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/minmax.h"
#include "core/work/attempt_rule.h"
#include "mesh/discovery/catalog.h"

#define PREDECESSOR_WITHIN 5000 /* msec for a member to answer a probe, or for its link to end */

/* ---- records that wait for their next attempt ---- */

struct retry_policy crew_policy(const struct crew *crew)
{
	const struct producer_options *options = &crew->producer->options;
	struct retry_policy stream = {options->tries_max > 0 ? options->tries_max : RETRY_UNLIMITED, options->backoff};

	return retry_policy_merge(crew->account->mode.retry, retry_policy_merge(stream, retry_policy_of_groups));
}

uint64_t crew_run_limit(const struct crew *crew, const struct open_record *record)
{
	return attempt_limit(crew_policy(crew).attempts, record->shared);
}

static msec wall_of(const struct crew *crew, msec now)
{
	const struct catalog *catalog = crew->producer->streams->catalog;
	msec wall = catalog != NULL ? catalog_wall(catalog, now) : MSEC_NEVER;

	return wall != MSEC_NEVER ? wall : now;
}

void crew_note_cause(struct crew *crew, msec now, uint64_t offset, struct failure_cause cause)
{
	if (!crew->producer->options.is_leader)
		return;
	if (crew->producer->storable & SKILL_V0_9)
		cause.time = msec_max(wall_of(crew, now), 1);
	else
		cause = (struct failure_cause){.text = cause.is_retried ? bytes_of(NULL, 0) : cause.text};
	failure_texts_set(&crew->commit.errors, offset, cause);
}

void crew_delay(struct crew *crew, msec now, struct open_record *record, msec delay)
{
	record->due_date = wall_of(crew, now) + delay;
	account_delay(crew->account, record, now + delay);
	if (record->size > 0) /* a leased record can fail before it is loaded */
		list_move(&crew->resting, &record->queue);
	crew_limit_copy(crew, record);
}

void crew_restore_delay(struct crew *crew, msec now, struct open_record *record)
{
	msec delay = record->due_date - wall_of(crew, now);

	if (delay > 0)
		account_delay(crew->account, record, now + msec_min(delay, RETRY_DELAY_MAX));
}

static void end_wait(struct crew *crew, struct open_record *record)
{
	account_end_delay(crew->account, record);
	if (record->size > 0) /* otherwise that happens when it is loaded */
		crew_make_ready(crew, record);
}

void crew_wake(struct crew *crew, msec now)
{
	struct open_record *record;
	msec due;

	while ((record = account_next_due(crew->account, &due)) != NULL && due <= now)
		end_wait(crew, record);
}

uint64_t crew_end_waits(struct crew *crew, const struct group_operation *operation)
{
	uint64_t count = 0;

	LIST_EACH_OF_SAFE (struct open_record, record, place, &crew->account->open) {
		if (open_record_waits(record) && group_operation_selects(operation, record->offset)) {
			end_wait(crew, record);
			count++;
		}
	}
	if (count > 0)
		crew->successor_at = 0;
	return count;
}

/* ---- blocked keys and kept records ---- */

void crew_block(struct crew *crew, struct open_record *record)
{
	if (record->block == BLOCK_NONE) {
		struct streams_fact *fact = producer_put_fact(crew->producer,
			crew_is_ordered(crew) ? PRODUCER_BLOCKED : PRODUCER_KEPT);

		fact->group = crew->account->name;
		fact->sequence = record->offset;
		fact->attempts = record->attempts;
	}
	if (!crew_is_ordered(crew))
		record->holder = 0; /* or its member would get it back after a reconnect */
	account_set_block(crew->account, record, BLOCK_ACTIVE);
	if (record->size > 0)
		list_append(&crew->blocked, &record->queue);
}

struct group_standing crew_standing(const struct crew *crew)
{
	const struct account *account = crew->account;
	struct group_standing standing = {PROGRESS_PENDING, account->blocked};
	bool has_unread = account->cursor < crew->producer->next && !crew_is_at_limit(crew);

	if (crew_is_paused(crew))
		standing.progress = PROGRESS_PAUSED;
	else if (crew_is_done(crew))
		standing.progress = PROGRESS_DRAINED;
	else if (!has_unread && list_is_empty(&crew->unloaded) && account->keys.queues.count <= account->blocked)
		standing.progress = PROGRESS_BLOCKED;
	return standing;
}

/* Changes up to `max` blocking or kept records, the oldest first, and returns their number. */
static uint64_t unblock(struct crew *crew, enum record_block block, uint64_t max)
{
	uint64_t count = 0;

	LIST_EACH_SAFE (node, after, &crew->account->open) {
		struct open_record *record = open_record_of(node);

		if (record->block != BLOCK_ACTIVE || count == max)
			continue;
		count++;
		if (block == BLOCK_DISMISSED && crew_keeps_failed(crew)) {
			account_finish(crew->account, record);
			continue;
		}
		account_set_block(crew->account, record, block);
		if (block == BLOCK_NONE)
			record->attempts = record->shared = 0;
		if (record->encoded.size > 0)
			crew_make_ready(crew, record);
	}
	if (crew->workers > 0)
		stream_timer_set(crew->producer->streams, &crew->timer, 0);
	return count;
}

void producer_dismiss(struct producer *producer, const struct id *group, uint64_t lost, uint64_t failed)
{
	struct crew *crew = crew_find(producer, group);

	if (crew == NULL || producer->options.is_leader)
		return;
	uint64_t counted = u64_min(failed, crew->account->failed);

	crew->account->lost -= u64_min(lost, crew->account->lost);
	crew->account->failed -= counted;
	(void)unblock(crew, BLOCK_DISMISSED, failed - counted);
}

uint64_t producer_retry_group(struct producer *producer, const struct id *group)
{
	struct crew *crew = crew_find(producer, group);

	return crew != NULL && !producer->options.is_leader ? unblock(crew, BLOCK_NONE, UINT64_MAX) : 0;
}

/* ---- the successor of a sole member, in a group without order ---- */

static bool is_sequential(const struct subscription *worker)
{
	return worker->credit.max == 1 && worker->runs_commands && !worker->ended;
}

/* The predecessor may have crashed unnoticed. A NEXT that repeats its position has no effect, but its transport answers. */
static bool awaits_predecessor(struct subscription *worker, msec now, struct outbox *out)
{
	struct subscription *first = crew_member_of(worker->crew->members.next);

	if (worker->crew->workers != 2 || !is_sequential(first) || first->held_count == 0)
		return false;
	if (worker->awaited_probe == 0) {
		worker->awaited_probe = ++worker->producer->probes;
		subscription_send(first, now, stream_wire_next(first->reached, 0), out);
	}
	return first->answered_probe < worker->awaited_probe;
}

static void report_progress(struct subscription *worker, msec now, enum group_progress progress, struct outbox *out)
{
	if (worker->progress != progress && !worker->ended && stream_link_has_extensions(worker->link))
		subscription_send(worker, now, stream_wire_lease(&(struct lease_grant){.standing.progress = progress}), out);
	worker->progress = progress;
}

msec crew_delay_successor(struct crew *crew, msec now, struct outbox *out)
{
	struct subscription *newest = crew_member_of(crew->members.prev);
	msec until = crew->workers == 1 ? crew->successor_at : newest->since + PREDECESSOR_WITHIN;
	bool is_delayed = !crew_is_ordered(crew) && newest->given == 0 && is_sequential(newest) && now < until &&
		(crew->workers == 1 || awaits_predecessor(newest, now, out));

	LIST_EACH (node, &crew->members)
		report_progress(crew_member_of(node), now,
			is_delayed && node == crew->members.prev ? PROGRESS_PENDING : PROGRESS_DRAINED, out);
	return is_delayed ? until : 0;
}
