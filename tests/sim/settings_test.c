/*
 * settings_test.c - edits the settings of a queue or a stream among writes, crashes, elections and snapshots.
 *
 *     settings_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * A model applies each committed command once. Every member must equal the model at its position. README.md lists the checks.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include "consensus/member/group_annex.h"
#include "consensus/member/group_gate.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "core/wire/cbor.h"
#include "core/wire/level.h"
#include "stores/collections/collection.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/sequence.h"
#include "streams/replica/stream_state.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 60
#define ROUNDS 150
#define COMMANDS_MAX (2 * ROUNDS)
#define VALUE_SIZE 4000 /* bytes; about 15 jobs fill the least quota */
#define FOUNDING_CAPACITY 12
#define OFFERED_TAG "offered"
#define OP_GATED 53 /* wraps a push that a member has accepted for a queue with a capacity */

enum settings_counter {
	EDITS,
	ADDITIONS,
	OVER_CAPACITY,
	OVER_QUOTA,
	EXPIRIES,
	RESTARTS_OVER_LIMIT,
	FETCHED_SETTINGS,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"edits", "offers repeated after their effect",
	"pushes refused above the capacity", "pushes refused above the quota", "expiries", "restarts above the capacity",
	"settings fetched in a snapshot"};

/* The model after one command. */
struct model_state {
	struct store_settings edited;
	uint64_t entries; /* of a queue; a stream's next offset */
	uint64_t evictions;
	uint64_t first; /* a stream's first offset; UINT64_MAX: no member has shown it since the last expiry */
};

struct settings_world {
	struct cluster cluster; /* first, for `observe` */
	struct rng rng;
	enum { KIND_QUEUE, KIND_STREAM } kind;
	struct model_state version[COMMANDS_MAX + 1];
	uint64_t position;
	bool has_job[COMMANDS_MAX];
	uint32_t jobs;
	uint64_t *count;
	const char *failure;
	bool is_verbose;
};

static uint64_t draw(struct settings_world *world, uint64_t bound)
{
	return rng_below(&world->rng, bound);
}

static void expect(struct settings_world *world, bool holds, const char *failure)
{
	if (!holds && !world->failure)
		world->failure = failure;
}

/* ---- the model ---- */

static uint64_t capacity_of(const struct model_state *version)
{
	return store_settings_has(&version->edited, SETTING_CAPACITY) ? version->edited.capacity : FOUNDING_CAPACITY;
}

/* Each key is "job" and a number. The lowest number is evicted first. */
static uint32_t job_in(struct bytes command)
{
	const uint8_t *key = memmem(command.data, command.size, "job", 3);

	ASSERT(key);
	return bytes_get_be32(key + 3);
}

static void model_push(struct settings_world *world, struct model_state *next, struct bytes command, uint64_t op)
{
	uint64_t capacity = op == OP_GATED ? capacity_of(next) : 0;
	uint32_t job = job_in(command), lowest = 0;

	if (capacity == 0 || next->entries < capacity) {
		world->has_job[job] = true;
		next->entries++;
		return;
	}
	while (!world->has_job[lowest])
		lowest++;
	world->count[OVER_CAPACITY] += next->entries > capacity;
	if (next->entries > capacity || job < lowest)
		return;
	world->has_job[lowest] = false;
	world->has_job[job] = true;
	next->evictions++;
}

static void model_queue(struct settings_world *world, struct model_state *next, struct bytes command)
{
	struct cbor in;

	cbor_init_list(&in, command, SIZE_MAX);
	uint64_t op = cbor_uint(&in);

	if (command.size > VALUE_SIZE) {
		model_push(world, next, command, op);
	} else {
		next->entries -= world->has_job[job_in(command)];
		world->has_job[job_in(command)] = false;
	}
}

static void model_stream(struct model_state *next, struct bytes encoded)
{
	struct stream_command command;

	assert_int_equal(stream_command_decode(encoded, &command), OK);
	next->entries += command.batch.count;
	if (command.kind == STREAM_EXPIRE && next->edited.keep.bytes != UINT64_MAX)
		next->first = UINT64_MAX;
}

