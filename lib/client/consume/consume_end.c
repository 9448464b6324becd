/* consume_end.c - when a consumer has read enough: the ends of -e, --to, --idle, --for and -w. */
#include "client/consume/consume_internal.h"

static constexpr msec CATALOG_WITHIN = 1000; /* see knows_all_producers */
static constexpr msec IDLE_RECHECK = 1000; /* for records to arrive after the check of the leaders */

enum time_limit : uint8_t { TIME_LIMIT_IDLE, TIME_LIMIT_TOTAL };

static int diagnose(const struct consume *consume, const struct consume_source *source)
{
	int status = consume->options.driver->diagnose(consume->options.self, source);

	ASSERT(status > CONSUME_EXIT_NO);
	return status;
}

/* When -w expires; MSEC_NEVER: it has no limit. */
static msec wait_ends_at(const struct consume *consume)
{
	return consume->options.has_wait ? msec_after(consume->started_at, consume->options.wait) : MSEC_NEVER;
}

static bool was_served(const struct consume *consume)
{
	for (size_t i = 0; i < consume->options.stream_count; i++)
		if (consume->source[i].has_producer && consume->source[i].leader != LEADER_UNKNOWN)
			return true;
	return consume->readings.running.count > 0 || consume->records > 0 || consume->ends > 0;
}

/* ---- -e and --to ---- */

/* Returns whether every producer that was seen has ended, or has left and did not return, and none is being dialled. */
static bool have_all_ended(const struct consume *consume)
{
	uint64_t finished = consume->ends + consume->lost.count;

	if (consume->readings.running.count > 0 || consume->readings.ended.count > 0 || finished == 0 ||
		finished < consume->options.min_producers)
		return false;
	for (size_t i = 0; i < consume->options.stream_count; i++)
		if (consumer_unsettled(consume->source[i].consumer) > 0)
			return false;
	return !consume_awaits_leader(consume);
}

/* Returns until when the lost producers may be alive behind a failed path or our own restarted tunnel, or 0. */
static msec awaits_lost_until(const struct consume *consume)
{
	if (consume->lost.count == 0)
		return 0;
	return msec_max(consume->timers.lost_until, consume->options.driver->recovers_until(consume->options.self));
}

/* One producer can be read to its end before the catalog lists the others. So the exit waits for the catalog. */
static bool knows_all_producers(struct consume *consume)
{
	const struct consume_options *options = &consume->options;

	if ((options->subscription.to.kind == LIMIT_NONE && options->stream_count == 1) ||
		node_count(options->node).exchange.completed > 0)
		return true;
	if (consume->timers.catalog_due == MSEC_NEVER)
		consume->timers.catalog_due = consume->now + CATALOG_WITHIN;
	return consume->now >= consume->timers.catalog_due;
}

/* Returns the stream of a listed producer that was not read to its end, or NULL. Lost producers have their own error. */
static const struct consume_source *find_unread(const struct consume *consume, struct id *peer)
{
	for (size_t i = 0; i < consume->options.stream_count && consume->lost.count == 0; i++)
		if (member_lease_find_unread(consume->source[i].consumer, consume->now, peer))
			return &consume->source[i];
	return NULL;
}

/* With --to, returns whether a listed producer, or one of --min-producers, is missing. Fails when none was read for -w. */
static bool awaits_unread(struct consume *consume)
{
	const struct consume_options *options = &consume->options;
	bool is_between = options->subscription.to.kind != LIMIT_NONE && consume->ends > 0 &&
		consume->readings.running.count == 0;
	struct id peer;
	const struct consume_source *source = is_between ? find_unread(consume, &peer) : NULL;

	if (!is_between || (source == NULL && consume->ends + consume->lost.count >= options->min_producers)) {
		consume->timers.unread_due = MSEC_NEVER;
		return false;
	}
	if (consume->timers.unread_due == MSEC_NEVER && options->has_wait)
		consume->timers.unread_due = msec_after(consume->now, options->wait);
	if (consume->now >= consume->timers.unread_due)
		consume_fail(consume, CONSUME_EXIT_UNAVAILABLE,
			(struct consume_notice){.kind = source ? CONSUME_UNREAD : CONSUME_TOO_FEW_PRODUCERS,
				.source = source,
				.peer = &peer});
	return true;
}

/* Every known producer has ended. A stream without any is an error, after -w if that is given. */
static void finish_at_end(struct consume *consume)
{
	bool is_unserved = false;

	for (size_t i = 0; i < consume->options.stream_count && consume->lost.count == 0; i++) {
		if (consume->source[i].has_producer)
			continue;
		if (consume->options.has_wait && consume->now < wait_ends_at(consume))
			return;
		is_unserved = true;
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_UNSERVED, .source = &consume->source[i]});
	}
	consume_conclude(consume);
	if (is_unserved && consume->status == CONSUME_EXIT_YES)
		consume->status = CONSUME_EXIT_UNAVAILABLE;
}

