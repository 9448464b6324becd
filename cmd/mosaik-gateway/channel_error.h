/*
 * channel_error.h - describes the failures of a channel, with the error words of the commands (cmd/shared/client/remote.h).
 */
#ifndef GATEWAY_CHANNEL_ERROR_H
#define GATEWAY_CHANNEL_ERROR_H

#include "cmd/mosaik-gateway/channel.h"

void channel_error_of_action(const struct channel *channel, enum group_client_action action,
	struct api_error *out); /* a final one */
/* reason: of a call. ERROR_CANCELLED: the time is up, or the channel has failed, and the request had no effect. */
void channel_error_of_reason(const struct channel *channel, enum error reason, struct api_error *out);

#endif
