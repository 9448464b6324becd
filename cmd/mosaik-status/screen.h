/*
 * screen.h - prints the result of mosaik-status, as tables or as one JSON object.
 */
#ifndef STATUS_SCREEN_H
#define STATUS_SCREEN_H

#include "client/survey/overview.h"

struct screen {
	const struct access *access;     /* borrowed; NULL: this host has no host file */
	const struct overview *overview; /* borrowed; after overview_judge and backlogs_sum */
	const struct survey *survey; /* its reports list the gateways */
	char network[ID_SHORT_SIZE];     /* a hash of the secret */
	bool is_json;
};

/* Writes to stdout. The caller checks for write errors. */
void screen_print(const struct screen *screen);

#endif
