/*
 * overview_backlogs.c - completes the list of backlogs, and judges every row by the same rules.
 *
 * Lost records, failed records and a stalled holder are problems. Records without a consumer are a note, because many consumers
 * run only now and then. A backlog that no node has reported gets a row with unknown figures.
 */
#include "client/survey/overview_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/minmax.h"

#define UNREAD_AFTER 5000 /* msec that the oldest record waits before a missing consumer is noted */
#define SUBJECT_SIZE (2 * ENTRY_NAME_MAX + 64)

#define ROW_DISMISS "run 'mosaik node dismiss STREAM GROUP'" /* leaves the stream's other problems */
#define ROW_DISCARD "'mosaik node dismiss STREAM GROUP --all'"
#define STREAM_DISMISS "'mosaik stream dismiss STREAM GROUP'"
#define STREAM_SHOW "see why with 'mosaik stream failed STREAM GROUP'; then "
#define STREAM_DISCARD "'mosaik stream dismiss STREAM GROUP --all'"

static const struct problem_kind lost = {"lost", OVERVIEW_DEGRADED, "when you have dealt with the loss, " ROW_DISMISS};
static const struct problem_kind lost_replicated = {"lost", OVERVIEW_DEGRADED,
	"start its consumers, or raise its size or age limit with 'mosaik stream edit STREAM --keep LIMIT'; "
	"then run " STREAM_DISMISS};
static const struct problem_kind lost_jobs = {"lost", OVERVIEW_DEGRADED,
	"its capacity has evicted them; add workers, and then run 'mosaik pqueue dismiss STORE'"};
static const struct problem_kind forgotten = {"lost", OVERVIEW_DEGRADED,
	"check that disk, look for losses in the logs, and then " ROW_DISMISS};
static const struct problem_kind failed = {"failed", OVERVIEW_DEGRADED,
	"read the producer's log and any --undelivered file, and then " ROW_DISMISS};
static const struct problem_kind kept = {"failed", OVERVIEW_DEGRADED,
	"read the logs of its members; then run 'mosaik node retry STREAM GROUP', or delete them with " ROW_DISCARD};
static const struct problem_kind kept_stopped = {"failed", OVERVIEW_DEGRADED,
	"start its producer with --follow and run 'mosaik node retry STREAM', or to delete them, run " ROW_DISCARD};
static const struct problem_kind failed_replicated = {"failed", OVERVIEW_DEGRADED,
	STREAM_SHOW "run 'mosaik stream retry STREAM GROUP', or give them up with " STREAM_DISCARD};
static const struct problem_kind failed_jobs = {"failed", OVERVIEW_DEGRADED,
	"see why with 'mosaik pqueue ls STORE --failed'; then run 'mosaik pqueue retry STORE --all', "
	"or give one up with 'mosaik pqueue del STORE KEY'"};
static const struct problem_kind failed_schedules = {"failed", OVERVIEW_DEGRADED,
	"see why with 'mosaik pqueue ls STORE --delayed -j'; a run that succeeds ends this, and so does "
	"'mosaik pqueue del STORE KEY'"};
static const struct problem_kind blocked = {"blocked", OVERVIEW_DEGRADED,
	"read the logs of its members; then run 'mosaik node retry STREAM GROUP', or drop those records with " ROW_DISCARD};
static const struct problem_kind blocked_stopped = {"blocked", OVERVIEW_DEGRADED,
	"start its producer and run 'mosaik node retry STREAM', or to drop those records, run " ROW_DISCARD};
static const struct problem_kind blocked_replicated = {"blocked", OVERVIEW_DEGRADED,
	STREAM_SHOW "run 'mosaik stream retry STREAM GROUP', or give up those records with " STREAM_DISCARD};
static const struct problem_kind no_consumer = {"no-consumer", OVERVIEW_HEALTHY, "start one, or check the name that it uses"};
static const struct problem_kind no_worker = {"no-consumer", OVERVIEW_HEALTHY,
	"start a worker, or check the name that it uses"};
