/* remote_settings.h - reads and edits the settings of a store. Each call blocks, prints errors and returns a status. */
#ifndef CMD_REMOTE_SETTINGS_H
#define CMD_REMOTE_SETTINGS_H

#include "program/client/remote.h"
#include "consensus/state/settings_wire.h"
#include "core/wire/advice.h"

int remote_settings_read(struct remote *remote, struct store_info *out); /* linearizable */
int remote_settings_read_at(struct remote *remote, enum query_level level, struct store_info *out);
/* The same without a message. */
MUST_CHECK enum error remote_settings_query(struct remote *remote, enum query_level level, struct store_info *out);
/* The client needs ACCESS_SERVE. */
int remote_settings_edit(struct remote *remote, const struct store_settings *edit);
/* Returns `out`, with the quoted command that edits this very store, even if it has a key or a namesake. It does not block. */
const char *remote_settings_advise(const struct remote *remote, const struct store_settings *edit, char out[ADVICE_SIZE]);

#endif
