/*
 * settings.h - the settings of mosaik-node, from the command line and the environment.
 */
#ifndef NODE_SETTINGS_H
#define NODE_SETTINGS_H

#include "program/options/options.h"

struct node_settings {
	struct common common;
	const char *data; /* NULL: that of the host's service, or the default */
	const char *operand; /* of the subcommand; NULL: it has none */
	const char *group; /* the second operand of dismiss and retry; NULL: none */
	struct texts keys;
	bool force, from_survivors, all;
};

struct node_row {
	struct subcommand row;
	int (*run)(const struct node_settings *settings);
	enum { NODE_IS_LOCAL, NODE_IS_NETWORK_WIDE, NODE_HAS_OPERAND, NODE_HAS_OPERANDS /* one or two */ } target;
	const char *needs; /* that operand, for the error if it is missing */
};

extern const struct node_settings settings_defaults;
extern const struct command command;

#endif
