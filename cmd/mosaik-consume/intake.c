/* intake.c - see intake.h. */
#include "cmd/mosaik-consume/intake.h"

#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "cmd/mosaik-consume/filter.h"
#include "cmd/mosaik-consume/mismatch.h"
#include "cmd/mosaik-consume/ordered.h"
#include "cmd/mosaik-consume/replicated.h"
#include "cmd/mosaik-consume/resume.h"
#include "program/session/refusal.h"
#include "node/node_refusal.h"

#define PENDING_MAX ((size_t)512 * 1024) /* bytes pending for stdout at which backpressure starts */
#define TURN_BATCHES 64                  /* facts handled in one turn, before the network is served again */

static struct consume_source *source_of(struct consume *consume, const struct consumer *consumer)
{
	for (size_t i = 0; i < consume->source_count; i++)
		if (consume->source[i].consumer == consumer)
			return &consume->source[i];
	return NULL;
}

static void note_producer(struct consume_source *source, const struct id *peer)
{
	if (source == NULL)
		return;
	source->has_producer = true;
	id_table_remove(&source->denying, peer);
}

static struct provenance *provenance_of(struct consume *consume, const struct streams_fact *fact)
{
	const struct consume_source *source = source_of(consume, fact->consumer);

	return provenance_new(&consume->session, fact, source != NULL ? source->name : "");
}

/* A crash can leave half a record or NUL bytes at the end of a file. The redelivered record must not be joined to them. */
static void end_torn_record(struct consume *consume)
{
	enum framing framing = consume->framing;
	uint8_t terminator = framing == FRAMING_NULL ? '\0' : '\n';

	if ((framing == FRAMING_LINES || framing == FRAMING_JSON || framing == FRAMING_NULL) &&
		named_file_is_torn(&consume->output_file, terminator))
		output_put(consume->output, bytes_of(&terminator, 1));
}

/* Queues the first `count` records of the batch for stdout. */
static void write_batch(struct consume *consume, const struct streams_fact *fact, uint64_t count)
{
	const struct consume_source *source = source_of(consume, fact->consumer);
	enum framing framing = consume->framing;
	struct ack ack = {.link = fact->link, .next = readings_take(&consume->readings, fact, count)};
	struct output_batch batch = {.framing = framing,
		.message = fact->message,
		.records = fact->records,
		.picked = fact->picked,
		.provenance = framing == FRAMING_JSON ? provenance_of(consume, fact) : NULL,
		.position = consume->worker.is_on ? ack.next - count : fact->sequence};
	size_t before = output_pending(consume->output);
	enum error error = record_write(framing, consume->output, &(struct record_batch){fact->message, fact->records, count},
		batch.provenance != NULL ? &batch.provenance->record : NULL);

	ack.amount = output_pending(consume->output) - before;
	if (error != OK) {
		report("framing", NULL, "a record contains a NUL byte: it cannot be written with framing null");
		ack.next = output_batch_locate(&batch, ack.amount).before.position;
		if (consume->worker.is_on)
			worker_fail(consume_node(consume), fact->link, fact->sequence + (ack.next - batch.position), EXIT_DATA);
		readings_cut(&consume->readings);
		consume_finish(consume, EXIT_DATA);
	}
	if (source != NULL && source->drains != DRAINS_NOTHING)
		ack.drained = error == OK ? count : output_batch_locate(&batch, ack.amount).before.records;
	if (count > 1) {
		ack.batch = memory_copy(&batch, sizeof batch);
	} else {
		blob_drop(batch.message);
		memory_free(batch.provenance);
	}
	acks_add(&consume->acks, consume->last_record_at, &ack);
}

static void run_batch(struct consume *consume, const struct streams_fact *fact, uint64_t count)
{
	uint64_t size = consume->worker.solo.state == SOLO_RUNNING ? 1 : consume->settings.style.batch.size;

	if (consume->worker.is_on && count < fact->count)
		worker_return(&consume->worker, consume_node(consume),
			&(struct runner_rest){fact->link, fact->sequence + count, fact->count - count});
	runner_give(consume->runner,
		&(struct runner_job){.framing = consume->framing,
			.link = fact->link,
			.provenance = provenance_of(consume, fact),
			.message = fact->message,
			.records = fact->records,
			.most = count,
			.batch_limit = batch_limit(size, fact->attempts, fact->policy.attempts)});
}

