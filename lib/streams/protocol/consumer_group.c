/*
 * consumer_group.c - consumer group membership. A group is called a crew in the code, and has an account in the ledger.
 *
 *      connected --- the last member leaves ---> awaited --- timeout ---> absent
 *
 * A member that connects makes the group connected again. While a group is awaited, its records stay, and after the end of the
 * stream the producer waits for it. An absent group keeps its offset. With retention it also keeps its backlog. Without
 * retention, the backlog is dead-lettered or lost, and the next member receives the number of missed records.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/limits.h"
#include "streams/protocol/leader.h"

#define AHEAD_BYTES (1u * MIB) /* without retention: a group's lag at which backpressure starts */
#define RECLAIM_WITHIN 2000    /* msec after a restart in which members can claim the records that they held */

bool crew_is_done(const struct crew *crew)
{
	return account_backlog(crew->account, crew->producer->next) == 0;
}

/* With a disk, a group without members can read from there later. */
static bool is_served_from_memory(const struct crew *crew)
{
	return crew->account->presence != PRESENCE_ABSENT && (crew->producer->past == NULL || crew_attendance(crew) > 0);
}

void crew_note_cursor(struct crew *crew)
{
	if (is_served_from_memory(crew))
		heap_set(&crew->producer->cursors, &crew->cursor_node, crew->account->cursor);
	else
		heap_remove(&crew->producer->cursors, &crew->cursor_node);
}

uint64_t crews_behind(const struct producer *producer)
{
	const struct heap_node *slowest = heap_first(&producer->cursors);

	return slowest != NULL ? slowest->key : UINT64_MAX;
}

bool crews_are_full(const struct producer *producer)
{
	const struct backlog *backlog = &producer->backlog;

	return producer->options.keep == 0 && !list_is_empty(&producer->crews) &&
		backlog_record_bytes_from(backlog, crews_behind(producer)) >= AHEAD_BYTES;
}

size_t crews_away(const struct producer *producer)
{
	size_t away = 0;

	LIST_EACH (node, &producer->crews)
		away += crew_attendance(crew_of(node)) == 0 && !crew_is_done(crew_of(node));
	return away;
}

struct crew *crew_after(const struct producer *producer, const struct crew *previous)
{
	struct list *node = previous != NULL ? previous->place.next : producer->crews.next;

	if (node == &producer->crews)
		node = producer->absent.next;
	return node != &producer->absent ? crew_of(node) : NULL;
}

struct crew *crew_find(const struct producer *producer, const struct id *name)
{
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew))
		if (id_equal(&crew->account->name, name))
			return crew;
	return NULL;
}

/* ---- creating and deleting ---- */

static uint64_t new_epoch(struct producer *producer)
{
	return rng_next(&producer->streams->keys) | 1;
}

static struct crew *crew_new(struct producer *producer, msec now, struct account *account)
{
	struct crew *crew = memory_new(sizeof *crew);

	crew->producer = producer;
	crew->account = account;
	crew->pace = pace_new(producer->options.rate, now);
	crew->size.written_at = now;
	crew->timer.kind = TIMER_CREW;
	crew->allowance = UINT64_MAX;
	memory_claim_init(&crew->fixed_claim, producer->memory, CLAIM_FIXED, NULL);
	memory_claim_init(&crew->records_claim, producer->memory, CLAIM_RECORDS, NULL);
	list_init(&crew->members);
	list_init(&crew->callers.waiting);
	list_init(&crew->callers.answered);
	list_init(&crew->unloaded);
	list_init(&crew->ready);
	list_init(&crew->suspects);
	list_init(&crew->resting);
	list_init(&crew->dead);
	list_init(&crew->blocked);
	list_append(&producer->crews, &crew->place);
	if (account->epoch == 0)
		account->epoch = new_epoch(producer);
	return crew;
}

/* Leaves the account in the ledger. */
static void crew_free(struct crew *crew)
{
	struct list *const lists[] = {&crew->unloaded, &crew->ready, &crew->suspects, &crew->resting, &crew->dead,
		&crew->blocked};

	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
		LIST_EACH_SAFE (node, after, lists[i])
			list_remove(node);
	ASSERT(list_is_empty(&crew->members));
	crew_leases_fini(crew);
	crew_callers_fini(crew);
	crew_stage_free(crew);
	heap_remove(&crew->producer->cursors, &crew->cursor_node);
	crew->producer->absent_count -= crew->account->presence == PRESENCE_ABSENT;
	stream_timer_set(crew->producer->streams, &crew->timer, MSEC_NEVER);
	list_remove(&crew->place);
	buffer_fini(&crew->commit.encoded);
	checkpoint_records_fini(&crew->commit.failed);
	buffer_fini(&crew->commit.errors);
	buffer_fini(&crew->commit.hosts);
	buffer_fini(&crew->commit.receipts);
	queue_fini(&crew->commit.results);
	record_cursor_fini(&crew->fresh);
	memory_claim_fini(&crew->fixed_claim);
	memory_claim_fini(&crew->records_claim);
	memory_free(crew);
}