static void observe(struct cluster *cluster, const struct group_fact *fact)
{
	struct settings_world *world = (struct settings_world *)cluster;
	struct store_settings edit;

	if (fact->kind != GROUP_APPLIED || fact->position <= world->position)
		return;
	ASSERT(fact->position == world->position + 1 && fact->position <= COMMANDS_MAX);
	struct model_state *next = &world->version[++world->position];

	*next = next[-1];
	if (settings_edit_decode(blob_bytes(fact->bytes), &edit) == OK) {
		store_settings_apply(&next->edited, &edit);
		world->count[EDITS]++;
	} else if (world->kind == KIND_QUEUE) {
		model_queue(world, next, blob_bytes(fact->bytes));
	} else {
		model_stream(next, blob_bytes(fact->bytes));
	}
}

/* ---- the checks ---- */

/* An expiry may delete records only while the rest have at least the retention's size. */
static void check_stream(struct settings_world *world, const struct state *state, struct model_state *version)
{
	const struct stream_extents *extents = &stream_state_summary(state)->extents;

	if (version->first == UINT64_MAX) {
		version->first = extents->first;
		world->count[EXPIRIES] += extents->first > 0;
	}
	expect(world, extents->next == version->entries, "a stream has other records than the model");
	expect(world, extents->first == version->first, "records were deleted without a retention");
	expect(world, extents->first == 0 || extents->bytes >= 2 * VALUE_SIZE, "more was deleted than any retention allows");
}

static void check_member(struct settings_world *world, const struct group *group)
{
	struct model_state *version = &world->version[group_role(group).position];
	const struct store_info info = group_settings_info(group);
	const struct state *state = group_state(group);
	struct state_figures figures = {0};

	expect(world, store_settings_differences(&version->edited, &info.settings) == 0,
		"a member does not have the settings of the last edits");
	if (world->kind == KIND_STREAM) {
		check_stream(world, state, version);
		return;
	}
	state->ops->figures(state->self, &figures);
	expect(world, info.settings.capacity == capacity_of(version), "a member has another capacity");
	expect(world, info.entries == version->entries, "a queue has other jobs than the model");
	expect(world, figures.jobs_lost == version->evictions, "a queue has evicted other jobs than the model");
}

/* Skips the time in which nothing happens. */
static void step(struct settings_world *world, msec until)
{
	struct cluster *cluster = &world->cluster;
	msec next = cluster->letter_first < cluster->letter_count ? cluster->letter[cluster->letter_first].at : until;

	cluster_settle(cluster);
	if (cluster->letter_first < cluster->letter_count)
		next = msec_min(next, cluster->letter[cluster->letter_first].at);
	for (const struct node *node = cluster->node; node < cluster->node + cluster->count; node++)
		if (node->group)
			next = msec_min(next, node->storing_count > 0 ? cluster->now : group_deadline(node->group));
	cluster->now = msec_max(cluster->now, msec_min(next, until) - 1);
	cluster_step(cluster);
	for (const struct node *node = cluster->node; node < cluster->node + cluster->count; node++)
		if (node->group && !group_annex_view(node->group).is_restoring)
			check_member(world, node->group);
}

static void run(struct settings_world *world, msec span)
{
	for (msec until = world->cluster.now + span; world->cluster.now < until;)
		step(world, until);
}

/* ---- clients ---- */

/* Takes *command. Returns the reason for an immediate refusal, or OK. */
static enum error propose(struct settings_world *world, size_t member, struct buffer *command)
{
	struct cluster *cluster = &world->cluster;
	struct node *node = &cluster->node[member];

	if (world->kind == KIND_STREAM)
		stream_state_set_gate(group_state(node->group), (struct stream_gate){.intake = STREAM_IS_OPEN});
	group_propose(node->group, cluster->now, ++cluster->last_ticket, buffer_bytes(command));
	buffer_fini(command);
	cluster_pull(cluster, member);
	return node->result[cluster->last_ticket].reason;
}

