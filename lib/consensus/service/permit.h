/*
 * permit.h - the permissions that members and clients of a group need.
 *
 *     any     to connect as a client; QUERY, STATUS, HEALTH, HISTORIES and FOLLOW
 *     read    some queries of a stream, where `write` does not include `read`
 *     work    the commands and queries of a stream that change a consumer group
 *     write   PROPOSE
 *     serve   to be a member; every other request; commands that only members may propose
 *
 * A peer that lists the group without `serve` is barred once a link shows its certificate. It then neither delays a bootstrap
 * nor lowers the group's capabilities. It is still dialled with backoff, because it may restart with another certificate.
 */
#ifndef SERVICE_PERMIT_H
#define SERVICE_PERMIT_H

#include "consensus/service/groups.h"

struct host_certificate;

struct group_permit {
	struct access_target target;                        /* from our own configuration; copied */
	bool (*is_member_command)(struct bytes command);    /* NULL: `write` allows every command */
	/* May append a command that the member proposes after that of a client with this certified name. NULL: never. */
	void (*note_sender)(const struct state *state, struct bytes command, const char *name, struct buffer *out);
	bool (*needs_read)(struct bytes query);             /* NULL: every client that can connect may send every query */
	bool (*needs_work)(struct bytes command);           /* takes precedence over is_member_command; may be NULL */
	bool (*is_work_query)(struct bytes query);          /* it needs `work`; may be NULL */
	/*
	 * Replaces all rules for PROPOSE: returns whether a client with this certificate may propose the command. It is
	 * also called without a certificate, so that it can reserve commands for members. May be NULL.
	 */
	bool (*allows_command)(const struct host_certificate *certificate, struct bytes command);
};

/* Call it right after groups_add. Until then, a peer with a certificate needs a permission for every kind and name. */
void permit_set(struct groups *groups, const struct id *group, const struct group_permit *permit);
/* Whether a connected member of the group may serve another store. */
bool permit_member_may_serve(const struct groups *groups, const struct id *group, const struct id *peer,
	const struct access_target *target);
bool permit_is_barred(const struct groups *groups, const struct id *group, const struct id *peer);
/* While the network refuses this host, no group bootstraps: it may already have a history that we cannot see. */
void permit_set_excluded(struct groups *groups, msec now, bool is_excluded);

#endif