static void take_batch(struct consume *consume, const struct streams_fact *fact)
{
	uint64_t wanted = consume->settings.count > 0 ? consume->settings.count - consume->records : UINT64_MAX;
	uint64_t count = fact->count < wanted ? fact->count : wanted;

	if (consume->worker.is_on && consume->runner != NULL) {
		count = u64_min(count, runner_room(consume->runner));
		if (consumer_is_on_hold(fact->consumer) ||
			!solo_admit(&consume->worker.solo, fact, runner_is_idle(consume->runner)) || count == 0) {
			worker_refuse(&consume->worker, consume_node(consume), fact);
			return;
		}
	}
	mismatch_check_framing(consume, source_of(consume, fact->consumer), fact);
	ordered_check_key(consume, fact);
	if (consume->records == 0 && consume->worker.is_on && consume->runner == NULL)
		end_torn_record(consume);
	consume->probed_at = 0;
	consume->records += count;
	consume->bytes += fact->records.size;
	consume->last_record_at = runtime_now(consume->session.runtime);
	if (consume->runner != NULL)
		run_batch(consume, fact, count);
	else
		write_batch(consume, fact, count);
	if (count == wanted)
		consume_finish(consume, EXIT_YES);
}

static struct prefetch_member member_of(const struct consume *consume)
{
	bool prefetches = consume->settings.prefetch > 0 && !consume->done;

	return (struct prefetch_member){
		.limit = prefetches ? settings_command_room(&consume->settings) * consume->readings.running.count : 0,
		.has_free_slot = consume->runner != NULL && runner_room(consume->runner) > 0 &&
			!runner_has_job(consume->runner),
		.solo = &consume->worker.solo,
		.breaker = &consume->worker.breaker};
}

static void on_batch(struct consume *consume, const struct streams_fact *fact)
{
	struct prefetch_member member = member_of(consume);

	node_consumed(consume_node(consume), fact->link, blob_size(fact->message));
	if (!prefetch_put(&consume->worker.prefetch, &member, fact))
		take_batch(consume, fact);
}

bool intake_take_prefetched(struct consume *consume)
{
	struct prefetch_member member = member_of(consume);
	struct node *node = consume_node(consume);
	enum prefetch_action action;
	struct streams_fact record;

	while ((action = prefetch_take(&consume->worker.prefetch, &member, node, &record)) == PREFETCH_RETURN) {
		worker_refuse(&consume->worker, node, &record);
		stamp_drop(&record.stamp);
	}
	if (action == PREFETCH_WAIT)
		return false;
	take_batch(consume, &record);
	stamp_drop(&record.stamp);
	return true;
}

bool intake_wants_records(const struct consume *consume)
{
	struct prefetch_member member = member_of(consume);

	return !consume->done && (runner_room(consume->runner) > 0 || prefetch_room(&consume->worker.prefetch, &member) > 0);
}

static void report_data_error(const struct consume *consume)
{
	if (consume->gaps > 0)
		report("missed", NULL, "the output is incomplete: %llu records were missed", (unsigned long long)consume->gaps);
	else
		report("missed", NULL, "the output is incomplete: %s", consume->data_error);
}

int intake_check_exit(const struct consume *consume, int status)
{
	if (status > EXIT_NO || consume->data_error == NULL)
		return status;
	report_data_error(consume);
	return EXIT_DATA;
}

void intake_conclude(struct consume *consume)
{
	if (consume->done)
		return;
	if (consume->data_error != NULL) {
		report_data_error(consume);
		consume_finish(consume, EXIT_DATA);
	} else if (consume->lost.count > 0) {
		report("vanished", NULL, "%zu producers disconnected without an end marker and did not reconnect",
			consume->lost.count);
		consume_finish(consume, EXIT_IO);
	} else {
		consume_finish(consume, EXIT_YES);
	}
}

static void note_data_error(struct consume *consume, const char *why)
{
	consume->data_error = why;
	if (consume->settings.strict)
		intake_conclude(consume);
}

static void on_gap(struct consume *consume, const struct streams_fact *fact, const char *peer)
{
	/* The producer does not know how many of its deleted records are that new. */
	if (consume->settings.from.kind == ORIGIN_AGE && consume->records == 0 &&
		(!consume->worker.is_on || fact->count == 1)) {
		warn("the records of producer %s before offset %llu were deleted; '--from begin' accepts that", peer,
			(unsigned long long)(fact->sequence + fact->count));
		note_data_error(consume, "records since the time of --from may have been deleted");
		return;
	}
	consume->gaps += fact->count;
	if (!id_is_zero(&fact->replica) && consume->worker.is_on)
		warn("up to %llu records were missed: they were deleted before the consumer group acknowledged them",
			(unsigned long long)fact->count);
	else
		warn("%llu records of producer %s were missed", (unsigned long long)fact->count, peer);
	note_data_error(consume, "records were missed");
}

