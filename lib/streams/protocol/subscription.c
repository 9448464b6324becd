/*
 * subscription.c - one subscriber of one producer.
 *
 *      new: STARTED --> batches ... --> END --> END_ACK: departed, acknowledged
 *           \_____________\___________\______ LEFT, link lost, or nothing acknowledged for too long: departed
 *
 * Patience. While bytes are outstanding, the subscriber has max_stall from one acknowledgement of the transport to the next.
 * When everything is acknowledged and END was sent, it has producer_final_patience between TAKENs, and until END_ACK.
 * Acknowledgements come without a time
 * (machine.h: sent), so they only leave a mark, and a timer that fires every quarter of the patience gives the mark its time. A
 * stall is therefore never noticed early, and at most a quarter late. Neither limit runs while may_pause is true. If such a
 * pause holds up the input or the exit for longer than the limit, it is reported instead.
 *
 * Queue. Where a slow subscriber must not hold up the others (policies disconnect and drop), messages for a full link wait
 * here, and follow as the link is acknowledged; and so does what a subscriber gets from the backlog, whatever the policy. But for
 * that, the queue is bounded in bytes, and as soon as the subscriber has caught up in records, too. It always takes an END and what belongs to it; and while it is empty it takes
 * any batch, or one larger than the bound could never pass.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/limits.h"
#include "mesh/discovery/catalog.h"
#include "streams/records/compression.h"

#define PATIENCE_SLICES 4
#define SAVED_MAX ((size_t)4 * MIB) /* bytes by which compression may extend the window */
#define REFILL_LATER_FROM 256 /* records that a group member holds */

/* ---- permitted pauses ---- */

static bool is_alive(const struct subscription *subscription)
{
	const struct catalog *catalog = subscription->producer->streams->catalog;

	return catalog == NULL || !catalog_is_suspected(catalog, &subscription->link->peer);
}

bool subscription_has_unacknowledged(const struct subscription *subscription)
{
	if (subscription->crew != NULL)
		return subscription->held_count > 0;
	if (subscription->reader == NULL)
		return subscription->outstanding > 0;
	return subscription->account->cursor + subscription->skipped < subscription_reach(subscription);
}

static bool is_ready_for_more(const struct subscription *subscription)
{
	return !subscription->ended && !subscription_has_unacknowledged(subscription) && is_alive(subscription);
}

static bool holds_up_producer(const struct subscription *paused)
{
	const struct producer *producer = paused->producer;

	if (producer->ended)
		return true;
	if (producer->input != PRODUCER_INPUT_OPEN || subscription_holds_up(paused))
		return true;
	if (crews_are_full(producer))
		return paused->crew != NULL && paused->account->cursor <= crews_behind(producer);
	return producer->is_crowded && paused->account->cursor <= producer->slowest;
}

/* Whether another member of its group could process the records that it holds, if necessary in its place. */
static bool has_idle_member(const struct subscription *paused)
{
	if (paused->crew == NULL || paused->held_count == 0)
		return false;
	LIST_EACH (node, &paused->crew->members)
		if (is_ready_for_more(crew_member_of(node)))
			return true;
	LIST_EACH_OF (const struct stream_link, link, place, &paused->producer->waiting)
		if (link->wish.room > 0 && id_equal(&link->wish.name, &paused->account->name))
			return true;
	return false;
}

static bool may_pause(const struct subscription *subscription)
{
	return subscription->producer->options.allows_pauses && is_alive(subscription) && !has_idle_member(subscription);
}

static void report_pause(struct subscription *subscription, msec now, msec limit)
{
	if (now < msec_after(subscription->quiet_since, limit) || !may_pause(subscription) || !holds_up_producer(subscription)) {
		subscription->pause_reported_at = 0;
	} else if (subscription->pause_reported_at == 0) {
		subscription->pause_reported_at = now;
		producer_put_fact(subscription->producer, PRODUCER_AWAITS_SLOW)->peer = subscription->link->peer;
	}
}

void producer_set_input(struct producer *producer, enum producer_input input)
{
	producer->input = input;
}

