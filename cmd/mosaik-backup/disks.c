/*
 * disks.c - see disks.h.
 */
#include "cmd/mosaik-backup/disks.h"

#include <inttypes.h>

#include "client/backup/backup_stream.h"
#include "core/base/minmax.h"
#include "program/client/view.h"
#include "program/options/exit.h"
#include "disk/journal/disk_reserve.h"

#define SURVEY_TIMEOUT 2000  /* msec; a suspended node never responds */
#define MEASURED_WITHIN 3000 /* msec until every replica has measured its disk again */
#define CATCH_UP_WITHIN 3000 /* msec */
#define CATCH_UP_POLL 100    /* msec */

struct inquiry {
	const struct backup_target *store;
	enum { COUNT_SHORT, REPORT_SHORT, COUNT_BEHIND, REPORT_FULL } task;
	uint64_t size, unmeasured, version;
	msec delay;
	size_t short_of_space, behind;
	size_t voters, confirmed; /* of the voters, those that have stored `version` */
	bool has_reported_quorum;
};

static void report_quorum(struct inquiry *inquiry, const struct group_status *status)
{
	if (inquiry->has_reported_quorum || status->health.level != HEALTH_DOWN || status->voters_up > status->voters / 2)
		return;
	report("no-leader", (const char *const[]){"see 'Recover from quorum loss' in mosaik-recovery(7)", NULL},
		"%s '%s' has no quorum, with %u of %u voters up", backup_kind_name(inquiry->store->shape.kind),
		inquiry->store->name, status->voters_up, status->voters);
	inquiry->has_reported_quorum = true;
}

static uint64_t space_needed(const struct inquiry *inquiry, uint64_t used)
{
	if (inquiry->store->shape.kind == BACKUP_STREAM)
		return backup_stream_restore_space(inquiry->size, DISK_RESERVE_SIZE, used);
	return backup_restore_space(inquiry->size, used);
}

/* A replica finds its disk full only when it writes, which may be after it has applied the restore. */
static bool is_behind(const struct inquiry *inquiry, const struct overview_replica *replica)
{
	return replica->condition != CONDITION_DISK_FULL &&
		(replica->report.status.position < inquiry->version || replica->is_storing);
}

static void examine(struct inquiry *inquiry, const struct overview_replica *replica)
{
	const struct report_group *group = &replica->report;
	const char *kind = backup_kind_name(inquiry->store->shape.kind), *name = inquiry->store->name;
	char short_id[ID_SHORT_SIZE];
	const char *host = replica->node->host[0] ? replica->node->host : short_id;
	uint64_t needed;

	id_format_short(&replica->node->peer, short_id);
	if (inquiry->task == REPORT_FULL && inquiry->version > 0 && (!replica->has_report || is_behind(inquiry, replica)))
		warn("%s '%s' is restored on a quorum, but %s has not confirmed that it stores the data; see 'mosaik status'",
			kind, name, host);
	if (!replica->has_report)
		return;
	if (inquiry->task == COUNT_BEHIND) {
		inquiry->behind += is_behind(inquiry, replica);
		return;
	}
	if (inquiry->task == REPORT_FULL) {
		if (inquiry->version == 0)
			report_quorum(inquiry, &group->status);
		inquiry->voters = u64_max(inquiry->voters, group->status.voters);
		inquiry->confirmed += group->status.role != RAFT_LEARNER && !is_behind(inquiry, replica);
		if (replica->condition != CONDITION_DISK_FULL)
			return;
		report("disk-full", NULL, "%s has a full disk, which affects %s '%s'; %s", host, kind, name,
			inquiry->version > 0 ? "the store is restored, but that host needs free space"
					     : "free some space on that host, and restore again");
		inquiry->short_of_space++;
		return;
	}
	if (group->disk_free == UINT64_MAX)
		return;
	/* The reserve belongs to the data directory, so the size of a stream does not include it. */
	bool shares_reserve = inquiry->store->shape.kind == BACKUP_STREAM;

	needed = space_needed(inquiry, group->disk_used + (shares_reserve ? DISK_RESERVE_SIZE : 0));
	if (group->disk_free >= needed && group->disk_free - needed >= inquiry->unmeasured)
		return;
	inquiry->short_of_space++;
	if (inquiry->task == REPORT_SHORT)
		report("no-space", NULL,
			"%s needs %" PRIu64 " MiB of free disk space to restore %s '%s', and has %" PRIu64 " MiB", host,
			needed / MIB + (needed % MIB != 0), kind, name, group->disk_free / MIB);
}