static const struct problem_kind held_group = {"on-hold", OVERVIEW_HEALTHY,
	"to continue, run 'mosaik stream resume STREAM GROUP'"};
static const struct problem_kind held_queue = {"on-hold", OVERVIEW_HEALTHY, "to continue, run 'mosaik pqueue resume STORE'"};
static const struct problem_kind retrying = {"retrying", OVERVIEW_HEALTHY, "if that lasts, read the logs of its workers"};
static const struct problem_kind no_progress = {"no-progress", OVERVIEW_HEALTHY,
	"unless a record takes that long, check its members; --job-timeout stops a hung command"};
static const struct problem_kind key_limit = {"key-limit", OVERVIEW_HEALTHY,
	"find out why that record does not finish; --job-timeout stops a hung command"};
static const struct problem_kind failed_limit = {"failed-limit", OVERVIEW_HEALTHY, "retry or dismiss them"};
static const struct problem_kind waiting_limit = {"waiting-limit", OVERVIEW_HEALTHY,
	"read the logs of its workers; in a replicated stream, 'mosaik stream retry STREAM GROUP --now' ends the wait"};
static const struct problem_kind slow_consumer = {"slow-consumer", OVERVIEW_HEALTHY,
	"check its command or output, or stop it; the producer's --max-stall limits this wait"};
static const struct problem_kind vanished = {"absent", OVERVIEW_DEGRADED,
	"start it again, or if it is gone for good, " ROW_DISMISS};
static const struct problem_kind replaced = {"replaced", OVERVIEW_DEGRADED,
	"start its publisher with the former data directory, or " ROW_DISMISS};
static const struct problem_kind ended = {"stalled", OVERVIEW_DEGRADED, "remove the cause and start it again, or " ROW_DISMISS};
static const struct problem_kind stopped = {"stopped", OVERVIEW_HEALTHY,
	"start it again, or if it is not needed, " ROW_DISMISS};
static const struct problem_kind unimported = {"unimported", OVERVIEW_HEALTHY,
	"if that lasts, check the consumers and the disk of its producer"};
static const struct problem_kind no_producer = {"no-producer", OVERVIEW_HEALTHY,
	"start its producer with that directory, or if the records are not needed, " ROW_DISMISS};

