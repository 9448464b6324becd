/*
 * group_settings.h - the settings that are in force for a store at this member.
 *
 * A setting comes from the log if that names it (state/logged_settings.h), and otherwise from group_options.own_settings.
 */
#ifndef GROUPS_GROUP_SETTINGS_H
#define GROUPS_GROUP_SETTINGS_H

#include "consensus/member/group.h"
#include "consensus/state/logged_settings.h"
#include "consensus/state/settings_wire.h"

const struct logged_settings *group_settings_logged(const struct group *group); /* borrowed until the next input */
struct store_info group_settings_info(const struct group *group); /* O(1); the state must have settings */
/* Returns the applied index. *changed: the index of the last change of the settings or the voters up to there. */
uint64_t group_settings_index(const struct group *group, uint64_t *changed);
bool group_settings_has_own_quota(const struct group *group); /* it is served, and no edit has replaced its --quota */
/* Bytes; UINT64_MAX: none. The own quota of a served replica is not included, because it is part of its ceiling. */
uint64_t group_settings_quota(const struct group *group);
uint64_t group_settings_effective_quota(const struct group *group); /* bytes, including that own quota; 0: none */

/*
 * For the current leader of a placed store: commits those of these settings that the log lacks.
 * The entry may be lost, so call it again while group_settings_logged shows no effect.
 */
void group_settings_add(struct group *group, msec now, const struct store_settings *settings);

/* For the other parts of the group. ERROR_NOT_ALLOWED: the edit names a setting that a served store lacks. */
MUST_CHECK enum error group_settings_admit(const struct group *group, struct bytes command);

#endif
