/* group_rows.c - see group_rows.h. */
#include "program/consumers/group_rows.h"

#include <string.h>

#include "program/options/setting_text.h"
#include "core/base/minmax.h"

enum { GROUP, OFFSET, BACKLOG, FAILED, MEMBERS, LOST, BLOCKED, ORDER, FIELD, ATTEMPTS, BACKOFF, DELAYED, ON_HOLD, INTO };
enum { RECORD_ATTEMPTS = OFFSET + 1, RECORD_STATUS, RECORD_READY_AT, RECORD_FAILED_AT, RECORD_HOST, RECORD_ERROR };

const struct column group_rows_columns[] = {{"group", COLUMN_NAME}, {"offset", COLUMN_NUMBER}, {"backlog", COLUMN_NUMBER},
	{"failed", COLUMN_NUMBER}, {"members", COLUMN_NUMBER}, {"lost", COLUMN_EXTRA_NUMBER}, {"blocked", COLUMN_EXTRA_NUMBER},
	{"order", COLUMN_EXTRA_TEXT}, {"field", COLUMN_EXTRA_TEXT}, {"attempts", COLUMN_EXTRA_NUMBER},
	{"backoff", COLUMN_EXTRA_TEXT}, {"delayed", COLUMN_EXTRA_NUMBER}, {"on_hold", COLUMN_EXTRA_YES_NO},
	{"into", COLUMN_EXTRA_TEXT}, {.name = NULL}};

void group_rows_record_columns(bool is_delayed, enum record_row_end end, struct column out[RECORD_ROW_COLUMNS])
{
	const struct column columns[RECORD_ROW_COLUMNS] = {{"group", COLUMN_NAME}, {"offset", COLUMN_NUMBER},
		{"attempts", COLUMN_NUMBER}, {"status", COLUMN_NUMBER},
		{"ready_at", is_delayed ? COLUMN_EXTRA_NUMBER : COLUMN_DETAIL_NUMBER}, {"failed_at", COLUMN_EXTRA_NUMBER},
		{"host", COLUMN_EXTRA_TEXT}, {"last_error", COLUMN_EXTRA_TEXT}, {"key", COLUMN_EXTRA_TEXT},
		{"data", COLUMN_TEXT}};

	memcpy(out, columns, sizeof columns);
	out[RECORD_ROW_KEY + end].name = NULL;
}

void group_rows_put(const struct consumer_admin *admin, struct listing *listing)
{
	static const char *const orders[] = {[ORDER_NONE] = "none", [ORDER_TOTAL] = "total", [ORDER_BY_KEY] = "key"};
	const struct checkpoint_summary summary = checkpoint_summarize(&admin->group, admin->info.first, admin->info.next);
	const struct group_mode *mode = &admin->group.mode;
	char backoff[SETTING_TEXT_SIZE];

	listing_name(listing, GROUP, &admin->stored.name, admin->group.label);
	listing_number(listing, OFFSET, summary.offset);
	listing_number(listing, BACKLOG, summary.backlog);
	listing_number(listing, FAILED, summary.failed);
	listing_number(listing, MEMBERS, admin->group.members);
	listing_number(listing, LOST, summary.lost);
	listing_number(listing, BLOCKED, mode->order != ORDER_NONE ? summary.failed : 0);
	listing_text(listing, ORDER, bytes_of_text(orders[mode->order]));
	if (mode->order == ORDER_BY_KEY)
		listing_text(listing, FIELD, bytes_of_text(mode->field));
	if (mode->retry.attempts > 0)
		listing_number(listing, ATTEMPTS, u64_min(mode->retry.attempts, UINT32_MAX));
	if (mode->retry.backoff.first > 0)
		listing_text(listing, BACKOFF, bytes_of_text(setting_text_format_backoff(mode->retry.backoff, backoff)));
	listing_number(listing, DELAYED, summary.waiting);
	listing_yes_no(listing, ON_HOLD, admin->group.is_on_hold);
	if (admin->group.stage.target.size > 0)
		listing_text(listing, INTO, admin->group.stage.target);
	listing_end_row(listing);
}

bool group_rows_lists_record(const struct consumer_admin *admin, const struct checkpoint_record *record, bool is_delayed)
{
	return record->state == (is_delayed ? CHECKPOINT_WAITING : CHECKPOINT_FAILED) && record->offset >= admin->info.first;
}

bool group_rows_fill_record(const struct consumer_admin *admin, const struct checkpoint_record *record, bool is_delayed,
	struct listing *listing)
{
	if (!group_rows_lists_record(admin, record, is_delayed))
		return false;
	struct failure_cause cause = failure_texts_get(admin->group.errors, record->offset);

	listing_name(listing, GROUP, &admin->stored.name, admin->group.label);
	listing_number(listing, OFFSET, record->offset);
	listing_number(listing, RECORD_ATTEMPTS, record->attempts);
	if (record->status != 0)
		listing_number(listing, RECORD_STATUS, record->status);
	if (cause.text.size > 0)
		listing_text(listing, RECORD_ERROR, cause.text);
	if (cause.time > 0)
		listing_number(listing, RECORD_FAILED_AT, (uint64_t)cause.time);
	if (cause.host.size > 0)
		listing_text(listing, RECORD_HOST, cause.host);
	if (is_delayed)
		listing_number(listing, RECORD_READY_AT, record->due);
	return true;
}
