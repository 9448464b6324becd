/*
 * producer.c - one stream of this node: who may subscribe, who waits for a place, and who leaves. producer_write.c numbers the
 * records and hands them to every subscriber; plain_consumers.c knows how far each came.
 *
 * Room is counted, not searched for: `full` is the number of subscriptions that reached LINK_OUTSTANDING_MAX, so asking
 * costs the same with one subscriber and with a thousand. One slow subscriber stops the stream for all (policy block)
 * until it moves, leaves, or is disconnected for a stall (subscription.c).
 *
 * Invariants: `full` equals the number of full subscriptions, and one more if the backlog is full; `choked` is true whenever
 * `full` > 0, and stays true until PRODUCER_ROOM was put for its owner; nobody is in line while there is a place; the tally of a subscription counts
 * batches written since it started.
 */
#include "streams/ledger/ledger_filters.h"
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/limits.h"

#define HOLD_MAX 10000   /* msec; a consumer whose link is closed then tries again */
#define PROBE_POLL 10    /* msec */

static void log_peer(const struct producer *producer, msec now, const char *event, const struct stream_link *link,
	enum error reason)
{
	streams_log(producer->streams, LOG_INFO, now,
		&(struct streams_event){event, &producer->options.stream, &link->peer, reason, 0});
}

struct streams_fact *producer_put_fact(struct producer *producer, enum streams_fact_kind kind)
{
	struct streams_fact *fact = facts_put(&producer->streams->facts, kind);

	fact->producer = producer;
	return fact;
}

static struct streams_fact *put_fact(struct producer *producer, enum streams_fact_kind kind,
	const struct stream_link *link)
{
	struct streams_fact *fact = producer_put_fact(producer, kind);

	if (link != NULL) {
		fact->peer = link->peer;
		fact->link = link->id;
	}
	return fact;
}

struct producer *producer_new(struct streams *streams, msec now, const struct producer_options *options)
{
	struct producer *producer = memory_new(sizeof(*producer));

	ASSERT(now >= 0);
	ASSERT(options->max_stall >= 0 && options->linger >= 0);
	ASSERT(id_table_get(&streams->producers, &options->stream) == NULL);
	producer->streams = streams;
	producer->options = *options;
	list_init(&producer->waiting);
	ledger_init(&producer->ledger, 0, 0);
	list_init(&producer->readers);
	list_init(&producer->crews);
	list_init(&producer->absent);
	list_init(&producer->lagging);
	producer->slowest = producer->counts.complete_at = UINT64_MAX;
	producer->started_at = now;
	producer->run = UINT64_C(1) << 63 | rng_next(&streams->keys);   /* not stream_run_is_persistent */
	if (options->past != NULL)
		past_begin(producer, options->past);
	producer->options.past = NULL;
	window_update(producer);
	if (options->waiting_max > STREAM_WAITING_MAX)
		producer->options.waiting_max = STREAM_WAITING_MAX;
	if (options->subscribers_max == 0 || options->subscribers_max > STREAM_SUBSCRIBERS_MAX)
		producer->options.subscribers_max = STREAM_SUBSCRIBERS_MAX;
	id_table_put(&streams->producers, &options->stream, producer);
	return producer;
}

/* Why a subscriber is turned away. verdict: the rule's; NULL: the rule has nothing to do with it. */
struct refusal {
	enum error reason;
	const struct peer_verdict *verdict;
	bool lacks_space;
};

static void refuse(struct producer *producer, msec now, struct stream_link *link, struct refusal why, struct outbox *out)
{
	struct streams_fact *fact;
	struct peer_lack lack;

	roll_call_answer(&producer->roll_call, &link->peer, NULL);
	log_peer(producer, now, "subscriber-refused", link, why.reason);
	fact = put_fact(producer, PRODUCER_REFUSED, link);
	fact->reason = why.reason;
	fact->lacks_space = why.lacks_space;
	if (why.verdict != NULL)
		fact->verdict = *why.verdict;
	if (why.verdict != NULL && (why.verdict->lacks->kind == PEER_HAS_TICKET || why.verdict->lacks->kind == PEER_RTT_WITHIN)) {
		lack = peer_lack_of(why.verdict);
		streams_refuse_link(producer->streams, now, link, &lack, out);
	} else {
		streams_close_link(producer->streams, link, why.reason, out);
	}
}

