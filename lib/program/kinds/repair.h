/* repair.h - the subcommands that inspect or repair a group of any kind. Each returns the exit status, or exits. */
#ifndef CMD_REPAIR_H
#define CMD_REPAIR_H

#include "program/client/status.h"
#include "program/kinds/store_line.h"

struct repair { /* the pointers are borrowed */
	const struct common *common;
	struct store_identity store;
	const char *id, *history, *discard, *new_key; /* the options; NULL: not given */
	const char *data; /* NULL: the directory of the host's daemon */
	bool from_survivors;
	bool is_local, follows; /* see status_options */
};

/* Initialises every member but `store`. The settings of all kinds have the same names for these options. */
#define REPAIR_OPTIONS(settings) \
	.common = &(settings)->common, .id = (settings)->id, .history = (settings)->history, .discard = (settings)->discard, \
	.new_key = (settings)->new_key, .data = (settings)->data, .from_survivors = (settings)->from_survivors, \
	.is_local = (settings)->local, .follows = (settings)->follow

struct remote_wanted repair_wanted(const struct repair *repair); /* selects the group for remote_find */

/* Through a member. */
int repair_status(struct repair repair, enum status_shown shown);
int repair_resolve(struct repair repair);
int repair_declare_dead(struct repair repair, const char *peer);

/* On this host's data directory. */
int repair_recover(struct repair repair);
int repair_drop(struct repair repair);

#endif