bool producer_awaits_paused(const struct producer *producer)
{
	if (!producer->options.is_linger_default || producer->is_paused)
		return false;
	TABLE_EACH (const struct subscription, subscription, &producer->subscriptions)
		if (subscription_has_unacknowledged(subscription) && may_pause(subscription))
			return true;
	return false;
}

/* ---- time limits and sending ---- */

msec producer_final_patience(const struct producer *producer)
{
	const struct producer_options *options = &producer->options;

	return options->is_linger_default ? msec_max(options->linger, options->max_stall) : options->linger;
}

static msec patience(const struct subscription *subscription)
{
	const struct producer_options *options = &subscription->producer->options;

	if (subscription->outstanding > 0)
		return options->max_stall;
	/* A subscriber with a limit can get END while the input goes on. Nothing waits for it then. */
	if (!subscription->ended || !subscription->producer->ended)
		return MSEC_NEVER;
	/* A group member gets END only when it holds no record. */
	return subscription->crew != NULL ? options->linger : producer_final_patience(subscription->producer);
}

/* When the subscriber is disconnected unless it makes progress. A linger that the user gave also ends a permitted pause. */
static msec stalls_at(const struct subscription *subscription)
{
	const struct producer *producer = subscription->producer;
	msec pause_end = subscription->may_pause_until;

	if (!producer->options.is_linger_default && (producer->ended || producer->input == PRODUCER_INPUT_FAILED))
		pause_end = msec_min(pause_end,
			msec_after(msec_max(subscription->quiet_since, producer->ended_at), producer->options.linger));
	return msec_max(pause_end, msec_after(subscription->quiet_since, patience(subscription)));
}

static void arm(struct subscription *subscription, msec now)
{
	msec limit = patience(subscription);
	msec due = MSEC_NEVER;

	if (limit != MSEC_NEVER && !subscription_peeks(subscription)) {
		msec slice = limit / PATIENCE_SLICES > 0 ? limit / PATIENCE_SLICES : 1;

		due = msec_min(msec_after(now, slice), stalls_at(subscription));
	}
	stream_timer_set(subscription->producer->streams, &subscription->timer, due);
}

static void copy_host(struct subscription *subscription)
{
	const struct catalog *catalog = subscription->producer->streams->catalog;
	const struct catalog_peer *peer = catalog != NULL ? catalog_find(catalog, &subscription->link->peer) : NULL;
	const char *host = peer != NULL ? peer->entry->card.host : NULL;

	if (host != NULL)
		memcpy(subscription->host, host, strnlen(host, ENTRY_HOST_MAX));
}

struct subscription *subscription_new(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish)
{
	struct subscription *subscription = memory_new(sizeof(*subscription));

	ASSERT((link->role == LINK_GUEST || link->role == LINK_WAITING) && link->subscription == NULL);
	ASSERT(link->waits_for == NULL);
	subscription->criteria = wish->criteria;
	subscription->producer = producer;
	subscription->link = link;
	copy_host(subscription);
	subscription->window = leader_memory_window(subscription);
	memory_claim_init(&subscription->permit.claim, producer->memory, CLAIM_DELIVERIES, NULL);
	subscription->has_intro = wish->has_intro;
	subscription->wants_stamps = wish->has_intro && wish->intro.wants_stamps;
	subscription->runs_commands = !wish->has_intro || wish->intro.runs_commands;
	subscription->record_max = wish->has_intro ? wish->intro.record_max : UINT64_MAX;
	subscription->limit = UINT64_MAX;
	subscription->stops_at_end = wish->has_intro && wish->room == 0 && wish->intro.to.kind == LIMIT_END;
	if (subscription->stops_at_end)
		subscription->limit = wish->end > producer->next ? wish->end : producer->next;
	else if (wish->has_intro && wish->room == 0 && wish->intro.to.kind == LIMIT_OFFSET)
		subscription->limit = wish->intro.to.offset;
	subscription->unnumbered = (struct range){producer->ledger.unnumbered_reported, producer->ledger.unnumbered_reported};
	subscription->pace = pace_new(wish->peeks ? (struct rate){0} : producer->options.rate, now);
	subscription->answered_probe = producer->probes;
	subscription->pace_timer.kind = TIMER_PACE;
	subscription->since = subscription->quiet_since = now;
	subscription->timer.kind = TIMER_SUBSCRIPTION;
	list_init(&subscription->held);
	list_init(&subscription->member_place);
	list_init(&subscription->lagging_place);
	stream_tally_init(&subscription->tally);
	link->role = LINK_SUBSCRIBER;
	link->subscription = subscription;
	return subscription;
}