static void refuse_new_group(struct producer *producer, msec now, struct stream_link *link, struct outbox *out)
{
	refuse(producer, now, link, (struct refusal){.reason = ERROR_NO_CAPACITY, .lacks_space = true}, out);
}

/* ---- the line of those who wait for a place ---- */

static struct stream_link *first_in_line(const struct producer *producer)
{
	ASSERT(!list_is_empty(&producer->waiting));
	return LIST_OF(producer->waiting.next, struct stream_link, place);
}

void producer_unqueue(struct stream_link *link)
{
	ASSERT(link->role == LINK_WAITING && link->waits_for->waiting_count > 0);
	list_remove(&link->place);
	link->waits_for->waiting_count--;
	link->waits_for = NULL;
	criteria_free(link->wish.criteria);
	link->wish.criteria = NULL;
}

static void dismiss_line(struct producer *producer, enum error reason, struct outbox *out)
{
	while (producer->waiting_count > 0) {
		struct stream_link *link = first_in_line(producer);

		producer_unqueue(link);
		streams_close_link(producer->streams, link, reason, out);
	}
}

static void enqueue(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish, struct outbox *out)
{
	struct blob *queued;

	link->role = LINK_WAITING;
	link->waits_for = producer;
	link->wish = *wish;
	list_append(&producer->waiting, &link->place);
	producer->waiting_count++;
	roll_call_answer(&producer->roll_call, &link->peer, NULL);
	log_peer(producer, now, "subscriber-queued", link, OK);
	put_fact(producer, PRODUCER_QUEUED, link);
	queued = stream_wire_queued();
	link->early = blob_size(queued);
	outbox_send(out, link->id, queued);
}

static void send_answer(struct subscription *subscription, msec now, const struct wish *wish, struct beginning begin,
	struct outbox *out)
{
	const struct producer *producer = subscription->producer;
	struct stream_session session = {.epoch = wish->peeks ? 0 : subscription->account->epoch, .limit = subscription->limit,
		.is_restored = start_offset_is_restored(producer, wish)};

	leader_note_served(subscription->producer, wish);
	if (subscription->link->wants_about)
		subscription_send(subscription, now,
			stream_wire_about(&(struct stream_about){producer->options.forms, producer->next, begin.has_group,
				producer->past != NULL && producer->past->is_spool}), out);
	if (wish->has_intro)
		subscription_send(subscription, now, stream_wire_session(&session), out);
	subscription_send(subscription, now, wish->remembers ?
		stream_wire_placed(begin.next - begin.missed, producer->run, begin.again) : stream_wire_started(begin.next), out);
	if (begin.missed > 0)
		subscription_send(subscription, now, stream_wire_next(begin.next, 0), out);
}

static void start_peeking(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish, struct outbox *out)
{
	if (producer->peekers.count == (producer->options.is_leader ? STREAM_SUBSCRIBERS_MAX : PEEKERS_MAX)) {
		criteria_free(wish->criteria);
		streams_close_link(producer->streams, link, ERROR_NO_CAPACITY, out);
		return;
	}
	struct subscription *peeker = subscription_new(producer, now, link, wish);
	struct beginning begin = peek_begin(peeker, now, wish);

	if (producer->options.is_leader && peeker->limit != UINT64_MAX && peeker->limit > producer->next &&
		start_offset_is_restored(producer, wish))
		peeker->limit = producer->next; /* the end that it was reading to is lost */
	number_table_put(&producer->peekers, link->id, peeker);
	log_peer(producer, now, "peek-started", link, OK);
	send_answer(peeker, now, wish, begin, out);
	producer_catch_up(peeker, now, begin.next, out);
}

