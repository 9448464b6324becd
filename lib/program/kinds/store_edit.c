/* store_edit.c - see store_edit.h. */
#include "program/kinds/store_edit.h"

#include "program/client/placement.h"
#include "program/client/remote_settings.h"
#include "program/client/store_report.h"
#include "program/kinds/placed_line.h"

_Noreturn static void refuse_empty(const char *kind)
{
	const uint32_t editable = store_settings_of_kind(kind) & store_settings_with(SETTING_IS_EDITABLE);
	struct buffer options = {0};

	SETTING_EACH (setting) {
		if (!(editable & SETTING_BIT(setting)))
			continue;
		buffer_append(&options, bytes_of_text(" --"));
		buffer_append(&options, bytes_of_text(setting_rows[setting].name));
	}
	usage_error("edit needs at least one of these options:%.*s", (int)options.size, (const char *)options.data);
}

static int edit_placement(const struct repair *repair)
{
	const struct store_settings *edit = &repair->store.settings;
	const struct pool_spec store = placed_line_select(&repair->store);

	return placement_edit(repair->common, &store, repair->id, edit);
}

int store_edit(struct repair repair)
{
	const struct store_settings *edit = &repair.store.settings;
	struct remote_wanted wanted = repair_wanted(&repair);

	if (edit->named == 0)
		refuse_empty(repair.store.kind);
	if (edit->named & store_settings_with(SETTING_IS_PLACED))
		return edit_placement(&repair);
	wanted.permission = ACCESS_SERVE;
	wanted.is_brief = true;
	struct remote *remote = remote_find(&wanted);

	return remote_free(remote, remote_settings_edit(remote, edit));
}

int store_edit_scale(struct repair repair)
{
	if (!store_settings_has(&repair.store.settings, SETTING_REPLICAS))
		usage_error("scale needs --replicas 1, 3 or 5");
	return store_edit(repair);
}

int store_edit_read(struct remote *remote, enum query_level level, struct store_info *out)
{
	int status = remote_settings_read_at(remote, level, out);
	struct group_status store;

	if (status != EXIT_YES || !store_report_needs_voters(out))
		return status;
	status = remote_health(remote, &store);
	if (status == EXIT_YES)
		store_settings_set_number(&out->settings, SETTING_REPLICAS, store.voters);
	return status;
}
