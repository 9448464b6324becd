/* outcome.c - see outcome.h. */
#include "streams/protocol/outcome.h"

#include "streams/protocol/streams_internal.h"
#include "core/base/minmax.h"

#define PEEK_GRACE 1000 /* msec after the end in which peeking consumers can still receive it */

void outcome_count_departure(const struct subscription *gone, const struct departure *how)
{
	struct producer *producer = gone->producer;
	struct delivery_counts *counts = &producer->counts;
	bool was_disconnected = how->reason == ERROR_TOO_SLOW || how->reason == ERROR_NOT_ALLOWED;
	bool is_cut_off = how->reason == ERROR_TOO_SLOW || how->reason == ERROR_FRAME_TOO_LARGE;

	/* A group member's records return to its group, so only a plain consumer can miss any. */
	counts->missed_consumers += gone->dropped > 0 || (how->acknowledged && !how->verified) ||
		(gone->crew == NULL && is_cut_off);
	if (how->reason == ERROR_TOO_SLOW && gone->reader != NULL && gone->dropped == 0 && producer->options.keep > 0 &&
		counts->cut_off.count < STREAM_SUBSCRIBERS_MAX && number_table_get(&counts->cut_off, gone->key) == NULL)
		number_table_put(&counts->cut_off, gone->key, producer);
	if (how->returns || how->is_ours)
		return;
	counts->last_left_in_order = how->reason == OK || how->reason == ERROR_GRACEFUL || how->reason == ERROR_CANCELLED ||
		how->reason == ERROR_READER_STOPPED || (gone->crew != NULL && how->reason == ERROR_READER_FAILED);
	counts->last_said_goodbye = counts->last_left_in_order || how->reason == ERROR_READER_FAILED;
	/* The journal accounts for the jobs of a member that crashed while it ran them. */
	bool was_working = gone->crew != NULL && gone->runs_commands && !gone->ended && producer->past != NULL;
	counts->vanished += producer->ended && !counts->last_left_in_order && !was_disconnected && !was_working;
	counts->ends_acknowledged += how->acknowledged && how->verified && producer->ended && gone->limit >= producer->next;
	if (counts->last_left_in_order && gone->tally.count > 0 && account_backlog(gone->account, producer->next) == 0)
		counts->complete_at = producer->next;
}

void outcome_count_return(struct producer *producer, uint64_t key)
{
	producer->counts.missed_consumers -= number_table_remove(&producer->counts.cut_off, key) != NULL;
}

/* Records that are still retained and that keep the verdict from being complete. */
struct leftovers {
	uint64_t all;
	uint64_t of_groups;
	uint64_t excused; /* not in `all` */
};

static struct leftovers leftovers_of(const struct producer *producer)
{
	const struct ledger *ledger = &producer->ledger;
	struct ranges unfinished = {.range = NULL}, of_groups = {.range = NULL};
	struct leftovers left = {.all = 0};

	if (producer->options.keep == 0)
		return left;
	ledger_only_copies(ledger, PRESENCE_CONNECTED, &of_groups);
	if (producer->past != NULL)
		left.of_groups = ranges_size(&of_groups);
	/* An in-memory backlog is lost at exit, even if another reader has the records. */
	LIST_EACH (node, &ledger->accounts)
		if (producer->past == NULL && account_of(node)->is_group)
			left.of_groups += account_backlog(account_of(node), producer->next);
	ledger_unfinished(ledger, &unfinished);
	ranges_subtract(&unfinished, &of_groups);
	ranges_subtract(&unfinished, &producer->counts.damaged_offsets);
	left.excused = ranges_size(&unfinished);
	ranges_remove(&unfinished, 0, ledger->excused);
	left.excused -= ranges_size(&unfinished);
	left.all = left.of_groups + ranges_size(&unfinished);
	ranges_fini(&unfinished);
	ranges_fini(&of_groups);
	return left;
}

/* Counts the finished records that wait for the successor of a plain consumer. Only the run that stopped waiting for the
 * consumer counts them as unprocessed, because a successor may never come. Returns that number. */
static uint64_t count_stranded(const struct ledger *ledger, uint64_t *held)
{
	struct ranges unserved = {.range = NULL}, counted = {.range = NULL};

	absent_readers_unserved(&ledger->absent, &unserved);
	ledger_unfinished(ledger, &counted);
	ranges_subtract(&unserved, &counted);
	ranges_fini(&counted);
	ledger_only_copies(ledger, PRESENCE_CONNECTED, &counted);
	ranges_subtract(&unserved, &counted);
	*held = ranges_size(&unserved);
	ranges_subtract(&unserved, &ledger->stranded);
	uint64_t stranded = *held - ranges_size(&unserved);
	ranges_fini(&unserved);
	ranges_fini(&counted);
	return stranded;
}

