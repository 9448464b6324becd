/* stream_sim.c - hosts and the network; see stream_sim.h. A host has a turn only after an input or at its deadline. */
#include "tests/sim/stream_sim.h"

#include "consensus/member/group_gate.h"
#include "core/wire/level.h"

#include <inttypes.h>
#include <stdio.h>

#define TURNS_MAX 200 /* of one host in one step */

struct sim_letter {
	struct blob *payload;
	msec at;
};

static size_t number_of(const struct stream_host *host)
{
	return (size_t)(host - host->world->host);
}

void stream_sim_require(struct stream_world *world, bool holds, const char *failure)
{
	if (!holds && !world->failure)
		world->failure = failure;
}

void stream_sim_log(const struct stream_host *host, const char *event, uint64_t number)
{
	if (host->world->is_verbose)
		printf("%" PRId64 " host %zu: %s %" PRIu64 "\n", host->world->now, number_of(host), event, number);
}

bool stream_sim_is_active(const struct stream_host *host)
{
	return host->group && host->world->now >= host->paused_until;
}

void stream_sim_propose(struct stream_host *host, uint64_t ticket, const struct stream_command *command)
{
	struct buffer encoded = {0};

	if (!stream_sim_is_active(host))
		return;
	stream_command_encode(command, &encoded);
	group_propose(host->group, host->world->now, ticket, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	host->has_input = true;
}

/* ---- the network ---- */

static void greet(const struct stream_host *from, struct stream_host *to)
{
	struct group_hello hello;

	group_hello(from->group, &hello);
	group_peer_capabilities(to->group, to->world->now, &from->id, UINT64_MAX);
	group_peer_up(to->group, to->world->now, &from->id, &hello);
	to->is_bonded[number_of(from)] = to->has_input = true;
}

static void disconnect(const struct stream_host *from, struct stream_host *to)
{
	struct sim_letter letter;

	for (size_t lane = 0; lane < LANES; lane++) {
		while (queue_take(&to->inbox[number_of(from)][lane], &letter, sizeof letter))
			blob_drop(letter.payload);
		queue_fini(&to->inbox[number_of(from)][lane]);
	}
	to->is_bonded[number_of(from)] = false;
	to->has_input = true;
	if (to->group)
		group_peer_down(to->group, to->world->now, &from->id, true);
}

static void update_bonds(struct stream_world *world)
{
	for (struct stream_host *a = world->host; a < world->host + world->hosts; a++) {
		for (struct stream_host *b = world->host; b < a; b++) {
			bool has_path = a->group && b->group && world->now >= msec_max(a->isolated_until, b->isolated_until);

			if (a->is_bonded[number_of(b)] && !has_path) {
				disconnect(a, b);
				disconnect(b, a);
			} else if (!a->is_bonded[number_of(b)] && has_path && stream_sim_is_active(a) &&
				stream_sim_is_active(b)) {
				greet(a, b);
				greet(b, a);
			}
		}
	}
}

static void post(struct stream_host *from, const struct group_effect *effect)
{
	struct stream_world *world = from->world;
	struct stream_host *to = &world->host[effect->peer.byte[0] - 1];
	bool is_slow = effect->lane == LANE_BULK && world->now < to->slow_until;
	struct sim_letter letter = {effect->payload, world->now + (msec)rng_below(&world->rng, is_slow ? 1500 : 15)};

	if (to->is_bonded[number_of(from)] && !(is_slow && rng_below(&world->rng, 10) == 0))
		*(struct sim_letter *)queue_put(&to->inbox[number_of(from)][effect->lane], sizeof letter) = letter;
	else
		blob_drop(letter.payload);
}

static void receive(struct stream_host *host, size_t from, enum raft_lane lane)
{
	struct stream_world *world = host->world;
	struct queue *inbox = &host->inbox[from][lane];
	const struct sim_letter *first;
	struct sim_letter letter;

	while ((first = queue_first(inbox, sizeof letter)) && first->at <= world->now &&
		queue_take(inbox, &letter, sizeof letter)) {
		enum error error = group_receive(host->group, world->now, &world->host[from].id, lane,
			blob_bytes(letter.payload));

		blob_drop(letter.payload);
		host->has_input = true;
		if (error != OK) {
			world->oracle->on_refusal(host);
			disconnect(host, &world->host[from]);
			disconnect(&world->host[from], host);
		}
	}
}

/* ---- hosts ---- */

static size_t backlog_max(const struct stream_world *world)
{
	return STREAM_SIM_BACKLOG + 16 * world->record_size;
}

static void start(struct stream_host *host)
{
	struct stream_world *world = host->world;
	struct blob *chunk;
	struct image image = stream_sim_image(host, &chunk);
	struct group_options options = {.terms = {.timing = raft_timing_lan},
		.peer = host->id,
		.state = world->new_store ? world->new_store() : stream_state_new(),
		.expect = (uint8_t)world->hosts,
		.durable = true,
		.tell_applied = true,
		.compact_entries = world->compact_entries,
		.seed = rng_next(&world->rng)};

	options.incarnation = rng_next(&world->rng) | 1;
	enum error error = group_new(&options, &image, world->now, &host->group);

	ASSERT(error == OK);
	if (world->mixes_forms)
		group_gate_set_network_level(host->group, level_latest());
	stream_sim_log(host, "starts with its journal at", host->journal.status.synced);
	if (!world->new_store)
		host->replica = stream_replica_new(&(struct stream_replica_options){.group = host->group,
							   .disk = &stream_sim_journal_ops,
							   .disk_self = host,
							   .retention = host->retention,
							   .backlog_max = backlog_max(world),
							   .flush_delay = world->mixes_forms ? 0 : 50},
			world->now);
	host->paused_until = 0;
	host->hello_version = group_hello_version(host->group);
}

void stream_sim_crash(struct stream_host *host, msec downtime)
{
	host->down_until = host->world->now + downtime;
	if (!host->group)
		return;
	stream_sim_log(host, "crashes for", (uint64_t)downtime);
	group_free(host->group);
	stream_replica_free(host->replica);
	host->group = NULL;
	host->replica = NULL;
	host->serves = host->has_halted = false;
	stream_sim_disk_crash(host);
	update_bonds(host->world);
}

static void take_outputs(struct stream_host *host)
{
	struct group_effect effect;
	struct group_fact fact;

	while (group_next_fact(host->group, &fact)) {
		host->world->oracle->on_fact(host, &fact);
		if (host->replica)
			stream_replica_on_fact(host->replica, host->world->now, &fact);
		if (fact.kind == GROUP_ARCHIVE && group_is_archiving(host->group))
			group_archived(host->group, host->world->now);
		blob_drop(fact.bytes);
	}
	while (group_next_effect(host->group, &effect)) {
		if (effect.kind == GROUP_SEND)
			post(host, &effect);
		else
			*(struct persist **)queue_put(&host->store.waiting, sizeof(struct persist *)) = effect.persist;
	}
}

static void turn_replica(struct stream_host *host)
{
	struct stream_world *world = host->world;
	struct stream_event event;

	stream_replica_turn(host->replica, world->now, STREAM_SIM_WALL + world->now + host->skew);
	world->count[SEEN_PACING] += stream_replica_status(host->replica).slows_publishers;
	world->count[SEEN_IGNORED_STEPS] += stream_replica_status(host->replica).ignored_step > 0;
	while (stream_replica_next_event(host->replica, &event)) {
		world->oracle->on_event(host, &event);
		blob_drop(event.bytes);
	}
	take_outputs(host);
}

static void turn(struct stream_host *host)
{
	struct stream_world *world = host->world;

	host->has_input = false;
	if (group_deadline(host->group) <= world->now)
		group_tick(host->group, world->now);
	take_outputs(host);
	if (host->replica)
		turn_replica(host);
	for (size_t i = 0; i < world->hosts && host->hello_version != group_hello_version(host->group); i++)
		if (host->is_bonded[i])
			greet(host, &world->host[i]);
	host->hello_version = group_hello_version(host->group);
}

static void take_entries(struct stream_host *host)
{
	bool awaits_deletion = host->replica && stream_replica_status(host->replica).intake == STREAM_IS_FULL;
	bool is_full = host->replica && !host->has_input &&
		stream_replica_status(host->replica).backlog >= backlog_max(host->world) * (awaits_deletion ? 2 : 1) &&
		raft_role(group_raft(host->group)) != RAFT_IS_LEADER;
	uint64_t last = raft_last(group_raft(host->group));

	for (size_t from = 0; from < host->world->hosts; from++)
		receive(host, from, LANE_APPEND);
	host->world->count[SEEN_FULL_BACKLOGS] += is_full;
	stream_sim_require(host->world, !is_full || raft_last(group_raft(host->group)) <= last,
		"a follower accepts entries although its backlog is full");
}

static bool needs_turn(const struct stream_host *host)
{
	return host->has_input || (host->replica && stream_replica_deadline(host->replica) <= host->world->now);
}

static void run_host(struct stream_host *host)
{
	struct stream_world *world = host->world;

	take_entries(host);
	for (size_t from = 0; from < world->hosts; from++) {
		receive(host, from, LANE_CONTROL);
		receive(host, from, LANE_BULK);
	}
	stream_sim_disk_step(host);
	host->has_input |= group_deadline(host->group) <= world->now;
	for (int turns = 0; !world->failure && needs_turn(host); turns++) {
		stream_sim_require(world, turns < TURNS_MAX, "a replica is in a busy loop");
		turn(host);
	}
}

void stream_sim_step(struct stream_world *world)
{
	world->now += STREAM_SIM_STEP;
	for (struct stream_host *host = world->host; host < world->host + world->hosts; host++) {
		if (host->has_halted)
			stream_sim_crash(host, 0);
		if (!host->group && world->now >= host->down_until)
			start(host);
	}
	update_bonds(world);
	world->oracle->run_clients(world);
	for (size_t i = 0; i < world->hosts; i++)
		if (stream_sim_is_active(&world->host[i]))
			run_host(&world->host[i]);
}
