/*
 * channel_error.h - describes the failures of a channel, with the error words of the commands (cmd/shared/client/remote.h).
 */
#ifndef GATEWAY_CHANNEL_ERROR_H
#define GATEWAY_CHANNEL_ERROR_H

#include "client/group/group_outcome.h"
#include "cmd/mosaik-gateway/channel.h"

/* outcome: a failure. Once the channel has failed, that error applies to every request whose outcome is known. */
void channel_error_of(const struct channel *channel, struct group_outcome outcome, struct api_error *out);

#endif
