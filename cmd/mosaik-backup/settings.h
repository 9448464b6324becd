/*
 * settings.h - the settings of mosaik-backup, from the command line.
 */
#ifndef BACKUP_SETTINGS_H
#define BACKUP_SETTINGS_H

#include "program/options/options.h"

struct backup_settings {
	struct common common;
	struct texts keys;   /* -k: paths of key files */
	bool all, force, creates;
	const char *into;       /* the name of the target; NULL: the saved name */
	const char *id;         /* a prefix of the target's id; NULL: any */
	const char *saved_id;   /* a prefix of the saved store's id; NULL: any */
};

extern const struct backup_settings settings_defaults;
extern const struct command command;

#endif
