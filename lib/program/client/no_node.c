/* no_node.c - see no_node.h. */
#include "program/client/no_node.h"

#include <stdio.h>

#include "program/options/host_config.h"

#define NAME_PEER "name a node on another host with -p HOST:PORT"

const char *no_node_remedies(const struct common *common, char out[NO_NODE_REMEDIES_SIZE])
{
	char network[OPTIONS_NETWORK_SIZE];

	options_network_words(common, network);
	if (common->second_option)
		snprintf(out, NO_NODE_REMEDIES_SIZE, "start its daemon, or renew the addresses of %s", common->second_option);
	else if (common->host_config)
		snprintf(out, NO_NODE_REMEDIES_SIZE, NAME_PEER ", or start this host's %s",
			common->host_config->is_users ? "daemon with 'mosaik bootstrap --detach'" : "service");
	else
		snprintf(out, NO_NODE_REMEDIES_SIZE,
			NAME_PEER ", or, if no host has a daemon yet, run 'mosaik bootstrap --pool %s --detach'", network);
	return out;
}

const char *no_node_text(const struct common *common, char out[NO_NODE_TEXT_SIZE])
{
	char remedies[NO_NODE_REMEDIES_SIZE];

	snprintf(out, NO_NODE_TEXT_SIZE, "no node of network '%.256s' was found; %s", common->network_text,
		no_node_remedies(common, remedies));
	return out;
}
