/* spool_report.c - see spool_report.h. */
#include "cmd/mosaik-produce/spool_report.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/mosaik-produce/spool.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/session/session.h"
#include "core/base/minmax.h"
#include "disk/journal/inbox_census.h"
#include "io/local/local.h"
#include "node/known_stores.h"

#define LOST_FILE "lost-records"
#define GROUP_LOSSES_FILE "group-losses"
#define LOST_NUMBERS 4
#define NSEC_PER_MSEC 1000000
#define UPDATE_EVERY 1000 /* msec */
#define IMPORT_WITHIN 2000 /* msec after which a running producer lists enqueued records */
#define STORING_POLL 20 /* msec */

static struct bytes name_or_empty(const struct spool_report *report, const char *text)
{
	return report->name[0] && card_is_name(bytes_of_text(text)) ? bytes_of_text(text) : bytes_of(NULL, 0);
}

static struct own_holder open_holder(const struct journal_label *place, struct id id, const char *epoch_file)
{
	uint64_t epoch = place->directory ? journal_label_read_number(place, epoch_file) : 0;

	return (struct own_holder){id, epoch_file, epoch, epoch};
}

/* The key of -i outlives the spool, so the time of the first start distinguishes one spool from the next. */
static struct id add_origin(const struct spool_report *report, const struct id *owner)
{
	struct runtime *runtime = report->files->runtime;
	uint64_t wall = (uint64_t)runtime_wall(runtime);
	uint64_t created = report->place.directory ? journal_label_read_number(&report->place, "created") : wall;
	uint8_t number[sizeof created];

	if (created == 0 && journal_label_write_number(&report->place, "created", wall) == 0)
		created = wall;
	if (report->place.directory)
		known_publish_origin(report->node, runtime_now(runtime), &report->place.stream,
			(struct known_origin){created, true});
	bytes_put_be64(number, created);
	return id_derive(owner, bytes_of(number, sizeof number));
}

/* The id is stored, because that of the spool changes when --replicated adopts it, although the positions remain. */
static struct id follower_id(const struct spool_report *report)
{
	uint64_t first_spool = report->files->follower ? journal_label_read_number(&report->place, "follower") : 0;
	uint8_t number[sizeof first_spool];

	if (report->files->follower && first_spool == 0) {
		first_spool = bytes_get_be64(report->spool.id.byte);
		(void)journal_label_write_number(&report->place, "follower", first_spool);
	}
	bytes_put_be64(number, first_spool);
	return id_derive(&report->place.stream, bytes_of(number, sizeof number));
}

static void load_lost(struct spool_report *report)
{
	uint64_t number[LOST_NUMBERS];

	journal_label_read_numbers(&report->place, LOST_FILE, number, LOST_NUMBERS);
	report->lost = report->stored_lost = number[0];
	report->group_losses = journal_label_read_number(&report->place, GROUP_LOSSES_FILE);
	report->files->gate->spool->counted = (struct counted_damage){{number[1], number[2]}, number[3], .awaited = number[3]};
}

static void store_lost(struct spool_report *report, const struct counted_damage *counted)
{
	const uint64_t number[LOST_NUMBERS] = {report->lost, counted->span.first, counted->span.end, counted->records};

	if (report->lost != report->stored_lost &&
		journal_label_write_numbers(&report->place, LOST_FILE, number, LOST_NUMBERS) == 0)
		report->stored_lost = report->lost;
}

static void store_group_losses(struct spool_report *report, struct group_totals totals)
{
	uint64_t sum = totals.lost + totals.failed - u64_min(totals.blocked, totals.failed); /* blocked records stay */

	if (sum != report->group_losses && journal_label_write_number(&report->place, GROUP_LOSSES_FILE, sum) == 0)
		report->group_losses = sum;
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
}

bool spool_report_expects_server(const struct common *common)
{
	return common->peers.count + options_contacts(common).count > 0 || common->ways != 0 ||
		(!common->no_local && local_has_had_server(&common->network));
}

static bool is_in_phase(const struct spool_report *report, enum holder_phase phase)
{
	return holders_phase(node_holders(report->node), &report->spool.id) == phase ||
		holders_phase(node_holders(report->node), &report->follower.id) == phase;
}

bool spool_report_is_due(const struct spool_report *report, msec now)
{
	return now >= spool_report_deadline(report);
}

msec spool_report_deadline(const struct spool_report *report)
{
	if (!report->place.directory)
		return MSEC_NEVER;
	return is_in_phase(report, HOLDER_DISMISSED) ? 0 : report->due;
}

