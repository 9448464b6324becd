/*
 * settings.h - the settings of mosaik-access, from the command line and the environment.
 */
#ifndef ACCESS_SETTINGS_H
#define ACCESS_SETTINGS_H

#include "program/options/options.h"

struct access_settings {
	struct common common;
	struct texts permissions; /* --allow */
	struct texts users;
	const char *advertise;
	uint64_t serial; /* 0: not given */
	bool enforce, undo, force, service;
};

extern const struct access_settings settings_defaults;
extern const struct command command;

#endif
