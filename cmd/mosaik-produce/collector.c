/* collector.c - see collector.h. */
#include "cmd/mosaik-produce/collector.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/metrics/backlogs.h"

#define ROOM 4096 /* maximum number of records in flight from one producer */

struct hub_link {
	struct blob *origin; /* for records that have none yet */
	uint64_t received;   /* records */
	uint64_t written;    /* of these: appended to the journal */
	uint64_t synced;
};

/* A batch, or the end of a producer's stream. */
struct hub_batch {
	link_id link;
	struct blob *records; /* NULL once written */
	uint64_t count;       /* 0: the end */
	struct stamp stamp;
	size_t credit;     /* bytes */
	uint64_t received; /* on the link, including this batch */
	uint64_t end;      /* once written: our offset after it */
};

static struct node *node_of(const struct hub *hub)
{
	return runtime_node(hub->session->runtime);
}

/* The group's name derives from the identity and the stream, so each collector gets everything and resumes after a restart. */
void hub_open(struct hub *hub, struct spool *spool, struct session *session, const struct produce_settings *settings)
{
	struct id both[2] = {session->identity.public_key, spool->stream};
	struct consumer_options options = {.record_max = settings->max_record,
		.crew = id_hash(bytes_of(both, sizeof both)),
		.room = ROOM,
		.from = {.kind = ORIGIN_OLDEST},
		.label = hub->label,
		.wants_stamps = true,
		.rejoins = true};
	char peer[ID_SHORT_SIZE];

	hub->spool = spool;
	hub->session = session;
	id_format_short(&session->identity.public_key, peer);
	snprintf(hub->label, sizeof hub->label, COLLECTOR_LABEL "%s", peer);
	if (settings->collect)
		hub->consumer = node_consume(node_of(hub), session->started_at, settings->collect, &options);
}

static void put(struct queue *queue, struct hub_batch batch)
{
	*(struct hub_batch *)queue_put(queue, sizeof batch) = batch;
}

static void take_batch(struct hub *hub, struct hub_link *link, const struct streams_fact *fact)
{
	struct hub_batch batch = {.link = fact->link,
		.records = blob_new(BATCH_HEADROOM, fact->records.size),
		.count = fact->count,
		.stamp = stamp_keep(&fact->stamp),
		.credit = blob_size(fact->message),
		.received = link->received += fact->count};

	memcpy(batch.records->data + batch.records->end, fact->records.data, fact->records.size);
	batch.records->end += fact->records.size;
	batch.stamp.again = fact->again > fact->sequence;
	if (!batch.stamp.origin)
		batch.stamp.origin = blob_keep(link->origin);
	put(&hub->arrived, batch);
}

static void open_link(struct hub *hub, const struct streams_fact *fact)
{
	struct hub_link *link = memory_new(sizeof *link);

	link->origin = stamp_origin_new(&fact->peer, session_host_of(hub->session, &fact->peer));
	number_table_put(&hub->links, fact->link, link);
}

static void free_link(struct hub_link *link)
{
	if (link)
		blob_drop(link->origin);
	memory_free(link);
}

static void warn_of(const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE];

	id_format_short(&fact->peer, peer);
	if (fact->kind == CONSUMER_GAP)
		warn("%" PRIu64 " records of producer %s were missed", fact->count, peer);
	else if (fact->kind == CONSUMER_OVERSIZED)
		warn("record %" PRIu64 " of producer %s has %" PRIu64 " bytes, which exceeds --max-record of this collector",
			fact->sequence, peer, fact->size);
	else if (fact->kind == CONSUMER_LOST && !fact->retry_failed)
		warn("producer %s: %s", peer, error_text(fact->reason));
	else if (fact->kind == CONSUMER_SUBSCRIBED && fact->is_older)
		warn("producer %s was restored from an older copy; records that may repeat are marked as redelivered", peer);
}

void hub_hear(struct hub *hub, const struct streams_fact *fact)
{
	if (fact->kind != CONSUMER_BATCH)
		warn_of(fact);
	if (fact->kind == CONSUMER_SUBSCRIBED)
		open_link(hub, fact);
	else if (fact->kind == CONSUMER_BATCH)
		take_batch(hub, number_table_get(&hub->links, fact->link), fact);
	else if (fact->kind == CONSUMER_ENDED)
		put(&hub->arrived, (struct hub_batch){.link = fact->link});
	else if (fact->kind == CONSUMER_LOST)
		free_link(number_table_remove(&hub->links, fact->link));
	blob_drop(fact->message);
}

static void acknowledge(struct hub *hub, uint64_t synced)
{
	const struct hub_batch *next;
	struct hub_batch batch;

	while ((next = queue_first(&hub->unsynced, sizeof batch)) != NULL && next->end <= synced &&
		queue_take(&hub->unsynced, &batch, sizeof batch)) {
		struct hub_link *link = number_table_get(&hub->links, batch.link);

		if (batch.count == 0) {
			node_acknowledge(node_of(hub), batch.link);
			free_link(number_table_remove(&hub->links, batch.link));
			continue;
		}
		if (link)
			link->synced = batch.received;
		node_consumed(node_of(hub), batch.link, batch.credit);
		node_taken(node_of(hub), batch.link, batch.received);
	}
}

void hub_turn(struct hub *hub, msec now)
{
	struct hub_batch batch;

	if (!hub->consumer)
		return;
	while (!hub->is_stopping && spool_has_room(hub->spool, false) && queue_take(&hub->arrived, &batch, sizeof batch)) {
		struct hub_link *link = number_table_get(&hub->links, batch.link);

		if (batch.count > 0) {
			hub->records += batch.count;
			hub->bytes += blob_size(batch.records);
			spool_write(hub->spool, now, batch.records, batch.count, &batch.stamp);
		}
		if (link && batch.count > 0)
			link->written = batch.received;
		stamp_drop(&batch.stamp);
		batch.records = NULL;
		batch.end = spool_written(hub->spool);
		put(&hub->unsynced, batch);
	}
	acknowledge(hub, producer_written(hub->spool->producer));
}

void hub_stop(struct hub *hub)
{
	hub->is_stopping = true;
}

void hub_close(struct hub *hub, msec now, uint64_t synced)
{
	struct hub_batch batch;

	if (!hub->consumer)
		return;
	acknowledge(hub, synced);
	for (size_t i = 0; i < hub->links.count; i++) {
		struct hub_link *link = hub->links.slot[i].value;

		node_part(node_of(hub), hub->links.slot[i].key,
			&(struct parting){.next = link->synced, .exposed = link->written, .content = true, .stopped = true});
		free_link(link);
	}
	node_part_all(node_of(hub), hub->consumer, &(struct parting){.content = true, .stopped = true});
	node_stop_consuming(node_of(hub), now, hub->consumer);
	hub->consumer = NULL;
	while (queue_take(&hub->arrived, &batch, sizeof batch)) {
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
	number_table_fini(&hub->links);
	queue_fini(&hub->arrived);
	queue_fini(&hub->unsynced);
}
