/*
 * client_growth.h - lets a client have more requests in flight on a long path.
 *
 * The bytes of its unanswered requests follow the send growth of its link (links_allow_growth), between the two limits below.
 * The member's window (client_limits.h) still bounds its commands.
 */
#ifndef SERVICE_CLIENT_GROWTH_H
#define SERVICE_CLIENT_GROWTH_H

#include "consensus/service/client.h"

constexpr size_t CLIENT_OPEN_USUAL = (size_t)4 << 20;
/* With one more request of the largest kind, this is what a member of any version queues for a client. */
constexpr size_t CLIENT_OPEN_MOST = (size_t)7 << 20;

void client_set_growth(struct client *client, link_id link, size_t bytes); /* another link than its present one is ignored */

#endif
