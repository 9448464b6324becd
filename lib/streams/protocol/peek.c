/*
 * peek.c - consumers that read without acknowledging.
 *
 * Their subscriptions are in a table of their own and have no account, so no decision about records, room or the outcome can
 * depend on them. They always read from the backlog (producer_catch_up.c), and get a gap for records that are dropped first.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/minmax.h"

static void remove_kept(const struct account *account, struct ranges *set)
{
	struct ranges kept = {.range = NULL};

	LIST_EACH (node, &account->open)
		if (account_keeps(account, open_record_of(node)))
			ranges_add(&kept, open_record_of(node)->offset, open_record_of(node)->offset + 1);
	ranges_subtract(set, &kept);
	ranges_fini(&kept);
}

/* A group finishes records out of order. */
static void find_finished(const struct ledger *ledger, uint64_t first, struct ranges *out)
{
	if (!list_is_empty(&ledger->accounts))
		ranges_add(out, first, ledger_first_unclaimed(ledger, NULL));
	LIST_EACH (node, &ledger->accounts) {
		struct ranges done = {.range = NULL}, waiting = {.range = NULL};

		account_add_done(account_of(node), &done);
		ranges_add(&waiting, first, ledger->next);
		ranges_subtract(&waiting, &done);
		ranges_subtract(out, &waiting);
		remove_kept(account_of(node), out);
		ranges_fini(&done);
		ranges_fini(&waiting);
	}
}

/* By default, it starts at the first record that some reader has yet to process, or that is kept as failed. */
struct beginning peek_begin(struct subscription *peeker, msec now, const struct wish *wish)
{
	const struct producer *producer = peeker->producer;
	const struct ledger *ledger = &producer->ledger;
	uint64_t next = producer->next;

	if (producer->options.is_leader)
		return leader_start_offset(producer, wish);
	if (producer_was_read_by(producer, &wish->reader))
		return (struct beginning){.next = u64_max(wish->reader.next, producer_first(producer))};
	if (wish->from.kind != ORIGIN_USUAL)
		return start_offset_choose(peeker, now, wish);
	LIST_EACH (node, &ledger->accounts)
		next = u64_min(next, account_first_needed(account_of(node)));
	if (producer->options.keep > 0)
		next = u64_min(next, ledger_first_unfinished(ledger));
	if (producer->past != NULL)
		next = u64_min(next, ledger_first_unclaimed(ledger, NULL));
	if (wish->started_at < producer->started_at)
		next = u64_min(next, producer->start_offset);
	else
		find_finished(ledger, next, &peeker->finished);
	return (struct beginning){.next = u64_max(next, producer_first(producer))};
}

static void note_acknowledged(struct subscription *peeker, msec now, uint64_t next, struct outbox *out)
{
	if (next <= peeker->permit.last_piece)
		return;
	peeker->permit.acknowledged_bytes = peeker->tally.bytes;
	if (peeker->permit.state != PERMIT_DEFERRED)
		return;
	permit_release(peeker);
	producer_catch_up(peeker, now, subscription_reach(peeker), out);
}

enum error peek_receive(struct subscription *peeker, msec now, const struct stream_message *message, struct outbox *out)
{
	if (message->kind == STREAM_PARTED)
		subscription_close(peeker, now, (struct departure){.reason = ERROR_CANCELLED}, out);
	else if (message->kind == STREAM_END_ACK && peeker->ended)
		subscription_close(peeker, now, (struct departure){.reason = OK}, out);
	else if (message->kind == STREAM_TAKEN)
		note_acknowledged(peeker, now, message->sequence, out);
	else if (message->kind != STREAM_EXPOSED)
		return ERROR_MALFORMED;
	return OK;
}

void peekers_take_batch(struct producer *producer, uint64_t sequence)
{
	TABLE_EACH (struct subscription, peeker, &producer->peekers) {
		if (peeker->ended || (peeker->lags && peeker->unsent != sequence))
			continue;
		subscription_set_lags(peeker, true);
		peeker->unsent = sequence;
		record_cursor_fini(&peeker->excerpt);
		peeker->excerpt = backlog_cursor(&producer->backlog, sequence);
	}
}

bool producer_owes_peekers(const struct producer *producer)
{
	TABLE_EACH (const struct subscription, peeker, &producer->peekers)
		if (peeker->stops_at_end && peeker->limit > producer->next)
			return true;
	return false;
}

void peekers_feed(struct producer *producer, msec now, struct outbox *out)
{
	TABLE_EACH (struct subscription, peeker, &producer->peekers)
		if (!peeker->ended)
			producer_catch_up(peeker, now, subscription_reach(peeker), out);
}
