/*
 * issue.c - init and issue, which use only the CA directory.
 */
#include <unistd.h>

#include "access/host_file.h"
#include "base/memory.h"
#include "cmd/mosaik-access/ca_directory.h"
#include "cmd/mosaik-access/subcommands.h"
#include "cmd/options/exit.h"
#include "cmd/options/host_config.h"
#include "cmd/options/secret_output.h"
#include "keys/key.h"

int init_run(const struct access_settings *settings, char **operand)
{
	options_require_network(&settings->common);
	ca_directory_create(operand[0], &settings->common, settings->enforce);
	return EXIT_YES;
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
	/* This command needs no network, so the default from the configuration file must not restrict the CA. */
	if (common.host_config && common.network_text == common.host_config->path)
		common.has_network = false;
	ca_directory_open(&ca, operand[0], &common);
	(void)ca_directory_issue(&ca, &request, &certificate);
	host_file_put(&text, &key, buffer_bytes(&certificate), buffer_bytes(&ca.encoded_policy));
	ca_directory_close(&ca);

	int status = secret_output_print(buffer_bytes(&text), SECRET_FILE);
	memory_wipe(text.data, text.size);
	memory_wipe(&key, sizeof key);
	buffer_fini(&text);
	buffer_fini(&certificate);
	return status;
}