static const struct {
	struct problem_kind kind;
	const char *text; /* is followed by the row's detail */
} stalls[STALL_KINDS] = {
	[STALL_OTHER] = {{"stalled", OVERVIEW_DEGRADED, "read the log of that producer"}, "is refused by the stream"},
	[STALL_NO_STREAM] =
		{{"stalled", OVERVIEW_DEGRADED,
			 "check the name; start the stream's hosts, or if it is new, run 'mosaik stream create STREAM'"},
			"finds no replicated stream of that name"},
	[STALL_NO_LEADER] = {{"stalled", OVERVIEW_DEGRADED, "check the stream's quorum, and the path to its replicas"},
		"reaches no leader"},
	[STALL_REPLACED] = {{"stalled", OVERVIEW_DEGRADED, "restore the backup, or run 'mosaik stream release STREAM'"},
		"holds back, because the stream was replaced"},
	[STALL_STREAM_FULL] = {{"stalled", OVERVIEW_DEGRADED,
				       "if 'mosaik stream info STREAM' shows a quota, raise it; else free space on its voters"},
		"waits, because the stream's quota is reached, or its disks are full"},
	[STALL_SPOOL_FULL] = {{"disk-full", OVERVIEW_DEGRADED, "free some space on that host"},
		"has a full disk, so its input waits"},
	[STALL_DISK] = {{"disk-stalled", OVERVIEW_DEGRADED, "check the disk of that host"},
		"cannot write, because its disk does not respond"},
	[STALL_NO_FILE] = {{"no-file", OVERVIEW_HEALTHY, "check the pattern of --file"}, "finds no file that matches "},
	[STALL_NO_SOURCE] = {{"no-source", OVERVIEW_HEALTHY, "start one, or check the name in --collect"},
		"finds no producer of the collected stream "},
	[STALL_UNREADABLE] = {{"stalled", OVERVIEW_DEGRADED, "read the log of that producer"}, "cannot read "},
	[STALL_ENDED] = {{"stalled", OVERVIEW_DEGRADED, "read the log of that producer"},
		"has no publisher, because that has ended with an error"},
	[STALL_LONG_LINE] = {{"stalled", OVERVIEW_DEGRADED, "start it with --on-long skip or cut, or as its log advises"},
		"has stopped at an over-long line in "},
	[STALL_DELETED] = {{"lost", OVERVIEW_DEGRADED, "put them back, or restart its producer and " ROW_DISMISS},
		"has lost files: they were deleted or moved"},
	[STALL_ROLLED_BACK] = {{"replaced", OVERVIEW_DEGRADED, "use its newest copy if there is one, and then " ROW_DISMISS},
		"may have lost records: it was rolled back to an older copy"},
	[STALL_NO_OFFSETS] = {{"lost", OVERVIEW_DEGRADED, "start their members with --from begin, and then " ROW_DISMISS},
		"has lost the offsets of its consumer groups"},
	[STALL_DAMAGED] = {{"lost", OVERVIEW_DEGRADED, "let its consumers pass them, and then " ROW_DISMISS},
		"has damaged or missing records ahead"},
	[STALL_NOT_IMPORTED] = {{"stalled", OVERVIEW_DEGRADED, "restart its producer with --follow"},
		"imports no enqueued records, because its input has ended"},
	[STALL_PAUSED] = {{"paused", OVERVIEW_DEGRADED, "it resumes when you dismiss them"},
		"is paused, because it keeps order and has missed records"},
};

/* ---- further rows ---- */

static struct backlog_row *add_unknown(struct overview *overview, enum backlog_kind kind, const struct id *id)
{
	return backlogs_append(&overview->backlogs,
		&(struct backlog_row){.kind = kind,
			.stream = *id,
			.members = REPORT_UNKNOWN,
			.records = REPORT_UNKNOWN,
			.bytes = REPORT_UNKNOWN,
			.in_flight = REPORT_UNKNOWN,
			.failed = REPORT_UNKNOWN,
			.delayed = REPORT_UNKNOWN,
			.blocked = kind == BACKLOG_GROUP ? REPORT_UNKNOWN : 0,
			.oldest_age = -1,
			.lost = REPORT_UNKNOWN});
}

static struct backlog_row *add_unknown_store(struct overview *overview, const struct id *id, struct group_name name)
{
	bool is_queue = bytes_equal(name.kind, bytes_of_text("pqueue"));

	if (!is_queue && !bytes_equal(name.kind, bytes_of_text("stream")) && !bytes_equal(name.kind, bytes_of_text("producer")))
		return NULL;
	struct backlog_row *row = add_unknown(overview, is_queue ? BACKLOG_QUEUE : BACKLOG_GROUP, id);

	memcpy(row->name, name.name.data, name.name.size);
	return row;
}

static void add_queue(struct overview *overview, const struct overview_store *store)
{
	struct backlog_row *row = add_unknown_store(overview, &store->id, overview_store_name(store));

	if (!store->source || store->status.health.level == HEALTH_DOWN || store->source->report.jobs_ready == UINT64_MAX)
		return;
	row->in_flight = store->source->report.jobs_running;
	row->records = store->source->report.jobs_ready + row->in_flight;
	row->failed = store->source->report.jobs_failed;
	row->is_on_hold = store->source->report.is_on_hold;
	row->schedules_failed = store->source->report.schedules_failed;
	row->delayed = store->source->report.jobs_delayed;
	if (store->source->report.has_job_history) {
		row->lost = store->source->report.jobs_lost;
		row->retrying = store->source->report.jobs_retrying;
		row->records += row->retrying;
		row->delayed = u64_max(row->delayed, row->retrying); /* version 0.8 reports only those */
	}
	for (size_t i = 0; i < store->replicas.count; i++) { /* a new replica knows no earlier age */
		const struct report_group *report = &((const struct overview_replica *)store->replicas.slot[i].value)->report;

		if (report->has_job_history && report->status.online && report->jobs_age <= REPORT_SPAN_MAX)
			row->oldest_age = msec_max(row->oldest_age, (msec)report->jobs_age);
	}
}