static void crew_delete(struct crew *crew)
{
	struct producer *producer = crew->producer;
	struct account *account = crew->account;

	ASSERT(crew->workers == 0);
	crew_free(crew);
	ledger_close_account(&producer->ledger, account);
}

/* ---- without members ---- */

static void await_members(struct crew *crew, msec now)
{
	struct producer *producer = crew->producer;

	ASSERT(crew_attendance(crew) == 0);
	crew->account->presence = PRESENCE_AWAITED;
	group_delay_update(&crew->account->delay, now, false);
	crew_memory_settle(crew);
	crew_note_cursor(crew);
	stream_timer_set(producer->streams, &crew->timer, msec_after(now, readers_patience(producer)));
}

void crew_note_departure(struct crew *crew, msec now)
{
	if (crew_attendance(crew) == 0)
		await_members(crew, now);
}

static bool is_spool(const struct producer *producer)
{
	return producer->past != NULL && producer->past->is_spool;
}

/* A spool deletes no group that has records. It refuses new groups instead. */
static void evict_longest_absent(struct producer *producer)
{
	LIST_EACH_OF (struct crew, crew, place, &producer->absent) {
		if (is_spool(producer) && account_first_needed(crew->account) < producer->next)
			continue;
		struct streams_fact *fact = producer_put_fact(producer, PRODUCER_EVICTED);

		fact->group = crew->account->name;
		fact->untaken = account_backlog(crew->account, producer->next);
		crew_delete(crew);
		return;
	}
}

static void stop_waiting(struct crew *crew)
{
	struct producer *producer = crew->producer;
	uint64_t lost = producer->counts.lost;

	ASSERT(crew->account->presence == PRESENCE_AWAITED);
	stream_timer_set(producer->streams, &crew->timer, MSEC_NEVER);
	record_cursor_fini(&crew->fresh);
	crew->asks = false;
	if (producer->options.keep == 0) {
		producer_put_fact(producer, PRODUCER_FORGOT)->group = crew->account->name;
		write_off_group(producer, crew->account);
		producer->counts.vanished += producer->ended && producer->counts.lost > lost;
	}
	crew->account->presence = PRESENCE_ABSENT;
	crew_note_cursor(crew);
	list_move(&producer->absent, &crew->place);
	if (++producer->absent_count > STREAM_NAMES_MAX && !producer->options.is_leader)
		evict_longest_absent(producer);
	window_update(producer);
}

struct crew *crew_restore(struct producer *producer, msec now, struct account *account)
{
	struct crew *crew = crew_new(producer, now, account);

	LIST_EACH (open, &account->open) {
		struct open_record *record = open_record_of(open);

		list_append(&crew->unloaded, &record->queue);
		if (account_keeps(account, record) && !crew_keeps_failed(crew))
			account_set_block(account, record, BLOCK_DISMISSED); /* this run stores dead letters */
		if (record->due_date != 0)
			crew_restore_delay(crew, now, record);
		if (record->holder != 0 && !record->is_leased && !crew_is_ordered(crew))
			crew->reclaim_until = now + RECLAIM_WITHIN;
	}
	crew_leases_restore(crew, now);
	await_members(crew, now);
	crew_callers_restore(crew, now);
	return crew;
}

void crews_restore(struct producer *producer, msec now)
{
	LIST_EACH (node, &producer->ledger.accounts)
		(void)crew_restore(producer, now, account_of(node));
}

void crew_tick(struct crew *crew, msec now, struct outbox *out)
{
	size_t members = crew_attendance(crew);

	crew_leases_close_silent(crew, now, out);
	if (members == 0)
		stop_waiting(crew);
	else if (crew_attendance(crew) < members)
		producer_admit(crew->producer, now, out);
	else
		crew_feed(crew, now, out);
}

