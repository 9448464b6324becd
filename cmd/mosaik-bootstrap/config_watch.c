/*
 * config_watch.c - see config_watch.h.
 */
#include "cmd/mosaik-bootstrap/config_watch.h"

#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/memory.h"
#include "cmd/mosaik-bootstrap/config.h"
#include "cmd/options/notice.h"

#define POLL_EVERY 1000     /* msec; a changed file must also rest that long, so that an editor can finish */
#define REAP_EVERY 100      /* msec */
#define RECHECK_EVERY 10000 /* msec during a fault, whose cause may be in a file that the configuration names */
#define FAULT \
	"the configuration file is invalid, so a restart would fail; 'mosaik-bootstrap --config FILE --check' names the cause"

struct config_watch {
	struct node *node;
	const char *path;
	int argc;
	char **argv;
	struct stat seen; /* zero: the file is missing */
	msec poll_at;
	msec check_at; /* MSEC_NEVER: no check is due */
	pid_t child;   /* 0: no check is running */
	bool has_fault;
};

struct config_watch *config_watch_open(struct node *node, const char *path, int argc, char **argv)
{
	struct config_watch watch = {.node = node, .path = path, .argc = argc, .argv = argv, .check_at = MSEC_NEVER};

	return path && stat(path, &watch.seen) == 0 && S_ISREG(watch.seen.st_mode) ? memory_copy(&watch, sizeof watch) : NULL;
}

void config_watch_close(struct config_watch *watch)
{
	if (watch && watch->child != 0 && kill(watch->child, SIGKILL) == 0)
		(void)waitpid(watch->child, NULL, 0);
	memory_free(watch);
}

static bool has_changed(struct config_watch *watch)
{
	const struct stat before = watch->seen;

	if (stat(watch->path, &watch->seen) != 0)
		watch->seen = (struct stat){0};
	return before.st_ino != watch->seen.st_ino || before.st_size != watch->seen.st_size ||
		before.st_ctim.tv_sec != watch->seen.st_ctim.tv_sec || before.st_ctim.tv_nsec != watch->seen.st_ctim.tv_nsec;
}

static void set_fault(struct config_watch *watch, bool has_fault)
{
	if (has_fault == watch->has_fault)
		return;
	watch->has_fault = has_fault;
	node_set_trouble(watch->node, "configuration", has_fault ? FAULT : NULL);
	if (has_fault)
		warn("'%s': " FAULT, watch->path);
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
		set_fault(watch, WEXITSTATUS(status) != EXIT_YES);
	if (watch->has_fault)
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
		watch->child = config_start_check(watch->path, watch->argc, watch->argv);
		watch->check_at = watch->child != 0 ? MSEC_NEVER : now + RECHECK_EVERY;
	}
	watch->poll_at = now + (watch->child != 0 ? REAP_EVERY : POLL_EVERY);
}

msec config_watch_deadline(const struct config_watch *watch)
{
	return watch ? watch->poll_at : MSEC_NEVER;
}
