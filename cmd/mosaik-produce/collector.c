/* collector.c - see collector.h. */
#include "cmd/mosaik-produce/collector.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/session/awaited.h"
#include "mesh/access/host_certificate.h"
#include "core/base/memory.h"
#include "core/wire/advice.h"
#include "client/survey/backlogs.h"
#include "disk/journal/journal_rekey.h"
#include "mesh/discovery/pool_note.h"
#include "mesh/discovery/replica_note.h"

#define IN_FLIGHT_MAX 4096 /* maximum number of records in flight from one producer */
#define ABSENT_AFTER 10000 /* msec without a first producer until a warning, unless -w is shorter */

struct collector_link {
	struct blob *origin; /* for records that have none yet */
	uint64_t received;   /* records */
	uint64_t written;    /* of these: appended to the journal */
	uint64_t synced;
};

/* A batch, or the end of a producer's stream. */
struct collector_batch {
	link_id link;
	struct blob *records;   /* NULL once written */
	uint64_t count;         /* 0: the end */
	struct stamp stamp;
	struct relayed_form form;
	size_t credit;          /* bytes */
	uint64_t received;      /* on the link, including this batch */
	uint64_t end;           /* once written: our offset after it */
};

static struct node *node_of(const struct collector *collector)
{
	return runtime_node(collector->session->runtime);
}

static struct id first_journal_id(const struct produce_settings *settings, const char *stream)
{
	if (!settings->data)
		return spool_label(settings, stream).journal;
	const struct journal_label label = spool_label(settings, stream);

	return journal_rekey_first_id(&label);
}

/* The group's name derives from the identity and the stream, so each collector gets everything and resumes after a restart. */
void collector_open(struct collector *collector, struct spool *spool, struct session *session,
	const struct produce_settings *settings, const char *stream)
{
	struct id both[2] = {session->identity.public_key, first_journal_id(settings, stream)};
	struct consumer_options options = {.record_max = settings->max_record,
		.crew = id_hash(bytes_of(both, sizeof both)),
		.room = IN_FLIGHT_MAX,
		.key = bytes_get_be64(both[0].byte), /* as a second member, a successor would get later records first */
		.from = {.kind = ORIGIN_OLDEST},
		.label = collector->label,
		.wants_about = true,
		.forwarding = FORWARDS_RECORDS,
		.wants_stamps = true,
		.rejoins = true};
	char peer[ID_SHORT_SIZE];

	msec wait = settings->common.has_wait ? msec_min(settings->common.wait, ABSENT_AFTER) : ABSENT_AFTER;
	collector->absent_at = settings->collect ? session->started_at + wait : MSEC_NEVER;
	collector->source = settings->collect;
	collector->target = settings->replicated ? stream : NULL;
	collector->consumer_group = options.crew;
	collector->spool = spool;
	collector->session = session;
	id_format_short(&session->identity.public_key, peer);
	snprintf(collector->label, sizeof collector->label, COLLECTOR_LABEL "%s", peer);
	if (settings->collect)
		collector->consumer = node_consume(node_of(collector), session->started_at, settings->collect, &options);
}

static void put(struct queue *queue, struct collector_batch batch)
{
	*(struct collector_batch *)queue_put(queue, sizeof batch) = batch;
}

static struct blob *with_source(struct blob *origin, const struct streams_fact *fact)
{
	return stamp_origin_with_source(origin, bytes_of_text(fact->certificate ? fact->certificate->name : ""));
}

static void take_batch(struct collector *collector, struct collector_link *link, const struct streams_fact *fact)
{
	struct collector_batch batch = {.link = fact->link,
		.records = blob_new(BATCH_HEADROOM, fact->records.size),
		.count = fact->count,
		.stamp = fact->stamp,
		.credit = blob_size(fact->message),
		.received = link->received += fact->count};

	batch.form = form_relay_add(&collector->relay, &fact->peer, fact->about.forms, fact->sequence,
		fact->sequence + fact->count);
	collector->arrived_records += fact->count;
	memcpy(batch.records->data + batch.records->end, fact->records.data, fact->records.size);
	batch.records->end += fact->records.size;
	batch.stamp.again = fact->again > fact->sequence;
	batch.stamp.origin = with_source(fact->stamp.origin ? fact->stamp.origin : link->origin, fact);
	put(&collector->arrived, batch);
}

static void open_link(struct collector *collector, const struct streams_fact *fact)
{
	struct collector_link *link = memory_new(sizeof *link);
	struct blob *claim = stamp_origin_new(&fact->peer, session_host_of(collector->session, &fact->peer));

	collector->absent_at = MSEC_NEVER;
	collector->missing_source = NULL;
	replica_note_find_group(node_catalog(node_of(collector)), &fact->replica, collector->source, &collector->group);
	if (collector->target && !fact->about.has_group && fact->about.end > 0) {
		warn("this collector is new to stream '%s', and starts at its oldest record; "
		     "records that an earlier collector has copied into '%s' are repeated",
			collector->source, collector->target);
		collector->target = NULL;
	}
	link->origin = with_source(claim, fact);
	blob_drop(claim);
	number_table_put(&collector->links, fact->link, link);
}

static void free_link(struct collector_link *link)
{
	if (link)
		blob_drop(link->origin);
	memory_free(link);
}