void subscription_drop(struct subscription *subscription)
{
	struct queued queued;

	ASSERT(subscription->link->subscription == subscription);
	LIST_EACH_SAFE(node, after, &subscription->held)
		list_remove(node);
	list_remove(&subscription->member_place);
	list_remove(&subscription->lagging_place);
	record_cursor_fini(&subscription->excerpt);
	permit_release(subscription);
	memory_claim_fini(&subscription->permit.claim);
	if (subscription->producer->memory != NULL)
		subscription->producer->streams->in_flight -= subscription->outstanding;
	stamp_drop(&subscription->stamp);
	stream_timer_set(subscription->producer->streams, &subscription->pace_timer, MSEC_NEVER);
	subscription->link->subscription = NULL;
	stream_timer_set(subscription->producer->streams, &subscription->timer, MSEC_NEVER);
	while (queue_take(&subscription->queue, &queued, sizeof queued))
		blob_drop(queued.message);
	queue_fini(&subscription->queue);
	outlet_fini(&subscription->outlet);
	criteria_free(subscription->criteria);
	ranges_fini(&subscription->finished);
	memory_free(subscription);
}

void subscription_set_lags(struct subscription *subscription, bool lags)
{
	subscription->lags = lags;
	list_remove(&subscription->lagging_place);
	if (lags)
		list_append(&subscription->producer->lagging, &subscription->lagging_place);
}

bool subscription_is_full(const struct subscription *subscription)
{
	return subscription->outstanding >= subscription->window + u64_min(subscription->outlet.in_flight.bytes, SAVED_MAX);
}

bool subscription_holds_up(const struct subscription *subscription)
{
	return subscription_is_full(subscription) && subscription->producer->options.keep == 0 && !subscription_peeks(subscription);
}

/* Batches can take more memory than their size, which OUTLET_UNREAD_MAX does not count. */
static bool lags_too_far(const struct subscription *subscription)
{
	const struct backlog *backlog = &subscription->producer->backlog;

	return subscription->account != NULL && backlog->bytes >= COMPRESSED_LAG_MAX &&
		backlog_bytes_from(backlog, subscription->account->cursor) >= COMPRESSED_LAG_MAX;
}

static void drain_outlet(struct subscription *subscription, struct outbox *out)
{
	struct compressor *compressor = lags_too_far(subscription) ? NULL : &subscription->producer->compressor;

	outlet_note_read(&subscription->outlet, subscription->reader != NULL ? subscription->account->cursor : UINT64_MAX);
	for (struct blob *message; (message = outlet_next(&subscription->outlet, compressor)) != NULL;)
		outbox_send(out, subscription->link->id, message);
}

static void put_in_outlet(struct subscription *subscription, struct blob *message, struct outbox *out)
{
	struct batch_message held = {.message = message};
	struct stream_message batch;

	if (stream_link_has_extensions(subscription->link) && compression_accepts_size(blob_size(message)) &&
		stream_wire_decode(blob_bytes(message), &batch) == OK && batch.kind == STREAM_BATCH)
		held = (struct batch_message){message, batch.sequence, batch.count, batch.records};
	outlet_put(&subscription->outlet, held);
	drain_outlet(subscription, out);
}

