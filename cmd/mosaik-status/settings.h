/*
 * settings.h - the settings of mosaik-status, from the command line.
 */
#ifndef STATUS_SETTINGS_H
#define STATUS_SETTINGS_H

#include "program/options/options.h"

struct status_settings {
	struct common common;
};

extern const struct status_settings settings_defaults;
extern const struct command command;

#endif
