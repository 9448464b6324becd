/* replicated.c - see replicated.h. */
#include "cmd/mosaik-consume/replicated.h"

#include <inttypes.h>
#include <stdio.h>

#include "program/session/refusal.h"
#include "mesh/discovery/pool_note.h"
#include "node/delivery.h"
#include "node/node.h"
#include "core/wire/advice.h"

#define HAS_ONE_SOURCE "is replicated and has one source, so --producer and --min-producers do not apply"
#define IDLE_RECHECK 1000 /* msec for records to arrive after the check of --idle */
#define ELECTION_WITHIN 5000 /* msec without a leader before the warning */

static void refuse_option(struct consume *consume, const struct consume_source *source, const char *why)
{
	report("usage", NULL, "stream '%s' %s", source->name, why);
	consume_finish(consume, EXIT_USAGE);
}

static bool is_destroyed(const struct consume *consume, const struct consume_source *source)
{
	return source->leader >= LEADER_LOST && !id_is_zero(&source->group) &&
		pool_note_is_destroyed(node_catalog(consume_node(consume)), &source->group);
}

static void on_subscribed(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;

	if (settings->end && settings->to.kind == LIMIT_NONE)
		refuse_option(consume, source, "is replicated and never ends: use --to end or --idle DUR instead of -e");
	else if (settings->producers.count > 0 || (settings->min_producers > 1 && consume->source_count == 1))
		refuse_option(consume, source, HAS_ONE_SOURCE);
	if (fact->is_older && consume->worker.is_on)
		warn("stream '%s' was recovered or restored, and may have lost records that this member has read",
			source->name);
	else if (fact->is_older)
		warn("stream '%s' was recovered or restored: its records from offset %" PRIu64
		     " on may differ from those that were read, and are delivered again",
			source->name, fact->sequence);
	if (!id_is_zero(&source->replicated) && !id_equal(&source->replicated, &fact->peer)) {
		report("ambiguous", NULL, "stream '%s' exists twice; 'mosaik status' shows how to remove one", source->name);
		consume_finish(consume, EXIT_UNAVAILABLE);
	}
	source->replicated = fact->peer;
	replica_note_find_group(node_catalog(consume_node(consume)), &fact->replica, source->name, &source->group);
	replicated_restart_idle(consume, runtime_now(consume->session.runtime));
	source->leader = LEADER_CONNECTED;
}

static void on_lost(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	if (readings_lose(&consume->readings, fact->link)) {
		source->leader = LEADER_LOST;
		source->leader_lost_at = runtime_now(consume->session.runtime);
	}
	refusals_hear_access(&consume->refusals, fact, source->name);
	if (fact->reason == ERROR_NO_PERMISSION && fact->was_there) {
		refusal_report_denied(node_access(consume_node(consume)), settings_permission(&consume->settings),
			&(struct access_target){"stream", source->name});
		consume_finish(consume, EXIT_REFUSED);
	} else if (fact->reason == ERROR_NOT_ALLOWED && consume->settings.reply) {
		refuse_option(consume, source, "is replicated, so it accepts no replies (--reply)");
	} else if (fact->reason == ERROR_GROUP_NOT_FOUND && consume->settings.as != NULL) {
		report("no-group", NULL,
			"stream '%s' has no consumer group '%s', and with --keep unfinished a member creates none; run %s",
			source->name, consume->settings.as,
			ADVICE("mosaik stream create-group %s %s", source->name, consume->settings.as));
		consume_finish(consume, EXIT_DATA);
	} else if (fact->reason != ERROR_STREAM_NOT_FOUND && fact->reason != ERROR_TOO_SLOW) { /* these mean: not the leader */
		(void)refusals_hear(&consume->refusals, fact);
	}
	blob_drop(fact->message);
}

static void on_damaged(struct consume *consume, const struct consume_source *source, const struct streams_fact *fact)
{
	uint64_t end = fact->sequence + fact->count;
	char offset[sizeof "18446744073709551615"];

	snprintf(offset, sizeof offset, "%" PRIu64, end);
	report("damaged", NULL,
		"records %" PRIu64 " to %" PRIu64 " of stream '%s' are damaged on every replica; "
		"%s deletes them and all earlier records",
		fact->sequence, end - 1, source->name, ADVICE("mosaik-stream trim %s %s", source->name, offset));
	consume_finish(consume, EXIT_DATA);
}

static void on_ignored(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE];

	id_table_remove(&consume->lost, &fact->peer);
	id_format_short(&fact->peer, peer);
	if (!source->has_ignored && !id_is_zero(&fact->replica))
		warn("node %s is ignored: it serves another replicated stream with the name '%s'", peer, source->name);
	else if (!source->has_ignored)
		warn("producer %s is ignored, because stream '%s' is replicated: start it with --replicated", peer,
			source->name);
	source->has_ignored = true;
}

