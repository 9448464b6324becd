/*
 * source_leaders.c - the source of a replicated stream, which moves from leader to leader and keeps its read state.
 *
 * The catalog may list several leaders, because a crashed one cannot withdraw its entry. Any of them is safe to try: only a
 * leader with a quorum accepts a subscription. The source tries them in turn, and leaves one as soon as a later term is listed.
 */
#include "streams/protocol/source.h"

#include "core/base/memory.h"
#include "streams/protocol/leader.h"
#include "mesh/discovery/replica_note.h"

#define RESUBSCRIBE_AFTER 20 /* msec after the end of a subscription */

struct leader_claim {
	uint64_t term;
	msec retry_at; /* 0: no attempt has failed */
};

static const struct id_table_slot *next_claim(const struct source *source)
{
	const struct id_table_slot *next = NULL;
	const struct leader_claim *best = NULL;

	for (size_t i = 0; i < source->leaders->count; i++) {
		const struct leader_claim *claim = source->leaders->slot[i].value;

		if (best == NULL || claim->retry_at < best->retry_at ||
			(claim->retry_at == best->retry_at && claim->term > best->term)) {
			best = claim;
			next = &source->leaders->slot[i];
		}
	}
	return next;
}

static void schedule(struct source *source, msec now)
{
	const struct id_table_slot *next = next_claim(source);

	source->state = SOURCE_WAITING;
	stream_timer_set(source->consumer->streams, &source->timer,
		next != NULL ? msec_max(now, ((const struct leader_claim *)next->value)->retry_at) : now + CONSUMER_RETRY_MAX);
}

bool source_choose_leader(struct source *source, msec now)
{
	const struct id_table_slot *next = next_claim(source);

	if (next == NULL)
		schedule(source, now);
	else
		source->leader = next->key;
	return next != NULL;
}

void source_lose_leader(struct source *source, msec now, bool was_running, bool is_refusal)
{
	struct leader_claim *claim = id_table_get(source->leaders, &source->leader);

	/* A leader that has served us has replaced those of earlier terms. */
	for (size_t i = 0; was_running && claim != NULL && i < source->leaders->count; i++) {
		struct leader_claim *other = source->leaders->slot[i].value;

		if (other->term < claim->term)
			other->retry_at = now + CONSUMER_RETRY_REFUSED;
	}
	if (claim != NULL && is_refusal)
		claim->retry_at = now + CONSUMER_RETRY_REFUSED;
	else if (claim != NULL)
		claim->retry_at = now + (was_running ? RESUBSCRIBE_AFTER : CONSUMER_RETRY_MIN);
	schedule(source, now);
}

/* term: of the claim that was just added; 0: one was removed. */
static void reconsider(struct source *source, msec now, uint64_t term, struct outbox *out)
{
	const struct leader_claim *current = id_table_get(source->leaders, &source->leader);

	if (source->state == SOURCE_WAITING)
		schedule(source, now);
	else if (source->state != SOURCE_ENDING && source->state != SOURCE_ENDED && (current == NULL || current->term < term))
		source_give_up(source, now, ERROR_NOT_LEADER, out);
}

/* Returns NULL if another Raft group is being read. The key is derived, so it cannot be that of a producer's source. */
static struct source *source_of_group(struct consumer *consumer, const struct id *group)
{
	struct id key = id_derive(group, bytes_of_text("source"));
	struct source *source = id_table_get(&consumer->sources, &key);

	if (source != NULL)
		return source;
	TABLE_EACH (const struct source, other, &consumer->sources)
		if (other->leaders != NULL && other->before != 0)
			return NULL;
	source = source_new(consumer, &key);
	source->leaders = memory_new(sizeof *source->leaders);
	if (consumer->options.from_run != 0 && source->read->run == 0) {
		source->read->run = consumer->options.from_run;
		source->next = consumer->options.from.value;
		source->read->first = source->read->acknowledged = source->read->next = source->next;
	}
	return source;
}

/* A source that has no leader left is kept only for its read state. */
static void remove_claims(struct consumer *consumer, msec now, const struct id *peer, const struct source *except,
	struct outbox *out)
{
	for (size_t i = consumer->sources.count; i-- > 0;) {
		struct source *source = consumer->sources.slot[i].value;

		if (source == except || source->leaders == NULL || id_table_get(source->leaders, peer) == NULL)
			continue;
		memory_free(id_table_remove(source->leaders, peer));
		reconsider(source, now, 0, out);
		if (source->leaders->count == 0 && source->link == NULL && source->before == 0)
			source_drop(source);
	}
}

void consumer_replica_found(struct consumer *consumer, msec now, const struct replica_note *note, struct outbox *out)
{
	if (consumer->replication == REPLICATION_NONE)
		consumer->replication = REPLICATION_LISTED;
	if (note->term == 0) {
		consumer_replica_gone(consumer, now, &note->peer, out);
		return;
	}
	struct source *source = source_of_group(consumer, &note->group);
	if (source == NULL) {
		consumer_replica_gone(consumer, now, &note->peer, out);
		*facts_put(&consumer->streams->facts, CONSUMER_IGNORED) = (struct streams_fact){.kind = CONSUMER_IGNORED,
			.consumer = consumer,
			.peer = note->peer,
			.replica = note->peer};
		return;
	}
	const struct leader_claim *known = id_table_get(source->leaders, &note->peer);
	if (known != NULL && known->term == note->term)
		return;
	remove_claims(consumer, now, &note->peer, source, out);
	memory_free(id_table_remove(source->leaders, &note->peer));
	id_table_put(source->leaders, &note->peer, memory_copy(&(struct leader_claim){.term = note->term}, sizeof *known));
	reconsider(source, now, note->term, out);
}

void consumer_replica_gone(struct consumer *consumer, msec now, const struct id *peer, struct outbox *out)
{
	if (consumer->replication != REPLICATION_NONE)
		remove_claims(consumer, now, peer, NULL, out);
}

bool consumer_resubscribe(struct consumer *consumer, msec now, struct outbox *out)
{
	TABLE_EACH (struct source, source, &consumer->sources) {
		if (source->leaders != NULL && source->state == SOURCE_RUNNING) {
			source_give_up(source, now, ERROR_CANCELLED, out);
			return true;
		}
	}
	return false;
}

enum replication consumer_replication(const struct consumer *consumer)
{
	return consumer->replication;
}

void consumer_report_ignored(struct consumer *consumer, const struct id *peer)
{
	struct streams_fact *fact = facts_put(&consumer->streams->facts, CONSUMER_IGNORED);

	fact->consumer = consumer;
	fact->peer = *peer;
}
