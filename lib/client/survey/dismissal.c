/*
 * dismissal.c - see dismissal.h.
 */
#include "client/survey/dismissal.h"

#include <string.h>

#include "core/base/minmax.h"

/* A name, its id, or the short id that `status` prints in place of an unpublished name. */
static bool names(const char *text, const struct id *id)
{
	char digits[ID_TEXT_SIZE];
	struct id named;

	id_format(id, digits);
	return (id_from_text(text, &named) == OK && id_equal(&named, id)) ||
		(strlen(text) >= ID_SHORT_SIZE - 1 && strncmp(digits, text, strlen(text)) == 0);
}

/* Every node with a copy of a holder gets the dismissal of the newest one. */
static const struct backlog_row *newest_copy(const struct backlogs *backlogs, const struct backlog_row *row)
{
	for (size_t i = 0; row->kind != BACKLOG_GROUP && i < backlogs->count; i++)
		if (id_equal(&backlogs->row[i].group, &row->group) && backlogs_is_newer(&backlogs->row[i], row))
			row = &backlogs->row[i];
	return row;
}

static bool has_counts(const struct backlog_row *row)
{
	return (row->lost > 0 && row->lost != REPORT_UNKNOWN) || row->failed > 0 || row->blocked > 0;
}

uint64_t dismissal_retriable(const struct backlog_row *row)
{
	return u64_min(row->kept + row->blocked, row->failed);
}

/* A producer subtracts `failed` from its count first, and discards records only for the rest. */
enum dismissal_choice dismissal_of_backlog(const struct overview *overview, struct dismissal_request request,
	const struct backlog_row *row, struct report_dismissal *out)
{
	const struct overview_node *node = id_table_get(&overview->nodes, &row->producer);

	if (!names(request.name, &row->stream) || row->fate == FATE_DISMISSED ||
		(request.group && !names(request.group, &row->group) && strcmp(request.group, row->label) != 0))
		return DISMISSAL_SKIP;
	if (!has_counts(row) && (row->fate == FATE_PRESENT || backlogs_is_finished(row)))
		return DISMISSAL_SKIP;
	if (row->kind == BACKLOG_GROUP && node && node->is_replica)
		return DISMISSAL_REPLICATED;
	if (request.retries && (row->kind != BACKLOG_GROUP || (row->blocked == 0 && row->kept == 0)))
		return DISMISSAL_SKIP;
	row = newest_copy(&overview->backlogs, row);
	uint64_t spared = request.retries || request.discards ? 0 : dismissal_retriable(row);

	if (spared > 0 && spared == row->failed && (row->lost == 0 || row->lost == REPORT_UNKNOWN))
		return DISMISSAL_SPARED;
	*out = (struct report_dismissal){.subject = row->stream,
		.group = row->group,
		.lost = row->lost != REPORT_UNKNOWN ? row->lost + row->dismissed.lost : 0,
		.failed = row->failed - spared + row->dismissed.failed,
		.seen = row->fate != FATE_PRESENT && spared == 0 ? row->version : 0,
		.epoch = row->epoch,
		.retries = request.retries};
	return DISMISSAL_SEND;
}

enum dismissal_choice dismissal_of_absent(const struct overview *overview, struct dismissal_request request,
	const struct report_absent *item, struct report_dismissal *out)
{
	const struct overview_absent *absent = id_table_get(&overview->absent, &item->id);

	if (!absent || request.group || request.retries || item->fate == FATE_DISMISSED ||
		(item->kind == KNOWN_PRODUCER && item->fate == FATE_LEFT))
		return DISMISSAL_SKIP;
	if (item->fate != FATE_REPLACED &&
		(absent->kind == KNOWN_STORE ? id_table_get(&overview->stores, &item->id)
					     : id_table_get(&overview->nodes, &absent->peer)))
		return DISMISSAL_SKIP;
	struct group_name name = overview_absent_name(absent), wanted = group_name_read(request.name);
	bool has_name = bytes_equal(name.name, bytes_of_text(request.name)) ||
		(strchr(request.name, ' ') && bytes_equal(name.kind, wanted.kind) && bytes_equal(name.name, wanted.name));

	if (!has_name && !names(request.name, &item->id))
		return DISMISSAL_SKIP;
	*out = (struct report_dismissal){.subject = item->id, .seen = absent->seen};
	return DISMISSAL_SEND;
}

enum dismissal_outcome dismissal_judge(const struct survey_report *report, const struct report_dismissal *dismissal)
{
	struct bytes items = report->items;
	struct report_item item;

	if (!report_take_item(&items, &item) || item.kind != REPORT_RECEIPT)
		return DISMISSAL_UNKNOWN;
	if ((id_is_zero(&dismissal->group) ? item.receipt.refused_absences : item.receipt.refused_backlogs) > 0)
		return DISMISSAL_REFUSED;
	return item.receipt.is_stored ? DISMISSAL_DONE : DISMISSAL_UNSTORED;
}
