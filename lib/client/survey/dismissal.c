/*
 * dismissal.c - see dismissal.h.
 */
#include "client/survey/dismissal.h"

#include <string.h>

/* A name, its id, or the short id that `status` prints in place of an unpublished name. */
static bool names(const char *text, const struct id *id)
{
	char digits[ID_TEXT_SIZE];
	struct id named;

	id_format(id, digits);
	return (id_from_text(text, &named) == OK && id_equal(&named, id)) ||
		(strlen(text) >= ID_SHORT_SIZE - 1 && strncmp(digits, text, strlen(text)) == 0);
}

/* Only the newest copy of a holder may keep a dismissal. A second one would later be applied to other losses. */
static bool is_outdated(const struct backlogs *backlogs, const struct backlog_row *row)
{
	for (const struct backlog_row *other = backlogs->row; other < backlogs->row + backlogs->count; other++)
		if (other->kind == row->kind && id_equal(&other->group, &row->group) &&
			(other->age < row->age || (other->age == row->age && other < row)))
			return true;
	return false;
}

enum dismissal_choice dismissal_of_backlog(const struct overview *overview, struct dismissal_request request,
	const struct backlog_row *row, struct report_dismissal *out)
{
	const struct overview_node *node = id_table_get(&overview->nodes, &row->producer);
	bool is_gone = row->fate != FATE_PRESENT && !backlogs_is_finished(row);

	if (!names(request.name, &row->stream))
		return DISMISSAL_SKIP;
	if (row->kind != BACKLOG_GROUP && is_outdated(&overview->backlogs, row)) {
		*out = (struct report_dismissal){row->stream, row->group, .seen = DISMISSAL_OF_COPY};
		return DISMISSAL_COPY;
	}
	if (request.group && !names(request.group, &row->group) && strcmp(request.group, row->label) != 0)
		return DISMISSAL_SKIP;
	uint64_t lost = row->lost != REPORT_UNKNOWN ? row->lost : 0;

	if (row->fate == FATE_DISMISSED || (lost == 0 && row->failed == 0 && !is_gone))
		return DISMISSAL_SKIP;
	if (row->kind == BACKLOG_GROUP && node && node->is_replica)
		return DISMISSAL_REPLICATED;
	*out = (struct report_dismissal){row->stream, row->group, lost, row->failed, .seen = 0};
	return DISMISSAL_SEND;
}

enum dismissal_choice dismissal_of_absent(const struct overview *overview, struct dismissal_request request,
	const struct report_absent *item, struct report_dismissal *out)
{
	const struct overview_absent *absent = id_table_get(&overview->absent, &item->id);

	if (!absent || request.group || item->fate == FATE_DISMISSED ||
		(item->kind == KNOWN_PRODUCER && item->fate == FATE_LEFT))
		return DISMISSAL_SKIP;
	if (absent->kind == KNOWN_STORE ? id_table_get(&overview->stores, &item->id) != NULL && item->fate != FATE_REPLACED
					: id_table_get(&overview->nodes, &absent->peer) != NULL)
		return DISMISSAL_SKIP;
	struct group_name name = overview_absent_name(absent), wanted = group_name_read(request.name);
	bool has_name = bytes_equal(name.name, bytes_of_text(request.name)) ||
		(strchr(request.name, ' ') && bytes_equal(name.kind, wanted.kind) && bytes_equal(name.name, wanted.name));

	if (!has_name && !names(request.name, &item->id))
		return DISMISSAL_SKIP;
	*out = (struct report_dismissal){.subject = item->id, .seen = absent->seen};
	return DISMISSAL_SEND;
}
