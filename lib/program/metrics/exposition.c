/*
 * exposition.c - see exposition.h.
 */
#include "program/metrics/exposition.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "mesh/access/access_policy.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "mesh/discovery/pool_note.h"
#include "mesh/discovery/replica_note.h"

struct exposed {
	struct report_item item;
	struct id subject; /* the group, stream or CA in its labels */
	uint64_t parts;              /* REPORT_NODE: faults. REPORT_CONSUMER: producers that it reads from */
	uint64_t uptime;             /* seconds */
	uint64_t online, leads, voters, voters_up, disk_fault, survives; /* from item.group.status */
	uint64_t jobs_lost, jobs_retrying, jobs_age; /* the age is in seconds */
	uint64_t jobs_finished, jobs_delayed, schedules_failed, on_hold;
	uint64_t memory, quota; /* from the SIZE item of a group */
	uint64_t policy_version, is_enforcing;                           /* from item.access.policy, which is not kept */
	size_t labels_at, labels_size; /* in the text of all labels; see print_items */
};

/* ---- metrics ---- */

/* The other kinds describe the whole node. */
static bool has_labels(enum report_kind kind)
{
	return kind != REPORT_NODE && kind != REPORT_COUNTS && kind != REPORT_REFUSALS && kind != REPORT_MEMORY &&
		kind != REPORT_ACCOUNT;
}

struct metric {
	enum report_kind of;
	const char *name, *help;
	size_t field; /* offset of the value in struct exposed; a value of UINT64_MAX is omitted */
};

#define FIELD(member) _Generic(((struct exposed *)NULL)->member, uint64_t: offsetof(struct exposed, member))

