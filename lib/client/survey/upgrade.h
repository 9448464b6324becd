/*
 * upgrade.h - whether an upgrade can be ended (member/group_gate.h), as a client sees it.
 */
#ifndef CLIENT_UPGRADE_H
#define CLIENT_UPGRADE_H

#include "client/survey/overview.h"
#include "consensus/service/client.h"

/* Whether a node prevents the end, because it hosts a group and runs an older version. */
bool upgrade_is_older(const struct card *card);
/* Whether any listed node is older in that sense, or has a group whose gate is closed. */
bool upgrade_is_pending(const struct catalog *catalog);
/* Whether a group sends no data to a node with these capabilities. */
bool upgrade_excludes(const struct report_gate *gate, uint64_t skills);
/* Returns a voter whose version is unknown because it is down, or NULL. status: the leader's. Borrowed from it. */
const struct group_member *upgrade_unseen_voter(const struct client_status *status);
/* Returns the number of stores with a closed gate, or 0 if the upgrade cannot be ended now. The stores need their summary. */
size_t upgrade_count_waiting(const struct overview *overview);

#endif