/* Every producer that answers has a row, and so has the leader of a replicated stream. */
static bool is_fully_reported(const struct overview *overview, const struct id *id, const struct overview_stream *stream)
{
	for (size_t i = 0; !stream->is_replicated && i < stream->nodes.count; i++)
		if (((const struct overview_node *)stream->nodes.slot[i].value)->answer != SURVEY_COMPLETE)
			return false;
	return backlogs_has_stream(&overview->backlogs, id);
}

static void complete(struct overview *overview)
{
	for (size_t i = 0; i < overview->streams.count; i++)
		if (!is_fully_reported(overview, &overview->streams.slot[i].key, overview->streams.slot[i].value))
			(void)add_unknown(overview, BACKLOG_GROUP, &overview->streams.slot[i].key);
	for (size_t i = 0; i < overview->stores.count; i++)
		if (bytes_equal(overview_store_name(overview->stores.slot[i].value).kind, bytes_of_text("pqueue")))
			add_queue(overview, overview->stores.slot[i].value);
	for (size_t i = 0; i < overview->absent.count; i++) {
		const struct id_table_slot *slot = &overview->absent.slot[i];
		const struct overview_absent *absent = slot->value;

		if (absent->is_durable && absent->fate != FATE_REPLACED && overview_is_absent(overview, &slot->key))
			(void)add_unknown_store(overview, &slot->key, overview_absent_name(absent));
	}
}

/* ---- the rules ---- */

static const char *subject_of(const struct backlog_row *row, char out[SUBJECT_SIZE])
{
	char stream_id[ID_SHORT_SIZE], group_id[ID_SHORT_SIZE];
	const char *stream = row->name[0] ? row->name : stream_id, *label = row->label[0] ? row->label : group_id;

	id_format_short(&row->stream, stream_id);
	id_format_short(&row->group, group_id);
	if (row->kind == BACKLOG_QUEUE || id_is_zero(&row->group))
		snprintf(out, SUBJECT_SIZE, "%s '%s'", row->kind == BACKLOG_QUEUE ? "pqueue" : "stream", stream);
	else if (row->kind == BACKLOG_GROUP)
		snprintf(out, SUBJECT_SIZE, "consumer group '%s' of stream '%s'", label, stream);
	else if (row->kind == BACKLOG_NODE)
		snprintf(out, SUBJECT_SIZE, "the node %s", label);
	else
		snprintf(out, SUBJECT_SIZE, "the %s %s of stream '%s'",
			row->kind == BACKLOG_FILE ? "follower" : backlogs_kind_word(row->kind), label, stream);
	return out;
}

static bool is_positive(uint64_t figure)
{
	return figure > 0 && figure != REPORT_UNKNOWN;
}

static const char *plural(uint64_t count)
{
	return count == 1 ? "" : "s";
}