/* Names that end with _total are counters; the others are gauges. The fields of _seconds_total are in msec. */
static const struct metric metrics[] = {
	{REPORT_NODE, "mosaik_uptime_seconds", "Time since the node started.", FIELD(uptime)},
	{REPORT_NODE, "mosaik_peers", "Nodes in the catalog, including this node.", FIELD(item.node.peers)},
	{REPORT_NODE, "mosaik_neighbours", "Gossip neighbours of this node.", FIELD(item.node.neighbours)},
	{REPORT_NODE, "mosaik_sent_bytes_total", "UDP payload bytes sent.", FIELD(item.node.sent)},
	{REPORT_NODE, "mosaik_received_bytes_total", "UDP payload bytes received.", FIELD(item.node.received)},
	{REPORT_COUNTS, "mosaik_connections_total", "Connections that were opened, by either side.",
		FIELD(item.counted[COUNT_CONNECTIONS])},
	{REPORT_NODE, "mosaik_discovery_messages_total", "Discovery messages sent.", FIELD(item.node.messages)},
	{REPORT_COUNTS, "mosaik_comparisons_total", "Catalog comparisons that found a difference.",
		FIELD(item.counted[COUNT_COMPARISONS])},
	{REPORT_NODE, "mosaik_news_total", "Announcements received.", FIELD(item.node.news)},
	{REPORT_COUNTS, "mosaik_peers_discovered_total", "Nodes that joined.", FIELD(item.counted[COUNT_DISCOVERED])},
	{REPORT_COUNTS, "mosaik_peers_updated_total", "Updates of catalog entries.", FIELD(item.counted[COUNT_UPDATED])},
	{REPORT_COUNTS, "mosaik_peers_departed_total", "Nodes that left or were lost.", FIELD(item.counted[COUNT_DEPARTED])},
	{REPORT_NODE, "mosaik_refused_entries_total", "Catalog entries refused as malformed or badly signed.",
		FIELD(item.node.refused)},
	{REPORT_COUNTS, "mosaik_member_messages_sent_total", "Messages sent to other store members.",
		FIELD(item.counted[COUNT_MEMBER_MESSAGES_SENT])},
	{REPORT_COUNTS, "mosaik_member_messages_received_total", "Messages received from other store members.",
		FIELD(item.counted[COUNT_MEMBER_MESSAGES_RECEIVED])},
	{REPORT_COUNTS, "mosaik_member_sent_bytes_total", "Bytes sent to other store members.",
		FIELD(item.counted[COUNT_MEMBER_BYTES_SENT])},
	{REPORT_COUNTS, "mosaik_member_received_bytes_total", "Bytes received from other store members.",
		FIELD(item.counted[COUNT_MEMBER_BYTES_RECEIVED])},
	{REPORT_NODE, "mosaik_troubles", "Stores that cannot be served, or were damaged; mosaik-catalog top names them.",
		FIELD(parts)},
	{REPORT_COUNTS, "mosaik_failed_requests_total", "Requests of clients that this node answered with an error.",
		FIELD(item.counted[COUNT_FAILED_REQUESTS])},
	{REPORT_COUNTS, "mosaik_commits_total", "Commands of this node's clients that were committed.",
		FIELD(item.counted[COUNT_COMMITS])},
	{REPORT_COUNTS, "mosaik_commit_seconds_total", "Time from those requests to their results.",
		FIELD(item.counted[COUNT_COMMIT_TIME])},
	{REPORT_COUNTS, "mosaik_syncs_total", "Writes to stores whose latency was measured.", FIELD(item.counted[COUNT_SYNCS])},
	{REPORT_COUNTS, "mosaik_sync_seconds_total", "Time until those writes were durable.",
		FIELD(item.counted[COUNT_SYNC_TIME])},
	{REPORT_ACCESS, "mosaik_access_policy_version", "Version of the access policy in force.", FIELD(policy_version)},
	{REPORT_ACCESS, "mosaik_access_stored_policy_version", "Version of the access policy that survives a restart.",
		FIELD(item.access.stored_version)},
	{REPORT_ACCESS, "mosaik_access_enforcing", "Whether the policy refuses peers without a certificate.",
		FIELD(is_enforcing)},
	{REPORT_REFUSALS, "mosaik_access_refusals_sent_total", "Connections that this node refused.",
		FIELD(item.refusals.sent)},
	{REPORT_REFUSALS, "mosaik_access_refusals_received_total", "Links that ended because a peer refused this host.",
		FIELD(item.refusals.received)},
	{REPORT_MEMORY, "mosaik_memory_limit_bytes", "Memory limit of this process.", FIELD(item.memory.limit)},
	{REPORT_MEMORY, "mosaik_memory_budget_bytes", "Part of the limit that stores may fill.", FIELD(item.memory.budget)},
	{REPORT_MEMORY, "mosaik_memory_used_bytes", "Part of the budget that stores fill.", FIELD(item.memory.used)},
	{REPORT_ACCOUNT, "mosaik_memory_pool_bytes", "Size of the pool that all buffers share.", FIELD(item.account.pool)},
	{REPORT_ACCOUNT, "mosaik_memory_states_bytes", "Memory for the content of stores.",
		FIELD(item.account.part[MEMORY_STATES])},
	{REPORT_ACCOUNT, "mosaik_memory_fixed_bytes", "Memory for open stores and consumer groups.",
		FIELD(item.account.part[MEMORY_FIXED])},
	{REPORT_ACCOUNT, "mosaik_memory_connections_bytes", "Memory for connections and the catalog.",
		FIELD(item.account.part[MEMORY_CONNECTIONS])},
	{REPORT_ACCOUNT, "mosaik_memory_views_bytes", "Replaced entries that snapshots retain.",
		FIELD(item.account.part[MEMORY_VIEWS])},
	{REPORT_ACCOUNT, "mosaik_memory_payloads_bytes", "Log entries, messages and pages in the pool.",
		FIELD(item.account.part[MEMORY_PAYLOADS])},
	{REPORT_ACCOUNT, "mosaik_memory_records_bytes", "Records of consumer groups in the pool.",
		FIELD(item.account.part[MEMORY_RECORDS])},
	{REPORT_ACCOUNT, "mosaik_memory_transfers_bytes", "Part of the pool that transfers have reserved.",
		FIELD(item.account.part[MEMORY_TRANSFERS])},
	{REPORT_ACCOUNT, "mosaik_memory_tables_bytes", "Indexes, sessions and requests in the pool.",
		FIELD(item.account.part[MEMORY_TABLES])},
	{REPORT_GROUP, "mosaik_store_memory_bytes", "Estimated memory of the store's content.", FIELD(memory)},
	{REPORT_GROUP, "mosaik_store_quota_bytes", "The --quota of this replica.", FIELD(quota)},
	{REPORT_GROUP, "mosaik_store_online", "Whether this member is the leader or is in contact with one.", FIELD(online)},
	{REPORT_GROUP, "mosaik_store_leads", "Whether this node is the store's leader.", FIELD(leads)},
	{REPORT_GROUP, "mosaik_store_voters", "Members that vote.", FIELD(voters)},
	{REPORT_GROUP, "mosaik_store_voters_up", "Voters that are up.", FIELD(voters_up)},
	{REPORT_GROUP, "mosaik_store_members", "Members.", FIELD(item.group.members)},
	{REPORT_GROUP, "mosaik_store_members_up", "Members that are up.", FIELD(item.group.members_up)},
	{REPORT_GROUP, "mosaik_store_term", "Raft term; grows with every election.", FIELD(item.group.status.term)},
	{REPORT_GROUP, "mosaik_store_version", "Commands that were committed and applied on this node.",
		FIELD(item.group.status.position)},
	{REPORT_GROUP, "mosaik_store_entries", "Entries, jobs in any state, or retained records.", FIELD(item.group.entries)},
	{REPORT_GROUP, "mosaik_store_crashes_tolerated", "Further voters that may fail without a loss of quorum.",
		FIELD(survives)},
	{REPORT_GROUP, "mosaik_store_disk_fault", "Whether the disk of this replica is full or stalled.", FIELD(disk_fault)},
	{REPORT_GROUP, "mosaik_store_disk_used_bytes", "Size of the files of this replica.", FIELD(item.group.disk_used)},
	{REPORT_GROUP, "mosaik_store_disk_free_bytes", "Space available on the file system of this replica.",
		FIELD(item.group.disk_free)},
	{REPORT_GROUP, "mosaik_store_jobs_ready", "Jobs that a worker can take now.", FIELD(item.group.jobs_ready)},
	{REPORT_GROUP, "mosaik_store_jobs_running", "Jobs that workers hold.", FIELD(item.group.jobs_running)},
	{REPORT_GROUP, "mosaik_store_jobs_failed", "Jobs that reached the retry limit.", FIELD(item.group.jobs_failed)},
	{REPORT_GROUP, "mosaik_store_jobs_retrying", "Jobs that wait for their next attempt.", FIELD(jobs_retrying)},
	{REPORT_GROUP, "mosaik_store_jobs_delayed", "Jobs that wait for their time or their next attempt.",
		FIELD(jobs_delayed)},
	{REPORT_GROUP, "mosaik_store_schedules_failed", "Repeating jobs whose last run has failed.", FIELD(schedules_failed)},
	{REPORT_GROUP, "mosaik_store_jobs_lost", "Jobs that the capacity evicted, and that were not dismissed.",
		FIELD(jobs_lost)},
	{REPORT_GROUP, "mosaik_store_jobs_oldest_age_seconds", "Time for which the oldest ready job has waited.",
		FIELD(jobs_age)},
	{REPORT_GROUP, "mosaik_store_jobs_finished_total", "Jobs that were completed or taken.", FIELD(jobs_finished)},
	{REPORT_GROUP, "mosaik_store_on_hold", "Whether the queue was paused with pause.", FIELD(on_hold)},
	{REPORT_GROUP, "mosaik_store_locks_held", "Network-wide locks that have a holder.", FIELD(item.group.locks_held)},
	{REPORT_PRODUCER, "mosaik_produced_records_total", "Records that this producer or leader has written to the stream.",
		FIELD(item.producer.records)},
	{REPORT_PRODUCER, "mosaik_produced_consumers", "Connected consumers.", FIELD(item.producer.subscribers)},
	{REPORT_PRODUCER, "mosaik_produced_waiting", "Consumers that wait for a free slot.", FIELD(item.producer.waiting)},
	{REPORT_CONSUMER, "mosaik_consumed_producers", "Producers that the stream is read from.", FIELD(parts)},
};