/* Data follows with the next write, or from the backlog at once: the answer is always ahead of it on the link. */
static void start(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish, struct outbox *out)
{
	struct subscription *subscription = subscription_new(producer, now, link, wish);
	struct beginning begin = {.next = producer->next, .has_group = wish->room > 0 && crew_find(producer, &wish->name) != NULL};
	struct streams_fact *fact;

	number_table_put(&producer->subscriptions, link->id, subscription);
	producer->filtering += wish->criteria != NULL || wish->room > 0;
	log_peer(producer, now, "subscriber-started", link, OK);
	if (wish->room > 0)
		crew_join(subscription, now, wish);
	else if (wish->remembers)
		begin = reader_begin(subscription, now, wish);
	else
		subscription->account = ledger_open_account(&producer->ledger, producer->next, subscription->criteria);
	window_update(producer);
	if (producer->subscriptions.count == 1) {
		producer->is_unread = false;
		if (producer->options.keep == 0)
			readers_arm(producer, now);
	}
	fact = put_fact(producer, PRODUCER_SUBSCRIBED, link);
	fact->sequence = begin.next;
	fact->again = begin.again;
	fact->resumes = begin.resumes;
	roll_call_open(&producer->roll_call, now);
	roll_call_answer(&producer->roll_call, &link->peer, wish->room > 0 ? &wish->name : NULL);
	send_answer(subscription, now, wish, begin, out);
	if (subscription->crew != NULL)
		crew_feed(subscription->crew, now, out);
	else
		producer_catch_up(subscription, now, begin.next, out);
}

void producer_admit(struct producer *producer, msec now, struct outbox *out)
{
	while (producer->waiting_count > 0 && producer->subscriptions.count < producer->options.subscribers_max) {
		struct stream_link *link = first_in_line(producer);
		struct wish wish = link->wish;
		enum error refusal = crew_refusal(producer, &wish);

		if (refusal != OK) {
			producer_unqueue(link);
			refuse(producer, now, link, (struct refusal){.reason = refusal}, out);
			continue;
		}
		if (!crew_can_be_stored(producer, &wish)) {
			producer_unqueue(link);
			refuse_new_group(producer, now, link, out);
			continue;
		}
		link->wish.criteria = NULL;
		producer_unqueue(link);
		start(producer, now, link, &wish, out);
	}
	crews_feed(producer, now, out);
}

void producer_free(struct streams *streams, struct producer *producer, struct outbox *out)
{
	if (producer == NULL)
		return;
	ASSERT(producer->streams == streams);
	for (size_t i = 0; i < receiver_count(producer); i++)
		streams_close_link(streams, receiver_at(producer, i)->link, ERROR_GRACEFUL, out);
	dismiss_line(producer, ERROR_GRACEFUL, out);
	facts_forget(&streams->facts, producer, NULL);
	id_table_remove(&streams->producers, &producer->options.stream);
	producer_drop(producer);
}

void producer_drop(struct producer *producer)
{
	readers_fini(producer);        /* while the subscriptions that they point to are there */
	for (size_t i = 0; i < receiver_count(producer); i++)
		subscription_drop(receiver_at(producer, i));
	while (producer->waiting_count > 0)
		producer_unqueue(first_in_line(producer));
	number_table_fini(&producer->subscriptions);
	number_table_fini(&producer->peekers);
	queue_fini(&producer->write_times);
	number_table_fini(&producer->served);
	roll_call_fini(&producer->roll_call);
	number_table_fini(&producer->counts.cut_off);
	ranges_fini(&producer->counts.damaged_offsets);
	picking_fini(&producer->picking);
	compressor_fini(&producer->compressor);
	buffer_fini(&producer->delivered);
	crews_fini(producer);
	succession_fini(&producer->start_succession);
	ledger_fini(&producer->ledger);
	backlog_fini(&producer->backlog);
	stamp_drop(&producer->stamp);
	TABLE_EACH (struct stream_link, link, &producer->streams->links)
		if (link->seeks == producer)
			producer_stop_seeking(link);
	memory_claim_fini(&producer->fixed_claim);
	memory_free(producer->past);
	memory_free(producer);
}

