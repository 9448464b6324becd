/*
 * daemon_directory.c - see daemon_directory.h.
 */
#include "cmd/member/daemon_directory.h"

#include <stdio.h>

#include "cmd/options/host_service.h"

void daemon_directory_find(const struct common *common, const char *data, char out[STATE_PATH_SIZE])
{
	if (!data) {
		options_require_network(common);
		data = common->no_local ? NULL : host_service_data(&common->network);
	}
	if (data && snprintf(out, STATE_PATH_SIZE, "%s", data) >= STATE_PATH_SIZE)
		usage_error("--data: the path is too long");
	if (!data && !state_path(&common->network, NULL, out))
		usage_error("there is no home directory: use --data DIR");
}
