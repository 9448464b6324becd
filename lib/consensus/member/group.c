/*
 * group.c - see group.h; group_internal.h says what is where.
 */
#include "consensus/member/group_internal.h"

#include "core/base/check.h"
#include "consensus/raft/raft_tuning.h"
#include "core/base/memory.h"
#include "consensus/state/log_origins.h"
#include "core/wire/cbor.h"
#include "consensus/member/group_gate.h"
#include "core/wire/level.h"
#include "core/wire/placed_id.h"

#include <string.h>

struct id group_id_of(const struct group_terms *terms, const struct state *state)
{
	/* The timing for slow links can be mixed with the default, so it must not make another group. */
	bool is_wan = memcmp(&terms->timing, &raft_timing_wan, sizeof raft_timing_wan) == 0;
	const struct raft_timing *timing = is_wan ? &raft_timing_default : &terms->timing;
	struct buffer text = {0}, signature = {0};
	struct id id;

	state->ops->signature(state->self, &signature);
	cbor_put_array(&text, (id_is_zero(&terms->rules) ? 12u : 13u) + (terms->generation != 0));
	cbor_put_text(&text, bytes_of_text("mosaik group 1"));
	cbor_put_int(&text, timing->heartbeat);
	cbor_put_int(&text, timing->election_timeout);
	cbor_put_int(&text, timing->election_jitter);
	cbor_put_int(&text, timing->grow_stabilise);
	cbor_put_int(&text, timing->stabilise);
	cbor_put_int(&text, timing->dead_after);
	cbor_put_int(&text, MSEC_NEVER);   /* a former setting; the ids of groups depend on it */
	cbor_put_uint(&text, terms->voters_cap);
	cbor_put_uint(&text, terms->voters_min);
	cbor_put_uint(&text, terms->copies_min);
	cbor_put_bytes(&text, buffer_bytes(&signature));
	if (!id_is_zero(&terms->rules))
		cbor_put_id(&text, &terms->rules);
	if (terms->generation != 0)
		cbor_put_uint(&text, terms->generation);
	id = id_keyed(&terms->key, buffer_bytes(&text));
	if (terms->generation != 0)
		placed_id_set_generation(&id, terms->generation);
	buffer_fini(&text);
	buffer_fini(&signature);
	return id;
}

static void start_genesis(struct group *group)
{
	const struct group_options *options = &group->options;

	genesis_init(&group->genesis, &(struct genesis_options){
		.group = group->id,
		.self = {group->self, options->preference, options->durable, options->join_only, options->expect},
		.voters_cap = options->terms.voters_cap > 0 ? options->terms.voters_cap : 5,
		.copies_min = options->terms.copies_min,
		.delay = options->terms.timing.election_timeout * 3 / 2,
		.is_exact = options->terms.generation != 0,
		.wall_ahead = options->wall_ahead,
		.seed = rng_next(&group->rng),
	}, group->now);
	if (group_has_lineage(group))
		genesis_over(&group->genesis);
}

/* A member that was bound to a beginning when it stopped is still bound (G2). */
static enum error restore_promise(struct group *group, const struct image *image)
{
	if (group_has_lineage(group) || image->count == 0)
		return OK;
	if (image->entry[0].head.index != 1)
		return ERROR_MALFORMED;
	return genesis_restore(&group->genesis, group->now, blob_bytes(image->entry[0].payload));
}

static struct group *group_alone(const struct group_options *options, msec now)
{
	struct group *group = memory_new(sizeof *group);

