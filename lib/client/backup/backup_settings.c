/* backup_settings.c - see backup_settings.h. */
#include "client/backup/backup_settings.h"

#include "client/backup/backup_stream.h"

struct store_settings backup_settings_founding(const struct backup_store *saved)
{
	struct store_settings settings = saved->settings;
	struct buffer types = {0};

	if (saved->shape.kind == BACKUP_STREAM) {
		if (!store_settings_has(&settings, SETTING_KEEP))
			settings.keep = backup_stream_retention(saved->content);
		settings.named |= SETTING_BIT(SETTING_KEEP);
		return settings;
	}
	collection_types_print(&saved->shape, &types);
	store_settings_set_text(&settings, SETTING_TYPES, buffer_bytes(&types));
	buffer_fini(&types);
	if (saved->shape.kind == COLLECTION_PQUEUE)
		store_settings_set_number(&settings, SETTING_CAPACITY, saved->shape.capacity);
	return settings;
}

struct store_settings backup_settings_lifted(const struct backup_store *saved)
{
	struct store_settings edit = {0};

	if (saved->settings.quota > 0)
		store_settings_set_number(&edit, SETTING_QUOTA, 0);
	/* Without saved settings, the capacity was never edited. */
	if (store_settings_has(&saved->settings, SETTING_CAPACITY) && saved->shape.capacity > 0)
		store_settings_set_number(&edit, SETTING_CAPACITY, 0);
	/* A queue that keeps no done jobs would delete the restored ones. */
	if (saved->settings.keep_done > 0)
		store_settings_set_number(&edit, SETTING_KEEP_DONE, saved->settings.keep_done);
	return edit;
}

struct store_settings backup_settings_missing(const struct backup_store *saved, const struct store_settings *present)
{
	uint32_t set = store_settings_with(SETTING_IS_EDITABLE) & ~store_settings_with(SETTING_IS_PLACED);
	const struct store_settings portable = store_settings_portable(&saved->settings);

	if (!present)
		return store_settings_select(&portable, set);
	set &= portable.named | present->named; /* a replica that lacks a setting has its default */
	return store_settings_select(&saved->settings, set & store_settings_differences(&saved->settings, present));
}
