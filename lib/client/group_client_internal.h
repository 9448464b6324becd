/*
 * group_client_internal.h - what group_client.c and group_client_follow.c share.
 */
#ifndef CLIENT_GROUP_CLIENT_INTERNAL_H
#define CLIENT_GROUP_CLIENT_INTERNAL_H

#include "client/group_client.h"

void group_client_disconnect(struct group_client *client);
/* Returns the ticket. */
uint64_t group_client_ask(struct group_client *client, struct client *link, struct client_request request);
bool group_client_read_status(const struct client_fact *fact, struct group_status *out);

void group_client_start_follow(struct group_client *client);   /* checks the member's history first, if necessary */
void group_client_send_follow(struct group_client *client);
/* These two return whether *fact is for the caller. */
bool group_client_on_history(struct group_client *client, struct client_fact *fact);
bool group_client_on_event(struct group_client *client, msec now, const struct client_fact *fact);

#endif