struct id producer_stream(const struct producer *producer)
{
	return producer->options.stream;
}

uint64_t producer_written(const struct producer *producer)
{
	return producer->next;
}

uint64_t producer_own_records(const struct producer *producer)
{
	return producer->next - (producer->past != NULL ? producer->past->next : 0);
}

size_t producer_subscribers(const struct producer *producer)
{
	return producer->subscriptions.count;
}

size_t producer_waiting(const struct producer *producer)
{
	return producer->waiting_count;
}

size_t producer_away(const struct producer *producer)
{
	return producer->away + crews_away(producer);
}

size_t producer_subscribers_of(const struct producer *producer, msec now, const struct peer_rule *rule, size_t max)
{
	size_t count = 0;

	for (size_t i = 0; i < producer->subscriptions.count && count < max; i++)
		count += !subscription_at(producer, i)->ended &&
			peer_rule_judge(rule, now, producer->streams->catalog, &subscription_at(producer, i)->link->peer).allowed;
	return count;
}

bool producer_has_room(const struct producer *producer)
{
	return (producer->full == 0 || producer->options.on_slow != SLOW_BLOCK) && !crews_are_full(producer);
}

size_t producer_behind(const struct producer *producer)
{
	uint64_t unsent = producer->next;

	LIST_EACH_OF(const struct subscription, subscription, lagging_place, &producer->lagging)
		if (!subscription->ended && subscription->unsent < unsent && !subscription_peeks(subscription))
			unsent = subscription->unsent;
	return backlog_bytes_from(&producer->backlog, unsent);
}

bool producer_is_drained(const struct producer *producer)
{
	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		const struct subscription *subscription = subscription_at(producer, i);

		/* Whatever is queued waits for a full link, which has bytes outstanding. */
		if (subscription->outstanding > 0 || (subscription->lags && !subscription->ended))
			return false;
		if (subscription->crew != NULL && !crew_is_done(subscription->crew))
			return false;
	}
	return true;
}

bool producer_is_acknowledged(const struct producer *producer)
{
	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		const struct subscription *subscription = subscription_at(producer, i);

		if (subscription->outstanding > 0 || subscription_has_unacknowledged(subscription))
			return false;
	}
	return true;
}

void producer_gather(struct producer *producer, bool is_gathering)
{
	producer->is_gathering = is_gathering;
}

void producer_extend_roll_call(struct producer *producer, msec now)
{
	producer->roll_call.opened_at = now;
}

msec producer_call_roll(struct producer *producer, msec now, msec latest)
{
	size_t missing = roll_call_update(&producer->roll_call, now, producer->streams->catalog, &producer->options.stream, latest);

	if (missing > 0)
		producer_put_fact(producer, PRODUCER_UNANSWERED)->count = missing;
	return producer->roll_call.until;
}

void producer_pause(struct producer *producer)
{
	producer->is_paused = true;
}

void producer_shut_down(struct streams *streams, msec now, struct producer *producer, struct outbox *out)
{
	ASSERT(producer->streams == streams);
	producer->is_paused = true;
	if (producer->past != NULL)
		past_note_stop(producer);
	dismiss_line(producer, ERROR_GRACEFUL, out);
	while (receiver_count(producer) > 0)
		subscription_close(receiver_at(producer, receiver_count(producer) - 1), now,
			(struct departure){.reason = ERROR_GRACEFUL, .is_ours = true}, out);
	while (!list_is_empty(&producer->readers))
		reader_forget(LIST_OF(producer->readers.next, struct known_reader, place));
	if (producer->past != NULL)
		ranges_fini(&producer->ledger.owed);   /* the next run waits for their consumers */
	ledger_serve_absent(&producer->ledger);
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew))
		crew_leases_expire(crew, now);
	crews_give_up(producer);
	crews_report_expired(producer);
}

