/*
 * attendance.h - shows the gateway, and its workers, group members and watchers, in the list of clients (node/presence.h).
 *
 * HTTP has no sessions. So callers with the same token, role, store and group share a row, which lasts until they have had no
 * open request for ATTENDANCE_LINGER. At the limit of a post, further rows are not listed.
 */
#ifndef GATEWAY_ATTENDANCE_H
#define GATEWAY_ATTENDANCE_H

#include "core/base/list.h"
#include "program/client/catalog_client.h"

#define ATTENDANCE_LINGER 30000 /* msec */

struct task;

struct attendees { /* zero-initialised: empty */
	char address[ENTRY_NAME_MAX + 1]; /* on which the gateway listens; set by the owner */
	struct id_table rows;
	struct id witness; /* of the last post */
	msec post_at;
};

void attendance_fini(struct attendees *attendance);
void attendance_note(struct attendees *attendance, const struct task *task); /* when its channel has connected */
/* tasks: the open ones. Returns when the next call is due. */
msec attendance_tick(struct attendees *attendance, struct catalog_client *catalog, struct list *tasks);

#endif