static void judge_losses(struct overview *overview, const struct backlog_row *row, const char *subject, bool is_replicated)
{
	bool is_queue = row->kind == BACKLOG_QUEUE;
	uint64_t records = row->lost - row->damaged_files;

	if (row->damaged_files > 0)
		overview_add_problem(overview, &forgotten, "%s may have forgotten losses: it found %" PRIu64 " damaged file%s",
			subject, row->damaged_files, plural(row->damaged_files));
	if (is_positive(row->lost) && row->kind == BACKLOG_FILE)
		overview_add_problem(overview, &lost, "%s has %" PRIu64 " gap%s in which lines may be lost%s%s", subject,
			row->lost, plural(row->lost), row->detail[0] && row->stall == STALL_NONE ? ", the last in " : "",
			row->stall == STALL_NONE ? row->detail : "");
	else if (is_positive(row->lost) && is_queue)
		overview_add_problem(overview, &lost_jobs, "%s has lost %" PRIu64 " job%s", subject, row->lost,
			plural(row->lost));
	else if (is_positive(row->lost) && records > 0)
		overview_add_problem(overview, is_replicated && row->kind == BACKLOG_GROUP ? &lost_replicated : &lost,
			"%s has lost %" PRIu64 " record%s", subject, records, plural(records));
	if (is_positive(row->blocked))
		overview_add_problem(overview,
			is_replicated                        ? &blocked_replicated
				: row->kind == BACKLOG_GROUP ? &blocked
							     : &blocked_stopped,
			"%s has %" PRIu64 " key%s blocked by a failed record", subject, row->blocked, plural(row->blocked));
	if (row->kept > 0)
		overview_add_problem(overview, row->kind == BACKLOG_GROUP ? &kept : &kept_stopped,
			"%s has %" PRIu64 " failed record%s, which hold%s space in the journal", subject, row->failed,
			plural(row->failed), row->failed == 1 ? "s" : "");
	else if (is_positive(row->failed) && row->failed > row->blocked)
		overview_add_problem(overview,
			is_queue                ? &failed_jobs
				: is_replicated ? &failed_replicated
						: &failed,
			"%s has %" PRIu64 " failed %s%s", subject, row->failed, is_queue ? "job" : "record",
			plural(row->failed));
	if (row->schedules_failed > 0)
		overview_add_problem(overview, &failed_schedules, "%s has %" PRIu64 " repeating job%s whose last run failed",
			subject, row->schedules_failed, plural(row->schedules_failed));
}

static void note_stop(struct overview *overview, const struct backlog_row *row, const char *subject, const char *waiting)
{
	overview_add_problem(overview, &stopped, "%s%s was stopped%s", row->kind == BACKLOG_FILE ? "" : "the publisher of ",
		subject, waiting);
	overview->note[overview->notes - 1].is_routine = backlogs_is_routine(row);
}

static void note_hold(struct overview *overview, const struct backlog_row *row, const char *subject)
{
	bool is_queue = row->kind == BACKLOG_QUEUE;
	uint64_t waiting = u64_less(row->records, row->in_flight);

	overview_add_problem(overview, is_queue ? &held_queue : &held_group,
		"%s is on hold, with %" PRIu64 " %s%s waiting and %" PRIu64 " running%s%s", subject, waiting,
		is_queue ? "job" : "record", plural(waiting), row->in_flight, row->detail[0] ? "; commands may run on " : "",
		row->detail);
}

static void note_slow_consumer(struct overview *overview, const struct backlog_row *row, const char *subject)
{
	const struct overview_node *node = id_table_get(&overview->nodes, &row->awaited);
	const char *host = node ? node->host : "";
	char peer[ID_SHORT_SIZE];

	id_format_short(&row->awaited, peer);
	overview_add_problem(overview, &slow_consumer, "%s has waited %" PRIu64 " s for consumer %s%s%s", subject,
		row->delay.amount, peer, host[0] ? " on " : "", host);
}

static void note_delay(struct overview *overview, const struct backlog_row *row, const char *subject, const char *waiting)
{
	const struct group_delay *delay = &row->delay;

	if (delay->kind == DELAY_NO_PROGRESS)
		overview_add_problem(overview, &no_progress,
			"%s has made no progress for %" PRIu64 " s at record %" PRIu64 "%s", subject, delay->amount,
			delay->offset, waiting);
	else if (delay->kind == DELAY_RETRYING)
		overview_add_problem(overview, &retrying, "%s still retries record %" PRIu64 " after %" PRIu64 " attempts%s",
			subject, delay->offset, delay->amount, waiting);
	else if (delay->kind == DELAY_KEY_LIMIT)
		overview_add_problem(overview, &key_limit,
			"%s runs no other key, because the key of record %" PRIu64 " fills its limit with %" PRIu64 " records",
			subject, delay->offset, delay->amount);
	else if (delay->kind == DELAY_FAILED_LIMIT)
		overview_add_problem(overview, &failed_limit,
			"%s gets no records, because %" PRIu64 " failed ones fill its limit%s", subject, delay->amount,
			waiting);
	else if (delay->kind == DELAY_WAITING_LIMIT)
		overview_add_problem(overview, &waiting_limit,
			"%s starts no new record, because it is full while %" PRIu64 " wait for their next attempt", subject,
			delay->amount);
	else if (delay->kind == DELAY_SLOW_CONSUMER)
		note_slow_consumer(overview, row, subject);
}

