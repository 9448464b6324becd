/*
 * backlogs.c - see backlogs.h.
 */
#include "client/survey/backlogs.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"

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

static void add_up(struct backlog_row *sum, const struct backlog_row *row)
{
	sum->records += row->records;
	sum->bytes += row->bytes;
	sum->in_flight += row->in_flight;
	sum->failed += row->failed;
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

void backlogs_add(struct backlogs *backlogs, const struct id *producer, const struct report_backlog *item)
{
	struct backlog_row row = {.stream = item->stream,
		.group = item->group,
		.producer = *producer,
		.members = item->members,
		.offset = item->offset,
		.records = item->records,
		.bytes = item->bytes,
		.in_flight = item->in_flight,
		.failed = item->failed,
		.is_archive = item->is_archive,
		.oldest_age = item->oldest_age};

	ASSERT(item->label.size < sizeof row.label);
	if (item->label.size > 0) {
		struct id named = id_hash(item->label);

		/* A collector's group is derived from its key, so its label cannot be verified. */
		if (id_equal(&named, &item->group) ||
			(item->label.size > strlen(COLLECTOR_LABEL) &&
				memcmp(item->label.data, COLLECTOR_LABEL, strlen(COLLECTOR_LABEL)) == 0))
			memcpy(row.label, item->label.data, item->label.size);
	}
	backlogs->row = memory_grow(backlogs->row, &backlogs->capacity, backlogs->count + 1, sizeof row);
	backlogs->row[backlogs->count++] = row;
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

void backlogs_sum(struct backlogs *backlogs)
{
	size_t kept = 0;

	backlogs_sort(backlogs);
	for (size_t i = 0; i < backlogs->count; i++)
		if (kept > 0 && is_same_group(&backlogs->row[kept - 1], &backlogs->row[i]))
			add_up(&backlogs->row[kept - 1], &backlogs->row[i]);
		else
			backlogs->row[kept++] = backlogs->row[i];
	backlogs->count = kept;
}

const char *backlogs_stream_name(const struct catalog *catalog, const struct backlog_row *row)
{
	const struct catalog_peer *peer = catalog_find(catalog, &row->producer);

	return peer ? card_name(&peer->entry->card, &row->stream) : NULL;
}

const char *backlogs_group_name(const struct backlog_row *row)
{
	return id_is_zero(&row->group) ? "-" : row->label;
}
