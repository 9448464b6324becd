/* consume_sources.c - subscriptions that start, end or are lost, and the records that they lack. */
#include "client/consume/consume_internal.h"
#include "node/node_refusal.h"

static struct consume_notice notice_of(const struct consume *consume, enum consume_notice_kind kind,
	const struct streams_fact *fact)
{
	return (struct consume_notice){.kind = kind, .source = consume_source_of(consume, fact), .fact = fact};
}

void consume_conclude(struct consume *consume)
{
	if (!consume_is_reading(consume))
		return;
	if (consume->flaw != CONSUME_FLAW_NONE)
		consume_fail(consume, CONSUME_EXIT_DATA, (struct consume_notice){.kind = CONSUME_INCOMPLETE});
	else if (consume->lost.count > 0)
		consume_fail(consume, CONSUME_EXIT_IO, (struct consume_notice){.kind = CONSUME_VANISHED});
	else
		consume_finish(consume, CONSUME_EXIT_YES);
}

/* A restored producer does not stop --strict, because all records that it still has can be read. */
static void note_flaw(struct consume *consume, enum consume_flaw flaw, const struct streams_fact *fact)
{
	consume->flaw = flaw;
	consume_notify(consume, notice_of(consume, CONSUME_FLAWED, fact));
	if (consume->options.is_strict && flaw != CONSUME_FLAW_RESTORED)
		consume_conclude(consume);
}

static void on_gap(struct consume *consume, const struct streams_fact *fact)
{
	/* The producer does not know how many of its deleted records are that new. */
	if (consume->options.subscription.from.kind == ORIGIN_AGE && consume->records == 0 &&
		(!consume_is_member(consume) || fact->count == 1)) {
		note_flaw(consume, CONSUME_FLAW_AGED, fact);
		return;
	}
	consume->missed += fact->count;
	note_flaw(consume, CONSUME_FLAW_MISSED, fact);
}

/* For a consumer group this is no gap: the producer counts a failed attempt, and another member may accept the record. */
static void on_oversized(struct consume *consume, const struct streams_fact *fact)
{
	if (!consume_is_member(consume) && !consume->options.skips_oversized) {
		consume_fail(consume, CONSUME_EXIT_DATA, notice_of(consume, CONSUME_OVERSIZED, fact));
		return;
	}
	consume_notify(consume, notice_of(consume, CONSUME_SKIPPED, fact));
	if (!consume_is_member(consume))
		note_flaw(consume, CONSUME_FLAW_OVERSIZED, fact);
}

static void on_ended(struct consume *consume, const struct streams_fact *fact)
{
	readings_end(&consume->readings, fact->link);
	consume->ends++;
	consume_source_of(consume, fact)->has_ended = true;
	consume_notify(consume, notice_of(consume, CONSUME_ENDED, fact));
	if (fact->verified)
		return;
	consume->missed += fact->missed;
	note_flaw(consume, fact->missed > 0 ? CONSUME_FLAW_DAMAGED : CONSUME_FLAW_HASH, fact);
}

/* An offset in --from or --to is valid for one producer only. */
static void check_single_producer(struct consume *consume, const struct streams_fact *fact)
{
	const struct consumer_options *subscription = &consume->options.subscription;

	if (subscription->from.kind != ORIGIN_RECORD && subscription->to.kind != LIMIT_OFFSET)
		return;
	if (id_is_zero(&consume->counted))
		consume->counted = fact->peer;
	else if (!id_equal(&consume->counted, &fact->peer))
		consume_fail(consume, CONSUME_EXIT_USAGE, notice_of(consume, CONSUME_SECOND_PRODUCER, fact));
}

bool consume_starts_past_end(const struct consume *consume, const struct streams_fact *fact)
{
	const struct consumer_options *subscription = &consume->options.subscription;

	return !fact->about.has_group && subscription->from.kind == ORIGIN_RECORD && subscription->from_run == 0 &&
		fact->count < subscription->from.value;
}

