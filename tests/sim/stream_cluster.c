/* stream_cluster.c - see stream_cluster.h. */
#include "tests/sim/stream_cluster.h"

#include "node/node_memory.h"

#define MEMORY_LIMIT (UINT64_C(128) << 20)
#define FULL_PERIOD 1700 /* msec */

static const struct sim *gauged_sim; /* a gauge has no argument */

static uint64_t fill_always(void)
{
	return MEMORY_LIMIT;
}

static uint64_t fill_at_times(void)
{
	return gauged_sim->now / FULL_PERIOD % 2 == 0 ? 0 : MEMORY_LIMIT;
}

static void on_journal_change(struct stream_host *host, enum journal_change change, uint64_t first)
{
	(void)first;
	stream_sim_require(host->world, change != JOURNAL_TAIL_IS_ARCHIVED, "records were archived without a rollback");
}

static void on_persist(struct stream_host *host, const struct persist *persist)
{
	(void)host;
	(void)persist;
}

static void on_batch(struct stream_host *host, struct stream_batch batch)
{
	(void)host;
	(void)batch;
}

static void start_member(struct log_cluster *cluster, size_t place)
{
	struct sim *sim = cluster->sim;
	struct stream_cluster *stream = LIST_OF(cluster, struct stream_cluster, cluster);
	struct stream_host *host = &stream->disks.host[place];
	struct blob *chunk;
	struct image image = stream_sim_image(host, &chunk);
	struct group_options options = {.terms = {.key = log_cluster_key(), .timing = stream->timing},
		.state = stream_state_new(),
		.incarnation = place + 1,
		.expect = (uint8_t)cluster->members,
		.durable = true,
		.compact_entries = stream->disks.compact_entries,
		.seed = log_cluster_draw(cluster, UINT32_MAX)};

	if (stream->gauge != NULL) {
		gauged_sim = sim;
		memory_account_set_limit(node_memory_account(sim->node[place].node), MEMORY_LIMIT);
		memory_account_set_gauge(node_memory_account(sim->node[place].node), stream->gauge);
	}
	options = node_group_options(sim->node[place].node, &options);
	ASSERT(group_new(&options, &image, sim->now, &host->group) == OK);
	host->world = &stream->disks;
	host->replica = stream_replica_new(
		&(struct stream_replica_options){host->group, &stream_sim_journal_ops, host, .retention = STREAM_KEEP_ALL},
		sim->now);
	stream->readers[place] = (struct stream_readers){.group = host->group, .replica = host->replica};
	ASSERT(stream_readers_open(&stream->readers[place], sim->now,
		(struct delivery_options){.node = sim->node[place].node, .name = STREAM_CLUSTER_NAME}, NULL));
	ASSERT(node_group_adopt(sim->node[place].node, sim->now,
		       &(struct node_group){.name = "stream " STREAM_CLUSTER_NAME, .options = &options}, host->group) == OK);
	cluster->host[place].group = host->group;
}

static void stop_member(struct log_cluster *cluster, size_t place)
{
	struct stream_cluster *stream = LIST_OF(cluster, struct stream_cluster, cluster);
	struct stream_host *host = &stream->disks.host[place];

	stream_readers_close(&stream->readers[place], cluster->sim->now);
	stream_replica_free(host->replica);
	host->replica = NULL;
	host->group = NULL;
	stream_sim_disk_crash(host);
}

void stream_cluster_open(struct stream_cluster *stream, uint64_t seed, size_t clients, bool is_verbose)
{
	stream->oracle = (struct stream_sim_oracle){.on_persist = on_persist,
		.on_batch = on_batch,
		.on_journal = on_journal_change};
	stream->gauge = seed % 5 == 3 ? fill_always : seed % 5 == 4 ? fill_at_times : NULL;
	stream->timing = raft_timing_lan;
	stream->disks.oracle = &stream->oracle;
	stream->disks.count = stream->disk_count;
	stream->disks.compact_entries = seed % 2 == 0 ? 100 : 0;
	rng_init(&stream->disks.rng, seed);
	stream->cluster = (struct log_cluster){.start = start_member, .stop = stop_member};
	log_cluster_open(&stream->cluster, seed, clients, is_verbose);
}

