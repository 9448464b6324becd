/* settings_edit.h - the client's side of an edit of a store's settings, without I/O. */
#ifndef CLIENT_SETTINGS_EDIT_H
#define CLIENT_SETTINGS_EDIT_H

#include "consensus/member/group.h"
#include "consensus/state/settings_wire.h"

/* Appends the command to propose. info: of the store. ERROR_NOT_ALLOWED: the edit names the placement of a served store. */
MUST_CHECK enum error settings_edit_prepare(const struct store_info *info, const struct store_settings *edit,
	struct buffer *out);
/*
 * Reads the result of that command. *index is that of the edit in the store's log.
 * ERROR_BUSY: the store has rejected it, and is unchanged. ERROR_MALFORMED.
 */
MUST_CHECK enum error settings_edit_judge(struct bytes result, uint64_t *index);
/* Whether an edit of the replicas is complete. The registry lists only copies, which may not vote yet. */
bool settings_edit_has_voters(const struct group_status *store, unsigned replicas);

#endif
