/* consume_leader.c - the leader of a replicated stream, and the failures that only such a stream causes. */
#include "client/consume/consume_internal.h"
#include "mesh/discovery/pool_note.h"
#include "mesh/discovery/replica_note.h"

static constexpr msec ELECTION_WITHIN = 5000; /* without a leader, before the warning */

static void lose_leader(const struct consume *consume, struct consume_source *source)
{
	source->leader = LEADER_LOST;
	source->leader_lost_at = consume->now;
}

static void on_subscribed(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	const struct consume_options *options = &consume->options;

	if (options->until_end && options->subscription.to.kind == LIMIT_NONE)
		consume_fail(consume, CONSUME_EXIT_USAGE,
			(struct consume_notice){.kind = CONSUME_NEVER_ENDS, .source = source, .fact = fact});
	else if (options->selects_producers || (options->min_producers > 1 && options->stream_count == 1))
		consume_fail(consume, CONSUME_EXIT_USAGE,
			(struct consume_notice){.kind = CONSUME_ONE_SOURCE, .source = source});
	if (fact->is_older)
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_ROLLED_BACK, .source = source, .fact = fact});
	if (!id_is_zero(&source->replicated) && !id_equal(&source->replicated, &fact->peer))
		consume_fail(consume, CONSUME_EXIT_UNAVAILABLE,
			(struct consume_notice){.kind = CONSUME_AMBIGUOUS, .source = source, .fact = fact});
	source->replicated = fact->peer;
	replica_note_find_group(node_catalog(options->node), &fact->replica, source->name, &source->group);
	consume_restart_idle(consume);
	source->leader = LEADER_CONNECTED;
}

static void on_lost(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	bool has_group = consume->options.has_group;

	if (readings_lose(&consume->readings, fact->link))
		lose_leader(consume, source);
	if (fact->reason == ERROR_OLDER_RELEASE && has_group)
		consume_fail(consume, CONSUME_EXIT_PROTOCOL,
			(struct consume_notice){.kind = CONSUME_GROUP_GATED, .source = source, .fact = fact});
	else if (fact->reason == ERROR_NO_PERMISSION && fact->was_there)
		consume_fail(consume, CONSUME_EXIT_REFUSED,
			(struct consume_notice){.kind = CONSUME_DENIED, .source = source, .fact = fact});
	else if (fact->reason == ERROR_NOT_ALLOWED && consume->options.subscription.answers)
		consume_fail(consume, CONSUME_EXIT_USAGE,
			(struct consume_notice){.kind = CONSUME_NO_REPLIES, .source = source, .fact = fact});
	else if (fact->reason == ERROR_GROUP_NOT_FOUND && has_group)
		consume_fail(consume, CONSUME_EXIT_DATA,
			(struct consume_notice){.kind = CONSUME_GROUP_MISSING, .source = source, .fact = fact});
	else if (fact->reason != ERROR_STREAM_NOT_FOUND && fact->reason != ERROR_TOO_SLOW) /* these mean: not the leader */
		consume_notify(consume,
			(struct consume_notice){.kind = CONSUME_LEADER_REFUSES, .source = source, .fact = fact});
}

static void on_ignored(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	id_table_remove(&consume->lost, &fact->peer);
	if (!source->has_ignored)
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_IGNORED, .source = source, .fact = fact});
	source->has_ignored = true;
}

bool consume_leader_on_event(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	bool is_replicated = !id_is_zero(&fact->replica);

	if (fact->kind == CONSUMER_IGNORED)
		on_ignored(consume, source, fact);
	else if (fact->kind == CONSUMER_DAMAGED)
		consume_fail(consume, CONSUME_EXIT_DATA,
			(struct consume_notice){.kind = CONSUME_DAMAGED, .source = source, .fact = fact});
	else if (fact->kind == CONSUMER_SUBSCRIBED && is_replicated)
		on_subscribed(consume, source, fact);
	else if (fact->kind == CONSUMER_SUBSCRIBED && consume->options.subscription.from_run != 0)
		consume_fail(consume, CONSUME_EXIT_USAGE,
			(struct consume_notice){.kind = CONSUME_NO_RUNS, .source = source, .fact = fact});
	else if (fact->kind == CONSUMER_SUBSCRIBED)
		source->leader = LEADER_UNKNOWN; /* a listed replica has not shown its permission */
	if (fact->kind != CONSUMER_LOST || !is_replicated)
		return false;
	on_lost(consume, source, fact);
	return true;
}

