/*
 * group_command.h - --rewind and --delete-group: writes a command for the producer to the inbox of --data.
 */
#ifndef PRODUCE_GROUP_COMMAND_H
#define PRODUCE_GROUP_COMMAND_H

#include "cmd/mosaik-produce/settings.h"

/* Returns status 0, or prints an error and exits. */
int group_command_run(const struct produce_settings *settings, const char *stream);

#endif
