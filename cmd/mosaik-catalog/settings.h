/*
 * settings.h - the settings of mosaik-catalog, from the command line and the environment.
 */
#ifndef CATALOG_SETTINGS_H
#define CATALOG_SETTINGS_H

#include "program/options/options.h"

#define TIMEOUT_DEFAULT 5000   /* msec for a whole question, unless -W is given */

struct catalog_settings {
	struct common common;
	struct texts tags;             /* `peers`, `watch`: filters; `wait`: conditions; `announce`: what to advertise */
	const char *tag_file;          /* announce */
	const char *stream;
	const char *group;
	const char *consumers;         /* wait: of this stream, or STREAM=N */
	uint64_t peers;                /* wait: at least this many; 0: no condition */
	uint64_t count;                /* ping: round trips; watch: events; 0: not given */
	uint64_t retries;              /* watch: as in hook.h, and the next one */
	msec settle;
	bool initial;                  /* watch: also those that are there already */
	bool absent;                   /* wait: for fewer than the conditions name */
	bool dot;                      /* graph */
};

extern const struct catalog_settings settings_defaults;
extern const struct command command;

#endif