/* Returns whether there is a new dismissal. The epoch is stored before the counts, so that no crash applies it twice. */
static bool take_dismissal(const struct spool_report *report, struct own_holder *holder, struct holder_counts *out)
{
	struct report_backlog figures = {0};
	bool is_new = holders_phase(node_holders(report->node), &holder->id) == HOLDER_DISMISSED &&
		holders_find(node_holders(report->node), 0, &holder->id, &figures);

	holder->epoch += is_new;
	if (holder->epoch != holder->stored_epoch &&
		journal_label_write_number(&report->place, holder->epoch_file, holder->epoch) == 0)
		holder->stored_epoch = holder->epoch;
	*out = figures.dismissed;
	return is_new;
}

static struct report_backlog row_of(const struct spool_report *report, enum backlog_kind kind, enum report_fate fate)
{
	return (struct report_backlog){.stream = report->place.stream,
		.name = name_or_empty(report, report->name),
		.label = name_or_empty(report, report->label),
		.members = 1,
		.kind = kind,
		.fate = fate};
}

struct report_backlog spool_report_inbox(struct spool_report *report, const struct produce_settings *settings,
	const char *stream)
{
	init(report, settings, stream);
	struct report_backlog row = row_of(report, BACKLOG_INBOX, FATE_LEFT);

	row.group = inbox_census_id(&report->place);
	row.bytes = REPORT_UNKNOWN;
	return row;
}

static void put(const struct spool_report *report, const struct own_holder *holder, struct report_backlog row, bool is_stored)
{
	row.group = holder->id;
	row.epoch = holder->epoch;
	row.version = (uint64_t)runtime_wall(report->files->runtime);
	holders_put(node_holders(report->node), &row);
	if (is_stored && holder->epoch == holder->stored_epoch)
		holders_settle(node_holders(report->node), &holder->id);
}

/* The counts that the groups had become those of the spool. */
static void put_lost_offsets(struct spool_report *report)
{
	const struct spool *spool = report->files->gate->spool;
	const struct journal_spool *disk = spool->journal;
	struct report_backlog row = row_of(report, BACKLOG_SPOOL, FATE_LEFT);

	if (!spool->producer || !disk->has_lost_offsets)
		return;
	report->lost += report->group_losses;
	row.records = row.bytes = REPORT_UNKNOWN;
	row.stall = STALL_NO_OFFSETS;
	put(report, &(struct own_holder){.id = id_derive(&report->spool.id, bytes_of_text("offsets"))}, row, true);
}

void spool_report_open(struct spool_report *report, struct file_input *files, const char *stream, const struct id *identity)
{
	const struct produce_settings *settings = files->settings;

	init(report, settings, stream);
	report->node = runtime_node(files->runtime);
	report->files = files;
	struct id owner = id_derive(&report->place.stream, bytes_of(identity->byte, ID_SIZE));

	if (settings->common.identity_path && !settings->replicated)
		owner = add_origin(report, &owner);
	if (report->place.directory)
		load_lost(report);
	report->spool = open_holder(&report->place, owner, "spool-epoch");
	report->follower = open_holder(&report->place, follower_id(report), "gaps-epoch");
	if (report->place.directory)
		put_lost_offsets(report);
}

/* A deleted or replaced inbox keeps its last count, which status then reports as a loss. */
static void change_inbox(struct spool_report *report, struct id id)
{
	struct report_backlog last;

	if (!id_equal(&id, &report->inbox.id) && holders_find(node_holders(report->node), 0, &report->inbox.id, &last)) {
		last.fate = FATE_LEFT;
		put(report, &report->inbox, last, true);
	}
	report->inbox.id = id;
}

/* Returns whether the inbox was deleted or moved in this run, possibly with records that no census has counted. */
static bool put_inbox(struct spool_report *report, enum report_fate fate)
{
	struct inbox_census census = inbox_census_take_own(&report->place, fate == FATE_PRESENT ? IMPORT_WITHIN : 0);
	struct report_backlog row = row_of(report, BACKLOG_INBOX, fate);

	if (census.error == 0 || census.error == ENOENT)
		change_inbox(report, census.error == 0 ? inbox_census_id(&report->place) : (struct id){{0}});
	row.records = census.records;
	row.bytes = REPORT_UNKNOWN;
	row.oldest_age = msec_min(census.oldest_age, REPORT_SPAN_MAX);
	if (fate == FATE_PRESENT && row.records > 0 && report->files->gate->spool->phase == SPOOL_DRAINING)
		row.stall = STALL_NOT_IMPORTED;
	if (!id_is_zero(&report->inbox.id) && census.error == 0) /* after an error, the last count stays */
		put(report, &report->inbox, row, true);
	if (report->first_inbox == 0)
		report->first_inbox = census.stamp;
	return census.stamp != report->first_inbox && (census.stamp != 0 || census.error == ENOENT);
}