void crews_arm(struct producer *producer, msec now)
{
	LIST_EACH (node, &producer->crews)
		if (crew_attendance(crew_of(node)) == 0)
			await_members(crew_of(node), now);
}

void crews_give_up(struct producer *producer)
{
	LIST_EACH_SAFE (node, after, &producer->crews)
		if (crew_attendance(crew_of(node)) == 0)
			stop_waiting(crew_of(node));
}

/* ---- members ---- */

enum error crew_refusal(const struct producer *producer, const struct wish *wish)
{
	const struct crew *crew = wish->room > 0 ? crew_find(producer, &wish->name) : NULL;

	if (wish->answers != producer->options.wants_answers)
		return ERROR_NOT_ALLOWED;
	if (crew == NULL)
		return wish->room > 0 && producer->options.requires_groups ? ERROR_GROUP_NOT_FOUND : OK;
	if (crew->stage != NULL)
		return ERROR_CONFLICT;
	/* Another filter would finish the backlog without delivering it. */
	bool has_same_filter = criteria_equal(crew->account->criteria, wish->criteria) ||
		(wish->criteria == NULL && producer->options.requires_groups);

	return has_same_filter && group_mode_has_same_order(&crew->account->mode, &wish->mode) ? OK : ERROR_CONFLICT;
}

bool crew_can_be_stored(const struct producer *producer, const struct wish *wish)
{
	if (producer->options.is_leader)
		return crew_find(producer, &wish->name) != NULL || leader_has_room_for_group(producer);
	if (wish->room == 0 || crew_find(producer, &wish->name) != NULL)
		return true;
	if (producer->absent_count > STREAM_NAMES_MAX)
		return false;
	return producer->offsets_limit == 0 ||
		ledger_fits_new_group(&producer->ledger, wish->label, wish->criteria, &wish->mode, producer->offsets_limit);
}

struct crew *crew_create(struct producer *producer, msec now, const struct wish *wish, struct beginning begin,
	const struct criteria *criteria)
{
	struct account *account = ledger_open_account(&producer->ledger, begin.next, criteria);

	account->is_group = true;
	account->name = wish->name;
	account->mode = wish->mode;
	account->missed = begin.missed;
	account->exposed = begin.again;
	struct crew *crew = crew_new(producer, now, account);
	crew_leases_inherit(crew, now);
	if (producer->options.stores_groups)
		crew->number = ++producer->groups_created;
	return crew;
}

void crew_connect(struct crew *crew)
{
	if (crew->account->presence == PRESENCE_ABSENT) {
		list_move(&crew->producer->crews, &crew->place);
		crew->producer->absent_count--;
	}
	if (crew->scan.has_unsent)
		(void)crew_note_edit(crew); /* its open records are not reserved yet */
	crew->scan.has_unsent = false;
	crew->account->presence = PRESENCE_CONNECTED;
	crew_note_cursor(crew);
}

void crew_join(struct subscription *worker, msec now, const struct wish *wish)
{
	struct producer *producer = worker->producer;
	struct crew *crew = crew_find(producer, &wish->name);
	bool is_new = crew == NULL;

	if (is_new) {
		struct beginning begin = producer->options.is_leader ? leader_start_offset(producer, wish)
								     : start_offset_choose(worker, now, wish);

		crew = crew_create(producer, now, wish, begin, worker->criteria);
	}
	account_set_label(crew->account, bytes_of_text(wish->label));
	/* A reconnection undoes no edit, but restores values that an election has lost before their commit. */
	if (wish->intro.run == 0 || !producer->options.is_leader)
		crew->account->mode.retry = retry_policy_merge(wish->mode.retry, crew->account->mode.retry);
	else if (crew->commit.receipts.size == 0)
		crew->account->mode.retry = retry_policy_merge(crew->account->mode.retry, wish->mode.retry);
	crew->workers++;
	crew->commit.has_new_members = true;
	list_append(&crew->members, &worker->member_place);
	crew_connect(crew);
	criteria_free(worker->criteria);
	worker->criteria = NULL;
	worker->crew = crew;
	worker->account = crew->account;
	worker->credit = member_credit_new(wish->room, wish->room_max);
	worker->key = wish->reader.key;
	if (wish->has_work)
		worker->work = wish->work.batch > 0 ? WORK_IN_BATCHES : WORK_SINGLY;
	worker->reached = producer->next;
	worker->reclaims = worker->has_intro && !crew_is_ordered(crew);
	crew_lease_join(worker, now);
	if (is_new && producer->subscriptions.count == 1)
		readers_relieve(producer, crew->account->criteria);
}

