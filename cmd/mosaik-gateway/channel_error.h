/*
 * channel_error.h - describes the failures of a channel, with the error words of the commands (program/client/remote.h).
 */
#ifndef GATEWAY_CHANNEL_ERROR_H
#define GATEWAY_CHANNEL_ERROR_H

#include "client/group/group_outcome.h"
#include "cmd/mosaik-gateway/channel.h"
#include "mesh/access/token_list.h"

/* outcome: a failure. Once the channel has failed, that error applies to every request whose outcome is known. */
void channel_error_of(const struct channel *channel, struct group_outcome outcome, struct api_error *out);
/*
 * Appends the name of a similar store to the error for an unlisted one, if the caller may use that store. Callers share a
 * channel, so its own error names no other store. grant: of the caller; NULL if the gateway has no tokens.
 */
void channel_error_suggest(const struct channel *channel, const struct token_grant *grant, struct api_error *error);

#endif
