/* spool_report.c - see spool_report.h. */
#include "cmd/mosaik-produce/spool_report.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/mosaik-produce/spool.h"
#include "program/options/exit.h"
#include "program/session/session.h"
#include "disk/journal/journal_aux.h"
#include "io/local/local.h"
#include "node/known_stores.h"

#define NSEC_PER_MSEC 1000000
#define IMPORT_WITHIN 2000 /* msec after which a running producer lists enqueued records */

static struct bytes name_or_empty(const struct spool_report *report, const char *text)
{
	return report->name[0] && card_is_name(bytes_of_text(text)) ? bytes_of_text(text) : bytes_of(NULL, 0);
}

static void init(struct spool_report *report, const struct produce_settings *settings, const char *stream)
{
	char host[ENTRY_HOST_MAX + 1], path[PATH_MAX], place[sizeof host + sizeof path];
	const char *host_name = session_host_name(&settings->common, host);
	const char *directory = !settings->data ? "(memory)" : realpath(settings->data, path) ? path : settings->data;

	*report = (struct spool_report){.place = spool_label(settings, stream),
		.name = settings->common.no_names ? "" : stream};
	snprintf(place, sizeof place, "%s:%s", host_name ? host_name : "", directory);
	snprintf(report->label, sizeof report->label, "%.*s", (int)ENTRY_NAME_MAX, place);
	report->holders = (struct spool_holders){.stream = report->place.stream,
		.name = name_or_empty(report, report->name),
		.label = name_or_empty(report, report->label)};
}

bool spool_report_expects_server(const struct common *common)
{
	return common->peers.count + options_contacts(common).count > 0 || common->ways != 0 ||
		(!common->no_local && local_has_had_server(&common->network));
}

bool spool_report_is_due(const struct spool_report *report, msec now)
{
	return now >= spool_report_deadline(report);
}

msec spool_report_deadline(const struct spool_report *report)
{
	if (!report->place.directory)
		return write_watch_deadline(&report->holders.dead_letters, report->dead_letters);
	return spool_holders_deadline(&report->holders);
}

struct report_backlog spool_report_inbox(struct spool_report *report, const struct produce_settings *settings,
	const char *stream)
{
	init(report, settings, stream);
	struct report_backlog row = spool_holders_row(&report->holders, BACKLOG_INBOX, FATE_LEFT);

	row.group = inbox_census_id(&report->place);
	row.bytes = REPORT_UNKNOWN;
	return row;
}

void spool_report_open(struct spool_report *report, struct file_input *files, const char *stream, const struct id *identity)
{
	const struct produce_settings *settings = files->settings;
	struct journal_spool *disk = settings->data ? files->gate->spool->journal : NULL;
	struct spool_holders *holders = &report->holders;
	msec wall = runtime_wall(files->runtime);

	init(report, settings, stream);
	report->node = runtime_node(files->runtime);
	report->files = files;
	holders->table = node_holders(report->node);
	holders->spool = files->gate->spool;
	holders->losses = disk ? files->losses : NULL;
	holders->spool_id = id_derive(&holders->stream, bytes_of(identity->byte, ID_SIZE));
	holders->has_follower = files->follower != NULL;
	if (settings->common.identity_path && !settings->replicated) {
		struct known_origin origin = {spool_holders_add_origin(holders, wall), .is_on_disk = true};

		if (disk)
			known_publish_origin(report->node, runtime_now(files->runtime), &holders->stream, origin);
	}
	if (!disk)
		return;
	spool_holders_open(holders, wall, disk->has_lost_offsets && !settings->replicated);
	journal_spool_defer_losses(disk);
}

static void write_inbox_id(void *self)
{
	struct spool_report *report = self;

	report->census = inbox_census_take_own(&report->place, IMPORT_WITHIN);
}

static void note_damaged_id(void *self)
{
	struct spool_report *report = self;

	if (report->census.error != 0 || !report->census.had_damaged_id)
		return;
	spool_warn_of_counter(&report->place, COUNTER_ENQUEUED);
	spool_losses_add_damage(report->holders.losses);
}