static void warn_of_unknown_group(const struct collector *collector)
{
	char id[ID_TEXT_SIZE];

	id_format(&collector->consumer_group, id);
	warn("stream '%s' has --keep unfinished, so this collector waits for its consumer group; run %s", collector->source,
		ADVICE("mosaik stream create-group %s %s", collector->source, id));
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
	else if (fact->kind == CONSUMER_LOST && fact->reason == ERROR_NO_PERMISSION)
		warn("producer %s %s", peer,
			fact->was_there ? "says that this host lacks the permission work" : "lacks the permission write");
	else if (fact->kind == CONSUMER_LOST && !fact->retry_failed)
		warn("producer %s %s", peer, error_text(fact->reason));
	else if (fact->kind == CONSUMER_SUBSCRIBED && fact->is_older)
		warn("producer %s was restored from an older copy; records that may repeat are marked as redelivered", peer);
}

void collector_on_fact(struct collector *collector, const struct streams_fact *fact)
{
	if (fact->kind == CONSUMER_LOST && fact->reason == ERROR_GROUP_NOT_FOUND)
		warn_of_unknown_group(collector);
	else if (fact->kind != CONSUMER_BATCH)
		warn_of(fact);
	if (fact->kind == CONSUMER_SUBSCRIBED)
		open_link(collector, fact);
	else if (fact->kind == CONSUMER_BATCH)
		take_batch(collector, number_table_get(&collector->links, fact->link), fact);
	else if (fact->kind == CONSUMER_ENDED)
		put(&collector->arrived, (struct collector_batch){.link = fact->link});
	else if (fact->kind == CONSUMER_LOST)
		free_link(number_table_remove(&collector->links, fact->link));
	if (form_relay_is_complete(&collector->relay, &fact->peer, fact->about.forms))
		collector->input_end = collector->arrived_records;
	blob_drop(fact->message);
}

static void acknowledge(struct collector *collector, uint64_t synced)
{
	const struct collector_batch *next;
	struct collector_batch batch;

	while ((next = queue_first(&collector->unsynced, sizeof batch)) != NULL && next->end <= synced &&
		queue_take(&collector->unsynced, &batch, sizeof batch)) {
		struct collector_link *link = number_table_get(&collector->links, batch.link);

		if (batch.count == 0) {
			node_acknowledge(node_of(collector), batch.link);
			free_link(number_table_remove(&collector->links, batch.link));
			continue;
		}
		if (link)
			link->synced = batch.received;
		node_consumed(node_of(collector), batch.link, batch.credit);
		node_taken(node_of(collector), batch.link, batch.received);
	}
}

static void note_input_end(struct collector *collector, msec now)
{
	if (collector->input_end == 0 || collector->input_end != collector->records)
		return;
	spool_complete_input(collector->spool, now);
	collector->input_end = 0;
}

static void write_batch(struct collector *collector, msec now, const struct collector_batch *batch)
{
	struct spool *spool = collector->spool;

	if (batch->form.start != FORM_RELAY_CONTINUES)
		spool->ops->begin_input(spool->journal, batch->form.form, spool_written(spool) + batch->form.start);
	collector->records += batch->count;
	collector->bytes += blob_size(batch->records);
	spool_write(spool, now, (struct spool_batch){batch->records, batch->count, batch->stamp});
	note_input_end(collector, now);
}

void collector_turn(struct collector *collector, msec now, uint64_t synced)
{
	struct collector_batch batch;

	if (!collector->consumer)
		return;
	if (now >= collector->absent_at) {
		char hint[AWAITED_HINT_SIZE];

		awaited_hint(node_catalog(node_of(collector)), collector->source, hint);
		warn("--collect: no producer of stream '%s' has connected; waiting for one%s", collector->source, hint);
		collector->missing_source = collector->source;
		collector->absent_at = MSEC_NEVER;
	}
	note_input_end(collector, now);
	while (!collector->is_stopping && spool_has_room(collector->spool, false) &&
		queue_take(&collector->arrived, &batch, sizeof batch)) {
		struct collector_link *link = number_table_get(&collector->links, batch.link);

		if (batch.count > 0)
			write_batch(collector, now, &batch);
		if (link && batch.count > 0)
			link->written = batch.received;
		stamp_drop(&batch.stamp);
		batch.records = NULL;
		batch.end = spool_written(collector->spool);
		put(&collector->unsynced, batch);
	}
	acknowledge(collector, synced);
}

bool collector_report_destroyed(const struct collector *collector)
{
	if (!collector->consumer || collector->is_stopping || collector->links.count > 0 || id_is_zero(&collector->group) ||
		!queue_is_empty(&collector->arrived) ||
		!pool_note_is_destroyed(node_catalog(node_of(collector)), &collector->group))
		return false;
	report("destroyed", NULL, "--collect: stream '%s' was destroyed", collector->source);
	return true;
}

void collector_stop(struct collector *collector)
{
	collector->is_stopping = true;
}

void collector_close(struct collector *collector, msec now, uint64_t synced)
{
	struct collector_batch batch;

	if (!collector->consumer)
		return;
	acknowledge(collector, synced);
	for (size_t i = 0; i < collector->links.count; i++) {
		struct collector_link *link = collector->links.slot[i].value;

		node_part(node_of(collector), collector->links.slot[i].key,
			&(struct parting){.next = link->synced, .exposed = link->written, .content = true, .stopped = true});
		free_link(link);
	}
	node_part_all(node_of(collector), collector->consumer, &(struct parting){.content = true, .stopped = true});
	node_stop_consuming(node_of(collector), now, collector->consumer);
	collector->consumer = NULL;
	while (queue_take(&collector->arrived, &batch, sizeof batch)) {
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
	number_table_fini(&collector->links);
	queue_fini(&collector->arrived);
	queue_fini(&collector->unsynced);
}