/* records: how many are in the message. */
static void put_on_link(struct subscription *subscription, struct blob *message, uint64_t records, struct outbox *out)
{
	size_t size = blob_size(message);

	inflight_send(&subscription->transit, subscription->outstanding, size, records);
	subscription->outstanding += size;
	if (subscription->producer->memory != NULL)
		subscription->producer->streams->in_flight += size;
	if (subscription->producer->options.compresses)
		put_in_outlet(subscription, message, out);
	else
		outbox_send(out, subscription->link->id, message);
}

void subscription_wake(struct subscription *subscription, msec now)
{
	subscription->quiet_since = now;   /* idle time is no stall */
	subscription->progressed = false;
	subscription->pause_reported_at = 0;
	arm(subscription, now);
}

static void send(struct subscription *subscription, msec now, const struct queued *next, struct outbox *out)
{
	bool was_full = subscription_holds_up(subscription);
	bool was_quiet = subscription->outstanding == 0;

	ASSERT(subscription->link->role == LINK_SUBSCRIBER);
	ASSERT(!subscription->ended);
	put_on_link(subscription, next->message, next->records, out);
	producer_note_full(subscription->producer, was_full, subscription_holds_up(subscription));
	if (was_quiet)
		subscription_wake(subscription, now);
}

/* ---- the queue ---- */

static void enqueue(struct subscription *subscription, const struct queued *next)
{
	*(struct queued *)queue_put(&subscription->queue, sizeof *next) = *next;
	subscription->queued_records += next->records;
	subscription->queued_bytes += blob_size(next->message);
	subscription->late_bytes += next->is_late ? blob_size(next->message) : 0;
}

void subscription_send(struct subscription *subscription, msec now, struct blob *message, struct outbox *out)
{
	if (queue_is_empty(&subscription->queue))
		send(subscription, now, &(struct queued){.message = message}, out);
	else
		enqueue(subscription, &(struct queued){.message = message});
}

void subscription_queue(struct subscription *subscription, struct blob *message)
{
	enqueue(subscription, &(struct queued){.message = message});
}

struct blob *subscription_report_fields(struct subscription *subscription, struct field_survey survey)
{
	if (!field_survey_is_news(survey, subscription->reported) || !subscription->link->wants_about ||
		!stream_link_has_extensions(subscription->link))
		return NULL;
	subscription->reported = survey;
	return stream_wire_fields(survey);
}

static struct blob *stamp_message(const struct subscription *subscription)
{
	struct stamp stamp = subscription->stamp;

	if (!(subscription->link->skills & SKILL_V0_9))
		stamp.stored = 0;
	return stream_wire_stamp(&stamp, stream_link_has_extensions(subscription->link));
}

static bool queue_takes(const struct subscription *subscription, const struct offer *offer)
{
	if (queue_is_empty(&subscription->queue))
		return true;
	if (!subscription->catches_up && subscription->queued_records + offer->records > subscription->producer->options.buffer)
		return false;
	return subscription->queued_bytes - subscription->late_bytes + blob_size(offer->message) <= STREAM_QUEUE_BYTES_MAX;
}

/* As much of the queue as the link has room for. The patience timer is running, or subscription_wake follows. */
void subscription_push(struct subscription *subscription, struct outbox *out)
{
	struct queued next;

	while (!subscription_is_full(subscription) && queue_take(&subscription->queue, &next, sizeof next)) {
		subscription->queued_records -= next.records;
		subscription->queued_bytes -= blob_size(next.message);
		subscription->late_bytes -= next.is_late ? blob_size(next.message) : 0;
		put_on_link(subscription, next.message, next.records, out);
	}
	if (queue_is_empty(&subscription->queue) && !subscription_is_full(subscription))
		subscription->catches_up = false;
}