/* For a consumer group this is no gap: the producer counts a failed attempt, and another member may accept the record. */
static void on_oversized(struct consume *consume, const struct streams_fact *fact, const char *peer)
{
	if (!consume->worker.is_on && !consume->settings.skips_oversized) {
		report("missed", NULL,
			"record %llu of producer %s has %llu bytes, and is not acknowledged; "
			"--max-record 1G reads it, and --max-record 16M skips it",
			(unsigned long long)fact->sequence, peer, (unsigned long long)fact->size);
		consume_finish(consume, EXIT_DATA);
		return;
	}
	warn("record %llu of producer %s has %llu bytes and is skipped: --max-record is %llu",
		(unsigned long long)fact->sequence, peer, (unsigned long long)fact->size,
		(unsigned long long)consume->settings.max_record);
	if (!consume->worker.is_on)
		note_data_error(consume, "a record exceeds --max-record");
}

static void on_ended(struct consume *consume, const struct streams_fact *fact, const char *peer)
{
	readings_end(&consume->readings, fact->link);
	if (consume->ends++ == 0 && !consume->settings.end && !consume->runner && !isatty(STDOUT_FILENO) &&
		isatty(STDERR_FILENO))
		inform("producer %s has finished: waiting for the next one; -e exits instead", peer);
	if (fact->verified)
		return;
	if (fact->missed > 0) {
		consume->gaps += fact->missed;
		warn("%llu records were damaged in the inbox of producer %s", (unsigned long long)fact->missed, peer);
		note_data_error(consume, "records were damaged");
		return;
	}
	warn("the data of producer %s does not match the hash in its end marker", peer);
	note_data_error(consume, "the received data does not match the hash in the end marker");
}

/* An offset in --from or --to is valid for one producer only, so a second producer is a usage error. */
static void check_single_producer(struct consume *consume, const struct streams_fact *fact, const char *peer)
{
	const struct consume_settings *settings = &consume->settings;
	bool is_from = settings->from.kind == ORIGIN_RECORD;
	char first[ID_SHORT_SIZE];

	if ((!is_from && settings->to.kind != LIMIT_OFFSET) || id_equal(&consume->counted, &fact->peer))
		return;
	if (id_is_zero(&consume->counted)) {
		consume->counted = fact->peer;
		return;
	}
	id_format_short(&consume->counted, first);
	report("producers", (const char *const[]){"--producer PEER reads from one of them", NULL},
		"%s %llu is an offset of one producer, but there are two: %s and %s", is_from ? "--from" : "--to",
		(unsigned long long)(is_from ? settings->from.value : settings->to.offset), first, peer);
	consume_finish(consume, EXIT_USAGE);
}

static void on_subscribed(struct consume *consume, const struct streams_fact *fact, const char *peer)
{
	readings_begin(&consume->readings, fact);
	if (fact->resumes)
		acks_move(&consume->acks, fact->before, fact->link);
	id_table_remove(&consume->lost, &fact->peer);
	if (consume->lost.count == 0)
		consume->awaits_lost_until = 0;
	refusals_forget(&consume->refusals, &fact->peer);
	mismatch_check_drain(consume, source_of(consume, fact->consumer), fact);
	if (!mismatch_check_start(consume, source_of(consume, fact->consumer), fact))
		note_data_error(consume, "the offset of --from is past the end of the stream");
	note_producer(source_of(consume, fact->consumer), &fact->peer);
	if (fact->is_older && !id_is_zero(&fact->replica)) {
		note_data_error(consume, "the stream was recovered or restored");
	} else if (fact->is_older) {
		consume->data_error = "a producer was restored from an older copy of its data";
		/* Its later records are gone, and their offsets will be reused. */
		warn("producer %s was restored from an older copy of its data: some records"
		     " may be missing, and others may be redelivered",
			peer);
	}
	check_single_producer(consume, fact, peer);
}

/* A connection that timed out, was replaced or was reset does not show that the producer has stopped. */
static bool is_path_failure(enum error reason)
{
	return reason == ERROR_IDLE || reason == ERROR_UNEXPECTED_CLOSE;
}

/* Returns whether the reason concerns the peer or its connection, and not this stream. */
static bool is_departure(enum error reason)
{
	return reason == ERROR_GRACEFUL || reason == ERROR_CANCELLED || reason == ERROR_REFUSED || is_path_failure(reason);
}

/* A denial is final once it has come from every listed producer of the stream. */
static bool is_denied(struct consume *consume, const struct streams_fact *fact)
{
	struct consume_source *source = source_of(consume, fact->consumer);
	const struct access_target target = {"stream", source ? source->name : ""};

	refusals_hear_access(&consume->refusals, fact, target.name);
	if (!source || fact->reason != ERROR_NO_PERMISSION || !fact->was_there)
		return false;
	id_table_put(&source->denying, &fact->peer, source);
	if (!node_producers_are_among(consume_node(consume), fact->consumer, &source->denying))
		return false;
	refusal_report_denied(node_access(consume_node(consume)), settings_permission(&consume->settings), &target);
	return true;
}