static const struct backlog_metric {
	const char *name, *help;
} backlog_metrics[] = {
	{"mosaik_backlog_records", "Records that the consumer group has not finished."},
	{"mosaik_backlog_bytes", "Approximate size of the records from the group's offset on."},
	{"mosaik_backlog_oldest_age_seconds", "Age of the group's oldest unfinished record."},
	{"mosaik_backlog_in_flight_records", "Records that the group's members hold."},
	{"mosaik_backlog_failed_records", "Records that reached the retry limit, and were not dismissed."},
	{"mosaik_backlog_lost_records", "Records that were dropped unfinished, or gaps in files, that were not dismissed."},
	{"mosaik_backlog_stalled", "1 if a spool, a follower of files or an ordered group cannot continue, or has vanished."},
	{"mosaik_backlog_members", "Connected members of the group."},
	{"mosaik_backlog_archive", "1 if the stream is retained and has no consumer group."},
	{"mosaik_backlog_blocked_keys", "Keys of an ordered group that a failed record blocks."},
	{"mosaik_backlog_no_file", "1 if a pattern of a follower matches no file."},
	{"mosaik_backlog_no_source", "1 if a collector has found no producer."},
	{"mosaik_backlog_on_hold", "1 if the group was paused with pause."},
	{"mosaik_backlog_finished_records_total", "Records that the group has acknowledged at its present producer or leader."},
	{"mosaik_backlog_delayed_records", "Records of the group that wait for their next attempt."},
};

