/*
 * settings.h - the settings of mosaik-node, from the command line and the environment.
 */
#ifndef NODE_SETTINGS_H
#define NODE_SETTINGS_H

#include "cmd/shared/options/options.h"

struct node_settings {
	struct common common;
	const char *data; /* NULL: that of the host's service, or the default */
	struct texts keys;
	bool force, from_survivors;
};

extern const struct node_settings settings_defaults;
extern const struct command command;

#endif