/* Warns that an active subscription ended: the producer left, or our rule no longer allows it. */
static void warn_lost(const struct consume *consume, const struct streams_fact *lost, const char *peer)
{
	const struct catalog *catalog = node_catalog(consume_node(consume));
	struct peer_rule judged = rule_of(&consume->rule);
	struct peer_verdict verdict = peer_rule_judge(&judged, runtime_now(consume->session.runtime), catalog, &lost->peer);
	char lack[RULE_WORDS_SIZE];

	if (lost->reason == ERROR_CANCELLED && !verdict.allowed && catalog_find(catalog, &lost->peer)) {
		rule_words(&verdict, lack);
		warn("producer %s is no longer read: %s", peer, lack);
	} else if (lost->reason == ERROR_GRACEFUL) {
		warn("producer %s left without an end marker: it may have had more to send", peer);
	} else {
		warn("producer %s %s", peer, error_text(lost->reason));
	}
}

static void on_lost(struct consume *consume, const struct streams_fact *fact, const char *peer)
{
	bool was_active = readings_lose(&consume->readings, fact->link);

	if (is_denied(consume, fact)) {
		consume_finish(consume, EXIT_REFUSED);
		return;
	}
	/* Not lost: a producer that never answered (it may be a stale catalog entry), and one that refused us. */
	if (was_active || (fact->was_there && is_departure(fact->reason)))
		id_table_put(&consume->lost, &fact->peer, source_of(consume, fact->consumer));
	if (fact->was_there && is_path_failure(fact->reason))
		consume->awaits_lost_until = runtime_now(consume->session.runtime) + RECONNECT_WITHIN;
	if (!refusals_hear(&consume->refusals, fact) && was_active)
		warn_lost(consume, fact, peer);
	blob_drop(fact->message);
}

static void on_event(struct consume *consume, const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE];

	if (ordered_on_fact(consume, source_of(consume, fact->consumer), fact) ||
		replicated_on_fact(consume, source_of(consume, fact->consumer), fact))
		return;
	id_format_short(&fact->peer, peer);
	if (fact->kind == CONSUMER_SUBSCRIBED || fact->kind == CONSUMER_ENDED)
		raw_copy_update(&consume->raw, &fact->peer, fact->about.forms, fact->about.end);
	if (fact->kind == CONSUMER_SUBSCRIBED)
		on_subscribed(consume, fact, peer);
	else if (fact->kind == CONSUMER_QUEUED)
		warn("producer %s has reached its --max-consumers: waiting for admission", peer);
	else if (fact->kind == CONSUMER_GAP)
		on_gap(consume, fact, peer);
	else if (fact->kind == CONSUMER_OVERSIZED)
		on_oversized(consume, fact, peer);
	else if (fact->kind == CONSUMER_ENDED)
		on_ended(consume, fact, peer);
	else if (fact->kind == CONSUMER_LOST)
		on_lost(consume, fact, peer);
}

/* The last commands of a group member may run for a long time. Other members can have the records that arrive meanwhile. */
static void refuse_all(struct consume *consume)
{
	struct node_fact fact;

	while (node_next_fact(consume_node(consume), &fact)) {
		if (fact.kind == NODE_STREAM && fact.stream.kind == CONSUMER_BATCH) {
			node_consumed(consume_node(consume), fact.stream.link, blob_size(fact.stream.message));
			worker_refuse(&consume->worker, consume_node(consume), &fact.stream);
		} else if (fact.kind == NODE_STREAM) {
			blob_drop(fact.stream.message);
		}
	}
}

bool intake_pull(struct consume *consume)
{
	struct node_fact fact;

	if (consume->done && consume->worker.is_on && consume->runner != NULL)
		refuse_all(consume);
	for (int i = 0; i < TURN_BATCHES && output_pending(consume->output) < PENDING_MAX; i++) {
		if (consume->runner != NULL && runner_has_job(consume->runner))
			return false;
		if (consume->done || !node_next_fact(consume_node(consume), &fact))
			return false;
		if (session_hear(&consume->session, &fact))
			consume_finish(consume, EXIT_REFUSED);
		if (fact.kind == NODE_STREAM && resume_on_fact(consume, &fact.stream))
			continue;
		if (fact.kind == NODE_STREAM && fact.stream.kind == CONSUMER_BATCH)
			on_batch(consume, &fact.stream);
		else if (fact.kind == NODE_STREAM)
			on_event(consume, &fact.stream);
	}
	return true;
}
