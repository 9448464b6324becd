/*
 * lock.c - run CMD while nobody else who asks for the same lock does.
 *
 * The kernel decides on one host (lock_local.h), keepers decide between hosts (lock_remote.h). A silent keeper never hands the decision
 * back to the kernel.
 */
#include <fnmatch.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "cmd/shared/locks/lock_service.h"
#include "cmd/shared/locks/lock_server_list.h"
#include "cmd/mosaik-group/lock_server_child.h"
#include "cmd/mosaik-group/lock_remote.h"
#include "cmd/mosaik-group/subcommands.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/group_name.h"
#include "cmd/shared/options/host_config.h"
#include "cmd/shared/session/host_access.h"
#include "cmd/shared/session/refusal.h"
#include "io/os/program_path.h"

#define NAME_SIZE 300
#define REASON_SIZE 1024
#define FLOCK_ARGUMENT "@([-/]*|?([xes])?(o)?(w*([0-9.]))|[0-9]?([0-9])?([0-9]))" /* a path, options or a descriptor */
#define LOOK_AGAIN 1000          /* msec between looks for keepers */
#define SERVER_WAIT 10000        /* msec without -W, if only a sign of other hosts requires a lock server */

static const char
	no_keeper[] = "--expect requires a lock across hosts, but no lock server is known: name one with -p";
static const char enforced[] = "this network enforces host certificates, so a lock needs a lock server: name one with -p";
static const char silent_keeper[] = "a lock server of this host or LAN does not answer, or a local node reaches none of its peers";

/* GROUP[/NAME]; text: of NAME_SIZE bytes, kept by the lock. */
static void read_name(const struct invocation *invocation, char *text, struct lock_request *lock)
{
	char *slash;

	snprintf(text, NAME_SIZE, "%s", invocation->group);
	slash = strchr(text, '/');
	if (slash)
		*slash = '\0';
	group_name_check("group", text);
	lock->group = text;
	lock->name = slash ? slash + 1 : "";
	lock->id = lock_id(lock->settings, lock->group, lock->name);
}

static bool has_servers(enum lock_servers_found found)
{
	return found == LOCK_SERVERS_NAMED || found == LOCK_SERVERS_LISTED;
}

/* Returns the sign that other hosts may compete for the lock, for a search that found no server; NULL: there is none. */
static const char *sign_of_other_hosts(enum lock_servers_found found)
{
	if (found == LOCK_SERVERS_NONE_FOR_HOSTS)
		return "the network has other hosts, but no lock server: run 'mosaik bootstrap' and name it with -p, "
		       "or use flock(1) for a lock on this host only";
	if (found == LOCK_SERVERS_NONE_DISCOVERED)
		return "--discover found no lock server: run 'mosaik bootstrap', or add --discover none for a lock on this host only";
	return NULL;
}

/*
 * For a search that found no server. Returns why one may exist all the same, or NULL. The result may be in `text`.
 * Exits if this user cannot learn the servers of the host, because waiting would not help.
 */
static const char *why_servers_may_exist(const struct common *common, enum lock_servers_found found, char text[REASON_SIZE])
{
	enum host_membership membership = host_config_membership(&common->network);

	if (membership == HOST_MEMBER) {
		snprintf(text, REASON_SIZE, "'%s'%s names this network, so a lock needs a lock server, and none answers: "
			"start the daemon, or name the servers in peer lines or with -p", host_config_path(), host_config_get()->skipped);
		return text;
	}
	if (found == LOCK_SERVERS_UNREACHABLE)
		return silent_keeper;
	if (membership == HOST_HIDDEN_MEMBER)
		fail(EXIT_UNAVAILABLE, "no-keeper", NULL, "this host may share its locks with others, but no lock server is known: %s; "
			"name the servers with -p, or set MOSAIK_HOST_CONFIG=/dev/null for a lock on this host only", host_config_why_hidden());
	return NULL;
}

static enum lock_servers_found find_in_time(struct lock_request *lock, struct texts *texts)
{
	if (lock->deadline != MSEC_NEVER)
		lock->common.timeout = lock_time_left(lock);
	return lock_server_list_find(&lock->common, texts);
}

/*
 * Returns false if this host decides alone. That is also not allowed with --expect, which says that other hosts compete,
 * or in an enforcing network, where a host cannot tell a network without lock servers from one that has revoked it.
 * A sign of other hosts stays in force for the whole wait, because a host that leaves the catalog may only be partitioned.
 */
