/*
 * group_out.c - queues of effects and facts, kept until the owner takes them, and requests to the storage.
 */
#include "groups/group_internal.h"

#include "base/check.h"

struct group_fact *group_tell(struct group *group, enum group_fact_kind kind)
{
	struct group_fact *fact = queue_put(&group->facts, sizeof *fact);

	*fact = (struct group_fact){.kind = kind};
	return fact;
}

bool group_next_fact(struct group *group, struct group_fact *out)
{
	if (group->dirty)
		group_turn(group);
	if (!queue_take(&group->facts, out, sizeof *out))
		return false;
	queue_trim(&group->facts, sizeof *out); /* a bulk write has one fact for each change */
	return true;
}

static void put_effect(struct group *group, const struct group_effect *effect)
{
	*(struct group_effect *)queue_put(&group->effects, sizeof *effect) = *effect;
}

bool group_next_effect(struct group *group, struct group_effect *out)
{
	if (group->dirty)
		group_turn(group);
	return queue_take(&group->effects, out, sizeof *out);
}

void group_send(struct group *group, const struct id *peer, enum raft_lane lane, struct blob *payload)
{
	const struct group_peer *known = group_peer_find(group, peer);

	if (known == NULL || !known->up) {
		blob_drop(payload);
		return;
	}
	put_effect(group, &(struct group_effect){.kind = GROUP_SEND, .peer = *peer, .lane = lane, .payload = payload});
}

void group_say(struct group *group, const struct id *peer, enum raft_lane lane, const struct group_message *message)
{
	group_send(group, peer, lane, group_wire_encode(message));
}

void group_silence(struct group *group)
{
	struct group_effect *effect = group->effects.item;
	size_t kept = group->effects.first;

	for (size_t i = kept; i < group->effects.count; i++) {
		if (effect[i].kind == GROUP_SEND && !group_wire_is_ours(blob_bytes(effect[i].payload)))
			blob_drop(effect[i].payload);
		else
			effect[kept++] = effect[i];
	}
	group->effects.count = kept;
}

void group_store(struct group *group, struct persist *persist, uint64_t raft_token)
{
	bool is_chunk = persist->chunk != NULL;

	for (size_t i = 0; i < persist->count; i++)
		group_require_entry(group, persist->entry[i].head.kind, blob_bytes(persist->entry[i].payload));
	persist->needs = group->required;
	if (!group->options.durable) {
		persist_free(persist);
		if (raft_token != 0)
			raft_persisted(group->raft, group->now, raft_token, OK);
		return;
	}
	persist->token = ++group->last_token;
	*(struct storing *)queue_put(&group->storing, sizeof(struct storing)) =
		(struct storing){persist->token, raft_token, group->life, is_chunk};
	group->chunks_storing += is_chunk;
	put_effect(group, &(struct group_effect){.kind = GROUP_PERSIST, .persist = persist});
}

void group_halt(struct group *group, enum error reason)
{
	if (group->halted)
		return;
	group->halted = true;
	group_tell(group, GROUP_HALTED)->reason = reason;
}

void group_persisted(struct group *group, msec now, uint64_t token, enum error status)
{
	struct storing storing;
	bool is_asked = queue_take(&group->storing, &storing, sizeof storing);

	ASSERT(is_asked && storing.token == token);   /* in order */
	group->now = now;
	if (status != OK)
		group_halt(group, status);
	group->chunks_storing -= storing.is_chunk;
	if (storing.raft_token != 0 && storing.life == group->life)
		raft_persisted(group->raft, now, storing.raft_token, status);
	else if (status == OK && token == group->named_at)
		group->is_named = true;
	else if (status == OK && token == group->promised_at)
		genesis_promised(&group->genesis, now);
	else if (status == OK)
		group_snapshot_stored(group, token);
	group_turn(group);
}

void group_out_fini(struct group *group)
{
	struct group_effect effect;
	struct group_fact fact;

	group->dirty = false;
	while (group_next_effect(group, &effect)) {
		blob_drop(effect.payload);
		persist_free(effect.persist);
	}
	while (group_next_fact(group, &fact)) {
		blob_drop(fact.bytes);
		if (fact.view != NULL)
			group->replica.state.ops->read_end(fact.view);
	}
	queue_fini(&group->effects);
	queue_fini(&group->facts);
	queue_fini(&group->storing);
}
