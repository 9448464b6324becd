/*
 * settings.h - the settings of mosaik-key, from the command line.
 */
#ifndef KEY_SETTINGS_H
#define KEY_SETTINGS_H

#include "cmd/shared/options/options.h"

struct key_settings {
	struct common common;      /* mosaik-key takes none of these options */
	msec expires;              /* how long a ticket is valid, from now on */
	const char *issuer;        /* its "iss"; NULL: none */
	struct texts audiences;    /* its "aud" */
};

extern const struct key_settings settings_defaults;
extern const struct command command;

#endif