	group->options = *options;
	group->observes = options->preference == PREFER_OBSERVER ? OBSERVES_TO_READ : OBSERVES_TO_LEAVE;
	group->now = now;
	group->self = (struct member){options->peer, options->incarnation};
	group->id = group_id_of(&options->terms, &options->state);
	group->note_dead_at = group->questions_due = group->meeting_at = MSEC_NEVER;
	group->offline_since = now;
	group->hello_version = 1;
	group->apply_room = GROUP_APPLY_SIZE;
	group->arbiter = options->arbiter ? options->arbiter->place : 0;
	rng_init(&group->rng, options->seed);
	replica_init(&group->replica, &options->state);
	lineage_init(&group->lineage, options->always_merges);
	handle_init(&group->handle, log_origins_nonce(&options->peer, rng_next(&group->rng)),
		2 * options->terms.timing.election_timeout);
	group_forward_init(group);
	group_memory_init(group);
	return group;
}

static void store_name(struct group *group)
{
	struct persist *persist = persist_new(0);

	persist->has_hard = true;
	persist->hard.incarnation = group->self.incarnation;
	group_store(group, persist, 0);
	group->named_at = group->last_token;
}

enum error group_new(const struct group_options *options, const struct image *image, msec now, struct group **out)
{
	struct group *group = group_alone(options, now);
	bool remembers = image != NULL && image->hard.incarnation != 0;

	if (remembers) {
		group->self.incarnation = image->hard.incarnation;
		if (group_restore_image(group, image) != OK) {
			group_free(group);
			return ERROR_MALFORMED;
		}
	}
	ASSERT(group->self.incarnation != 0);
	group_raft_start(group, remembers && !id_is_zero(&image->hard.lineage) ? image : NULL);
	group->loaded_last = raft_last(group->raft);
	group_gate_set_network_level(group, level_previous());
	group_require_content(group);
	for (size_t i = 0; remembers && i < image->count; i++) {
		group_require_entry(group, image->entry[i].head.kind, blob_bytes(image->entry[i].payload));
		group_read_rival_notice(group, &image->entry[i]);
	}
	start_genesis(group);
	if (remembers && restore_promise(group, image) != OK) {
		group_free(group);
		return ERROR_MALFORMED;
	}
	group->is_named = remembers || !options->durable;
	if (!group->is_named)
		store_name(group);
	group->idle_at = now + GROUP_SESSION_EVERY;
	group->dirty = true;
	*out = group;
	return OK;
}

void group_free(struct group *group)
{
	if (group == NULL)
		return;
	group_out_fini(group);
	group_queries_fini(group);
	group_fold_fini(group);
	group_snapshots_drop(group);
	group_flow_fini(group);
	group_peers_fini(group);
	group_capabilities_fini(group);
	group_health_fini(group);
	id_table_free_all(&group->memory.peers);
	group_audit_fini(group);
	sync_fini(&group->sync);
	restore_fini(&group->restore);
	genesis_fini(&group->genesis);
	group_forward_fini(group);
	handle_fini(&group->handle);
	replica_fini(&group->replica);
	group_idle_fini(group);
	group_intake_fini(group);
	raft_free(group->raft);
	memory_free(group);
}

void group_propose(struct group *group, msec now, uint64_t ticket, struct bytes command)
{
	bool only_reads = group->options.observers_read && group->options.preference == PREFER_OBSERVER;
	bool known = group_accepts(group, command);
	enum error objection = ERROR_BUSY;
	struct group_fact *fact;

	ASSERT(ticket != 0);
	group->now = now;
	if (known && !only_reads && !group_redirects(group) && !group->halted && !group->left && command.size <= GROUP_COMMAND_MAX
		&& handle_has_room(&group->handle)) {
		struct buffer prepared = {0};
		uint64_t growth = group_memory_growth(group, command);

		objection = growth <= group_memory_room(group) || group_shrink_admit(group, 1, command.size)
			? group_prepare(group, &command, &prepared) : ERROR_NO_CAPACITY;
		if (objection == OK) {
			group_memory_propose(group, ticket, command, growth);
			buffer_fini(&prepared);
			group->dirty = true;
			return;
		}
	}
	fact = group_tell(group, GROUP_RESULT);
	fact->ticket = ticket;
	fact->reason = objection;
	if (only_reads)
		fact->reason = group->observes == OBSERVES_TO_READ ? ERROR_NOT_ALLOWED : ERROR_NOT_LEADER;
	else if (!known)
		fact->reason = ERROR_OLDER_MEMBER;
	else if (command.size > GROUP_COMMAND_MAX)
		fact->reason = ERROR_FULL;
	else if (group->halted || group->left)
		fact->reason = ERROR_NOT_LEADER;
	else if (group_redirects(group))
		fact->reason = ERROR_FROZEN;
}

