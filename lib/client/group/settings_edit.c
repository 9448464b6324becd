/* settings_edit.c - see settings_edit.h. */
#include "client/group/settings_edit.h"

#include "streams/replica/stream_command.h"

enum error settings_edit_prepare(const struct store_info *info, const struct store_settings *edit, struct buffer *out)
{
	if (!info->is_editable) {
		/* The command of 0.7 needs no gate. */
		const struct stream_command keep = {.kind = STREAM_KEEP, .retention = edit->keep};

		if (edit->named != SETTING_BIT(SETTING_KEEP) || edit->keep.deletes_finished)
			return ERROR_OLDER_MEMBER;
		stream_command_encode(&keep, out);
		return OK;
	}
	if (info->generation == 0 && (edit->named & store_settings_with(SETTING_IS_PLACED)) != 0)
		return ERROR_NOT_ALLOWED;
	settings_edit_encode(edit, out);
	return OK;
}

enum error settings_edit_judge(const struct store_info *info, struct bytes result, uint64_t *index)
{
	struct stream_result kept;

	*index = 0;
	if (info->is_editable) {
		enum error error = settings_result_decode(result, index);

		return error == ERROR_NOT_ALLOWED ? ERROR_BUSY : error;
	}
	if (stream_result_decode(result, &kept) != OK)
		return ERROR_MALFORMED;
	return kept.kind == STREAM_APPLIED ? OK : ERROR_BUSY;
}

bool settings_edit_has_voters(const struct group_status *store, unsigned replicas)
{
	return store->voters >= replicas && !store->joint;
}