struct stream_outcome producer_outcome(const struct producer *producer, struct unwritten unwritten)
{
	const struct delivery_counts *counts = &producer->counts;
	struct leftovers left = leftovers_of(producer);
	bool is_unacknowledged = counts->ends_acknowledged == 0;
	struct stream_outcome outcome = {.unprocessed = unwritten.retained,
		.lost = counts->lost + counts->damaged + unwritten.lost,
		.damaged = counts->damaged,
		.missed_consumers = counts->missed_consumers,
		.lacks_acknowledgement = is_unacknowledged && counts->vanished > 0 && counts->complete_at != producer->next,
		.left_by_choice = counts->lost_excused + left.excused,
		.expired = producer->ledger.expired};
	uint64_t stranded = count_stranded(&producer->ledger, &outcome.held_for_absent);

	LIST_EACH (node, &producer->ledger.accounts)
		outcome.kept += account_kept(account_of(node));
	outcome.is_only_unsent = unwritten.retained > 0 && left.all + stranded == 0 && !outcome.lacks_acknowledgement;
	if (producer->past != NULL)
		outcome.unprocessed += left.all + stranded;
	else
		outcome.lost += left.all + counts->dead_letters - counts->dead_letters_stored;
	if (outcome.missed_consumers > 0 || outcome.damaged > 0 || unwritten.has_damage)
		outcome.verdict = VERDICT_INCOMPLETE;
	else if (outcome.lacks_acknowledgement || (is_unacknowledged && left.all > 0))
		outcome.verdict = VERDICT_NO_CONSUMER;
	else if (outcome.lost > 0 || outcome.kept > 0 || left.all > left.of_groups || stranded > 0)
		outcome.verdict = VERDICT_INCOMPLETE;
	else
		outcome.verdict = outcome.unprocessed > 0 ? VERDICT_NO_CONSUMER : VERDICT_COMPLETE;
	return outcome;
}

msec producer_finishes_at(const struct producer *producer)
{
	msec lingers_until = msec_after(producer->ended_at, producer->options.linger);

	if (!producer->ended || producer->subscriptions.count > 0 || readers_delay_exit(producer) || crews_away(producer) > 0 ||
		producer->counts.dead_letters_stored < producer->counts.dead_letters)
		return MSEC_NEVER;
	if (leftovers_of(producer).all > 0)
		return lingers_until;
	return msec_min(lingers_until,
		msec_max(producer->roll_call.until, producer->peekers.count > 0 ? producer->ended_at + PEEK_GRACE : 0));
}

bool producer_was_left(const struct producer *producer)
{
	return producer->counts.last_said_goodbye || producer_away(producer) > 0;
}

/* ---- the backlog ---- */

static struct backlog_size size_in_memory(const struct producer *producer, msec now, uint64_t offset)
{
	return (struct backlog_size){backlog_record_bytes_from(&producer->backlog, offset),
		backlog_written_at(&producer->backlog, now, offset)};
}

static void set_size(struct group_backlog *backlog, msec now, struct backlog_size size)
{
	if (backlog->records == 0)
		return;
	backlog->bytes = size.bytes;
	backlog->oldest_age = msec_max(now - size.written_at, 0);
}

/* The replicas of a replicated stream repair their damage. */
static uint64_t damaged_from(const struct producer *producer, uint64_t offset)
{
	const struct ranges *damaged = &producer->counts.damaged_offsets;
	uint64_t count = 0;

	for (size_t i = 0; !producer->options.is_leader && i < damaged->count; i++)
		count += u64_max(damaged->range[i].end, offset) - u64_max(damaged->range[i].first, offset);
	return count;
}

static struct group_delay delay_of(const struct crew *crew, msec now)
{
	const struct producer *producer = crew->producer;
	struct group_load load = {.waiting = account_backlog(crew->account, producer->next),
		.attempts_max = crew_policy(crew).attempts,
		.is_full = crew->account->cursor < producer->next && crew_is_at_limit(crew)};

	load.waiting -= crew->callers.leases.count;
	LIST_EACH (node, &crew->members)
		load.waiting -= crew_member_of(node)->runs_commands ? crew_member_of(node)->held_count : 0;
	return group_delay_judge(crew->account, now, &load);
}

static struct group_backlog backlog_of_group(const struct crew *crew, msec now)
{
	const struct producer *producer = crew->producer;
	const struct account *account = crew->account;
	struct backlog_size size = crew->size;
	struct group_backlog backlog = {.name = account->name,
		.label = account->label,
		.offset = account_offset(account),
		.records = account_backlog(account, producer->next),
		.in_flight = crew->held,
		.failed = account->failed + account->blocked,
		.blocked = account->blocked - account_kept(account),
		.kept = account_kept(account),
		.first_needed = account_first_needed(account),
		.is_paused = crew_is_paused(crew),
		.finished = crew->finished,
		.is_on_hold = account->is_on_hold,
		.waiting = account->waiting.count,
		.lost = account->lost,
		.damaged = damaged_from(producer, account->cursor),
		.delay = crew->stage != NULL ? crew_stage_delay(crew, now) : delay_of(crew, now),
		.members = crew_member_count(crew)};