static void ask_replicas(struct catalog_client *client, struct inquiry *inquiry)
{
	struct network_view view = view_open(client, REPORT_OF_GROUPS | REPORT_OF_MEMBERS);
	const struct overview_store *store = id_table_get(&view.overview.stores, &inquiry->store->id);

	survey_want_replicas(view.survey, &inquiry->store->id);
	view_ask(&view, SURVEY_TIMEOUT);
	for (size_t i = 0; store && i < store->replicas.count; i++)
		examine(inquiry, store->replicas.slot[i].value);
	view_close(&view);
}

static void await_version(struct catalog_client *client, struct inquiry inquiry)
{
	msec until = catalog_client_now(client) + CATCH_UP_WITHIN;

	inquiry.task = COUNT_BEHIND;
	while (catalog_client_fetch(client)) {
		inquiry.behind = 0;
		ask_replicas(client, &inquiry);
		if (inquiry.behind == 0 || catalog_client_now(client) >= until)
			break;
		catalog_client_fetch_at(client, catalog_client_now(client) + CATCH_UP_POLL);
	}
	catalog_client_fetch_at(client, catalog_client_now(client));
}

/* Returns how many replicas are short of space. If no node answers, the restore itself reports that. */
static size_t inquire(const struct backup_settings *settings, struct inquiry inquiry)
{
	struct catalog_client client = {.common = settings->common};

	client.common.has_wait = false;
	if (client.common.timeout != MSEC_NEVER)
		client.common.timeout += inquiry.delay + (inquiry.version > 0 ? CATCH_UP_WITHIN + SURVEY_TIMEOUT : 0);
	catalog_client_open(&client);
	if (inquiry.delay > 0)
		catalog_client_fetch_at(&client, catalog_client_now(&client) + inquiry.delay);
	if (inquiry.version > 0)
		await_version(&client, inquiry);
	if (catalog_client_fetch(&client))
		ask_replicas(&client, &inquiry);
	if (inquiry.version > 0 && inquiry.voters == 0)
		warn("%s '%s' is restored on a quorum, but no voter has answered since; see 'mosaik status'",
			backup_kind_name(inquiry.store->shape.kind), inquiry.store->name);
	else if (inquiry.version > 0 && inquiry.confirmed < inquiry.voters)
		warn("%s '%s' is restored on a quorum, but only %zu of %zu voters have confirmed it; see 'mosaik status'",
			backup_kind_name(inquiry.store->shape.kind), inquiry.store->name, inquiry.confirmed, inquiry.voters);
	(void)catalog_client_close(&client, EXIT_YES);
	return inquiry.short_of_space;
}

bool disks_have_room(const struct backup_settings *settings, const struct backup_target *store, uint64_t size,
	uint64_t *unmeasured)
{
	struct inquiry inquiry = {.store = store, .task = COUNT_SHORT, .size = size, .unmeasured = *unmeasured};

	if (*unmeasured == 0 || inquire(settings, inquiry) > 0) {
		inquiry.task = REPORT_SHORT;
		inquiry.delay = *unmeasured > 0 ? MEASURED_WITHIN : 0;
		inquiry.unmeasured = *unmeasured = 0;
		if (inquire(settings, inquiry) > 0)
			return false;
	}
	*unmeasured += space_needed(&inquiry, 0);
	return true;
}

bool disks_report_full(const struct backup_settings *settings, const struct backup_target *store, uint64_t version)
{
	return inquire(settings, (struct inquiry){.store = store, .task = REPORT_FULL, .version = version}) > 0;
}
