/*
 * takeover.c - finds out whether a new plain consumer of a journal joins the connected ones or replaces them.
 *
 * A crashed consumer stays connected until its link times out. A successor that started at the end could never receive its
 * backlog, because records arrive in order. So the new consumer waits briefly for a sign of life from any connected one.
 */
#include "streams/protocol/streams_internal.h"

#define PROBE_WITHIN 1000 /* msec; well below STREAM_HANDSHAKE_MAX */

/* A NEXT that repeats the position has no effect, but the consumer's transport acknowledges it. */
static void probe(struct subscription *subscription, msec now, struct outbox *out)
{
	if (subscription->crew == NULL && subscription->outstanding == 0 && !subscription->ended)
		subscription_send(subscription, now,
			stream_wire_next(subscription_reach(subscription) - subscription->skipped, 0), out);
}

static bool may_inherit(const struct producer *producer, msec now, const struct stream_link *link, const struct wish *wish)
{
	if (producer->past == NULL || !wish->remembers || wish->room > 0 || wish->from.kind != ORIGIN_USUAL ||
		producer_was_read_by(producer, &wish->reader) || producer->is_gathering ||
		start_offset_was_waiting(producer, now, link, wish))
		return false;
	LIST_EACH (node, &producer->readers)
		if (reader_of(node)->subscription != NULL && reader_of(node)->account->cursor < producer->next)
			return true;
	return false;
}

size_t takeover_silent(const struct producer *producer, const struct wish *wish, const struct subscription *own)
{
	size_t silent = 0;

	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		const struct subscription *other = subscription_at(producer, i);

		if (other == own || other->crew != NULL)
			continue;
		if (other->answered_probe >= wish->probe)
			return 0;
		silent++;
	}
	return silent;
}

bool takeover_is_undecided(struct producer *producer, msec now, struct stream_link *link, struct wish *wish, struct outbox *out)
{
	if (wish->probe == 0 && may_inherit(producer, now, link, wish)) {
		wish->probe = ++producer->probes;
		wish->probe_until = now + PROBE_WITHIN;
		for (size_t i = 0; i < producer->subscriptions.count; i++)
			probe(subscription_at(producer, i), now, out);
	}
	return now < wish->probe_until && takeover_silent(producer, wish, NULL) > 0;
}