bool subscription_offer(struct subscription *subscription, msec now, const struct offer *offer, struct outbox *out)
{
	bool waits = offer->is_queued || subscription_is_full(subscription) || !queue_is_empty(&subscription->queue);

	ASSERT(!waits || offer->is_late || subscription->producer->options.on_slow != SLOW_BLOCK);
	if (waits && !offer->is_late && !queue_takes(subscription, offer)) {
		subscription->dropped += offer->records;
		return false;
	}
	if (subscription->permit.state == PERMIT_GRANTED)
		subscription->permit.state = PERMIT_USED;
	stream_tally_add(&subscription->tally, &offer->digest, offer->bytes, offer->records);
	subscription->catches_up = subscription->catches_up || (waits && offer->is_late);
	if (subscription->wants_stamps && offer->stamp != NULL && !stamp_equal(offer->stamp, &subscription->stamp)) {
		stamp_drop(&subscription->stamp);
		subscription->stamp = stamp_keep(offer->stamp);
		if (waits)
			subscription_queue(subscription, stamp_message(subscription));
		else
			subscription_send(subscription, now, stamp_message(subscription), out);
	}
	if (waits)
		enqueue(subscription, &(struct queued){blob_keep(offer->message), offer->records, offer->is_late});
	else
		send(subscription, now, &(struct queued){.message = blob_keep(offer->message), .records = offer->records}, out);
	return true;
}

void subscription_queue_end(struct subscription *subscription)
{
	struct stream_sum sum = stream_tally_sum(&subscription->tally);

	/* Without a later record, the subscriber would not see that the last ones were left out. */
	if (subscription->dropped > 0)
		enqueue(subscription,
			&(struct queued){.message = stream_wire_next(subscription_reach(subscription), subscription->skipped)});
	if (subscription->stops_at_end || subscription->limit == UINT64_MAX)
		subscription->unnumbered.end = subscription->producer->ledger.unnumbered;
	/* Damaged records without an offset leave no gap, so they are reported by a sum that does not match. */
	if (subscription->unnumbered.end > subscription->unnumbered.first)
		sum.count += subscription->unnumbered.end - subscription->unnumbered.first;
	enqueue(subscription, &(struct queued){.message = stream_wire_end(&sum)});
	subscription->ended = true;
}

void subscription_end(struct subscription *subscription, msec now, struct outbox *out)
{
	bool was_full = subscription_holds_up(subscription);
	bool was_quiet = subscription->outstanding == 0;

	subscription_queue_end(subscription);
	subscription_push(subscription, out);
	producer_note_full(subscription->producer, was_full, subscription_holds_up(subscription));
	if (was_quiet)
		subscription_wake(subscription, now);
}

/* A leader assigns no record to a member that cannot send, so the group continues when it can. */
static void note_sent_by_leader(struct subscription *subscription, size_t bytes)
{
	struct streams *streams = subscription->producer->streams;
	bool was_blocked = subscription->outstanding + bytes >= subscription->window || subscription->permit.state == PERMIT_USED;

	streams->in_flight -= bytes;
	subscription->permit.stalled_since = 0;
	if (subscription->permit.state == PERMIT_USED && subscription->outstanding == 0 && queue_is_empty(&subscription->queue))
		permit_release(subscription);
	if (subscription->crew != NULL && was_blocked)
		stream_timer_set(streams, &subscription->crew->timer, 0);
}

/* Sends what waits in the outlet, the queue and the backlog. was_full: subscription_holds_up before the change. */
static void refill(struct subscription *subscription, bool was_full, struct outbox *out)
{
	drain_outlet(subscription, out);
	subscription_push(subscription, out);
	if (subscription->lags)
		producer_follow_up(subscription, out);
	producer_note_full(subscription->producer, was_full, subscription_holds_up(subscription));
}

void subscription_resume(struct subscription *subscription, struct outbox *out)
{
	if (!queue_is_empty(&subscription->outlet.held))
		refill(subscription, subscription_holds_up(subscription), out);
}