	if (producer->past == NULL) {
		size = size_in_memory(producer, now, backlog.offset);
		size.bytes = account->open_bytes + backlog_record_bytes_from(&producer->backlog, account->cursor);
		if (producer->options.keep == 0 && account->open_count > 0)
			size.written_at = open_record_of(account->open.next)->written_at;
	}
	if (account->is_on_hold)
		crew_list_running_hosts(crew, backlog.running_hosts);
	set_size(&backlog, now, size);
	return backlog;
}

/* The records that plain consumers have not acknowledged and, with retention, those that no reader has finished. */
static struct group_backlog backlog_without_group(const struct producer *producer, msec now)
{
	struct group_backlog backlog = {.offset = producer->next, .members = producer->subscriptions.count};
	struct ranges unfinished = {.range = NULL};

	backlog.is_archive = producer->options.keep > 0 && !(producer->past != NULL && producer->past->is_spool);
	if (producer->options.keep > 0)
		ledger_unfinished(&producer->ledger, &unfinished);
	LIST_EACH (node, &producer->readers) {
		const struct known_reader *reader = reader_of(node);
		uint64_t cursor = reader->account->cursor;
		uint64_t reach = reader->subscription != NULL ? subscription_reach(reader->subscription) : cursor;

		ranges_add(&unfinished, cursor, producer->next);
		if (reach > cursor && reach - cursor > backlog.in_flight)
			backlog.in_flight = reach - cursor;
	}
	backlog.offset = ranges_lowest(&unfinished, producer->next);
	backlog.records = ranges_size(&unfinished);
	ranges_fini(&unfinished);
	set_size(&backlog, now,
		producer->past != NULL ? producer->unfinished_size : size_in_memory(producer, now, backlog.offset));
	return backlog;
}

/* Of the group's members, or of the plain consumers if it is NULL. Returns NULL if the producer waits for none of them. */
static const struct subscription *longest_awaited(const struct producer *producer, const struct crew *crew)
{
	const struct subscription *longest = NULL;

	TABLE_EACH (const struct subscription, subscription, &producer->subscriptions)
		if (subscription->pause_reported_at != 0 && subscription->crew == crew &&
			(longest == NULL || subscription->quiet_since < longest->quiet_since))
			longest = subscription;
	return longest;
}

static bool needs_plain_backlog(const struct producer *producer)
{
	return longest_awaited(producer, NULL) != NULL ||
		(producer->past != NULL && producer->past->is_spool && producer_abandoned(producer).end > 0);
}

static void note_awaited(struct group_backlog *backlog, msec now, const struct subscription *awaited)
{
	if (awaited == NULL)
		return;
	backlog->awaited = awaited->link->peer;
	backlog->delay = (struct group_delay){DELAY_SLOW_CONSUMER, account_offset(awaited->account),
		(uint64_t)msec_max(now - awaited->quiet_since, 0) / 1000};
}

bool producer_next_backlog(const struct producer *producer, msec now, struct group_backlog *backlog)
{
	struct crew *crew = crew_after(producer, backlog->crew);

	if (backlog->has_begun && backlog->crew == NULL)
		return false;
	if (backlog->has_begun && crew == NULL && !needs_plain_backlog(producer))
		return false;
	*backlog = crew != NULL ? backlog_of_group(crew, now) : backlog_without_group(producer, now);
	note_awaited(backlog, now, longest_awaited(producer, crew));
	backlog->crew = crew;
	backlog->has_begun = true;
	return true;
}

void producer_set_backlog_size(struct producer *producer, const struct group_backlog *backlog, struct backlog_size size)
{
	*(backlog->crew != NULL ? &backlog->crew->size : &producer->unfinished_size) = size;
}

struct stream_backlog producer_backlog(const struct producer *producer, msec now)
{
	struct group_backlog backlog = backlog_without_group(producer, now);
	struct stream_backlog largest = {backlog.records, backlog.bytes};

	for (backlog = (struct group_backlog){.crew = NULL}; producer_next_backlog(producer, now, &backlog);)
		if (backlog.records >= largest.records)
			largest = (struct stream_backlog){backlog.records, backlog.bytes};
	return largest;
}

struct range producer_abandoned(const struct producer *producer)
{
	uint64_t lowest = ledger_lowest(&producer->ledger, PRESENCE_ABSENT);

	if (lowest == UINT64_MAX)
		return (struct range){0, 0};
	struct ranges unfinished = {.range = NULL};
	ledger_unfinished(&producer->ledger, &unfinished);
	ranges_remove(&unfinished, lowest, UINT64_MAX);
	struct range first = unfinished.count > 0 ? unfinished.range[0] : (struct range){0, 0};
	ranges_fini(&unfinished);
	return first;
}