void producer_end(struct streams *streams, msec now, struct producer *producer, struct outbox *out)
{
	ASSERT(producer->streams == streams);
	if (producer->ended)
		return;
	/* Also without room: it is one small message more, and a slow subscriber must hear of the end some day. */
	producer->ended = true;
	producer->ended_at = now;
	producer->counts.vanished += producer->options.needs_consumer && producer->subscriptions.count == 0 &&
		!producer->counts.last_left_in_order;
	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		struct subscription *subscription = subscription_at(producer, i);

		if (subscription->ended && subscription->outstanding == 0)
			subscription_wake(subscription, now);   /* it has reached its limit; now the linger time begins */
		else if (subscription->crew == NULL && !subscription->lags)
			subscription_end(subscription, now, out);
	}
	crews_feed(producer, now, out);
	peekers_feed(producer, now, out);
	readers_arm(producer, now);
	/* Nothing would ever come for those in line. */
	dismiss_line(producer, ERROR_NO_CAPACITY, out);
}

static void judge_link(struct producer *producer, msec now, struct stream_link *link, const struct peer_verdict *verdict,
	struct outbox *out)
{
	ASSERT(link->role == LINK_WAITING || link->role == LINK_SUBSCRIBER);
	/* While a renewed ticket is validated, the previous one counts until its timer fires. */
	if (verdict->is_pending && stream_timer_is_set(&link->timer))
		return;
	if (verdict->allowed) {
		stream_timer_set(producer->streams, &link->timer, verdict->until);
	} else if (link->role == LINK_WAITING) {
		producer_unqueue(link);
		refuse(producer, now, link, (struct refusal){.reason = ERROR_NOT_ALLOWED, .verdict = verdict}, out);
	} else {
		subscription_close(link->subscription, now, (struct departure){.reason = ERROR_NOT_ALLOWED, .verdict = verdict}, out);
	}
}

static bool has_links_of(const struct producer *producer, const struct id *peer)
{
	LIST_EACH(node, &producer->waiting)
		if (id_equal(&LIST_OF(node, struct stream_link, place)->peer, peer))
			return true;
	for (size_t i = 0; i < receiver_count(producer); i++)
		if (id_equal(&receiver_at(producer, i)->link->peer, peer))
			return true;
	return false;
}

/* Delays the answer to a new subscriber for a validator or a probe. The criteria are taken. */
static void hold(struct producer *producer, msec until, struct stream_link *link, const struct wish *wish)
{
	link->is_held = true;
	link->held_for = producer->options.stream;
	link->wish = *wish;
	producer->has_held = true;
	stream_timer_set(producer->streams, &link->timer, until);
}

void producer_resume(struct producer *producer, msec now, struct stream_link *link, struct outbox *out)
{
	struct wish wish = link->wish;

	link->is_held = false;
	link->wish.criteria = NULL;
	stream_timer_set(producer->streams, &link->timer, MSEC_NEVER);
	producer_accept(producer, now, link, &wish, out);
}

static void judge_held(struct producer *producer, msec now, const struct id *peer, struct outbox *out)
{
	struct streams *streams = producer->streams;

	for (size_t i = 0; producer->has_held && i < streams->links.count; i++) {
		struct stream_link *link = streams->links.slot[i].value;

		if (!link->is_held || !id_equal(&link->peer, peer) || !id_equal(&link->held_for, &producer->options.stream) ||
			peer_rule_judge(&producer->options.accept, now, streams->catalog, peer).is_pending)
			continue;
		producer_resume(producer, now, link, out);
	}
}

