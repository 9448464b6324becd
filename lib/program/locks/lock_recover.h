/*
 * lock_recover.h - starts a new lock history in the directory of a surviving lock server.
 */
#ifndef CMD_MEMBER_LOCK_RECOVER_H
#define CMD_MEMBER_LOCK_RECOVER_H

#include "program/options/options.h"

struct lock_recover_options {
	const struct common *common;
	const char *data; /* the server's directory or the one above it; NULL: the default */
	const msec *grace; /* replaces the longest --grace that the server knows; NULL: none */
	bool from_survivors; /* false: only print what would happen, and return EXIT_USAGE */
};

bool lock_recover_finds_server(const char *above);
/* Returns the exit status, or prints an error and ends the process. */
int lock_recover(const struct lock_recover_options *settings);

#endif
