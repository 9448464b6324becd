/*
 * issue.c - init and issue, which use only the CA directory.
 */
#include <errno.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mesh/access/host_file.h"
#include "core/base/memory.h"
#include "cmd/mosaik-access/ca_directory.h"
#include "cmd/mosaik-access/join_files.h"
#include "cmd/mosaik-access/subcommands.h"
#include "program/options/exit.h"
#include "program/options/host_config.h"
#include "program/options/host_service.h"
#include "program/options/secret_output.h"
#include "io/keys/key.h"

int init_run(const struct access_settings *settings, char **operand)
{
	options_require_network(&settings->common);
	ca_directory_create(operand[0], &settings->common, settings->enforce);
	return EXIT_YES;
}

/* The daemon and the host's users read the users-host-file through the service's group. */
static void share_users_file(void)
{
	const char *path = host_config_get()->users_host_file;
	struct stat output, named;

	if (!path || fstat(STDOUT_FILENO, &output) != 0 || stat(path, &named) != 0 || !S_ISREG(output.st_mode) ||
		output.st_dev != named.st_dev || output.st_ino != named.st_ino)
		return;
	const struct passwd *service = output.st_gid == 0 ? getpwnam(SERVICE_USER) : NULL;
	if ((service && fchown(STDOUT_FILENO, (uid_t)-1, service->pw_gid) != 0) || fchmod(STDOUT_FILENO, 0640) != 0)
		warn("cannot make '%s' readable by the service's group: %s", path, strerror(errno));
}

int issue_run(const struct access_settings *settings, char **operand)
{
	struct ca_request request = {.name = operand[1], .permissions = &settings->permissions};
	struct buffer certificate = {0}, text = {0};
	struct common common = settings->common;
	struct ca_directory ca;
	struct keypair key;

	ca_request_check(&request, "--allow");
	if (isatty(STDOUT_FILENO))
		usage_error("a host file holds a secret key, so it is not printed to a terminal; redirect it to a file");
	key_random(&key);
	request.key = key.public_key;
	/* This command needs no network, so the host's default must not restrict the CA. */
	if (common.network_text == host_service_network() ||
		(common.host_config && common.network_text == common.host_config->path))
		common.has_network = false;
	ca_directory_open(&ca, operand[0], &common);
	(void)ca_directory_issue(&ca, &request, &certificate);
	host_file_put(&text, &key, buffer_bytes(&certificate), buffer_bytes(&ca.encoded_policy));
	ca_directory_close(&ca);

	int status = secret_output_print(buffer_bytes(&text), SECRET_FILE);
	share_users_file();
	memory_wipe(text.data, text.size);
	memory_wipe(&key, sizeof key);
	buffer_fini(&text);
	buffer_fini(&certificate);
	return status;
}