static bool find_keepers(struct lock_request *lock, struct texts *texts)
{
	enum lock_servers_found found;
	bool is_told = false, is_enforcing = access_is_enforcing(host_access_peek(&lock->common));
	const msec others_until = lock->settings->common.has_timeout ? lock->deadline : guardian_clock() + SERVER_WAIT;
	const char *others = NULL;
	char text[REASON_SIZE];

	while (!has_servers(found = find_in_time(lock, texts))) {
		const char *reason = why_servers_may_exist(&lock->common, found, text);

		if (!reason && (is_enforcing || lock->settings->expect > 1))
			reason = is_enforcing ? enforced : no_keeper;
		if (!reason)
			reason = others = others ? others : sign_of_other_hosts(found);
		if (!reason) {
			if (host_config_membership(&lock->common.network) == HOST_PROBABLY_OUTSIDE)
				warn("this lock covers this host only: %s", host_config_get()->problem);
			return false;
		}
		if (others && guardian_clock() >= others_until)
			fail(EXIT_UNAVAILABLE, "no-keeper", NULL, "%s", others);
		if (lock->settings->try)
			fail(EXIT_UNAVAILABLE, "no-keeper", NULL, "%s", reason);
		if (!others && guardian_clock() >= lock->deadline)
			lock_fail_timeout();
		if (!is_told)
			warn("still waiting: %s", reason);
		is_told = true;
		(void)poll(NULL, 0, (int)msec_min(LOOK_AGAIN, lock_time_left(lock)));
	}
	lock->are_listed = found == LOCK_SERVERS_LISTED;
	return true;
}

void lock_check_usage(const struct common *common, int count, char **operand)
{
	static const char usage[] = "write 'lock NAME -- CMD...'";
	bool has_secret = options_was_typed(&command, common, "network");
	const char *note = has_secret ? "; -n gives the network secret, and --try is the -n of flock(1)" : "";
	char path[PATH_MAX];

	if (count < 2)
		usage_error("lock needs a name, and a command after '--': %s%s", usage, note);
	if (operand[0][0] == '/' && common->behind < count)
		usage_error("a lock has a name such as 'backup', not a path: %s", usage);
	if (has_secret && fnmatch(FLOCK_ARGUMENT, common->network_name, FNM_EXTMATCH) == 0)
		warn("the network secret looks like a lock file or an option%s; to confirm, set MOSAIK_NETWORK", note);
	if (common->behind != count ||
		!(strchr(operand[0], '/') ? program_path_is_executable(operand[0]) : program_path_search(operand[0], path)))
		return;
	/* If -n took the name, the lock would be in another network and would exclude nothing. */
	(has_secret ? usage_error : warn)("the command '%s' is in the place of the lock's name: %s%s", operand[0], usage, note);
}

int lock_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	const struct common *common = &settings->common;
	bool is_bounded = common->timeout != MSEC_NEVER && common->timeout > 0;
	struct lock_request lock = {.settings = settings,
		.common = *common,
		.argv = options_command_words(common, invocation->count, invocation->operand, 0),
		.deadline = is_bounded ? guardian_clock() + common->timeout : MSEC_NEVER,
		.here = LOCAL_LOCK_NONE};
	char name[NAME_SIZE], remembered[LOCK_SERVERS_SOURCE_SIZE];
	struct texts found;
	int status;

	if (!settings->try && !common->has_timeout && common_waits_bounded(common) && options_was_typed(&command, common, "wait"))
		warn("-w does not limit the wait for a lock; use -W DUR, or --try to give up at once");
	if (!settings->try && common->timeout == 0 && options_was_typed(&command, common, "timeout"))
		warn("-W 0 waits without limit, as does -W inf; --try gives up at once");
	read_name(invocation, name, &lock);
	refusal_require(common, lock_server_child_is_wanted(&lock) ? ACCESS_SERVE : ACCESS_WRITE, &LOCK_TARGET);
	lock_server_list_source(&lock.common, remembered);
	lock.remembered = remembered;
	if (settings->forget_keepers)
		lock_server_list_forget(common);
	lock_server_child_start(&lock);
	lock_local_acquire(&lock);
	status = find_keepers(&lock, &found) ? lock_remote_run(&lock) : lock_local_run(&lock);
	lock_server_list_free(&found);
	lock_server_child_stop();
	return status;
}

int lock_free_run(const struct invocation *invocation)
{
	struct lock_request lock = {.settings = invocation->settings, .common = invocation->settings->common};
	char name[NAME_SIZE], remembered[LOCK_SERVERS_SOURCE_SIZE];
	struct texts found;
	enum lock_servers_found outcome;
	char text[REASON_SIZE];
	int status = EXIT_NO;

	read_name(invocation, name, &lock);
	refusal_require(&lock.common, ACCESS_WRITE, &LOCK_TARGET);
	lock_server_list_source(&lock.common, remembered);
	lock.remembered = remembered;
	outcome = lock_server_list_find(&lock.common, &found);
	const char *reason = has_servers(outcome) ? NULL : why_servers_may_exist(&lock.common, outcome, text);
	if (reason)
		fail(EXIT_UNAVAILABLE, "no-keeper", NULL, "%s", reason);
	if (has_servers(outcome))
		status = lock_remote_declare_dead(&lock);
	else
		report("no-keeper", NULL,
			"no lock server is known, and a lock on one host needs no declare-dead: the kernel releases it when its command ends");
	lock_server_list_free(&found);
	return status;
}
