/*
 * daemon_directory.c - see daemon_directory.h.
 */
#include "program/host/daemon_directory.h"

#include <stdio.h>
#include <unistd.h>

#include "program/options/host_config.h"
#include "program/options/host_service.h"

/* A stopped service publishes nothing. */
static bool find_configured(const struct common *common, char out[STATE_PATH_SIZE])
{
	if (!common->host_config || common->no_local)
		return false;
	if (common->host_config->data)
		return snprintf(out, STATE_PATH_SIZE, "%s", common->host_config->data) < STATE_PATH_SIZE;
	state_directory_of_service(&common->network, out);
	return access(out, F_OK) == 0;
}

void daemon_directory_find(const struct common *common, const char *data, char out[STATE_PATH_SIZE])
{
	if (!data) {
		options_require_network(common);
		data = common->no_local ? NULL : host_service_data(&common->network);
	}
	if (data && snprintf(out, STATE_PATH_SIZE, "%s", data) >= STATE_PATH_SIZE)
		usage_error("--data: the path is too long");
	if (!data && !find_configured(common, out) && !state_directory_find(&common->network, out))
		usage_error("there is no home directory: use --data DIR");
}