void producer_judge(struct streams *streams, msec now, struct producer *producer, const struct id *peer,
	struct outbox *out)
{
	struct peer_verdict verdict;

	judge_held(producer, now, peer, out);
	/* This comes first, so that a peer that wants nothing of us cannot make us verify its tickets. */
	if (!has_links_of(producer, peer))
		return;
	verdict = peer_rule_judge(&producer->options.accept, now, streams->catalog, peer);
	LIST_EACH_OF_SAFE (struct stream_link, link, place, &producer->waiting)
		if (id_equal(&link->peer, peer))
			judge_link(producer, now, link, &verdict, out);
	/* From the back, where a removal moves no subscription that is still to be judged. */
	for (size_t i = receiver_count(producer); i-- > 0;) {
		struct stream_link *link = receiver_at(producer, i)->link;

		if (id_equal(&link->peer, peer))
			judge_link(producer, now, link, &verdict, out);
	}
	producer_admit(producer, now, out);
}

void producer_judge_link(struct stream_link *link, msec now, struct outbox *out)
{
	struct producer *producer = link->role == LINK_WAITING ? link->waits_for : link->subscription->producer;

	stream_timer_set(producer->streams, &link->timer, MSEC_NEVER);
	producer_judge(producer->streams, now, producer, &link->peer, out);
}

bool producer_subscription(const struct producer *producer, size_t n, struct subscription_stats *stats)
{
	const struct subscription *subscription;

	if (n >= receiver_count(producer))
		return false;
	subscription = receiver_at(producer, n);
	*stats = (struct subscription_stats){
		.peer = subscription->link->peer,
		.link = subscription->link->id,
		.records = subscription->tally.count,
		.bytes = subscription->tally.bytes,
		.queued = subscription->queued_records,
		.dropped = subscription->dropped,
		.outstanding = subscription->outstanding,
		.since = subscription->since,
		.ended = subscription->ended,
	};
	return true;
}

/* The subscriber has a link already, which must be lost, or it would not come on another: that one is left. */
static void replace_link(struct producer *producer, msec now, const struct stream_link *link, uint64_t key, struct outbox *out)
{
	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		struct subscription *subscription = subscription_at(producer, i);
		struct stream_link *old = subscription->link;

		if (subscription->key != key || !id_equal(&old->peer, &link->peer))
			continue;
		producer_depart(producer, now, subscription, (struct departure){.reason = ERROR_UNEXPECTED_CLOSE, .returns = true});
		streams_close_link(producer->streams, old, ERROR_CANCELLED, out);
		return;
	}
}

void producer_accept(struct producer *producer, msec now, struct stream_link *link, const struct wish *wish, struct outbox *out)
{
	struct peer_verdict verdict = peer_rule_judge(&producer->options.accept, now, producer->streams->catalog, &link->peer);
	enum error refusal = OK;
	struct wish probed = *wish;

	ASSERT(link->role == LINK_GUEST);
	if (verdict.is_pending) {
		probed.probe = 0;
		hold(producer, now + HOLD_MAX, link, &probed);
		return;
	}
	if (verdict.allowed && producer->past != NULL)
		ledger_filters_restore(&producer->ledger, wish->criteria);
	if (verdict.allowed && producer_seek(producer, now, link, wish))
		return;
	if (verdict.allowed && wish->peeks) {
		stream_timer_set(producer->streams, &link->timer, verdict.until);
		start_peeking(producer, now, link, wish, out);
		return;
	}
	if (verdict.allowed && !producer->options.is_leader && takeover_is_undecided(producer, now, link, &probed, out)) {
		hold(producer, now + PROBE_POLL, link, &probed);
		return;
	}
	if (verdict.allowed && crew_refusal(producer, wish) == OK && !crew_can_be_stored(producer, wish)) {
		criteria_free(wish->criteria);
		refuse_new_group(producer, now, link, out);
		return;
	}
	if (verdict.allowed && wish->remembers)
		replace_link(producer, now, link, wish->reader.key, out);
	if (!verdict.allowed || crew_refusal(producer, wish) != OK)
		refusal = verdict.allowed ? crew_refusal(producer, wish) : ERROR_NOT_ALLOWED;
	else if (producer->subscriptions.count < producer->options.subscribers_max)
		start(producer, now, link, wish, out);
	else if (producer->ended || producer->waiting_count >= producer->options.waiting_max)
		refusal = ERROR_NO_CAPACITY;
	else
		enqueue(producer, now, link, wish, out);
	crews_feed(producer, now, out);   /* replace_link may have returned records */
	if (refusal == OK) {
		stream_timer_set(producer->streams, &link->timer, verdict.until);
		return;
	}
	criteria_free(wish->criteria);
	refuse(producer, now, link, (struct refusal){.reason = refusal, .verdict = verdict.allowed ? NULL : &verdict}, out);
}

