/* store_edit.h - `edit` and `scale`, and the settings of `info`, for every kind. Each returns the exit status, or exits. */
#ifndef CMD_STORE_EDIT_H
#define CMD_STORE_EDIT_H

#include "program/client/remote.h"
#include "program/kinds/repair.h"
#include "consensus/state/settings_wire.h"

/* Both apply repair.store.settings, which must name a setting. */
int store_edit(struct repair repair);
int store_edit_scale(struct repair repair);

/* Like remote_settings_read, at any level. If the store's log has no number of replicas, that of its voters is used. */
int store_edit_read(struct remote *remote, enum query_level level, struct store_info *out);

#endif
