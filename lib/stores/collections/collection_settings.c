/* collection_settings.c - the settings of a collection; see `configure` and `describe` in state.h. */
#include "consensus/state/settings_wire.h"
#include "stores/collections/collection_internal.h"

bool collection_configure(void *self, const struct store_settings *edit)
{
	struct collection *collection = self;

	if (store_settings_invalid(edit, collection->kind->name) != 0)
		return false;
	if (store_settings_has(edit, SETTING_CAPACITY)) {
		collection->capacity = edit->capacity;
		collection->is_capacity_edited = true;
	}
	if (store_settings_has(edit, SETTING_KEEP_DONE)) {
		collection->keep_done = (msec)edit->keep_done;
		collection->is_keep_done_logged = true;
	}
	collection->policy = retry_policy_merge(store_settings_retry_policy(edit), collection->policy);
	return true;
}

void collection_describe(const void *self, struct store_info *info)
{
	const struct collection *collection = self;
	struct buffer types = {0};

	store_info_complete(info, collection->kind->name);
	collection_types_print(&collection->shape, &types);
	store_settings_set_text(&info->settings, SETTING_TYPES, buffer_bytes(&types));
	buffer_fini(&types);
	info->settings.capacity = collection->capacity;
	info->founding_capacity = collection->shape.capacity;
	info->is_on_hold = collection->mode == QUEUE_ON_HOLD;
	info->entries = tree_count(&collection->tree);
	info->bytes = collection_size(collection);
}
