/*
 * start_offset.c - chooses the start offset of a new plain consumer or group (compare Kafka's auto.offset.reset).
 *
 *      it requests an offset or a time                       there
 *      no other consumer is connected                        at the first unfinished record
 *      a plain consumer, and only groups are connected       where an awaited predecessor stopped
 *      it was already running when the producer started      at the backlog of that time, if that is earlier
 *      the owner still waits for more consumers              the same
 *      with a journal: a group                               at the first unclaimed or abandoned record, if that is earlier
 *      with a journal: a plain consumer                      at the unserved backlog of absent readers, if that is earlier
 *      otherwise                                             at the end
 *
 * Plain consumers that do not answer a probe (takeover.c) count as awaited.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/minmax.h"

bool start_offset_is_sole(const struct subscription *subscription)
{
	const struct number_table *table = &subscription->producer->subscriptions;

	TABLE_EACH (const struct subscription, other, table)
		if (other != subscription && other->crew == NULL)
			return false;
	return true;
}

bool start_offset_is_restored(const struct producer *producer, const struct wish *wish)
{
	struct reader_claim claim = {.run = wish->intro.run, .next = wish->intro.next};

	return wish->has_intro && stream_run_is_persistent(claim.run) && producer->past != NULL &&
		(!producer_was_read_by(producer, &claim) || leader_was_rolled_back(producer, wish));
}

/* The first record that plain consumers with these criteria left unacknowledged, or `next`. Only those count whose presence
 * is `presence` or worse. */
static uint64_t left_by_predecessors(const struct producer *producer, const struct criteria *criteria, enum presence presence)
{
	struct ranges acknowledged = {.range = NULL};
	uint64_t next = producer->next;

	LIST_EACH (node, &producer->ledger.accounts) {
		const struct account *account = account_of(node);

		if (account->is_group || account->presence < presence || !criteria_equal(account->criteria, criteria))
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

uint64_t start_offset_last(const struct producer *producer, const struct wish *wish)
{
	uint64_t end = u64_max(wish->end, producer->next);

	return u64_max(u64_min(end - u64_min(wish->from.value, end), producer->next), producer_first(producer));
}

/* A limit of 0 only looks up an offset; see source_request.c. */
bool start_offset_misses_by_time(const struct wish *wish)
{
	return wish->intro.to.kind != LIMIT_OFFSET || wish->intro.to.offset != 0;
}

/* Expired records are reported as a gap only to a consumer that requests an explicit offset or time. */
static struct beginning requested_start(const struct producer *producer, msec now, const struct wish *wish)
{
	struct origin from = wish->from;
	uint64_t first = producer_first(producer), next = producer->next;

	if (from.kind == ORIGIN_OLDEST)
		next = first;
	else if (from.kind == ORIGIN_LAST)
		next = start_offset_last(producer, wish);
	else if (from.kind == ORIGIN_AGE)
		next = backlog_since(&producer->backlog, now - (msec)from.value, producer->next);
	else if (from.kind == ORIGIN_RECORD && from.value < producer->next)
		next = from.value;
	if (next >= first)
		return (struct beginning){.next = next};
	bool is_gap = from.kind == ORIGIN_RECORD || start_offset_misses_by_time(wish);

	return (struct beginning){.next = first, .missed = is_gap ? first - next : 0};
}

bool start_offset_was_waiting(const struct producer *producer, msec now, const struct stream_link *link,
	const struct wish *wish)
{
	if (!wish->has_intro || wish->started_at >= producer->started_at)
		return false;
	return !roll_call_has_seen(&producer->roll_call, &link->peer) ||
		(producer->options.keep > 0 && now - producer->started_at <= STREAM_STARTUP);
}

/* The records of this run before `next`. An owner that writes without consumers and without retention drops them by choice. */
static uint64_t missed_since_start(const struct producer *producer, uint64_t next)
{
	uint64_t first = producer->past != NULL ? producer->past->run[producer->past->runs - 1].first : 0;

	return next > first && (producer->options.keep > 0 || producer->options.needs_consumer) ? next - first : 0;
}

static struct beginning default_start(const struct subscription *subscription, msec now, const struct wish *wish)
{
	const struct producer *producer = subscription->producer;
	const struct ledger *ledger = &producer->ledger;
	const struct criteria *criteria = subscription->criteria;
	struct beginning begin = {.next = producer->next, .again = start_offset_seen(producer)};
	size_t silent = takeover_silent(producer, wish, subscription);
	bool is_alone = producer->subscriptions.count == 1 + silent;
	bool was_waiting = start_offset_was_waiting(producer, now, subscription->link, wish);

	if (silent > 0) {
		begin.next = left_by_predecessors(producer, criteria, PRESENCE_CONNECTED);
		begin.again = producer->next;
	} else if (is_alone || (wish->room == 0 && start_offset_is_sole(subscription))) {
		begin.next = left_by_predecessors(producer, criteria, PRESENCE_AWAITED);
	}
	if (is_alone && producer->options.keep > 0)
		begin.next = u64_min(begin.next, ledger_first_unfinished(ledger));
	if (producer->past != NULL)
		begin.next = u64_min(begin.next,
			wish->room > 0 ? ledger_first_unclaimed(ledger, criteria) : ledger_first_unserved(ledger, criteria));
	if (producer->past != NULL && producer->past->is_spool && wish->room > 0 && producer_abandoned(producer).end > 0)
		begin.next = u64_min(begin.next, producer_abandoned(producer).first);
	begin.is_early = (was_waiting && producer->options.keep > 0) ||
		(producer->is_gathering && (wish->room > 0 || !is_alone));
	if (begin.is_early)
		begin.next = u64_min(begin.next, producer->start_offset);
	begin.next = u64_max(begin.next, producer_first(producer));
	return begin;
}

struct beginning start_offset_choose(const struct subscription *subscription, msec now, const struct wish *wish)
{
	const struct producer *producer = subscription->producer;
	bool is_requested = wish->from.kind != ORIGIN_USUAL;
	struct beginning begin = is_requested ? requested_start(producer, now, wish) : default_start(subscription, now, wish);
	uint64_t first = producer_first(producer);

	if ((!is_requested || (wish->from.kind == ORIGIN_OLDEST && producer->options.keep == 0)) &&
		start_offset_was_waiting(producer, now, subscription->link, wish) &&
		!roll_call_has_seen(&producer->roll_call, &subscription->link->peer))
		begin.missed = missed_since_start(producer, begin.next);
	/* The offsets after the end of a restored copy are used again, for records that this consumer has not seen. */
	if (start_offset_is_restored(producer, wish) && producer->start_offset < begin.next && begin.missed == 0)
		begin.next = producer->start_offset > first ? producer->start_offset : first;
	/* The group may have been lost in a crash just after it was created. */
	if (wish->room > 0)
		begin.again = producer->ledger.exposed;
	return begin;
}