static struct inbox_census count_inbox(struct spool_report *report, enum report_fate fate)
{
	static const struct journal_aux_ops ops = {AUX_UNORDERED, .run = write_inbox_id, .finish = note_damaged_id};

	if (fate != FATE_PRESENT) {
		report->census = inbox_census_take_own(&report->place, 0);
		note_damaged_id(report);
		return report->census;
	}
	struct inbox_census census = inbox_census_peek_own(&report->place, IMPORT_WITHIN);

	if (census.error == EAGAIN)
		journal_aux_request(report->files->journal, &ops, report);
	return census;
}

static struct spool_observation observe_inbox(struct spool_report *report, enum report_fate fate)
{
	struct inbox_census census = count_inbox(report, fate);
	struct spool_observation seen = {runtime_wall(report->files->runtime), fate,
		.inbox = {census.records, REPORT_UNKNOWN, .oldest_age = census.oldest_age},
		.inbox_state = census.error == ENOENT ? SPOOL_INBOX_MISSING : SPOOL_INBOX_UNREADABLE,
		.inbox_stamp = census.stamp};

	if (census.error != 0)
		return seen;
	seen.inbox_state = SPOOL_INBOX_COUNTED;
	seen.inbox_id = inbox_census_id(&report->place);
	return seen;
}

static struct holder_figures observe_follower(const struct spool_report *report, msec wall)
{
	static const enum backlog_stall stall_of[] = {[FOLLOWER_NO_MATCH] = STALL_NO_FILE,
		[FOLLOWER_UNREADABLE] = STALL_UNREADABLE,
		[FOLLOWER_LONG_LINE] = STALL_LONG_LINE};
	struct follower_backlog backlog = file_input_backlog(report->files);

	return (struct holder_figures){.records = backlog.lines,
		.bytes = backlog.bytes,
		.oldest_age = wall - (msec)(backlog.written_by / NSEC_PER_MSEC),
		.stall = backlog.problem.path ? stall_of[backlog.problem.kind] : STALL_NONE,
		.detail = name_or_empty(report, backlog.problem.path ? backlog.problem.path : report->files->last_gap)};
}

/* others: the further disks that the write may wait for. */
static void warn_of_stall(const char *path, const char *others, const struct write_watch *before,
	const struct write_watch *after)
{
	if (write_watch_is_stalled(after) && !write_watch_is_stalled(before))
		warn("a write to '%s' has not finished in %d s: check the disk%s", path, HEALTH_PATIENCE / 1000, others);
	else if (write_watch_is_stalled(before) && !write_watch_is_stalled(after))
		warn("the disk of '%s' responds again", path);
}

static void describe_disks(struct spool_report *report, const struct spool_holders *before)
{
	int error = spool_state(report->holders.spool).error;

	if (error != 0)
		snprintf(report->reason, sizeof report->reason, ": %s", strerror(error));
	else
		warn_of_stall(report->place.directory, report->files->follower ? ", and that of the followed files" : "",
			&before->journal, &report->holders.journal);
	warn_of_stall(report->files->settings->undelivered, "", &before->dead_letters, &report->holders.dead_letters);
}

/* Without a spool, there is no row that could have the stall, so it is a fault of the node. */
static void watch_letters(struct spool_report *report, msec now)
{
	struct write_watch *watch = &report->holders.dead_letters, before = *watch;
	const char *path = report->files->settings->undelivered;
	char about[ID_TEXT_SIZE], text[ENTRY_NAME_MAX + 1];

	write_watch_update(watch, now, report->dead_letters);
	if (write_watch_is_stalled(watch) == write_watch_is_stalled(&before))
		return;
	warn_of_stall(path, "", &before, watch);
	id_format(&report->holders.stream, about);
	snprintf(text, sizeof text, "cannot write to '%.150s', because its disk does not respond",
		report->files->settings->common.no_names ? "--undelivered" : path);
	node_set_fault(report->node, about,
		(struct node_fault){FAULT_DISK_STALLED, .text = write_watch_is_stalled(watch) ? text : NULL});
}