/* n: an index into backlog_metrics. */
static uint64_t backlog_value(const struct backlog_row *row, size_t n)
{
	bool lacks_file = row->fate == FATE_PRESENT && row->stall == STALL_NO_FILE;
	bool lacks_source = row->fate == FATE_PRESENT && row->stall == STALL_NO_SOURCE;
	bool is_stalled = row->fate == FATE_VANISHED || row->fate == FATE_REPLACED ||
		(backlogs_is_stalled(row) && !lacks_file && !lacks_source);
	bool is_group = row->kind == BACKLOG_GROUP && !id_is_zero(&row->group);
	const uint64_t values[] = {row->records, row->bytes, backlogs_oldest_seconds(row), row->in_flight, row->failed,
		row->lost, is_stalled, row->members, row->is_archive, row->blocked, lacks_file, lacks_source,
		is_group ? row->is_on_hold : REPORT_UNKNOWN, is_group ? row->finished : REPORT_UNKNOWN,
		is_group ? row->delayed : REPORT_UNKNOWN};

	static_assert(sizeof values / sizeof *values == sizeof backlog_metrics / sizeof *backlog_metrics,
		"one value for each metric");
	return values[n];
}

static struct exposed exposed_group(const struct report_group *group)
{
	const struct group_status *status = &group->status;

	return (struct exposed){.subject = group->id,
		.jobs_lost = group->has_job_history ? group->jobs_lost : UINT64_MAX,
		.jobs_retrying = group->has_job_history ? group->jobs_retrying : UINT64_MAX,
		.jobs_age = group->has_job_history && group->jobs_age != UINT64_MAX ? group->jobs_age / 1000 : UINT64_MAX,
		.jobs_finished = group->jobs_finished > 0 ? group->jobs_finished : UINT64_MAX,
		.jobs_delayed = group->has_job_history ? u64_max(group->jobs_delayed, group->jobs_retrying) : UINT64_MAX,
		.schedules_failed = group->has_job_history ? group->schedules_failed : UINT64_MAX,
		.on_hold = group->has_job_history ? group->is_on_hold : UINT64_MAX,
		.memory = UINT64_MAX,
		.quota = UINT64_MAX,
		.online = status->online,
		.leads = status->role == RAFT_IS_LEADER,
		.disk_fault = condition_is_disk_fault(status->health.own),
		.survives = status->health.survives,
		.voters = status->voters,
		.voters_up = status->voters_up};
}

