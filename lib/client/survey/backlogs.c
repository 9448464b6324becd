/*
 * backlogs.c - see backlogs.h.
 */
#include "client/survey/backlogs.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "mesh/discovery/replica_note.h"
#include "node/holders.h"

static bool is_same_group(const struct backlog_row *a, const struct backlog_row *b)
{
	return id_equal(&a->stream, &b->stream) && id_equal(&a->group, &b->group);
}

static int compare(const void *a, const void *b)
{
	const struct backlog_row *left = a, *right = b;
	int order = id_compare(&left->stream, &right->stream);

	if (order == 0)
		order = id_compare(&left->group, &right->group);
	return order != 0 ? order : id_compare(&left->producer, &right->producer);
}

static void share_label(struct backlog_row *to, const struct backlog_row *from)
{
	if (to->label[0] == '\0' && is_same_group(to, from))
		memcpy(to->label, from->label, sizeof to->label);
}

/* A known loss is not hidden by an unknown one. */
static uint64_t add_losses(uint64_t a, uint64_t b)
{
	if (a != REPORT_UNKNOWN && b != REPORT_UNKNOWN)
		return a + b;
	return u64_min(a, b) > 0 ? u64_min(a, b) : REPORT_UNKNOWN;
}

bool backlogs_is_newer(const struct backlog_row *row, const struct backlog_row *other)
{
	if (row->version != other->version)
		return row->version > other->version;
	if (row->fate != other->fate)
		return row->fate == FATE_DISMISSED || other->fate == FATE_VANISHED;
	return row->lost + row->failed < other->lost + other->failed;
}

static void add_up(struct backlog_row *sum, const struct backlog_row *row)
{
	if (row->kind != BACKLOG_GROUP) {
		if (backlogs_is_newer(row, sum))
			*sum = *row;
		return;
	}
	sum->lost = add_losses(sum->lost, row->lost);
	sum->records += row->records;
	sum->bytes += row->bytes;
	sum->in_flight += row->in_flight;
	sum->failed += row->failed;
	sum->blocked += row->blocked;
	sum->kept += row->kept;
	sum->finished += row->finished;
	sum->delayed += row->delayed;
	sum->is_on_hold |= row->is_on_hold;
	if (row->stall != STALL_NONE)
		sum->stall = row->stall;
	if (row->delay.kind > sum->delay.kind) {
		sum->delay = row->delay;
		sum->awaited = row->awaited;
	}
	sum->is_archive &= row->is_archive;
	if (row->members > sum->members)
		sum->members = row->members;
	if (row->oldest_age > sum->oldest_age)
		sum->oldest_age = row->oldest_age;
}

void backlogs_fini(struct backlogs *backlogs)
{
	memory_free(backlogs->row);
	*backlogs = (struct backlogs){.count = 0};
}

static void copy_text(char out[ENTRY_NAME_MAX + 1], struct bytes text)
{
	ASSERT(text.size <= ENTRY_NAME_MAX);
	if (text.size > 0)
		memcpy(out, text.data, text.size);
}

/* A collector's group is derived from its key, so its label cannot be verified. */
static bool is_label_of_group(const struct report_backlog *item)
{
	struct id named = id_hash(item->label);

	return id_equal(&named, &item->group) ||
		(item->label.size > strlen(COLLECTOR_LABEL) &&
			memcmp(item->label.data, COLLECTOR_LABEL, strlen(COLLECTOR_LABEL)) == 0);
}

struct backlog_row *backlogs_append(struct backlogs *backlogs, const struct backlog_row *row)
{
	backlogs->row = memory_grow(backlogs->row, &backlogs->capacity, backlogs->count + 1, sizeof *row);
	backlogs->row[backlogs->count] = *row;
	return &backlogs->row[backlogs->count++];
}