static void put_follower(struct spool_report *report, enum report_fate fate)
{
	static const enum backlog_stall stall_of[] = {[FOLLOWER_NO_MATCH] = STALL_NO_FILE,
		[FOLLOWER_UNREADABLE] = STALL_UNREADABLE,
		[FOLLOWER_LONG_LINE] = STALL_LONG_LINE};
	struct file_input *files = report->files;
	struct follower_backlog backlog = follower_backlog(files->follower);
	struct report_backlog row = row_of(report, BACKLOG_FILE, fate);
	struct holder_counts dismissed;

	(void)take_dismissal(report, &report->follower, &dismissed);
	file_input_dismiss(files, u64_min(dismissed.lost, files->gaps.count));
	row.records = backlog.lines;
	row.oldest_age = msec_min(msec_max(runtime_wall(files->runtime) - (msec)(backlog.written_by / NSEC_PER_MSEC), 0),
		REPORT_SPAN_MAX);
	row.bytes = backlog.bytes;
	row.lost = files->gaps.count;
	if (backlog.problem.path)
		row.stall = stall_of[backlog.problem.kind];
	row.detail = name_or_empty(report, backlog.problem.path ? backlog.problem.path : files->gaps.last);
	put(report, &report->follower, row, files->gaps.count == files->gaps.stored);
}

/* Returns whether the spool's own count and the ledger of a plain producer are stored with all dismissals. */
static bool update_counts(struct spool_report *report, msec now)
{
	struct spool *spool = report->files->gate->spool;
	struct holder_counts dismissed;
	bool is_dismissed = take_dismissal(report, &report->spool, &dismissed);
	uint64_t own = u64_min(dismissed.lost, report->lost);

	dismissed.lost -= own;
	report->lost = report->lost - own + spool->lost;
	spool->lost = 0;
	store_lost(report, &spool->counted);
	if (is_dismissed && spool->producer) {
		holders_dismiss_groups(spool->producer, now, dismissed);
		spool_maintain(spool, now);
		report->awaited_offsets = spool_state(spool).offsets_put;
	}
	return report->lost == report->stored_lost && spool_state(spool).offsets_synced >= report->awaited_offsets;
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
	struct report_backlog row = row_of(report, BACKLOG_SPOOL, fate);
	struct spool *spool = report->files->gate->spool;
	const struct journal_spool *disk = spool->journal;
	bool has_lost_inbox = put_inbox(report, fate);

	if (report->files->follower)
		put_follower(report, fate);
	row.offset = journal_synced(disk->journal);
	row.records = figures.records;
	row.stall = has_lost_inbox || journal_lacks_files(disk->journal) ? STALL_DELETED : figures.stall;
	if (row.stall == STALL_NONE && figures.missing_source && fate == FATE_PRESENT) {
		row.stall = STALL_NO_SOURCE;
		row.detail = name_or_empty(report, figures.missing_source);
	}
	if (figures.records == REPORT_UNKNOWN) {
		row.bytes = REPORT_UNKNOWN;
	} else if (figures.records > 0) {
		row.bytes = figures.size.bytes;
		row.oldest_age = msec_max(now - figures.size.written_at, 0);
	}
	spool->lost += figures.long_records - report->long_records;
	report->long_records = figures.long_records;
	bool is_stored = update_counts(report, now);

	if (spool->producer)
		row.groups = holders_group_totals(spool->producer, now);
	store_group_losses(report, row.groups);
	row.lost = report->lost;
	put(report, &report->spool, row, is_stored);
	report->due = now + (is_in_phase(report, HOLDER_STORING) && figures.stall == STALL_NONE ? STORING_POLL : UPDATE_EVERY);
}

void spool_report_end(struct spool_report *report, msec now, const struct producer *producer, int status)
{
	if (!report->node)
		return;
	const struct produce_settings *settings = report->files->settings;
	struct report_backlog row = row_of(report, BACKLOG_SPOOL, FATE_LEFT);
	const struct holder_ending ending = {.producer = producer,
		.has_disk = holders_find(node_holders(report->node), now, &report->spool.id, &row),
		.is_service = settings->follow || settings->collect || settings->files.count > 0,
		.cause = status == EXIT_IO                              ? HOLDER_IO_ERROR
			: status == EXIT_YES || status >= EXIT_DEADLINE ? HOLDER_STOPPED
									: HOLDER_ERROR};

	if (!holders_conclude(&ending, now, &row))
		return;
	if (ending.has_disk && (row.lost > 0 || row.failed > 0 || report->files->gaps.count > 0) &&
		!holders_choose_server(node_catalog(report->node), &row, &(struct id_table){0}))
		warn("no daemon is running, so 'mosaik status' cannot report the lost or failed records of '%s'",
			settings->data);
	put(report, &report->spool, row, false); /* this frees the texts that `row` has borrowed */
	if (ending.has_disk)
		put_inbox(report, FATE_LEFT); /* --enqueue has left its report to this process until the journal closed */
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

	if (report->node && holders_find(node_holders(report->node), 0, &report->spool.id, &row) && row.stall == STALL_ENDED &&
		spool_report_expects_server(session->common))
		session->linger = (struct session_linger){awaits_server, linger_deadline, session};
}
