/*
 * settings.h - the settings of mosaik-tdx, from the command line.
 */
#ifndef TDX_SETTINGS_H
#define TDX_SETTINGS_H

#include "program/options/options.h"

struct tdx_settings {
	struct common common;
	msec expires;            /* the lifetime of a new ticket */
	const char *tsm;         /* the configfs directory */
	const char *subject;     /* the peer id that a ticket must name */
	const char *report_data; /* hex; NULL: the input is a ticket, and not a bare quote */
	const char *at;          /* NULL: now */
};

extern const struct tdx_settings settings_defaults;
extern const struct command command;

#endif