struct sim *stream_cluster_set_world(struct stream_cluster *stream, void *world,
	bool (*program)(struct sim *, struct sim_node *), void (*on_tick)(struct sim *, void *world))
{
	struct sim *sim = stream->cluster.sim;

	sim->program = program;
	sim->observer = world;
	sim->options.check_every = 128;
	stream->tick = (struct sim_event){.happen = on_tick, .subject = world};
	return sim;
}

const char *stream_cluster_close(struct stream_cluster *stream)
{
	sim_cancel(stream->cluster.sim, &stream->tick);
	for (size_t place = 0; place < stream->cluster.members; place++) {
		log_cluster_crash(&stream->cluster, place);
		stream_sim_wipe(&stream->disks.host[place]);
	}
	log_cluster_expect(&stream->cluster, !stream->disks.failure, stream->disks.failure);
	return log_cluster_close(&stream->cluster);
}

void stream_cluster_on_fact(struct stream_cluster *stream, size_t place, struct node_fact *fact)
{
	struct stream_host *host = &stream->disks.host[place];
	msec now = stream->cluster.sim->now;

	if (fact->kind == NODE_STREAM && stream_readers_on_fact(&stream->readers[place], now, &fact->stream))
		fact->stream.message = NULL;
	if (fact->kind == NODE_GROUP_PERSIST) {
		*(struct persist **)queue_put(&host->store.waiting, sizeof(struct persist *)) = fact->persist;
		fact->persist = NULL;
	}
	if (fact->kind != NODE_GROUP)
		return;
	stream_replica_on_fact(host->replica, now, &fact->group_fact);
	if (fact->group_fact.kind == GROUP_ANSWER) {
		stream_replica_turn(host->replica, now, SIM_WALL_ZERO + now);
		stream_readers_on_answer(&stream->readers[place], now, &fact->group_fact);
	}
}

bool stream_cluster_take_facts(struct stream_cluster *stream, struct sim_node *node, stream_cluster_taker *take)
{
	bool had_facts = false;
	struct node_fact fact;

	while (node_next_fact(node->node, &fact)) {
		if (!take(node->sim->observer, node, &fact) && node->place < stream->cluster.members)
			stream_cluster_on_fact(stream, node->place, &fact);
		blob_drop(fact.stream.message);
		blob_drop(fact.group_fact.bytes);
		had_facts = true;
	}
	return had_facts;
}

static uint64_t no_bytes(void)
{
	return 0;
}

/* The daemon lets a replica sleep until its deadline, unless it waits for memory that another store may release. */
static void check_sleep(const struct stream_cluster *stream, size_t place)
{
	const struct stream_replica *replica = stream->disks.host[place].replica;
	struct memory_account *account = node_memory_account(stream->cluster.sim->node[place].node);
	msec due = stream_replica_deadline(replica);

	if (!stream->gauge || stream_replica_awaits_memory(replica))
		return;
	memory_account_set_gauge(account, no_bytes);
	ASSERT(stream_replica_deadline(replica) == due);
	memory_account_set_gauge(account, stream->gauge);
}

void stream_cluster_turn(struct stream_cluster *stream, size_t place)
{
	struct sim *sim = stream->cluster.sim;

	stream_replica_turn(stream->disks.host[place].replica, sim->now, SIM_WALL_ZERO + sim->now);
	stream_readers_turn(&stream->readers[place], sim->now);
	stream_readers_check(&stream->readers[place]);
	check_sleep(stream, place);
	node_group_turn(sim->node[place].node, sim->now, &stream->cluster.group);
}