static void edit(struct settings_world *world, size_t member)
{
	static const uint64_t sizes[] = {2 * VALUE_SIZE, 10 * VALUE_SIZE, UINT64_MAX, UINT64_MAX};
	struct store_settings all = store_settings_defaults(world->kind == KIND_QUEUE ? "pqueue" : STREAM_KIND);
	struct buffer command = {0};

	all.replicas = 1 + 2 * draw(world, 3);
	all.quota = draw(world, 3) == 0 ? SETTING_QUOTA_MIN + draw(world, 20000) : 0;
	all.capacity = 6 * draw(world, 6);
	all.keep.bytes = sizes[draw(world, 4)];
	all.attempts = 1 + draw(world, 9);
	snprintf(all.tag, sizeof all.tag, "tag-%u", (unsigned)world->cluster.last_ticket);
	const struct store_settings named = store_settings_select(&all,
		(uint32_t)draw(world, SETTING_BIT(SETTINGS)) & store_settings_with(SETTING_IS_EDITABLE));

	settings_edit_encode(&named, &command);
	(void)propose(world, member, &command);
}

static void write_job(struct settings_world *world, size_t member)
{
	static const uint8_t value[VALUE_SIZE];
	const struct store_info info = group_settings_info(world->cluster.node[member].group);
	bool removes = world->jobs > 0 && draw(world, 4) == 0;
	struct buffer command = {0}, keys = {0};
	uint8_t key[7] = "job";

	bytes_put_be32(key + 3, removes ? (uint32_t)draw(world, world->jobs) : world->jobs++);
	sequence_put(&keys, bytes_of(key, sizeof key));
	if (removes)
		pqueue_remove_many(&command, buffer_bytes(&keys));
	else
		pqueue_push(&command,
			&(struct pqueue_entry){bytes_of(key + 3, 4), bytes_of(key, sizeof key), bytes_of(value, sizeof value)});
	buffer_fini(&keys);
	bool is_refused = propose(world, member, &command) == ERROR_NO_CAPACITY;
	bool is_over = info.settings.quota > 0 && info.bytes >= info.settings.quota;

	world->count[OVER_QUOTA] += is_refused && is_over;
	expect(world, is_refused || removes || !is_over, "a push was accepted above the quota");
	expect(world, !is_refused || (!removes && info.settings.quota > 0), "a delete, or a push without a quota, was refused");
}

static void write_record(struct settings_world *world, size_t member)
{
	static const uint8_t value[VALUE_SIZE];
	struct stream_command write = {STREAM_EXPIRE, .time = {1, 1}};
	struct buffer command = {0}, records = {0};

	cbor_put_bytes(&records, bytes_of(value, sizeof value));
	if (draw(world, 4) > 0)
		write = (struct stream_command){STREAM_APPEND,
			.id = id_hash(bytes_of(&world->cluster.last_ticket, sizeof(uint64_t))),
			.batch = {.count = 1, .records = buffer_bytes(&records)}};
	stream_command_encode(&write, &command);
	buffer_fini(&records);
	(void)propose(world, member, &command);
}

/* As the pool does. Its values must never replace those of an edit. */
static void offer_settings(struct settings_world *world, size_t member)
{
	struct group *group = world->cluster.node[member].group;
	struct store_settings offered = {0};

	world->count[ADDITIONS] += strcmp(group_settings_logged(group)->values.tag, OFFERED_TAG) == 0;
	store_settings_set_text(&offered, SETTING_ON, bytes_of_text(OFFERED_TAG));
	store_settings_set_number(&offered, SETTING_REPLICAS, 3);
	group_settings_add(group, world->cluster.now, &offered);
}

/* ---- a run ---- */

static struct state new_queue(void)
{
	return collection_new(
		&(struct collection_shape){COLLECTION_PQUEUE, {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}, FOUNDING_CAPACITY});
}

static void start_member(struct settings_world *world, size_t member)
{
	struct node *node = &world->cluster.node[member];

	cluster_start(&world->cluster, member);
	group_role_set_adoption(node->group, 1);
	struct store_info info = group_settings_info(node->group);

	world->count[RESTARTS_OVER_LIMIT] += info.settings.capacity > 0 && info.entries > info.settings.capacity;
}

static void repair(struct settings_world *world)
{
	for (size_t member = 0; member < world->cluster.count; member++) {
		cluster_isolate(&world->cluster, member, false);
		if (!world->cluster.node[member].group)
			start_member(world, member);
	}
}

