/*
 * network_variables.h - checks that the variables that give the network secret agree.
 *
 * No variable takes precedence, because a forgotten one could replace a strong secret with a guessable one.
 */
#ifndef CMD_NETWORK_VARIABLES_H
#define CMD_NETWORK_VARIABLES_H

#include "core/base/id.h"

#define NETWORK_VARIABLES_MAX 6 /* NETWORK, NETWORK_ID and NETWORK_FILE, with the program's prefix and with MOSAIK_ */

struct network_variables {
	struct network_variable {
		char name[64];
		const char *value; /* borrowed from the environment */
		bool is_file;
	} variable[NETWORK_VARIABLES_MAX]; /* those that are set and not empty; the first is the one that the options use */
	size_t count;
};

/* prefix: of the program's own variables; NULL: it has none. */
struct network_variables network_variables_collect(const char *prefix);
/* network: what the first variable gave. Exits with status 64 if another gives a different one, or 78 if its file is unusable. */
void network_variables_check(const struct network_variables *variables, const struct id *network);

#endif