void stream_cluster_step_disks(struct stream_cluster *stream)
{
	struct sim *sim = stream->cluster.sim;

	stream->disks.now = sim->now;
	for (size_t place = 0; place < stream->cluster.members; place++)
		if (stream->disks.host[place].group && sim->node[place].paused_until <= sim->now)
			stream_sim_disk_step(&stream->disks.host[place]);
}

bool stream_cluster_take_due(struct stream_cluster *stream, size_t place)
{
	struct stream_host *host = &stream->disks.host[place];
	bool had_input = host->has_input;

	if (!host->replica)
		return false;
	host->has_input = false;
	return had_input ||
		msec_min(stream_replica_deadline(host->replica), delivery_due(stream->readers[place].delivery)) <=
		stream->cluster.sim->now;
}

void stream_cluster_turn_due(struct stream_cluster *stream)
{
	struct sim *sim = stream->cluster.sim;

	stream_cluster_step_disks(stream);
	for (size_t place = 0; place < stream->cluster.members; place++)
		if (stream_cluster_is_active(&sim->node[place]) && stream_cluster_take_due(stream, place))
			sim_turn(sim, &sim->node[place]);
}

void stream_cluster_propose(struct stream_cluster *stream, size_t leader, struct buffer *command)
{
	struct sim *sim = stream->cluster.sim;

	group_propose(stream->cluster.host[leader].group, sim->now, 1, buffer_bytes(command));
	buffer_fini(command);
	sim_turn(sim, &sim->node[leader]);
}

void stream_cluster_append(struct stream_cluster *stream, size_t leader, uint64_t end,
	unsigned (*digit_of)(const void *world, uint64_t offset))
{
	uint64_t first = stream_state_summary(group_state(stream->cluster.host[leader].group))->extents.next;
	struct buffer records = {0}, append = {0};

	if (first == end)
		return;
	for (uint64_t offset = first; offset < end; offset++) {
		uint8_t digit = (uint8_t)('0' + digit_of(stream->cluster.sim->observer, offset));

		cbor_put_bytes(&records, bytes_of((uint8_t[]){'{', '"', 'k', '"', ':', ' ', digit, '}'}, 8));
	}
	stream_command_encode(&(struct stream_command){STREAM_APPEND, .id = {{1}}, .confirmed = first,
				      .batch = {first, end - first, .records = buffer_bytes(&records)}},
		&append);
	buffer_fini(&records);
	stream_cluster_propose(stream, leader, &append);
}

void stream_cluster_query(struct stream_cluster *stream, const struct group_query *query)
{
	struct log_cluster *cluster = &stream->cluster;
	struct sim_node *node = &cluster->sim->node[log_cluster_draw(cluster, cluster->members)];

	if (!cluster->host[node->place].group || !stream_cluster_is_active(node))
		return;
	group_query(cluster->host[node->place].group, cluster->sim->now, query);
	node_group_turn(node->node, cluster->sim->now, &cluster->group);
	sim_turn(cluster->sim, node);
}

bool stream_cluster_find_leader(const struct stream_cluster *stream, size_t *place)
{
	const struct log_cluster *cluster = &stream->cluster;

	for (*place = 0; *place < cluster->members; ++*place)
		if (cluster->host[*place].group && group_leads(cluster->host[*place].group))
			return cluster->sim->node[*place].paused_until <= cluster->sim->now;
	return false;
}

void stream_cluster_depose(struct stream_cluster *stream, size_t leader, size_t client)
{
	struct log_cluster *cluster = &stream->cluster;
	struct sim *sim = cluster->sim;

	for (size_t other = 0; other < sim->options.places; other++) {
		sim_cut(sim, other, leader, other != client);
		sim_cut(sim, other, client, other != leader);
	}
	group_transfer(cluster->host[leader].group, sim->now);
	node_group_turn(sim->node[leader].node, sim->now, &cluster->group);
	sim_turn(sim, &sim->node[leader]);
}