static msec fails_at(const struct consume *consume, const struct consume_source *source)
{
	if (source->leader < LEADER_LOST)
		return MSEC_NEVER;
	return msec_after(source->leader_lost_at, msec_max(consume->options.leader_wait, ELECTION_WITHIN));
}

static msec warns_at(const struct consume_source *source)
{
	return source->leader == LEADER_LOST ? source->leader_lost_at + ELECTION_WITHIN : MSEC_NEVER;
}

/* --producer may hide all replicas from the consumer. With a host file, their entries alone prove nothing. */
static bool hides_replicas(const struct consume *consume, const struct consume_source *source)
{
	const struct node *node = consume->options.node;
	struct id stream;

	return consume->options.selects_producers && !source->has_producer && node_access(node) == NULL &&
		id_from_text(source->name, &stream) == OK && replica_note_is_listed(node_catalog(node), &stream);
}

static bool is_destroyed(const struct consume *consume, const struct consume_source *source)
{
	return source->leader >= LEADER_LOST && !id_is_zero(&source->group) &&
		pool_note_is_destroyed(node_catalog(consume->options.node), &source->group);
}

static bool has_only_replicas(const struct consume *consume, const struct consume_source *source)
{
	return consumer_replication(source->consumer) != REPLICATION_NONE &&
		(source->has_ignored ||
			(!source->has_producer && node_producers_listed(consume->options.node, source->consumer) == 0));
}

void consume_leader_turn(struct consume *consume)
{
	for (size_t i = 0; i < consume->options.stream_count && consume_is_reading(consume); i++) {
		struct consume_source *source = &consume->source[i];

		if (source->leader == LEADER_UNKNOWN && has_only_replicas(consume, source))
			lose_leader(consume, source);
		if (hides_replicas(consume, source)) {
			consume_fail(consume, CONSUME_EXIT_USAGE,
				(struct consume_notice){.kind = CONSUME_ONE_SOURCE, .source = source});
		} else if (is_destroyed(consume, source)) {
			consume_fail(consume, CONSUME_EXIT_UNAVAILABLE,
				(struct consume_notice){.kind = CONSUME_DESTROYED, .source = source});
		} else if (consume->now >= fails_at(consume, source)) {
			consume_fail(consume, CONSUME_EXIT_UNAVAILABLE,
				(struct consume_notice){.kind = CONSUME_NO_LEADER, .source = source});
		} else if (consume->now >= warns_at(source)) {
			consume_notify(consume, (struct consume_notice){.kind = CONSUME_LEADER_OVERDUE, .source = source});
			source->leader = LEADER_OVERDUE;
		}
	}
}

msec consume_leader_deadline(const struct consume *consume)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < consume->options.stream_count; i++)
		due = msec_min(due, msec_min(fails_at(consume, &consume->source[i]), warns_at(&consume->source[i])));
	return due;
}

bool consume_awaits_leader(const struct consume *consume)
{
	for (size_t i = 0; i < consume->options.stream_count; i++)
		if (consume->source[i].leader >= LEADER_LOST)
			return true;
	return false;
}

/* A consumer that is finishing takes no more facts, so source->leader may be outdated. */
static bool is_disconnected(const struct consume_source *source)
{
	struct channel_stats channel;

	for (size_t n = 0; consumer_channel(source->consumer, n, &channel); n++)
		if (id_equal(&channel.peer, &source->replicated))
			return channel.state != CHANNEL_RUNNING && channel.state != CHANNEL_ENDED;
	return false;
}

void consume_leader_at_exit(const struct consume *consume)
{
	for (size_t i = 0; i < consume->options.stream_count; i++)
		if (consume_is_member(consume) && consume->records > 0 && is_disconnected(&consume->source[i]))
			consume_notify(consume,
				(struct consume_notice){.kind = CONSUME_LEFT_LEADERLESS, .source = &consume->source[i]});
}
