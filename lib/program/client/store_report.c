/* store_report.c - see store_report.h. */
#include "program/client/store_report.h"

#include <string.h>

#include "program/options/setting_text.h"
#include "core/base/check.h"
#include "streams/replica/stream_state.h"

enum { TYPE_NAMES, ENTRIES, BYTES, REPLICA_QUOTA, FOUNDING_CAPACITY, ON_HOLD };

static bool is_number(enum setting setting)
{
	enum setting_form form = setting_rows[setting].form;

	return form == SETTING_AS_COUNT || form == SETTING_AS_ODD_COUNT || form == SETTING_AS_SIZE;
}

/* The column `replicas` of a stream counts those that are up. */
static struct column column_of(const char *kind, enum setting setting)
{
	if (setting == SETTING_KEEP_DONE) /* scripts of 0.8 read the line by position */
		return (struct column){store_settings_key(setting), COLUMN_EXTRA_TEXT};
	if (strcmp(kind, STREAM_KIND) != 0)
		return (struct column){store_settings_key(setting), is_number(setting) ? COLUMN_NUMBER : COLUMN_TEXT};
	return (struct column){setting == SETTING_REPLICAS ? "wanted_replicas" : setting_rows[setting].name,
		is_number(setting) ? COLUMN_EXTRA_NUMBER : COLUMN_EXTRA_TEXT};
}

void store_report_init(struct store_report *report, const char *kind, const struct column *own)
{
	*report = (struct store_report){0};
	for (size_t i = 0; own[i].name; i++) {
		ASSERT(i < STORE_REPORT_OWN_MAX);
		report->column[i] = own[i];
	}
	SETTING_EACH (setting) {
		const struct column column = column_of(kind, setting);
		size_t at = 0;

		report->place[setting] = SIZE_MAX;
		if (!(store_settings_of_kind(kind) & SETTING_BIT(setting)))
			continue;
		while (report->column[at].name && strcmp(report->column[at].name, column.name) != 0)
			at++;
		if (!report->column[at].name)
			report->column[at] = column;
		report->place[setting] = at;
	}
}

void store_report_fill(const struct store_report *report, const struct store_settings *settings, struct listing *listing)
{
	char text[SETTING_TEXT_SIZE];

	SETTING_EACH (setting) {
		size_t at = report->place[setting];

		if (at == SIZE_MAX || !store_settings_has(settings, setting))
			continue;
		if (is_number(setting)) {
			if (store_settings_number(settings, setting) > 0 && !setting_text_is_inf(settings, setting))
				listing_number(listing, at, store_settings_number(settings, setting));
		} else if (setting_rows[setting].form != SETTING_AS_TAG || *store_settings_text(settings, setting)) {
			listing_text(listing, at, bytes_of_text(setting_text_format(settings, setting, text)));
		}
	}
}

void store_report_init_collection(struct store_report *report, const char *kind)
{
	const bool is_queue = (store_settings_of_kind(kind) & SETTING_BIT(SETTING_CAPACITY)) != 0;
	const struct column own[] = {{"types", COLUMN_TEXT}, {"entries", COLUMN_NUMBER}, {"bytes", COLUMN_NUMBER},
		{"replica_quota", COLUMN_DETAIL_NUMBER}, {is_queue ? "founding_capacity" : NULL, COLUMN_DETAIL_NUMBER},
		{"on_hold", COLUMN_YES_NO}, {.name = NULL}};

	store_report_init(report, kind, own);
}

void store_report_fill_collection(const struct store_report *report, const struct store_info *info, struct listing *listing)
{
	listing_number(listing, ENTRIES, info->entries);
	listing_number(listing, BYTES, info->bytes);
	if (info->replica_quota > 0)
		listing_number(listing, REPLICA_QUOTA, info->replica_quota);
	if (info->founding_capacity > 0 && report->place[SETTING_CAPACITY] != SIZE_MAX)
		listing_number(listing, FOUNDING_CAPACITY, info->founding_capacity);
	if (report->place[SETTING_CAPACITY] != SIZE_MAX)
		listing_yes_no(listing, ON_HOLD, info->is_on_hold);
	store_report_fill(report, &info->settings, listing);
}

bool store_report_needs_voters(const struct store_info *info)
{
	return info->generation != 0 && !(info->is_editable && store_settings_has(&info->settings, SETTING_REPLICAS));
}