void subscription_sent(struct subscription *subscription, size_t bytes, struct outbox *out)
{
	bool was_full = subscription_holds_up(subscription);

	bytes = outlet_acknowledge(&subscription->outlet, bytes);
	ASSERT(bytes <= subscription->outstanding);
	subscription->outstanding -= bytes;
	if (subscription->producer->memory != NULL)
		note_sent_by_leader(subscription, bytes);
	subscription->window = leader_memory_window(subscription);
	subscription->answered_probe = subscription->producer->probes;
	if (subscription->crew != NULL && crew_member_of(subscription->crew->members.prev)->progress == PROGRESS_PENDING)
		stream_timer_set(subscription->producer->streams, &subscription->crew->timer, 0);   /* it may await this answer */
	subscription->progressed = true;
	refill(subscription, was_full, out);
	/* From here on the other patience counts, and the timer may be far away: it has to look at the clock now. */
	if (subscription->outstanding == 0 && subscription->ended && !subscription_peeks(subscription))
		stream_timer_set(subscription->producer->streams, &subscription->timer, 0);
}

void subscription_close(struct subscription *subscription, msec now, struct departure how, struct outbox *out)
{
	struct producer *producer = subscription->producer;
	struct stream_link *link = subscription->link;

	producer_depart(producer, now, subscription, how);
	streams_close_link(producer->streams, link, how.reason, out);
}

void subscription_tick(struct subscription *subscription, msec now, struct outbox *out)
{
	struct producer *producer = subscription->producer;
	msec limit = patience(subscription);
	bool is_left_behind = subscription->lags && !subscription->ended && producer->options.on_slow == SLOW_DISCONNECT &&
		subscription->unsent < producer_first(producer);

	if (subscription->progressed) {
		subscription->progressed = false;
		subscription->quiet_since = now;
	}
	ASSERT(now >= subscription->quiet_since);
	/* The permission may end just before the next tick, and the whole limit applies from then on. */
	if (limit != MSEC_NEVER && may_pause(subscription))
		subscription->may_pause_until = msec_after(msec_after(now, limit / PATIENCE_SLICES), limit);
	if (!is_left_behind && now < stalls_at(subscription)) {
		report_pause(subscription, now, limit);
		arm(subscription, now);
		return;
	}
	subscription_close(subscription, now, (struct departure){.reason = ERROR_TOO_SLOW}, out);
	producer_admit(producer, now, out);
}

/* Why a reader left: it had enough, was stopped before that, or failed. */
static enum error reason_of(const struct stream_message *parted)
{
	if (parted->stopped)
		return ERROR_READER_STOPPED;
	return parted->content ? ERROR_CANCELLED : ERROR_READER_FAILED;
}

/* LEFT may have crossed our END. What is still on its way to the subscriber belongs to nobody any more. */
static void part(struct subscription *subscription, msec now, const struct stream_message *message, struct outbox *out)
{
	struct producer *producer = subscription->producer;
	struct stream_link *link = subscription->link;
	struct departure how = {.has_parted = true, .reason = reason_of(message)};

	if (subscription->crew != NULL)
		how.given = (struct given_count){message->sequence};
	else
		how.next = message->sequence > subscription->account->first ? message->sequence : subscription->account->first;
	producer_depart(producer, now, subscription, how);
	streams_close_link(producer->streams, link, ERROR_CANCELLED, out);
	producer_admit(producer, now, out);
}

/* Of a crew, a worker says what became of its records. */
static enum error hear_worker(struct subscription *worker, msec now, const struct stream_message *message, struct outbox *out)
{
	struct crew *crew = worker->crew;

	if (message->kind == STREAM_PARTED) {
		part(worker, now, message, out);
		return OK;
	}
	worker->progressed = true;
	if (message->kind == STREAM_TAKEN)
		crew_take(worker, now, (struct given_count){message->sequence});
	else if (message->kind == STREAM_RENEW)
		crew_lease_renew(worker, now, message);
	else if (message->kind == STREAM_ASK)
		worker->is_busy = false;
	else if (message->kind == STREAM_STATUS)
		crew_note_status(worker, message);
	else if (message->kind == STREAM_ANSWER && worker->producer->options.wants_answers)
		return crew_answer(worker, message) ? OK : ERROR_MALFORMED;
	else if (message->kind == STREAM_FAILED || message->kind == STREAM_POSTPONE ? !crew_hear_failure(worker, now, message)
		: message->kind != STREAM_DONE || !crew_hear(worker, now, message))
		return ERROR_MALFORMED;
	/* A member with batches or a long queue can wait for the next tick, which refills it with one message for many results. */
	if ((message->kind == STREAM_DONE || message->kind == STREAM_FAILED) &&
		(worker->work == WORK_IN_BATCHES || (worker->held_count >= REFILL_LATER_FROM && !crew_is_ordered(crew))))
		stream_timer_set(worker->producer->streams, &crew->timer, now);
	else
		crew_feed(crew, now, out);
	return OK;
}