static void on_subscribed(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	readings_begin(&consume->readings, fact);
	if (fact->resumes)
		acks_move(&consume->acks, fact->before, fact->link);
	id_table_remove(&consume->lost, &fact->peer);
	if (consume->lost.count == 0)
		consume->timers.lost_until = 0;
	consume->timers.subscribed_at = consume->now;
	if (!source->has_ended)
		consume->timers.answers_due = consume->now + CONSUME_ANSWER_WITHIN;
	source->is_spool |= fact->about.is_spool;
	/* The producer has treated this subscription as a peek, so nothing was acknowledged or filtered out. */
	if (fact->about.is_spool && consume->options.subscription.spares_spool)
		consume_fail(consume, CONSUME_EXIT_USAGE, notice_of(consume, CONSUME_SPOOL_SPARED, fact));
	consume_notify(consume, notice_of(consume, CONSUME_SUBSCRIBED, fact));
	if (consume_is_reading(consume) && !source->has_producer && consume_starts_past_end(consume, fact))
		note_flaw(consume, CONSUME_FLAW_PAST_END, fact);
	source->has_producer = true;
	id_table_remove(&source->denying, &fact->peer);
	if (fact->is_older)
		note_flaw(consume, id_is_zero(&fact->replica) ? CONSUME_FLAW_RESTORED : CONSUME_FLAW_ROLLED_BACK, fact);
	check_single_producer(consume, fact);
}

/* A connection that timed out, was replaced or was reset does not show that the producer has stopped. */
static bool is_path_failure(enum error reason)
{
	return reason == ERROR_IDLE || reason == ERROR_UNEXPECTED_CLOSE;
}

/* Returns whether the reason concerns the peer or its connection, and not this stream. */
static bool is_departure(enum error reason)
{
	return reason == ERROR_GRACEFUL || reason == ERROR_CANCELLED || reason == ERROR_REFUSED || is_path_failure(reason);
}

/* A denial is final once it has come from every listed producer of the stream. */
static bool is_denied(const struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	if (fact->reason != ERROR_NO_PERMISSION || !fact->was_there)
		return false;
	id_table_put(&source->denying, &fact->peer, source);
	return node_producers_are_among(consume->options.node, fact->consumer, &source->denying);
}

static void on_lost(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	bool was_running = readings_lose(&consume->readings, fact->link);

	if (is_denied(consume, source, fact)) {
		consume_fail(consume, CONSUME_EXIT_REFUSED, notice_of(consume, CONSUME_DENIED, fact));
		return;
	}
	/* Not lost: a producer that never answered (it may be a stale catalog entry), and one that refused us. */
	if (was_running || (fact->was_there && is_departure(fact->reason)))
		id_table_put(&consume->lost, &fact->peer, source);
	if (fact->was_there && is_path_failure(fact->reason))
		consume->timers.lost_until = consume->now + CONSUME_RECONNECT_WITHIN;
	consume_notify(consume,
		(struct consume_notice){.kind = CONSUME_LOST, .source = source, .fact = fact, .number = was_running});
}

void consume_on_event(struct consume *consume, const struct streams_fact *fact)
{
	struct consume_source *source = consume_source_of(consume, fact);

	if (fact->kind == CONSUMER_LOST && fact->reason == ERROR_CONFLICT)
		consume_fail(consume, CONSUME_EXIT_USAGE, notice_of(consume, CONSUME_MODE_CONFLICT, fact));
	else if (consume_leader_on_event(consume, source, fact))
		return;
	else if (fact->kind == CONSUMER_SUBSCRIBED)
		on_subscribed(consume, source, fact);
	else if (fact->kind == CONSUMER_QUEUED)
		consume_notify(consume, notice_of(consume, CONSUME_QUEUED, fact));
	else if (fact->kind == CONSUMER_GAP)
		on_gap(consume, fact);
	else if (fact->kind == CONSUMER_OVERSIZED)
		on_oversized(consume, fact);
	else if (fact->kind == CONSUMER_ENDED)
		on_ended(consume, fact);
	else if (fact->kind == CONSUMER_LOST)
		on_lost(consume, source, fact);
}
