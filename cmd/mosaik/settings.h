/*
 * settings.h - the settings of mosaik, from the command line before the name of the command.
 */
#ifndef MOSAIK_SETTINGS_H
#define MOSAIK_SETTINGS_H

#include "cmd/shared/options/options.h"

struct mosaik_settings {
	struct common common;   /* mosaik takes none of these options: they belong to the command */
};

extern const struct mosaik_settings settings_defaults;
extern const struct command command;

#endif
