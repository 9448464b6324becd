/*
 * second_network.h - the settings of a second client in one process, which may be in another network: the target of a stage.
 *
 * Another network gets nothing that identifies or authorises the first: no peer, key, ticket, tag, host file or way of
 * discovery. It is described only by its own files, and by no variable. Nothing of it reaches the environment of a command.
 */
#ifndef CMD_SECOND_NETWORK_H
#define CMD_SECOND_NETWORK_H

#include "program/options/options.h"

/* Paths; NULL: not given. With neither, the client is in the first network. */
struct second_network_files {
	const char *code_file; /* --into-code-file */
	const char *network_file; /* --into-network-file */
};

struct second_network {
	struct common common; /* for the client; it has no deadline, statistics or --ready-fd */
	struct id public_id; /* identifies the network, and reveals nothing of its secret */
	char bind[OPTIONS_ADDRESS_SIZE];
};

/*
 * Reads the files, or exits with a message. Files that name the first network count as not given. `first` and the paths are
 * borrowed, and *second must not move.
 */
void second_network_read(struct second_network *second, const struct common *first, const struct second_network_files *files);
void second_network_fini(struct second_network *second);

static inline bool second_network_is_other(const struct second_network *second)
{
	return second->common.second_option != NULL;
}

#endif
