/*
 * settings.h - the settings of mosaik, from the command line before the name of the command.
 */
#ifndef MOSAIK_SETTINGS_H
#define MOSAIK_SETTINGS_H

#include "program/options/options.h"

struct mosaik_settings {
	struct common common;   /* mosaik takes none of these options: they belong to the command */
};

struct launcher_row {
	struct subcommand row;
	void (*built_in)(char **words);   /* exits; words: those after the name, then NULL. NULL: the command is a program */
};

_Noreturn void launcher_help(char **words);
_Noreturn void launcher_version(char **words);

extern const struct mosaik_settings settings_defaults;
extern const struct command command;

#endif