void consume_check_end(struct consume *consume)
{
	if (consume->options.until_end && consume_is_reading(consume) && !awaits_unread(consume) && have_all_ended(consume) &&
		consume->now >= awaits_lost_until(consume) && knows_all_producers(consume))
		finish_at_end(consume);
}

/* ---- consumer groups ---- */

static bool needs_operator(struct group_standing standing)
{
	return standing.progress == PROGRESS_PAUSED || standing.blocked > 0;
}

void consume_watch_groups(struct consume *consume)
{
	for (size_t i = 0; i < consume->options.stream_count && consume->options.has_group; i++) {
		struct consume_source *source = &consume->source[i];
		struct group_standing before = source->standing, after = member_lease_standing(source->consumer);

		source->standing = after;
		if (after.blocked > before.blocked || (after.progress == PROGRESS_PAUSED && before.progress != PROGRESS_PAUSED))
			consume_notify(consume, (struct consume_notice){.kind = CONSUME_BLOCKING, .source = source});
	}
}

/* In an ordered group, records may wait for a lease or another member. A hold or a backoff can outlast any --idle. */
static bool awaits_order(const struct consume_source *source)
{
	return source->standing.progress == PROGRESS_PENDING && !idle_reason_has_work(member_lease_reason(source->consumer));
}

/* After an end marker, a member subscribes again and again to notice a rewind. Each time, its group seems to be pending. */
bool consume_has_work(const struct consume *consume)
{
	if (!consume_is_member(consume))
		return false;
	for (size_t i = 0; i < consume->options.stream_count; i++)
		if (awaits_order(&consume->source[i]) && !consume->source[i].has_ended)
			return true;
	return consume->member.solo.state == SOLO_REQUESTING || !consume_runner_is_idle(consume) ||
		!queue_is_empty(&consume->acks.marks);
}

/* ---- --idle and --for ---- */

/* While the output or a command is busy, nothing more is pulled. Silence then says nothing about the producers. */
static bool is_busy(const struct consume *consume)
{
	for (size_t i = 0; i < consume->options.stream_count; i++)
		if (awaits_order(&consume->source[i]))
			return true;
	return consume->is_blocked || consume_has_input(consume) || consume_has_work(consume) || consume_awaits_leader(consume);
}

void consume_restart_idle(struct consume *consume)
{
	consume->timers.last_record_at = consume->now;
	if (consume->timers.idle_checked > consume->records)
		consume->timers.last_record_at -= msec_max(consume->options.idle - IDLE_RECHECK, 0);
}

/* After a pause of this process, timers fire before the socket is read. So a deadline that is seen late is extended once. */
static bool has_been_idle(struct consume *consume)
{
	struct consume_timers *timers = &consume->timers;
	msec now = consume->now, due = timers->last_record_at + consume->options.idle;

	if (now >= due && timers->idle_ends_at <= due)
		timers->idle_ends_at = now + 1 + msec_min(now - due, consume->options.idle);
	return now >= msec_max(due, timers->idle_ends_at);
}

/* Silence may be a lost leader, and a new subscription proves a quorum. Returns false if it has started that check. */
static bool has_checked_leaders(struct consume *consume)
{
	bool is_checking = false;

	for (size_t i = 0; i < consume->options.stream_count && consume->timers.idle_checked <= consume->records; i++)
		is_checking |= node_resubscribe(consume->options.node, consume->now, consume->source[i].consumer);
	consume->timers.idle_checked = consume->records + 1;
	return !is_checking;
}

/* Success of --idle, and status 1, both mean that no record waits. Only the sources can confirm that. */
static bool needs_answers(const struct consume *consume, enum time_limit limit)
{
	return limit == TIME_LIMIT_IDLE || consume->records == 0;
}

/* The start of a subscription passes for the answer to any probe up to that time, although its records may follow. */
static bool needs_probe(const struct consume_timers *timers)
{
	return timers->probed_at <= timers->subscribed_at;
}

/* Probes the sources, and returns whether an answer may still arrive. A source may have frozen a moment ago. */
static bool awaits_answers(struct consume *consume, enum time_limit limit)
{
	struct consume_timers *timers = &consume->timers;
	bool is_answered = true;

	if (!needs_answers(consume, limit))
		return false;
	if (timers->probed_at == 0)
		timers->answers_due = consume->now + CONSUME_ANSWER_WITHIN;
	if (needs_probe(timers) && timers->probed_at < consume->now) {
		timers->probed_at = consume->now;
		for (size_t i = 0; i < consume->options.stream_count; i++)
			node_probe_producers(consume->options.node, consume->now, consume->source[i].consumer);
	}
	for (size_t i = 0; i < consume->options.stream_count; i++)
		is_answered &= member_lease_is_answered(consume->source[i].consumer, timers->probed_at);
	return needs_probe(timers) || (!is_answered && consume->now < timers->answers_due);
}

static bool is_doubtful(const struct consume *consume, const struct channel_stats *channel)
{
	return channel->state == CHANNEL_RUNNING &&
		(catalog_is_suspected(node_catalog(consume->options.node), &channel->peer) ||
			consume->options.driver->is_silent(consume->options.self, &channel->peer));
}

