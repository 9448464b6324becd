/* limit_advice.c - see limit_advice.h. The refusal has been reported, so a failure here stays silent. */
#include "cmd/mosaik-collections/limit_advice.h"

#include "program/client/remote_settings.h"
#include "program/options/setting_text.h"
#include "consensus/state/store_limits.h"

static void print_raise(const struct remote *remote, const struct store_info *info, enum setting limit, uint64_t refused)
{
	const struct store_settings raised = store_limits_raise(info, limit, refused);
	char text[SETTING_TEXT_SIZE], command[ADVICE_SIZE];

	if (raised.named != 0)
		inform("its %s is %s; to raise it, run %s", setting_rows[limit].name,
			setting_text_format(&info->settings, limit, text), remote_settings_advise(remote, &raised, command));
}

void limit_advice_print_quota(struct remote *remote, uint64_t refused)
{
	struct store_info info;

	if (remote_settings_query(remote, QUERY_LOCAL, &info) == OK)
		print_raise(remote, &info, SETTING_QUOTA, refused);
}

void limit_advice_print_capacity(struct remote *remote, const struct push_conditions *push, uint64_t refused)
{
	struct store_info info;

	if (remote_settings_query(remote, QUERY_LOCAL, &info) != OK)
		info = (struct store_info){0};
	if (info.settings.capacity > 0 && info.entries > info.settings.capacity) {
		inform("the queue is above its capacity, so it accepts no new job and evicts none");
	} else if (push->evict) {
		return;
	} else if (!push->no_evict) {
		inform("--evict would remove the ready job with the lowest priority");
	}
	print_raise(remote, &info, SETTING_CAPACITY, refused);
}
