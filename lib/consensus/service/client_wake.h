/*
 * client_wake.h - lets the owner of many clients find those with facts or deadlines, without polling each.
 */
#ifndef SERVICE_CLIENT_WAKE_H
#define SERVICE_CLIENT_WAKE_H

#include "consensus/service/client.h"

/* `wake` is called by every operation that may give the client a fact or a deadline. It must not use the client. */
void client_set_wake(struct client *client, void (*wake)(void *owner), void *owner);

#endif
