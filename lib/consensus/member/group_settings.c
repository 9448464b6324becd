/* group_settings.c - see group_settings.h. */
#include "consensus/member/group_settings.h"

#include "consensus/member/group_internal.h"
#include "consensus/member/group_role.h"
#include "core/base/minmax.h"
#include "core/wire/skill.h"

static bool is_placed(const struct group *group)
{
	return group_role_generation(group) != 0;
}

static uint64_t own_quota(const struct group *group)
{
	return group->options.own_settings ? group->options.own_settings->quota : 0;
}

const struct logged_settings *group_settings_logged(const struct group *group)
{
	return &group->replica.settings;
}

struct store_info group_settings_info(const struct group *group)
{
	const struct replica *replica = &group->replica;
	struct store_info info = {.replica_quota = group_settings_has_own_quota(group) ? own_quota(group) : 0,
		.generation = group_role_generation(group),
		.index = replica->settings.index,
		.is_editable = true};

	if (group->options.own_settings)
		info.settings = *group->options.own_settings;
	store_settings_apply(&info.settings, &replica->settings.values);
	replica->state.ops->describe(replica->state.self, &info);
	if (!is_placed(group))
		info.settings = store_settings_select(&info.settings, ~store_settings_with(SETTING_IS_PLACED));
	return info;
}

uint64_t group_settings_index(const struct group *group, uint64_t *changed)
{
	(void)raft_configuration(group->raft, group->replica.index, changed);
	*changed = u64_max(*changed, group->replica.settings.index);
	return group->replica.index;
}

bool group_settings_has_own_quota(const struct group *group)
{
	return !is_placed(group) && !store_settings_has(&group->replica.settings.values, SETTING_QUOTA);
}

uint64_t group_settings_quota(const struct group *group)
{
	const struct store_settings *logged = &group->replica.settings.values;
	uint64_t quota = store_settings_has(logged, SETTING_QUOTA) || !is_placed(group) ? logged->quota : own_quota(group);

	return quota > 0 ? quota : UINT64_MAX;
}

uint64_t group_settings_effective_quota(const struct group *group)
{
	const struct store_settings *logged = &group->replica.settings.values;

	return store_settings_has(logged, SETTING_QUOTA) ? logged->quota : own_quota(group);
}

void group_settings_add(struct group *group, msec now, const struct store_settings *settings)
{
	struct proposal proposal = {.kind = ENTRY_SETTINGS};
	struct buffer payload = {0};
	uint64_t index;

	group->now = now;
	/* An entry of an earlier call may still be on its way. */
	if (!group_role_is_current_leader(group) ||
		(group->settings_added_at > group->replica.index && group->settings_added_at <= raft_last(group->raft)))
		return;
	group_require(group, SKILL_V0_8);
	store_settings_put(&payload, settings);
	proposal.payload = blob_from_buffer(&payload);
	if (raft_propose(group->raft, now, &proposal, &index) == OK)
		group->settings_added_at = index;
	group->dirty = true;
}

enum error group_settings_admit(const struct group *group, struct bytes command)
{
	struct store_settings edit;

	if (!logged_settings_is_edit(&group->replica.state, command) || is_placed(group) ||
		settings_edit_decode(command, &edit) != OK)
		return OK;
	return (edit.named & store_settings_with(SETTING_IS_PLACED)) != 0 ? ERROR_NOT_ALLOWED : OK;
}