void group_transfer(struct group *group, msec now)
{
	group->now = now;
	raft_transfer(group->raft, now, NULL);
	group->dirty = true;
}

static void declare_dead(struct group *group, const struct voters *voters, const struct id *peer)
{
	for (size_t i = 0; i < voters->count; i++) {
		if (id_equal(&voters->member[i].peer, peer))
			raft_declare_dead(group->raft, group->now, &voters->member[i]);
	}
}

void group_declare_dead(struct group *group, msec now, const struct id *peer)
{
	struct configuration in_force;

	group->now = now;
	group->dirty = true;
	genesis_declare_dead(&group->genesis, now, peer);
	if (!group_has_lineage(group) || raft_last(group->raft) == 0)
		return;
	in_force = *group_configuration(group, raft_last(group->raft));
	declare_dead(group, &in_force.incoming, peer);
	declare_dead(group, &in_force.outgoing, peer);
}

void group_tick(struct group *group, msec now)
{
	group->now = now;
	group->apply_room = GROUP_APPLY_SIZE;
	if (!group->halted && !group->left) {
		if (group->ending.is_archiving)
			group_archive_tick(group);
		else
			raft_tick(group->raft, now);
		group_life_tick(group);
		group_meeting_tick(group);
		group_clock_update(group);
		group_due(group);
		group_health_tick(group);
		group_release_tick(group);
	}
	group_turn(group);
	group_health_after_tick(group);
}

msec group_deadline(const struct group *group)
{
	msec at;

	if (group->dirty || group->more)
		return group->now;
	at = group_queries_deadline(group);
	if (group->halted || group->left)
		return at;
	at = msec_min(at, msec_min(group_life_deadline(group), group_meeting_deadline(group)));
	at = msec_min(at, group_health_deadline(group));
	if (group->ending.is_archiving)
		return msec_min(at, group->ending.retry_at);
	at = msec_min(at, raft_deadline(group->raft));
	at = msec_min(at, group_snapshots_deadline(group));
	at = msec_min(at, group_fold_deadline(group));
	return msec_min(at, group_due_at(group));
}

/* ---- queues of effects and facts, kept until the owner takes them, and requests to the storage ---- */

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
	if (!queue_is_empty(&group->annex.held) && !group_annex_is_cutting(group))
		return queue_take(&group->annex.held, out, sizeof *out);
	while (queue_take(&group->effects, out, sizeof *out)) {
		if (out->kind != GROUP_PERSIST || !group_annex_is_cutting(group))
			return true;
		*(struct group_effect *)queue_put(&group->annex.held, sizeof *out) = *out;
	}
	return false;
}

static void put_send(struct group *group, const struct group_effect *effect)
{
	const struct group_peer *known = group_peer_find(group, &effect->peer);

	if (known != NULL && known->up)
		put_effect(group, effect);
	else
		blob_drop(effect->payload);
}

void group_send(struct group *group, const struct id *peer, enum raft_lane lane, struct blob *payload)
{
	put_send(group, &(struct group_effect){.kind = GROUP_SEND, .peer = *peer, .lane = lane, .payload = payload});
}

void group_send_periodic(struct group *group, const struct id *peer, enum group_topic topic, struct blob *payload)
{
	put_send(group, &(struct group_effect){GROUP_SEND, *peer, LANE_CONTROL, topic, .payload = payload});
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
	group->annex.ops = NULL;   /* its owner may be freed already */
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
	queue_fini(&group->annex.held);
	queue_fini(&group->facts);
	queue_fini(&group->storing);
}