uint64_t crew_leave(struct subscription *worker, msec now, const struct departure *how)
{
	struct crew *crew = worker->crew;
	uint64_t left;

	if (how->has_parted)
		crew_take(worker, now, how->given);
	left = worker->held_count;
	crew_lease_leave(worker, how);
	crew_take_back(worker, now, how);
	outcome_count_departure(worker, how);
	list_remove(&worker->member_place);
	crew->workers--;
	crew_note_departure(crew, now);
	return left;
}

/* ---- operator commands ---- */

void crew_disconnect_members(struct crew *crew, msec now, struct outbox *out)
{
	while (!list_is_empty(&crew->members))
		subscription_close(crew_member_of(crew->members.prev), now,
			(struct departure){.reason = ERROR_CANCELLED, .is_ours = true}, out);
}

bool producer_change_group(struct streams *streams, msec now, struct producer *producer, const struct group_change *change,
	struct outbox *out)
{
	struct crew *crew = crew_find(producer, &change->name);
	uint64_t first = producer_first(producer), offset = change->offset > first ? change->offset : first;

	ASSERT(producer->streams == streams && producer->options.keep > 0);
	if (crew == NULL)
		return false;
	crew_disconnect_members(crew, now, out);
	crew_drop_leases(crew, now);
	if (change->deletes) {
		crew_leases_note_deletion(crew, now);
		crew_delete(crew);
	} else {
		ledger_rewind(&producer->ledger, crew->account, offset < producer->next ? offset : producer->next);
		record_cursor_fini(&crew->fresh);
		crew->successor_at = 0;
		crew->asks = false;
		crew->account->epoch = new_epoch(producer);
		crew_note_cursor(crew);
	}
	window_update(producer);
	producer_admit(producer, now, out);
	return true;
}

void crews_fini(struct producer *producer)
{
	while (!list_is_empty(&producer->crews))
		crew_free(crew_of(producer->crews.next));
	while (!list_is_empty(&producer->absent))
		crew_free(crew_of(producer->absent.next));
	heap_fini(&producer->cursors);
	queue_fini(&producer->deleted_groups);
}

static size_t length_of(const struct list *list)
{
	size_t length = 0;

	LIST_EACH (node, list)
		length++;
	return length;
}

static void check_crew(const struct crew *crew)
{
	const struct producer *producer = crew->producer;
	const struct account *account = crew->account;
	size_t workers = 0, held = crew->callers.leases.count, unloaded = 0;

	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		const struct subscription *worker = subscription_at(producer, i);

		workers += worker->crew == crew;
		held += worker->crew == crew ? worker->held_count : 0;
	}
	LIST_EACH (node, &crew->unloaded)
		unloaded += !crew_record_of(node)->is_leased;
	ASSERT(workers == crew->workers && held == crew->held);
	ASSERT((crew_attendance(crew) > 0) == (account->presence == PRESENCE_CONNECTED));
	ASSERT(account->open_count ==
		held + unloaded + length_of(&crew->ready) + length_of(&crew->resting) + length_of(&crew->suspects) +
			length_of(&crew->dead) + length_of(&crew->blocked) + length_of(&account->keys.parked) +
			length_of(&account->keys.released));
	ASSERT(workers == length_of(&crew->members) && (crew->cursor_node.place != 0) == is_served_from_memory(crew));
	ASSERT(crew->cursor_node.place == 0 || crew->cursor_node.key == account->cursor);
	ASSERT(account->cursor >= producer_first(producer));
	ASSERT(record_cursor_is_empty(&crew->fresh) || crew->fresh.offset == account->cursor);
}

void crews_check(const struct producer *producer)
{
	size_t held_memory = 0;

	for (size_t i = 0; i < producer->subscriptions.count; i++)
		held_memory += crew_member_memory(subscription_at(producer, i));
	ASSERT(held_memory == producer->held_memory);
	LIST_EACH (node, &producer->crews) {
		ASSERT(crew_of(node)->account->presence != PRESENCE_ABSENT);
		check_crew(crew_of(node));
	}
	LIST_EACH (node, &producer->absent) {
		ASSERT(crew_of(node)->account->presence == PRESENCE_ABSENT && !stream_timer_is_set(&crew_of(node)->timer));
		check_crew(crew_of(node));
	}
	ASSERT(length_of(&producer->absent) == producer->absent_count);
	leader_check_changes(producer);
}