/* For a plain consumer. Nothing but the rate limit keeps its backlog from it for long. */
static void report_rate_limit(struct subscription *subscription, msec now, struct outbox *out)
{
	const struct producer *producer = subscription->producer;
	bool is_limited = producer->options.rate.records > 0 && !subscription_peeks(subscription) && subscription->lags &&
		subscription->unsent < u64_min(producer->next, subscription->limit);
	enum idle_reason reason = is_limited ? IDLE_WITHHELD : IDLE_UNKNOWN;

	if (reason == subscription->terms.reason || !(subscription->link->skills & SKILL_V0_9))
		return;
	subscription->terms.reason = reason;
	subscription_send(subscription, now, stream_wire_idle(reason), out);
}

static void answer_probe(struct subscription *subscription, msec now, msec time, struct outbox *out)
{
	struct lease_grant answer = {.from = time, .standing.progress = subscription->progress};
	const struct producer *producer = subscription->producer;
	const struct crew *crew = subscription->crew;

	if (subscription->progress == PROGRESS_DRAINED &&
		(producer->is_gathering || (crew != NULL && account_backlog(crew->account, producer->next) > crew->held)))
		answer.standing.progress = PROGRESS_WITHHELD;
	if (subscription->ended || subscription_is_full(subscription))
		return;
	if (crew != NULL)
		crew_report_reason(subscription, now, out);
	else
		report_rate_limit(subscription, now, out);
	subscription_send(subscription, now, stream_wire_lease(&answer), out);
}

enum error subscription_receive(struct subscription *subscription, msec now, const struct stream_message *message,
	struct outbox *out)
{
	struct producer *producer = subscription->producer;

	/* It may still be at work on records of an earlier link, from before those that it was to get on this one. */
	bool is_position = message->sequence <= producer->next;

	if (message->kind == STREAM_RENEW && subscription->lessee == NULL) {
		answer_probe(subscription, now, message->grant.from, out);
		return OK;
	}
	if (subscription_peeks(subscription))
		return peek_receive(subscription, now, message, out);
	subscription->answered_probe = producer->probes;
	if (message->kind == STREAM_EXPOSED && subscription->has_intro) {
		subscription->exposed = message->position;
		return OK;
	}
	if (message->kind == STREAM_CARRIES && subscription->crew != NULL) {
		if (subscription->roster_entry != NULL)
			member_roster_report(subscription->roster_entry, message->sequence);
		return OK;
	}
	if (subscription->crew != NULL && message->kind != STREAM_END_ACK)
		return hear_worker(subscription, now, message, out);
	if (message->kind == (subscription->reader != NULL ? STREAM_PARTED : STREAM_LEFT) && is_position) {
		part(subscription, now, message, out);
		return OK;
	}
	if (message->kind == STREAM_TAKEN && subscription->reader != NULL && is_position) {
		subscription->progressed |= message->sequence > subscription->account->cursor;
		reader_take(subscription->reader, message->sequence);
		return OK;
	}
	if (message->kind != STREAM_END_ACK || !subscription->ended)
		return ERROR_MALFORMED;
	subscription->dropped += subscription->unnumbered.end - subscription->unnumbered.first;
	if (subscription->unnumbered.end > producer->ledger.unnumbered_reported)
		producer->ledger.unnumbered_reported = subscription->unnumbered.end;
	subscription_close(subscription, now, (struct departure){.reason = OK, .acknowledged = true, .verified = message->verified}, out);
	producer_admit(producer, now, out);
	return OK;
}
