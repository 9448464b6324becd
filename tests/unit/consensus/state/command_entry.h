/*
 * command_entry.h - encodes a whole entry of commands, as a handle does in steps.
 */
#ifndef TESTS_UNIT_REPLICA_COMMAND_ENTRY_H
#define TESTS_UNIT_REPLICA_COMMAND_ENTRY_H

#include "consensus/state/session.h"

static inline void session_command_encode(const struct session_command *command, struct buffer *out)
{
	session_command_encode_head(command, command->commands.size, out);
	buffer_append(out, command->commands);
}

#endif
