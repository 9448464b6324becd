/* scene.h - test fixture: one producer at node 0 of a mesh (mesh.h), and consumers that acknowledge only on request. */
#ifndef TESTS_STREAMS_SCENE_H
#define TESTS_STREAMS_SCENE_H

#include "mesh.h"

static const struct producer_options defaults = {.max_stall = 20000, .linger = 5000};

/* The arrays are indexed by the consumer's node. */
struct scene {
	struct mesh *mesh;
	struct producer *producer;
	struct consumer *consumer[MESH_NODES];
	uint64_t next[MESH_NODES];    /* the next offset to read; 0: nothing was read */
	uint64_t first[MESH_NODES];   /* start offset of the last subscription */
	uint64_t again[MESH_NODES];   /* records read that were marked as redelivered */
	link_id link[MESH_NODES];
	bool resumed[MESH_NODES];
	bool ended[MESH_NODES];
	uint64_t missed[MESH_NODES];
	uint64_t lost;                /* as reported by the producer */
	bool awaited;
	uint64_t written;
};

static inline struct scene scene_new(size_t nodes, struct producer_options options)
{
	struct scene scene = {.mesh = mesh_new(nodes, 7)};

	options.stream = id_hash(bytes_of_text("logs"));
	scene.producer = producer_new(scene.mesh->node[0].streams, scene.mesh->now, &options);
	return scene;
}

static inline void scene_free(struct scene *scene)
{
	mesh_free(scene->mesh);
}

static inline void read_batch(struct scene *scene, size_t n, const struct streams_fact *fact)
{
	mesh_check_content(fact);
	assert_true(fact->sequence == scene->next[n]);
	scene->next[n] += fact->count;
	if (fact->again > fact->sequence)
		scene->again[n] += fact->again - fact->sequence < fact->count ? fact->again - fact->sequence : fact->count;
	mesh_consume(scene->mesh, n, fact);
}

static inline void drain_producer(struct scene *scene)
{
	struct streams_fact fact;

	while (streams_next_fact(scene->mesh->node[0].streams, &fact)) {
		scene->lost += fact.lost;
		if (fact.kind == PRODUCER_UNSUBSCRIBED)
			scene->awaited = fact.is_awaited;
		blob_drop(fact.message);
	}
}

/* All consumers read the records that have arrived, without acknowledging them. */
static inline void run(struct scene *scene)
{
	struct streams_fact fact;

	mesh_run(scene->mesh);
	for (size_t n = 1; n < scene->mesh->nodes; n++) {
		while (streams_next_fact(scene->mesh->node[n].streams, &fact)) {
			if (fact.kind == CONSUMER_SUBSCRIBED) {
				scene->link[n] = fact.link;
				scene->resumed[n] = fact.resumes;
				scene->next[n] = scene->first[n] = fact.sequence;
			} else if (fact.kind == CONSUMER_BATCH) {
				read_batch(scene, n, &fact);
			} else if (fact.kind == CONSUMER_GAP) {
				scene->missed[n] += fact.count;
				if (fact.sequence == scene->next[n])
					scene->next[n] += fact.count;
			} else if (fact.kind == CONSUMER_ENDED) {
				assert_true(fact.verified);
				scene->ended[n] = true;
			}
		}
		mesh_run(scene->mesh);
	}
	drain_producer(scene);
}

static inline void start_consumer(struct scene *scene, size_t n, struct consumer_options options)
{
	struct mesh_node *node = &scene->mesh->node[n];

	options.stream = id_hash(bytes_of_text("logs"));
	options.record_max = RECORD_MAX;
	scene->consumer[n] = consumer_new(node->streams, scene->mesh->now, &options);
	consumer_producer_found(node->streams, scene->mesh->now, scene->consumer[n], &scene->mesh->node[0].id, &node->out);
}

static inline void subscribe_with(struct scene *scene, size_t n, struct consumer_options options)
{
	start_consumer(scene, n, options);
	run(scene);
}

static inline void subscribe(struct scene *scene, size_t n, struct bytes criteria)
{
	subscribe_with(scene, n, (struct consumer_options){.criteria = criteria});
}

static inline void produce(struct scene *scene, uint64_t count, size_t size)
{
	producer_write(scene->mesh->node[0].streams, scene->mesh->now, scene->producer,
		(struct batch){mesh_batch(scene->written, count, size), count}, &scene->mesh->node[0].out);
	scene->written += count;
}

static inline void acknowledge(struct scene *scene, size_t n, uint64_t next)
{
	consumer_taken(scene->mesh->node[n].streams, scene->link[n], next, &scene->mesh->node[n].out);
	run(scene);
}

/* The link of node n ends. reason: as the producer sees it; ERROR_REFUSED: the process of node n is dead. */
static inline void cut_link(struct scene *scene, size_t n, enum error reason)
{
	if (reason == ERROR_REFUSED)
		consumer_producer_gone(scene->mesh->node[n].streams, scene->mesh->now, scene->consumer[n],
			&scene->mesh->node[0].id, &scene->mesh->node[n].out);
	if (reason == ERROR_REFUSED)
		outbox_fini(&scene->mesh->node[n].out);
	mesh_cut(scene->mesh, mesh_wire_of(scene->mesh, n), ERROR_IDLE, reason);
	drain_producer(scene);
}

static inline void end(struct scene *scene)
{
	producer_end(scene->mesh->node[0].streams, scene->mesh->now, scene->producer, &scene->mesh->node[0].out);
	run(scene);
}

#endif
