/*
 * vote_settings.h - the options of `serve` and `join` that decide when a replica is a voter.
 */
#ifndef CMD_OPTIONS_VOTE_SETTINGS_H
#define CMD_OPTIONS_VOTE_SETTINGS_H

#include <stdbool.h>

struct vote_settings {
	bool never;   /* --reader, --observer */
	bool is_kept; /* --keep-vote */
};

#endif
