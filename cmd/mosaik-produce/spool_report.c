/* spool_report.c - see spool_report.h. */
#include "cmd/mosaik-produce/spool_report.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/shared/options/exit.h"
#include "cmd/shared/session/session.h"

#define UPDATE_EVERY 1000 /* msec */

static struct bytes name_or_empty(const struct spool_report *report, const char *text)
{
	return report->name[0] && card_is_name(bytes_of_text(text)) ? bytes_of_text(text) : bytes_of(NULL, 0);
}

void spool_report_open(struct spool_report *report, struct file_input *files, const char *stream, const struct id *identity)
{
	const struct produce_settings *settings = files->settings;
	char host[ENTRY_HOST_MAX + 1], path[PATH_MAX], place[sizeof host + sizeof path];

	*report = (struct spool_report){.files = files, .name = settings->common.no_names ? "" : stream};
	if (!settings->data || id_from_text(stream, &report->stream) != OK)
		return;
	const char *host_name = session_host_name(&settings->common, host);

	const char *directory = realpath(settings->data, path) ? path : settings->data;
	struct id owner = id_derive(&report->stream, bytes_of(identity->byte, ID_SIZE));

	snprintf(place, sizeof place, "%s:%s", host_name ? host_name : "", directory);
	snprintf(report->label, sizeof report->label, "%.*s", (int)ENTRY_NAME_MAX, place);
	report->node = runtime_node(files->runtime);
	report->spool = id_derive(&owner, bytes_of_text(directory));
	report->follower = id_derive(&report->spool, bytes_of_text("follower"));
}

bool spool_report_is_due(const struct spool_report *report, msec now)
{
	return now >= spool_report_deadline(report);
}

msec spool_report_deadline(const struct spool_report *report)
{
	return report->node ? report->due : MSEC_NEVER;
}

static void put_follower(const struct spool_report *report, struct report_backlog row)
{
	struct file_input *files = report->files;
	struct follower_backlog backlog = follower_backlog(files->follower);

	file_input_dismiss(files, holders_take_dismissed(node_holders(report->node), &report->follower).lost);
	row.kind = BACKLOG_FILE;
	row.group = report->follower;
	row.records = REPORT_UNKNOWN;
	row.bytes = backlog.bytes;
	row.lost = files->gaps.count;
	if (backlog.problem.path)
		row.stall = backlog.problem.kind == FOLLOWER_NO_MATCH ? STALL_NO_FILE : STALL_UNREADABLE;
	row.detail = name_or_empty(report, backlog.problem.path ? backlog.problem.path : files->gaps.last);
	holders_put(node_holders(report->node), HOLDER_OWN, &row);
}

void spool_report_update(struct spool_report *report, msec now, struct spool_figures figures, enum report_fate fate)
{
	if (!report->node)
		return;
	struct report_backlog row = {.stream = report->stream,
		.name = name_or_empty(report, report->name),
		.label = name_or_empty(report, report->label),
		.members = 1,
		.fate = fate};

	report->due = now + UPDATE_EVERY;
	if (report->files->follower)
		put_follower(report, row);
	row.kind = BACKLOG_SPOOL;
	row.group = report->spool;
	row.records = figures.records;
	row.stall = figures.stall;
	if (figures.records == REPORT_UNKNOWN) {
		row.bytes = REPORT_UNKNOWN;
	} else if (figures.records > 0) {
		row.bytes = figures.size.bytes;
		row.oldest_age = msec_max(now - figures.size.written_at, 0);
	}
	holders_put(node_holders(report->node), HOLDER_OWN, &row);
}

void spool_report_end(struct spool_report *report, msec now, const struct producer *producer, int status)
{
	struct report_backlog row;

	if (!report->node || !holders_find(node_holders(report->node), now, &report->spool, &row))
		return;
	const struct produce_settings *settings = report->files->settings;

	if (producer)
		holders_sum_groups(producer, now, &row);
	if (status == EXIT_IO ||
		((settings->follow || settings->files.count > 0) && status != EXIT_YES && status < EXIT_DEADLINE))
		row.stall = STALL_ENDED;
	holders_put(node_holders(report->node), HOLDER_OWN, &row);
}
