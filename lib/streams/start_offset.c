/*
 * start_offset.c - chooses the start offset of a new plain consumer or group (compare Kafka's auto.offset.reset).
 *
 *      it requests an offset or a time                       there
 *      no other consumer is connected                        at the first unfinished record
 *      a plain consumer, and only groups are connected       where an awaited predecessor stopped
 *      it was already running when the producer started      at the backlog of that time, if that is earlier
 *      the owner still waits for more consumers              the same
 *      otherwise                                             at the end
 */
#include "streams/streams_internal.h"

bool start_offset_is_sole(const struct subscription *subscription)
{
	const struct number_table *table = &subscription->producer->subscriptions;

	for (size_t i = 0; i < table->count; i++) {
		const struct subscription *other = table->slot[i].value;

		if (other != subscription && other->crew == NULL)
			return false;
	}
	return true;
}

bool start_offset_is_restored(const struct producer *producer, const struct wish *wish)
{
	struct reader_claim claim = {.run = wish->intro.run, .next = wish->intro.next};

	return wish->has_intro && stream_run_is_persistent(claim.run) && producer->past != NULL &&
		!producer_was_read_by(producer, &claim);
}

/* The first record that plain consumers with these criteria left unacknowledged, if one of them is awaited; else `next`. */
static uint64_t left_by_predecessors(const struct producer *producer, const struct criteria *criteria)
{
	struct ranges acknowledged = {.range = NULL};
	uint64_t next = producer->next;

	LIST_EACH (node, &producer->ledger.accounts) {
		const struct account *account = account_of(node);

		if (account->is_group || account->presence != PRESENCE_AWAITED || !criteria_equal(account->criteria, criteria))
			continue;
		next = account->cursor < next ? account->cursor : next;
		account_add_done(account, &acknowledged);
	}
	ranges_unite(&acknowledged, &producer->ledger.acknowledged);
	next = ranges_skip(&acknowledged, next);
	ranges_fini(&acknowledged);
	return next;
}

/* A successor gets acknowledged records again if it cannot skip them; see succession.h. */
uint64_t start_offset_seen(const struct producer *producer)
{
	uint64_t seen = producer->ledger.exposed > producer->ledger.consumed ? producer->ledger.exposed
									     : producer->ledger.consumed;

	LIST_EACH (node, &producer->readers) {
		const struct account *account = reader_of(node)->account;

		if (account->presence == PRESENCE_AWAITED && account->cursor > account->first && account->cursor > seen)
			seen = account->cursor;
	}
	return seen;
}

/* Expired records are reported as a gap only to a consumer that requests an explicit offset. */
static struct beginning requested_start(const struct producer *producer, msec now, struct origin from)
{
	uint64_t first = producer_first(producer), next = producer->next;

	if (from.kind == ORIGIN_OLDEST)
		next = first;
	else if (from.kind == ORIGIN_AGE)
		next = backlog_since(&producer->backlog, now - (msec)from.value, producer->next);
	else if (from.kind == ORIGIN_RECORD && from.value < producer->next)
		next = from.value;
	if (next >= first)
		return (struct beginning){.next = next};
	return (struct beginning){.next = first, .missed = from.kind == ORIGIN_RECORD ? first - next : 0};
}

static bool was_running_first(const struct producer *producer, msec now, const struct wish *wish)
{
	return producer->options.keep > 0 && wish->has_intro && wish->started_at < producer->started_at &&
		now - producer->started_at <= STREAM_STARTUP;
}

static struct beginning default_start(const struct subscription *subscription, msec now, const struct wish *wish)
{
	const struct producer *producer = subscription->producer;
	uint64_t stopped_at = laggards_lowest_stopped(&producer->ledger.laggards);
	struct beginning begin = {.next = producer->next, .again = start_offset_seen(producer)};
	bool is_alone = producer->subscriptions.count == 1;
	uint64_t first = producer_first(producer);

	if (is_alone || (wish->room == 0 && start_offset_is_sole(subscription)))
		begin.next = left_by_predecessors(producer, subscription->criteria);
	if (wish->room == 0 && start_offset_is_sole(subscription) && stopped_at < begin.next)
		begin.next = stopped_at;
	if (is_alone && producer->options.keep > 0) {
		uint64_t unfinished = ledger_first_unfinished(&producer->ledger);

		begin.next = unfinished < begin.next ? unfinished : begin.next;
	}
	begin.is_early = was_running_first(producer, now, wish) || (producer->is_gathering && (wish->room > 0 || !is_alone));
	if (begin.is_early && producer->start_offset < begin.next)
		begin.next = producer->start_offset;
	begin.next = begin.next < first ? first : begin.next;
	return begin;
}

struct beginning start_offset_choose(const struct subscription *subscription, msec now, const struct wish *wish)
{
	const struct producer *producer = subscription->producer;
	bool is_requested = wish->from.kind != ORIGIN_USUAL;
	struct beginning begin = is_requested ? requested_start(producer, now, wish->from)
					      : default_start(subscription, now, wish);
	uint64_t first = producer_first(producer);

	/* The offsets after the end of a restored copy are used again, for records that this consumer has not seen. */
	if (start_offset_is_restored(producer, wish) && producer->start_offset < begin.next && begin.missed == 0)
		begin.next = producer->start_offset > first ? producer->start_offset : first;
	/* The group may have been lost in a crash just after it was created. */
	if (wish->room > 0)
		begin.again = producer->ledger.exposed;
	return begin;
}