void spool_report_letters(struct spool_report *report, msec now, struct spool_writes writes)
{
	report->dead_letters = writes;
	if (writes.started > 0 && report->node && !report->place.directory)
		watch_letters(report, now);
}

struct spool_figures spool_report_plain_figures(const struct spool *spool, msec now)
{
	struct spool_figures figures = {REPORT_UNKNOWN, {REPORT_UNKNOWN, now}, .stall = STALL_NONE};

	if (spool_is_full(spool))
		figures.stall = STALL_SPOOL_FULL;
	return figures;
}

void spool_report_update(struct spool_report *report, msec now, struct spool_figures figures, enum report_fate fate)
{
	if (!report->place.directory)
		return;
	if (fate != FATE_PRESENT) {
		file_input_finish_scan(report->files);
		journal_spool_flush_losses(report->holders.spool->journal);
	}
	struct spool_observation seen = observe_inbox(report, fate);

	if (report->files->follower)
		seen.follower = observe_follower(report, seen.wall);
	seen.lacks_files = journal_lacks_files(report->files->journal);
	seen.dead_letters = report->dead_letters;
	seen.long_records = figures.long_records;
	seen.spool = (struct holder_figures){figures.records, .stall = figures.stall};
	if (figures.records > 0) {
		seen.spool.bytes = figures.size.bytes;
		seen.spool.oldest_age = now - figures.size.written_at;
	}
	if (figures.stall == STALL_NONE && figures.missing_source) {
		seen.spool.stall = STALL_NO_SOURCE;
		seen.spool.detail = name_or_empty(report, figures.missing_source);
	}
	const struct spool_holders before = report->holders;

	spool_holders_update(&report->holders, now, &seen);
	describe_disks(report, &before);
}

void spool_report_end(struct spool_report *report, msec now, const struct producer *producer, int status)
{
	if (!report->node)
		return;
	const struct produce_settings *settings = report->files->settings;
	struct report_backlog row = spool_holders_row(&report->holders, BACKLOG_SPOOL, FATE_LEFT);
	const struct holder_ending ending = {.producer = producer,
		.reason = bytes_of_text(report->reason),
		.is_service = settings->follow || settings->collect || settings->files.count > 0,
		.cause = status == EXIT_IO                              ? HOLDER_IO_ERROR
			: status == EXIT_YES || status >= EXIT_DEADLINE ? HOLDER_STOPPED
									: HOLDER_ERROR};

	if (spool_holders_end(&report->holders, now, runtime_wall(report->files->runtime), ending) &&
		!holders_choose_server(node_catalog(report->node), &row, &(struct id_table){0}))
		warn("no daemon is running, so 'mosaik status' cannot report the lost or failed records of '%s'",
			settings->data);
	if (!report->place.directory)
		return;
	/* --enqueue has left its report to this process until the journal closed. */
	struct spool_observation seen = observe_inbox(report, FATE_LEFT);

	spool_holders_update_inbox(&report->holders, &seen);
}

static msec linger_deadline(void *self)
{
	const struct session *session = self;

	return msec_min(session->started_at + FAULT_WITHIN, session->deadline);
}

static bool awaits_server(void *self, msec now, bool takes_facts)
{
	const struct session *session = self;

	(void)takes_facts;
	return !node_has_reached_server(runtime_node(session->runtime)) && !session->was_signalled &&
		now < linger_deadline(self);
}

void spool_report_linger(const struct spool_report *report, struct session *session)
{
	struct report_backlog row;

	if (report->node && holders_find(node_holders(report->node), 0, &report->holders.spool_id, &row) &&
		row.stall == STALL_ENDED && spool_report_expects_server(session->common))
		session->linger = (struct session_linger){awaits_server, linger_deadline, session};
}
