/* no_node.h - the words for "no node was found", for every command. */
#ifndef CMD_CLIENT_NO_NODE_H
#define CMD_CLIENT_NO_NODE_H

#include "program/options/options.h"

#define NO_NODE_REMEDIES_SIZE (OPTIONS_NETWORK_SIZE + 160)
#define NO_NODE_TEXT_SIZE (NO_NODE_REMEDIES_SIZE + 320)

/* Writes both remedies, and returns `out`. -p comes first, because a daemon beside an unknown cluster founds a second one. */
const char *no_node_remedies(const struct common *common, char out[NO_NODE_REMEDIES_SIZE]);
/* Writes the fact and the remedies, and returns `out`. */
const char *no_node_text(const struct common *common, char out[NO_NODE_TEXT_SIZE]);

#endif