/* The stream's feature level is too low to store the filter or the mode of the consumer group. */
static void on_gated(struct consume *consume, const struct consume_source *source)
{
	report("older-release", NULL,
		"stream '%s' does not support these options of a consumer group yet: start and upgrade all its replicas, "
		"and run 'mosaik node end-upgrade'",
		source->name);
	consume_finish(consume, EXIT_PROTOCOL);
}

bool replicated_on_fact(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	bool is_replicated = !id_is_zero(&fact->replica);

	if (fact->kind == CONSUMER_IGNORED)
		on_ignored(consume, source, fact);
	else if (fact->kind == CONSUMER_DAMAGED)
		on_damaged(consume, source, fact);
	else if (fact->kind == CONSUMER_SUBSCRIBED && is_replicated)
		on_subscribed(consume, source, fact);
	else if (fact->kind == CONSUMER_SUBSCRIBED && consume->settings.from_run != 0)
		refuse_option(consume, source, "is not replicated, so --from cannot name a run");
	else if (fact->kind == CONSUMER_SUBSCRIBED)
		source->leader = LEADER_UNKNOWN; /* a listed replica has not shown its permission */
	if (fact->kind != CONSUMER_LOST || !is_replicated)
		return false;
	if (fact->reason == ERROR_OLDER_RELEASE && consume->settings.as != NULL)
		on_gated(consume, source);
	else
		on_lost(consume, source, fact);
	return true;
}

static msec fails_at(const struct consume *consume, const struct consume_source *source)
{
	if (source->leader < LEADER_LOST)
		return MSEC_NEVER;
	return msec_after(source->leader_lost_at, msec_max(settings_leader_wait(&consume->settings), ELECTION_WITHIN));
}

static msec warns_at(const struct consume_source *source)
{
	return source->leader == LEADER_LOST ? source->leader_lost_at + ELECTION_WITHIN : MSEC_NEVER;
}

/* --producer may hide all replicas from the consumer. With a host file, their entries alone prove nothing. */
static bool hides_replicas(const struct consume *consume, const struct consume_source *source)
{
	struct id stream;

	return consume->settings.producers.count > 0 && !source->has_producer && node_access(consume_node(consume)) == NULL &&
		id_from_text(source->name, &stream) == OK &&
		replica_note_is_listed(node_catalog(consume_node(consume)), &stream);
}

void replicated_turn(struct consume *consume, msec now)
{
	for (size_t i = 0; i < consume->source_count && !consume->done; i++) {
		struct consume_source *source = &consume->source[i];

		if (source->leader == LEADER_UNKNOWN && consumer_replication(source->consumer) != REPLICATION_NONE &&
			(source->has_ignored ||
				(!source->has_producer &&
					node_producers_listed(consume_node(consume), source->consumer) == 0))) {
			source->leader = LEADER_LOST;
			source->leader_lost_at = now;
		}
		if (hides_replicas(consume, source)) {
			refuse_option(consume, source, HAS_ONE_SOURCE);
		} else if (is_destroyed(consume, source)) {
			report("destroyed", NULL, "stream '%s' was destroyed", source->name);
			consume_finish(consume, EXIT_UNAVAILABLE);
		} else if (now >= fails_at(consume, source)) {
			report("no-leader", NULL,
				"stream '%s' had no reachable leader within the wait (-w or --idle), or awaits a restore",
				source->name);
			consume_finish(consume, EXIT_UNAVAILABLE);
		} else if (now >= warns_at(source)) {
			warn("stream '%s' has no reachable leader, or awaits a restore: waiting", source->name);
			source->leader = LEADER_OVERDUE;
		}
	}
}

msec replicated_deadline(const struct consume *consume)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < consume->source_count; i++)
		due = msec_min(due, msec_min(fails_at(consume, &consume->source[i]), warns_at(&consume->source[i])));
	return due;
}

bool replicated_awaits_leader(const struct consume *consume)
{
	for (size_t i = 0; i < consume->source_count; i++)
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

void replicated_warn_at_exit(const struct consume *consume, int status)
{
	for (size_t i = 0; i < consume->source_count && consume->worker.is_on && status <= EXIT_NO; i++) {
		const struct consume_source *source = &consume->source[i];

		if (consume->records > 0 && is_disconnected(source))
			warn("stream '%s' has no reachable leader, so the last records of this member may be redelivered",
				source->name);
	}
}

void replicated_restart_idle(struct consume *consume, msec now)
{
	consume->last_record_at = now;
	if (consume->idle_checked > consume->records)
		consume->last_record_at -= msec_max(consume->settings.idle - IDLE_RECHECK, 0);
}

bool replicated_confirms_idle(struct consume *consume, msec now)
{
	bool is_checking = false;

	for (size_t i = 0; i < consume->source_count && !consume->done && consume->idle_checked <= consume->records; i++)
		is_checking |= node_resubscribe(consume_node(consume), now, consume->source[i].consumer);
	consume->idle_checked = consume->records + 1;
	return !is_checking;
}
