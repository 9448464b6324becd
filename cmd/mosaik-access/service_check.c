/*
 * service_check.c - see service_check.h.
 */
#include "cmd/mosaik-access/service_check.h"

#include <errno.h>
#include <grp.h>
#include <sys/wait.h>
#include <unistd.h>

#include "program/options/exit.h"
#include "program/options/host_service.h"
#include "program/options/notice.h"
#include "program/options/options.h"
#include "io/os/program_path.h"

#define DAEMON "mosaik-bootstrap"
#define CHECK_TIMEOUT 30 /* seconds */

/* The working directory and the environment are those of the packaged unit. */
static _Noreturn void run_check(const struct join_files *files)
{
	static const char *const environment[] = {"PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/var/lib/mosaik",
		"XDG_STATE_HOME=/var/lib", NULL};
	char program[PATH_MAX];

	alarm(CHECK_TIMEOUT);
	if (program_path_beside_us(DAEMON, program) && chdir("/") == 0 && initgroups(SERVICE_USER, files->host.group) == 0 &&
		setgid(files->host.group) == 0 && setuid(files->host.user) == 0)
		execle(program, DAEMON, "--config", files->peers.path, "--check", (char *)NULL, environment);
	_exit(EXIT_SYSTEM);
}

void service_check(const struct join_files *files)
{
	const char *path = files->peers.path;
	const char *published = host_service_network();
	pid_t child = fork();
	int status = -1;

	if (child == 0)
		run_check(files);
	while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR)
		continue;
	if (status == 0)
		notice("'%s' is ready; run: systemctl %s mosaik", path,
			published && access(published, F_OK) == 0 ? "restart" : "enable --now");
	else if (WIFEXITED(status) && WEXITSTATUS(status) == EXIT_CONFIG)
		warn("the host has joined, but the service will not start until you correct '%s'", path);
	else
		warn("the host has joined, but '%s' could not be checked with " DAEMON " --check", path);
}