/* Faults and channels are only counted, in the item that precedes them. */
void exposition_add(void *self, const struct id *peer, const struct report_item *item)
{
	struct exposition *exposition = self;
	struct exposed *last = exposition->count > 0 ? &exposition->item[exposition->count - 1] : NULL;
	struct exposed added = {.parts = 0};
	struct access_policy policy;

	if (item->kind == REPORT_BACKLOG || item->kind == REPORT_HOLDER) {
		if (!item->backlog.is_copy)
			backlogs_add(&exposition->backlogs, peer, &item->backlog);
		return;
	}
	if (item->kind == REPORT_SIZE && last && id_equal(&last->subject, &item->size.group)) {
		last->memory = item->size.bytes;
		last->quota = item->size.quota;
	}
	if (item->kind == REPORT_ABSENT) {
		overview_add_absent(&exposition->absent, &item->absent);
		return;
	}
	if (item->kind == REPORT_NODE)
		snprintf(exposition->version, sizeof exposition->version, "%.*s", (int)item->node.version.size,
			item->node.version.size > 0 ? (const char *)item->node.version.data : "");
	if (item->kind == REPORT_TROUBLE || item->kind == REPORT_CHANNEL) {
		if (last)
			last->parts += item->kind == REPORT_TROUBLE || item->channel.state == CHANNEL_RUNNING;
		return;
	}
	if (item->kind == REPORT_NODE)
		added.uptime = (uint64_t)(item->node.uptime / 1000);
	else if (item->kind == REPORT_GROUP)
		added = exposed_group(&item->group);
	else if (item->kind == REPORT_PRODUCER)
		added.subject = item->producer.stream;
	else if (item->kind == REPORT_CONSUMER)
		added.subject = item->consumed_stream;
	else if (item->kind == REPORT_ACCESS && access_policy_decode(item->access.policy, &policy) == OK)
		added = (struct exposed){.subject = policy.ca,
			.policy_version = policy.version,
			.is_enforcing = policy.is_enforcing};
	else if (has_labels(item->kind))
		return;
	added.item = *item;
	exposition->item = memory_grow(exposition->item, &exposition->capacity, exposition->count + 1,
		sizeof *exposition->item);
	exposition->item[exposition->count++] = added;
}

void exposition_add_remote(struct exposition *exposition, const struct card *from, const struct report_backlog *backlog)
{
	const char *name = replica_note_stream_name(from, &backlog->stream);
	char stream[ID_SHORT_SIZE], peer[ID_SHORT_SIZE];

	backlogs_add(&exposition->backlogs, &from->peer, backlog);
	struct backlog_row *row = &exposition->backlogs.row[exposition->backlogs.count - 1];

	id_format_short(&backlog->stream, stream);
	id_format_short(&from->peer, peer);
	snprintf(row->name, sizeof row->name, "%s", name ? name : stream);
	snprintf(row->detail, sizeof row->detail, "%s", from->host ? from->host : peer);
	row->stream = id_derive(&backlog->stream, bytes_of_text(row->detail));
}

void exposition_fini(struct exposition *exposition)
{
	memory_free(exposition->item);
	backlogs_fini(&exposition->backlogs);
	id_table_free_all(&exposition->absent);
	*exposition = (struct exposition){.count = 0};
}

/* ---- printing ---- */

static void print_label(const char *name, struct bytes value, FILE *out)
{
	fputs(name, out);
	fputs("=\"", out);
	for (size_t i = 0; i < value.size; i++) {
		if (value.data[i] == '\\' || value.data[i] == '"')
			putc('\\', out);
		putc(value.data[i] == '\n' ? ' ' : value.data[i], out);
	}
	putc('"', out);
}

/* Uses the short id if there is no name, as with --no-names. */
static void print_labels(const struct card *card, enum report_kind kind, const struct id *id, FILE *out)
{
	const char *name = kind == REPORT_GROUP ? card_name(card, id) : replica_note_stream_name(card, id);
	char short_id[ID_SHORT_SIZE];

	id_format_short(id, short_id);
	if (kind == REPORT_ACCESS) {
		print_label("{ca", bytes_of_text(short_id), out);
	} else if (kind == REPORT_GROUP) {
		struct group_name read = group_name_read(name ? name : short_id);

		print_label("{kind", read.kind, out);
		print_label(",store", read.name, out);
	} else {
		print_label("{stream", bytes_of_text(name ? name : short_id), out);
	}
	putc('}', out);
}