void backlogs_add(struct backlogs *backlogs, const struct id *producer, const struct report_backlog *item)
{
	struct report_backlog counts = *item;

	if (item->fate == FATE_VANISHED)
		holders_adopt_totals(&counts);
	struct backlog_row row = {.stream = item->stream,
		.group = item->group,
		.producer = *producer,
		.members = item->members,
		.offset = item->offset,
		.records = item->records,
		.bytes = item->bytes,
		.in_flight = item->in_flight,
		.failed = holders_remaining(&counts).failed,
		.is_archive = item->is_archive,
		.is_on_hold = item->is_on_hold,
		.finished = item->finished,
		.delayed = item->delayed,
		.oldest_age = item->oldest_age,
		.lost = holders_remaining(&counts).lost,
		.blocked = counts.blocked,
		.damaged_files = u64_min(item->damaged_files, holders_remaining(&counts).lost),
		.kept = u64_min(item->kept, holders_remaining(&counts).failed),
		.delay = item->delay,
		.awaited = item->awaited,
		.sync_time = item->sync_time,
		.kind = item->kind < BACKLOG_KINDS ? (enum backlog_kind)item->kind : BACKLOG_SPOOL,
		.stall = item->stall < STALL_KINDS ? (enum backlog_stall)item->stall : STALL_OTHER,
		.fate = item->fate <= FATE_DISMISSED ? (enum report_fate)item->fate : FATE_VANISHED,
		.version = item->version,
		.epoch = item->epoch,
		.dismissed = item->dismissed};

	if (item->label.size > 0 && (row.kind != BACKLOG_GROUP || is_label_of_group(item)))
		copy_text(row.label, item->label);
	copy_text(row.name, item->name);
	copy_text(row.detail, item->detail);
	(void)backlogs_append(backlogs, &row);
}

void backlogs_sort(struct backlogs *backlogs)
{
	if (backlogs->count == 0)
		return;
	qsort(backlogs->row, backlogs->count, sizeof *backlogs->row, compare);
	for (size_t i = 1; i < backlogs->count; i++)
		share_label(&backlogs->row[i], &backlogs->row[i - 1]);
	for (size_t i = backlogs->count - 1; i > 0; i--)
		share_label(&backlogs->row[i - 1], &backlogs->row[i]);
}

/* Such a row records one event. The spool has a separate row. */
static bool is_event(const struct backlog_row *row)
{
	return row->stall == STALL_ROLLED_BACK || row->stall == STALL_NO_OFFSETS;
}

bool backlogs_is_stalled(const struct backlog_row *row)
{
	return row->stall == STALL_ENDED || row->stall == STALL_SPOOL_FULL || row->stall == STALL_LONG_LINE ||
		row->stall == STALL_DELETED || is_event(row) || (row->fate == FATE_PRESENT && row->stall != STALL_NONE);
}

bool backlogs_is_routine(const struct backlog_row *row)
{
	return row->kind == BACKLOG_FILE && row->fate == FATE_LEFT && row->records == 0 && row->lost == 0 &&
		!backlogs_is_stalled(row);
}

bool backlogs_is_finished(const struct backlog_row *row)
{
	bool is_empty = row->lost == 0 && row->failed == 0 &&
		(row->kind == BACKLOG_FILE || row->records == 0 || row->records == REPORT_UNKNOWN);

	if (row->fate == FATE_DISMISSED || !is_empty || backlogs_is_stalled(row))
		return row->fate == FATE_DISMISSED;
	/* A plain producer's consumer groups count its records, and its absence is reported as that of a node. */
	if (row->kind == BACKLOG_INBOX || (row->kind == BACKLOG_SPOOL && row->records == REPORT_UNKNOWN))
		return true;
	return row->fate == (row->kind == BACKLOG_FILE ? FATE_VANISHED : FATE_LEFT); /* a vanished follower has a spool */
}

static bool is_later(const struct backlog_row *other, const struct backlog_row *row)
{
	/* A producer posts its last figures just after it has released the inbox. */
	if (row->kind == BACKLOG_INBOX && other->kind == BACKLOG_SPOOL)
		return other->version > row->version + HOLDER_POST_EVERY;
	return other->kind == row->kind && other->version > row->version;
}