/* Returns whether every producer of this stream has confirmed that it has sent all that it can. */
static bool has_answered(const struct consume *consume, const struct consume_source *source)
{
	struct channel_stats channel;

	for (size_t i = 0; i < consume->lost.count; i++)
		if (consume->lost.slot[i].value == source)
			return false;
	for (size_t n = 0; source->leader == LEADER_UNKNOWN && consumer_channel(source->consumer, n, &channel); n++)
		if (is_doubtful(consume, &channel))
			return false;
	return source->has_producer && source->leader < LEADER_LOST &&
		member_lease_is_answered(source->consumer, consume->timers.probed_at);
}

/* Returns 0, or the status of the last stream that has not answered. */
static int check_answers(const struct consume *consume, enum time_limit limit)
{
	int status = 0;

	for (size_t i = 0; i < consume->options.stream_count && status != CONSUME_EXIT_REFUSED; i++) {
		const struct consume_source *source = &consume->source[i];

		if (!has_answered(consume, source) && (needs_answers(consume, limit) || !source->has_producer))
			status = diagnose(consume, source);
	}
	return status;
}

/* Returns 0, or the status for records that the group does not deliver yet. A producer of 0.8 gives no reason. */
static int check_withheld(const struct consume *consume, enum time_limit limit)
{
	int status = 0;

	for (size_t i = 0; i < consume->options.stream_count && consume->timers.probed_at != 0; i++) {
		const struct consume_source *source = &consume->source[i];
		enum idle_reason reason = member_lease_reason(source->consumer);

		if (limit == TIME_LIMIT_IDLE && idle_reason_has_work(reason)) {
			consume_notify(consume, (struct consume_notice){.kind = CONSUME_WITHHELD, .source = source});
			status = CONSUME_EXIT_TEMPORARY;
		} else if (member_lease_standing(source->consumer).progress != PROGRESS_DRAINED &&
			(limit == TIME_LIMIT_TOTAL || reason == IDLE_UNKNOWN)) {
			consume_notify(consume, (struct consume_notice){.kind = CONSUME_NOT_EMPTY, .source = source});
		}
	}
	return status;
}

static void finish_on_time(struct consume *consume, enum time_limit limit)
{
	for (size_t i = 0; i < consume->options.stream_count; i++) {
		if (needs_operator(consume->source[i].standing)) {
			consume_fail(consume, CONSUME_EXIT_DATA,
				(struct consume_notice){.kind = CONSUME_BLOCKED, .source = &consume->source[i]});
			return;
		}
	}
	int status = check_answers(consume, limit);

	if (status == 0)
		status = check_withheld(consume, limit);
	if (status == 0 && consume->records == 0)
		status = CONSUME_EXIT_NO;
	consume_finish(consume, status);
}

void consume_check_limits(struct consume *consume, bool is_dry)
{
	const struct consume_options *options = &consume->options;
	bool is_over = consume->now >= msec_after(consume->started_at, options->run_for);

	if (!consume_is_reading(consume)) {
		if (is_over)
			consume_start_no_more(consume);
	} else if (options->idle != MSEC_NEVER && is_dry && !is_busy(consume) && has_been_idle(consume)) {
		if (has_checked_leaders(consume) && !awaits_answers(consume, TIME_LIMIT_IDLE))
			finish_on_time(consume, TIME_LIMIT_IDLE);
	} else if (is_over) {
		if (awaits_answers(consume, TIME_LIMIT_TOTAL))
			return;
		finish_on_time(consume, TIME_LIMIT_TOTAL);
		consume_start_no_more(consume);
	} else if (!was_served(consume) && consume->now >= wait_ends_at(consume)) {
		consume_finish(consume, diagnose(consume, NULL));
	} else if (!was_served(consume) && !consume_awaits_leader(consume)) {
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_SEARCHING});
	}
}

static msec if_future(msec time, msec now)
{
	return time > now ? time : MSEC_NEVER;
}

msec consume_limits_deadline(const struct consume *consume, msec now)
{
	const struct consume_options *options = &consume->options;
	const struct consume_timers *timers = &consume->timers;
	msec answers_due = timers->probed_at == 0 ? 0 : needs_probe(timers) ? timers->subscribed_at + 1 : timers->answers_due;
	msec due = msec_max(msec_after(consume->started_at, options->run_for), answers_due);

	if (options->idle != MSEC_NEVER && !is_busy(consume))
		due = msec_min(due,
			msec_max(timers->last_record_at + options->idle, msec_max(answers_due, timers->idle_ends_at)));
	due = msec_min(due, msec_min(if_future(timers->unread_due, now), if_future(timers->catalog_due, now)));
	due = msec_min(due, if_future(awaits_lost_until(consume), now));
	/* While answers are awaited, a turn does not look at -w. */
	if (was_served(consume) || timers->probed_at != 0)
		return msec_min(due, if_future(wait_ends_at(consume), now));
	return msec_min(due, wait_ends_at(consume));
}