void producer_depart(struct producer *producer, msec now, struct subscription *subscription, struct departure how)
{
	struct stream_link *link = subscription->link;
	size_t facts = producer->streams->facts.count - producer->streams->facts.first;
	struct streams_fact fact = {.kind = PRODUCER_UNSUBSCRIBED, .producer = producer, .peer = link->peer, .link = link->id};
	void *removed = number_table_remove(subscription_peeks(subscription) ? &producer->peekers : &producer->subscriptions, link->id);

	ASSERT(removed == subscription);
	if (subscription_peeks(subscription)) {
		subscription_drop(subscription);
		return;
	}
	log_peer(producer, now, how.acknowledged ? "subscriber-done" : "subscriber-lost", link, how.reason);
	producer->filtering -= subscription->criteria != NULL || subscription->crew != NULL;
	/* A consumer that is stopped while it subscribes closes the link without PARTED. It has not chosen to leave any record. */
	if (subscription->has_intro && !how.has_parted && !how.is_ours &&
		(how.reason == ERROR_CANCELLED || how.reason == ERROR_GRACEFUL))
		how.reason = ERROR_READER_STOPPED;
	fact.reason = how.reason;
	fact.returns = how.returns;
	fact.is_ours = how.is_ours;
	fact.has_lingered = how.reason == ERROR_TOO_SLOW && subscription->ended && subscription->outstanding == 0;
	fact.acknowledged = how.acknowledged;
	fact.verified = how.verified;
	fact.sent = subscription->tally.count;
	fact.missed = subscription->dropped;
	if (how.verdict != NULL)
		fact.verdict = *how.verdict;
	/* The fact comes before those about the records that the subscriber leaves, and is completed afterwards. */
	put_fact(producer, PRODUCER_UNSUBSCRIBED, link);
	if (subscription->crew != NULL) {
		fact.group = subscription->account->name;
		fact.untaken = crew_leave(subscription, now, &how);
		fact.is_awaited = fact.untaken > 0;
	} else {
		reader_leave(subscription, now, &how, &fact);
	}
	((struct streams_fact *)queue_first(&producer->streams->facts, sizeof fact))[facts] = fact;
	producer_note_full(producer, subscription_holds_up(subscription), false);
	subscription_drop(subscription);
	window_update(producer);
}

void producer_note_full(struct producer *producer, bool was_full, bool is_full)
{
	if (was_full == is_full)
		return;
	/* The owner is told of room only after it had none. The last full subscriber that moves or leaves gives it back. */
	ASSERT(is_full || producer->full > 0);
	producer->full = is_full ? producer->full + 1 : producer->full - 1;
	if (producer->full > 0) {
		producer->choked = true;
	} else if (producer->choked) {
		producer->choked = false;
		put_fact(producer, PRODUCER_ROOM, NULL);
	}
}
