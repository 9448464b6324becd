/*
 * log_cluster.c - see log_cluster.h.
 */
#include "tests/sim/log_cluster.h"

#include "core/base/memory.h"
#include "consensus/state/log_state.h"

#define FINISH_WITHIN 90000 /* msec after the faults */

static uint64_t draw(struct log_cluster *cluster, uint64_t below)
{
	return rng_below(&cluster->sim->faults, below);
}

void log_host_store(struct log_host *host, const struct persist *persist)
{
	struct image *disk = &host->disk;

	ASSERT(persist->chunk_of == 0 && (!persist->has_meta || persist->meta.index == 0));
	if (persist->has_hard)
		disk->hard = persist->hard;
	while (persist->truncate_from > 0 && disk->count > 0 &&
		disk->entry[disk->count - 1].head.index >= persist->truncate_from)
		blob_drop(disk->entry[--disk->count].payload);
	for (size_t i = 0; i < persist->count; i++) {
		disk->entry = memory_grow(disk->entry, &host->capacity, disk->count + 1, sizeof *disk->entry);
		disk->entry[disk->count++] = (struct log_entry){persist->entry[i].head, blob_keep(persist->entry[i].payload)};
	}
}

void log_cluster_start_group(struct log_cluster *cluster, size_t place, struct state state, const struct raft_timing *timing)
{
	struct log_host *host = &cluster->host[place];
	struct group_options options = {.terms = {.key = log_cluster_key(), .timing = *timing},
		.state = state,
		.tell_changes = !log_state_is(&state),
		.incarnation = place + 1,
		.expect = (uint8_t)cluster->members,
		.durable = true,
		.observers_read = true,
		.tell_applied = true,
		.seed = draw(cluster, UINT32_MAX)};
	struct node_group join = {.name = "log", .options = &options};
	enum error error;

	options = node_group_options(cluster->sim->node[place].node, &options);
	error = group_new(&options, host->disk.count > 0 ? &host->disk : NULL, cluster->sim->now, &host->group);
	ASSERT(error == OK);
	error = node_group_adopt(cluster->sim->node[place].node, cluster->sim->now, &join, host->group);
	ASSERT(error == OK);
}

static void start_member(struct log_cluster *cluster, size_t place)
{
	sim_start(cluster->sim, place, true);
	if (cluster->start)
		cluster->start(cluster, place);
	else
		log_cluster_start_group(cluster, place, log_state_new(), &raft_timing_default);
	cluster->group = *group_id(cluster->host[place].group);
	for (size_t other = 0; other < cluster->members; other++)
		if (other != place)
			sim_bootstrap(cluster->sim, place, other);
}

static void cut_both_ways(struct sim *sim, size_t one, size_t other)
{
	sim_cut(sim, one, other, true);
	sim_cut(sim, other, one, true);
}

void log_cluster_open(struct log_cluster *cluster, uint64_t seed, size_t clients, bool is_verbose)
{
	struct sim_options options = sim_defaults;

	cluster->members = seed % 4 == 0 ? LOG_CLUSTER_MEMBERS_MAX : 3;
	options.seed = seed;
	options.places = cluster->members + clients;
	options.check_every = 64;
	options.events_max = 2000000;
	options.log = is_verbose ? stdout : NULL;
	cluster->sim = sim_new(&options);
}

const char *log_cluster_close(struct log_cluster *cluster)
{
	cluster->sim->fact = NULL;
	sim_free(cluster->sim);
	log_cluster_fini(cluster);
	return cluster->failure;
}

void log_cluster_expect(struct log_cluster *cluster, bool holds, const char *failure)
{
	if (!holds && !cluster->failure)
		cluster->failure = failure;
}

uint64_t log_cluster_draw(struct log_cluster *cluster, uint64_t below)
{
	return rng_below(&cluster->sim->workload, below);
}

void log_cluster_crash(struct log_cluster *cluster, size_t place)
{
	if (cluster->stop && cluster->host[place].group)
		cluster->stop(cluster, place);
	sim_crash(cluster->sim, place, draw(cluster, 2) == 0);
	cluster->host[place].group = NULL;
}

void log_cluster_await(struct log_cluster *cluster, const bool *is_done)
{
	while (!*is_done && cluster->sim->now < LOG_CLUSTER_FAULTS_UNTIL + FINISH_WITHIN)
		sim_run_until(cluster->sim, cluster->sim->now + 100);
	log_cluster_expect(cluster, *is_done, "a client did not finish after the faults");
}

struct id log_cluster_key(void)
{
	return id_hash(bytes_of_text("the key"));
}

void log_cluster_repair(struct log_cluster *cluster)
{
	sim_heal(cluster->sim);
	for (size_t place = 0; place < cluster->members; place++)
		if (!cluster->host[place].group)
			start_member(cluster, place);
}

void log_cluster_cause_fault(struct log_cluster *cluster, msec until)
{
	struct sim *sim = cluster->sim;
	size_t place = (size_t)draw(cluster, cluster->members);
	uint64_t kind = draw(cluster, 8);

	if (draw(cluster, 2) == 0)
		for (size_t i = 0; i < cluster->members; i++)
			place = cluster->host[i].group && group_leads(cluster->host[i].group) ? i : place;
	if (kind >= 5 || !cluster->host[place].group) {
		log_cluster_repair(cluster);
	} else if (kind == 0) {
		log_cluster_crash(cluster, place);
	} else if (kind == 1) {
		sim_pause(sim, place, msec_min(500 + (msec)draw(cluster, 10000), until - sim->now));
	} else if (kind == 2) {
		for (size_t other = 0; other < cluster->members; other++)   /* clients still reach it */
			if (other != place)
				cut_both_ways(sim, place, other);
	} else if (kind == 3) {
		cut_both_ways(sim, place, cluster->members + (size_t)draw(cluster, sim->options.places - cluster->members));
	} else if (sim->node[place].paused_until <= sim->now) {
		group_transfer(cluster->host[place].group, sim->now);
		node_group_turn(sim->node[place].node, sim->now, &cluster->group);
		sim_turn(sim, &sim->node[place]);
	}
}

void log_cluster_persist(struct log_cluster *cluster, struct sim_node *node, const struct node_fact *fact)
{
	log_host_store(&cluster->host[node->place], fact->persist);
	node_group_persisted(node->node, cluster->sim->now, &fact->group, fact->persist->token, OK);
}

void log_cluster_fini(struct log_cluster *cluster)
{
	for (size_t place = 0; place < cluster->members; place++)
		image_fini(&cluster->host[place].disk);
}
