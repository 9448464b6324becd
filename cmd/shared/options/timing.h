/*
 * timing.h - the options that set a member's Raft timeouts.
 */
#ifndef CMD_OPTIONS_TIMING_H
#define CMD_OPTIONS_TIMING_H

#include <stdbool.h>

/* Returns the factor of --reluctant[=N]; 0 if text is NULL. Exits with status 64 if it is invalid. */
unsigned timing_reluctance(const char *text);
/* Exits with status 64 if both --lan and --wan were given. */
void timing_check(bool lan, bool wan);

#endif