/* Whether another holder of the stream has used the same host and directory since. */
static bool has_successor(const struct backlog_row *row, const struct backlog_row *rows, size_t count)
{
	for (const struct backlog_row *other = rows; row->label[0] && other < rows + count; other++)
		if (is_later(other, row) && id_equal(&other->stream, &row->stream) && strcmp(other->label, row->label) == 0)
			return true;
	return false;
}

static void mark_replaced(struct backlog_row *rows, size_t count)
{
	for (struct backlog_row *row = rows; row < rows + count; row++) {
		if (row->fate == FATE_PRESENT || is_event(row) || backlogs_is_finished(row) || !has_successor(row, rows, count))
			continue;
		row->stall = STALL_NONE;
		/* A stopped follower has lost its positions. A vanished one is reported with its spool. */
		if (row->kind == BACKLOG_FILE ? row->fate == FATE_LEFT : row->fate == FATE_VANISHED || row->records > 0)
			row->fate = FATE_REPLACED;
		row->failed -= u64_min(row->blocked, row->failed); /* no record is left to retry */
		row->blocked = row->kept = 0;
	}
}

void backlogs_sum(struct backlogs *backlogs)
{
	size_t kept = 0;

	backlogs_sort(backlogs);
	for (size_t i = 0; i < backlogs->count; i++)
		if (kept > 0 && is_same_group(&backlogs->row[kept - 1], &backlogs->row[i]))
			add_up(&backlogs->row[kept - 1], &backlogs->row[i]);
		else
			backlogs->row[kept++] = backlogs->row[i];
	if (kept > 0)
		mark_replaced(backlogs->row, kept);
	backlogs->count = 0;
	for (size_t i = 0; i < kept; i++)
		if (!backlogs_is_finished(&backlogs->row[i]))
			backlogs->row[backlogs->count++] = backlogs->row[i];
}

bool backlogs_is_superseded(const struct backlogs *backlogs, const struct backlog_row *row)
{
	return row->fate != FATE_PRESENT && (is_event(row) || has_successor(row, backlogs->row, backlogs->count));
}

bool backlogs_has_stream(const struct backlogs *backlogs, const struct id *stream)
{
	for (size_t i = 0; i < backlogs->count; i++)
		if (backlogs->row[i].kind == BACKLOG_GROUP && id_equal(&backlogs->row[i].stream, stream))
			return true;
	return false;
}

const char *backlogs_stream_name(const struct catalog *catalog, const struct backlog_row *row)
{
	const struct catalog_peer *peer = catalog_find(catalog, &row->producer);

	if (row->name[0])
		return row->name;
	return peer ? replica_note_stream_name(&peer->entry->card, &row->stream) : NULL;
}

const char *backlogs_group_name(const struct backlog_row *row)
{
	return id_is_zero(&row->group) ? "-" : row->label;
}

uint64_t backlogs_ready(const struct backlog_row *row)
{
	if (row->records == REPORT_UNKNOWN)
		return REPORT_UNKNOWN;
	uint64_t running = row->in_flight != REPORT_UNKNOWN ? row->in_flight : 0;

	return u64_less(row->records, running + (row->kind == BACKLOG_QUEUE ? row->retrying : row->delayed));
}

uint64_t backlogs_oldest_seconds(const struct backlog_row *row)
{
	return row->records == REPORT_UNKNOWN || row->oldest_age < 0 ? REPORT_UNKNOWN : (uint64_t)row->oldest_age / 1000;
}

const char *backlogs_kind_word(enum backlog_kind kind)
{
	static const char *const words[BACKLOG_KINDS] = {[BACKLOG_GROUP] = "group",
		[BACKLOG_SPOOL] = "spool",
		[BACKLOG_FILE] = "file",
		[BACKLOG_QUEUE] = "queue",
		[BACKLOG_INBOX] = "inbox",
		[BACKLOG_NODE] = "node"};

	return words[kind];
}