static void judge_progress(struct overview *overview, const struct backlog_row *row, const char *subject)
{
	uint64_t count = row->records;
	char waiting[64] = "";

	if (is_positive(count))
		snprintf(waiting, sizeof waiting, ", with %" PRIu64 " record%s waiting", count, plural(count));
	if (row->fate == FATE_VANISHED && row->kind == BACKLOG_SPOOL)
		overview_add_problem(overview, &vanished, "the publisher of %s has vanished%s", subject, waiting);
	else if (row->fate == FATE_REPLACED)
		overview_add_problem(overview, &replaced, "%s may have lost records: it was replaced%s", subject, waiting);
	else if (backlogs_is_stalled(row))
		overview_add_problem(overview,
			row->fate == FATE_PRESENT || (row->stall != STALL_ENDED && row->stall != STALL_SPOOL_FULL)
				? &stalls[row->stall].kind
				: &ended,
			"%s %s%s%s", subject, stalls[row->stall].text, row->detail, waiting);
	else if (row->kind == BACKLOG_INBOX && row->fate == FATE_PRESENT)
		overview_add_problem(overview, &unimported, "%s is not imported yet%s", subject, waiting);
	else if (row->kind == BACKLOG_INBOX)
		overview_add_problem(overview, &no_producer, "%s has no producer%s", subject, waiting);
	else if (row->fate == FATE_LEFT && (is_positive(count) || row->kind == BACKLOG_FILE))
		note_stop(overview, row, subject, waiting);
	else if (row->is_on_hold)
		note_hold(overview, row, subject);
	else if (row->retrying > 0)
		overview_add_problem(overview, &retrying, "%s has %" PRIu64 " job%s waiting after a failed attempt", subject,
			row->retrying, plural(row->retrying));
	else if (row->kind == BACKLOG_QUEUE && is_positive(count) && row->in_flight == 0)
		overview_add_problem(overview, &no_worker, "%s has %" PRIu64 " job%s ready, and none is running", subject,
			count, plural(count));
	else if (row->kind == BACKLOG_GROUP && is_positive(count) && row->members == 0 && !row->is_archive &&
		row->oldest_age >= UNREAD_AFTER)
		overview_add_problem(overview, &no_consumer, "%s has no consumer%s", subject, waiting);
	else
		note_delay(overview, row, subject, waiting);
}

void overview_judge_backlogs(struct overview *overview)
{
	char subject[SUBJECT_SIZE], id[ID_SHORT_SIZE];

	backlogs_sum(&overview->backlogs);
	complete(overview);
	for (size_t i = 0; i < overview->backlogs.count; i++) {
		struct backlog_row *row = &overview->backlogs.row[i];
		const struct overview_stream *stream = id_table_get(&overview->streams, &row->stream);

		if (stream && !row->name[0])
			memcpy(row->name, stream->name, sizeof row->name);
		overview->operand = row->name;
		id_format_short(&row->group, id);
		overview->group_operand = row->kind == BACKLOG_GROUP && (row->label[0] || (stream && stream->is_replicated))
			? row->label
			: id;
		judge_losses(overview, row, subject_of(row, subject), stream && stream->is_replicated);
		judge_progress(overview, row, subject);
	}
	overview->operand = overview->group_operand = NULL;
}