/* Label sets must be unique, so of stores that differ only in their types or keys, only the first is printed. */
static void drop_namesakes(struct exposition *exposition, const struct card *card)
{
	struct id_table seen = {0};
	size_t kept = 0;

	for (size_t i = 0; i < exposition->count; i++) {
		const struct exposed *one = &exposition->item[i];
		const char *listed = one->item.kind == REPORT_GROUP ? card_name(card, &one->subject) : NULL;

		if (listed) {
			struct id key = group_name_key(listed);

			if (id_table_get(&seen, &key))
				continue;
			id_table_put(&seen, &key, exposition);
		}
		exposition->item[kept++] = *one;
	}
	exposition->count = kept;
	id_table_fini(&seen);
}

static const char *type_of(const char *name)
{
	size_t size = strlen(name), total = sizeof "_total" - 1;

	return size > total && strcmp(name + size - total, "_total") == 0 ? "counter" : "gauge";
}

static void print_metric(const struct exposition *exposition, const struct metric *metric, const char *labels, FILE *out)
{
	bool is_first = true;
	bool is_msec = strstr(metric->name, "_seconds_total") != NULL;

	for (size_t i = 0; i < exposition->count; i++) {
		const struct exposed *one = &exposition->item[i];
		uint64_t value;

		memcpy(&value, (const char *)one + metric->field, sizeof value);
		if (one->item.kind != metric->of || value == UINT64_MAX)
			continue;
		if (is_first)
			fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", metric->name, metric->help, metric->name,
				type_of(metric->name));
		is_first = false;
		fputs(metric->name, out);
		fwrite(labels + one->labels_at, 1, one->labels_size, out);
		if (is_msec)
			fprintf(out, " %.3f\n", (double)value / 1000);
		else
			fprintf(out, " %" PRIu64 "\n", value);
	}
}

/* An item has many series, so its labels are formatted once. */
static void print_items(struct exposition *exposition, const struct card *card, FILE *out)
{
	char *labels = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&labels, &size);

	ASSERT(file != NULL);
	for (size_t i = 0; i < exposition->count; i++) {
		struct exposed *one = &exposition->item[i];

		one->labels_at = size;
		if (has_labels(one->item.kind))
			print_labels(card, one->item.kind, &one->subject, file);
		fflush(file);
		one->labels_size = size - one->labels_at;
	}
	fclose(file);
	for (size_t i = 0; i < sizeof metrics / sizeof *metrics; i++)
		print_metric(exposition, &metrics[i], labels, out);
	free(labels);
}

static void print_backlog_labels(const struct backlogs *backlogs, const struct catalog *catalog, const struct backlog_row *row,
	FILE *out)
{
	const char *name = backlogs_stream_name(catalog, row);
	char stream[ID_SHORT_SIZE], group[ID_SHORT_SIZE] = "";

	id_format_short(&row->stream, stream);
	if (!id_is_zero(&row->group))
		id_format_short(&row->group, group);
	print_label("{stream", bytes_of_text(name ? name : stream), out);
	print_label(",group", bytes_of_text(row->label[0] ? row->label : group), out);
	if (row->kind != BACKLOG_GROUP)
		print_label(",kind", bytes_of_text(backlogs_kind_word(row->kind)), out);
	else if (row->detail[0])
		print_label(",host", bytes_of_text(row->detail), out);
	if (backlogs_is_superseded(backlogs, row)) /* two series must not have the same labels */
		print_label(",id", bytes_of_text(group), out);
	putc('}', out);
}

static void print_backlog_metric(const struct backlogs *backlogs, const struct catalog *catalog, size_t n, FILE *out)
{
	const struct backlog_metric *metric = &backlog_metrics[n];

	if (backlogs->count > 0)
		fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", metric->name, metric->help, metric->name, type_of(metric->name));
	for (size_t i = 0; i < backlogs->count; i++) {
		if (backlog_value(&backlogs->row[i], n) == REPORT_UNKNOWN)
			continue;
		fputs(metric->name, out);
		print_backlog_labels(backlogs, catalog, &backlogs->row[i], out);
		fprintf(out, " %" PRIu64 "\n", backlog_value(&backlogs->row[i], n));
	}
}