static void cause_fault(struct settings_world *world, size_t member)
{
	struct cluster *cluster = &world->cluster;
	uint64_t choice = draw(world, 4);

	repair(world);
	if (draw(world, 2) == 0 && cluster_leader(cluster) < cluster->count)
		member = cluster_leader(cluster);
	if (choice == 0)
		cluster_stop(cluster, member);
	else if (choice == 1)
		cluster_isolate(cluster, member, true);
	else if (choice == 2)
		group_transfer(cluster->node[member].group, cluster->now);
	for (size_t each = 0; choice == 3 && each < cluster->count; each++)
		cluster_stop(cluster, each);
	if (choice == 3)
		repair(world);
}

static void play_round(struct settings_world *world, unsigned round)
{
	struct cluster *cluster = &world->cluster;
	size_t member = (size_t)draw(world, cluster->count), leader = cluster_leader(cluster);
	uint64_t choice = draw(world, 30);

	if (world->is_verbose)
		printf("round %u: choice %u at member %zu, position %u\n", round, (unsigned)choice, member,
			(unsigned)world->position);
	if (choice == 0)
		cause_fault(world, member);
	else if (choice <= 2 && leader < cluster->count)
		offer_settings(world, leader);
	else if (choice <= 8 && cluster->node[member].group)
		edit(world, member);
	else if (cluster->node[member].group)
		(world->kind == KIND_QUEUE ? write_job : write_record)(world, member);
	run(world, (msec)draw(world, draw(world, 4) == 0 ? 300 : 4));
}

static void open_gate(struct settings_world *world, unsigned level)
{
	struct cluster *cluster = &world->cluster;
	enum error error = ERROR_BUSY;

	repair(world);
	for (unsigned tries = 0; error != OK && tries < 1000; tries++) {
		if (cluster_leader(cluster) < cluster->count)
			error = group_gate_open(cluster->node[cluster_leader(cluster)].group, cluster->now, level);
		run(world, 20);
	}
	expect(world, error == OK, "the gate did not open");
}

static void found(struct settings_world *world)
{
	struct cluster *cluster = &world->cluster;
	struct buffer command = {0};

	cluster_init_empty(cluster, 3 + 2 * (size_t)draw(world, 2));
	cluster->new_state = world->kind == KIND_QUEUE ? new_queue : stream_state_new;
	cluster->observe = observe;
	for (struct node *node = cluster->node; node < cluster->node + cluster->count; node++) {
		node->durable = true;
		node->expect = (uint8_t)cluster->count;
		node->compact_entries = 8;
		node->disk_delay = (msec)draw(world, 3);
	}
	open_gate(world, level_previous());
	if (world->kind != KIND_STREAM)
		return;
	stream_command_encode(&(struct stream_command){STREAM_START_RUN, .id = cluster_id(0), .retention = STREAM_KEEP_ALL},
		&command);
	(void)propose(world, cluster_leader(cluster), &command);
	run(world, 100);
	world->version[1].edited.keep = STREAM_KEEP_ALL;
	world->version[1].edited.named = SETTING_BIT(SETTING_KEEP);
}

static void check_end(struct settings_world *world)
{
	const struct cluster *cluster = &world->cluster;
	const struct store_info first = group_settings_info(cluster->node[0].group);

	for (const struct node *node = cluster->node; node < cluster->node + cluster->count; node++) {
		const struct store_info info = group_settings_info(node->group);

		expect(world, group_role(node->group).position == world->position, "a member has not caught up");
		expect(world, info.index == first.index && store_settings_equal(&info.settings, &first.settings),
			"two members have different settings");
		expect(world, node->facts[GROUP_DIVERGED] == 0, "a member has diverged");
		world->count[FETCHED_SETTINGS] += node->facts[GROUP_RESTORED] > 0 && info.index > 0;
	}
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct settings_world *world = memory_new(sizeof *world);

	rng_init(&world->rng, seed);
	world->kind = seed % 3 == 0 ? KIND_STREAM : KIND_QUEUE;
	world->count = count;
	world->is_verbose = is_verbose;
	found(world);
	unsigned upgrade_ends = (unsigned)draw(world, draw(world, 8) == 0 ? ROUNDS : ROUNDS / 5);

	for (unsigned round = 0; round < ROUNDS && !world->failure; round++) {
		if (round == upgrade_ends)
			open_gate(world, level_latest());
		play_round(world, round);
	}
	repair(world);
	run(world, 8000);
	check_end(world);
	const char *failure = world->failure;

	cluster_fini(&world->cluster);
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "settings_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
