/*
 * config_watch.c - see config_watch.h.
 */
#include "cmd/mosaik-bootstrap/config_watch.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "core/base/memory.h"
#include "cmd/mosaik-bootstrap/config.h"
#include "program/options/notice.h"

#define POLL_EVERY 1000     /* msec; a changed file must also rest that long, so that an editor can finish */
#define REAP_EVERY 100      /* msec */
#define RECHECK_EVERY 10000 /* msec during a fault, whose cause may be in a file that the configuration names */
#define FAULT \
	"the configuration file is invalid or names an unusable file, so a restart would fail; " \
	"'mosaik-bootstrap --config FILE --check' names the cause"
#define OTHER_NETWORK "the configured network secret has changed, so a restart would leave this network"

enum { FILE_CONFIG, FILE_NETWORK, FILE_HOST, FILE_USERS, FILE_IDENTITY, FILES };

struct watched_file {
	const char *path; /* NULL: none */
	struct stat seen; /* zero: the file is missing */
};

struct config_watch {
	struct node *node;
	const char *path;
	int argc;
	char **argv;
	struct watched_file file[FILES];
	char default_host_file[PATH_MAX];
	msec poll_at;
	msec check_at; /* MSEC_NEVER: no check is due */
	pid_t child;   /* 0: no check is running */
	const struct id *network;
	int status; /* of the last check */
};

static bool has_changed(struct config_watch *watch)
{
	bool differs = false;

	for (struct watched_file *file = watch->file; file < watch->file + FILES; file++) {
		const struct stat before = file->seen;

		if (!file->path || stat(file->path, &file->seen) != 0 || !S_ISREG(file->seen.st_mode))
			file->seen = (struct stat){0};
		differs |= before.st_ino != file->seen.st_ino || before.st_size != file->seen.st_size ||
			before.st_ctim.tv_sec != file->seen.st_ctim.tv_sec ||
			before.st_ctim.tv_nsec != file->seen.st_ctim.tv_nsec;
	}
	return differs;
}

struct config_watch *config_watch_open(struct node *node, const char *path, int argc, char **argv,
	const struct bootstrap_settings *settings)
{
	const struct common *common = &settings->common;
	struct stat about;

	if (!path || stat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return NULL;
	struct config_watch *watch = memory_new(sizeof *watch);
	*watch = (struct config_watch){.node = node, .path = path, .argc = argc, .argv = argv, .check_at = MSEC_NEVER};
	watch->network = &common->network;
	if (common->network_file)
		snprintf(watch->default_host_file, PATH_MAX, "%s.host", common->network_file);
	watch->file[FILE_CONFIG].path = path;
	watch->file[FILE_NETWORK].path = common->network_file;
	watch->file[FILE_HOST].path = common->host_file ? common->host_file : watch->default_host_file;
	watch->file[FILE_USERS].path = settings->users_host_file;
	watch->file[FILE_IDENTITY].path = common->identity_path;
	(void)has_changed(watch);
	return watch;
}

void config_watch_close(struct config_watch *watch)
{
	if (watch && watch->child != 0 && kill(watch->child, SIGKILL) == 0)
		(void)waitpid(watch->child, NULL, 0);
	memory_free(watch);
}

static void set_status(struct config_watch *watch, int status)
{
	const char *fault = status == CONFIG_OTHER_NETWORK ? OTHER_NETWORK : FAULT;

	if (status == watch->status)
		return;
	watch->status = status;
	node_set_trouble(watch->node, "configuration", status != EXIT_YES ? fault : NULL);
	if (status != EXIT_YES)
		warn("'%s': %s", watch->path, fault);
	else
		notice("'%s' is valid again", watch->path);
}

/* A child that was killed or timed out has no result. */
static void reap(struct config_watch *watch, msec now)
{
	int status = 0;
	pid_t ended = waitpid(watch->child, &status, WNOHANG);

	if (ended == 0)
		return;
	watch->child = 0;
	if (ended > 0 && WIFEXITED(status))
		set_status(watch, WEXITSTATUS(status));
	if (watch->status != EXIT_YES)
		watch->check_at = msec_min(watch->check_at, now + RECHECK_EVERY);
}

void config_watch_request(struct config_watch *watch)
{
	if (watch)
		watch->check_at = 0;
}

void config_watch_turn(struct config_watch *watch, msec now)
{
	if (!watch || now < watch->poll_at)
		return;
	if (watch->child != 0) {
		reap(watch, now);
	} else if (has_changed(watch)) {
		watch->check_at = now;
	} else if (now >= watch->check_at) {
		watch->child = config_start_check(watch->path, watch->argc, watch->argv, watch->network);
		watch->check_at = watch->child != 0 ? MSEC_NEVER : now + RECHECK_EVERY;
	}
	watch->poll_at = now + (watch->child != 0 ? REAP_EVERY : POLL_EVERY);
}

msec config_watch_deadline(const struct config_watch *watch)
{
	return watch ? watch->poll_at : MSEC_NEVER;
}
