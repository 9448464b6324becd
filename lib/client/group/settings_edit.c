/* settings_edit.c - see settings_edit.h. */
#include "client/group/settings_edit.h"

enum error settings_edit_prepare(const struct store_info *info, const struct store_settings *edit, struct buffer *out)
{
	if (info->generation == 0 && (edit->named & store_settings_with(SETTING_IS_PLACED)) != 0)
		return ERROR_NOT_ALLOWED;
	if (store_settings_needs(edit) != 0 && store_settings_needs(&info->settings) == 0) /* it would skip the setting */
		return ERROR_OLDER_MEMBER;
	settings_edit_encode(edit, out);
	return OK;
}

enum error settings_edit_judge(struct bytes result, uint64_t *index)
{
	enum error error = settings_result_decode(result, index);

	return error == ERROR_NOT_ALLOWED ? ERROR_BUSY : error;
}

bool settings_edit_has_voters(const struct group_status *store, unsigned replicas)
{
	return store->voters >= replicas && !store->joint;
}