static bool has_write_time(const struct backlog_row *row)
{
	return row->fate == FATE_PRESENT && row->sync_time > 0;
}

/* It precedes backlogs_sum, which drops the spools of plain producers. So a spool may still have several rows. */
static void print_write_times(const struct backlogs *backlogs, const struct catalog *catalog, FILE *out)
{
	struct id_table printed = {0};

	for (size_t i = 0; i < backlogs->count; i++) {
		struct backlog_row *row = &backlogs->row[i];
		struct id series = row->label[0] ? id_derive(&row->stream, bytes_of_text(row->label)) : row->group;

		if (!has_write_time(row) || id_table_get(&printed, &series))
			continue;
		if (printed.count == 0)
			fputs("# HELP mosaik_spool_write_seconds Duration of the last write to a spool, with its syncs.\n"
			      "# TYPE mosaik_spool_write_seconds gauge\n",
				out);
		id_table_put(&printed, &series, row);
		fputs("mosaik_spool_write_seconds", out);
		print_backlog_labels(backlogs, catalog, row, out);
		fprintf(out, " %.3f\n", (double)row->sync_time / 1000);
	}
	id_table_fini(&printed);
}

/*
 * A clean departure has the value 0, so that the minimum over all daemons corrects one that has missed the goodbye.
 * A placed store has no such departure.
 */
static void print_absent(const struct id_table *table, FILE *out)
{
	char id[ID_SHORT_SIZE];

	if (table->count > 0)
		fputs("# HELP mosaik_absent 1 if a daemon, or a store or producer with data on disk, has vanished.\n"
		      "# TYPE mosaik_absent gauge\n",
			out);
	for (size_t i = 0; i < table->count; i++) {
		const struct overview_absent *absent = table->slot[i].value;
		bool is_missed = absent->fate == FATE_LEFT ? absent->is_placed : absent->fate < FATE_LEFT && absent->is_durable;

		id_format_short(&table->slot[i].key, id);
		print_label("mosaik_absent{kind", overview_absent_name(absent).kind, out);
		print_label(",name", overview_absent_name(absent).name, out);
		fprintf(out, ",id=\"%s\"} %d\n", id, is_missed);
	}
}

static void print_version(const char *version, FILE *out)
{
	if (!version[0])
		return;
	fputs("# HELP mosaik_build_info The version of this node.\n# TYPE mosaik_build_info gauge\n", out);
	print_label("mosaik_build_info{version", bytes_of_text(version), out);
	fputs("} 1\n", out);
}

static void print_moves(const struct card *card, FILE *out)
{
	struct pool_note note;

	if (pool_note_read(card, &note))
		fprintf(out,
			"# HELP mosaik_pool_incoming_replicas Replicas that the pool is moving to this node.\n"
			"# TYPE mosaik_pool_incoming_replicas gauge\nmosaik_pool_incoming_replicas %" PRIu64 "\n",
			note.incoming);
}

/* A spool that was replaced has the directory of its successor, but label sets must be unique. It gets its id instead. */
static void drop_repeated_labels(struct backlogs *backlogs)
{
	for (size_t i = 0; i < backlogs->count; i++) {
		struct backlog_row *row = &backlogs->row[i];

		for (struct backlog_row *other = row + 1; row->kind != BACKLOG_GROUP &&
			other < backlogs->row + backlogs->count && id_equal(&other->stream, &row->stream);
			other++)
			if (other->kind == row->kind && strcmp(other->label, row->label) == 0)
				(other->version < row->version ? other : row)->label[0] = '\0';
	}
}

void exposition_print(struct exposition *exposition, const struct catalog *catalog, const struct card *card, FILE *out)
{
	drop_namesakes(exposition, card);
	print_items(exposition, card, out);
	print_version(exposition->version, out);
	print_moves(card, out);
	print_absent(&exposition->absent, out);
	print_write_times(&exposition->backlogs, catalog, out);
	backlogs_sum(&exposition->backlogs);
	drop_repeated_labels(&exposition->backlogs);
	for (size_t i = 0; i < sizeof backlog_metrics / sizeof *backlog_metrics; i++)
		print_backlog_metric(&exposition->backlogs, catalog, i, out);
}
