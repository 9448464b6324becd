/*
 * lock.c - run CMD while nobody else who asks for the same lock does.
 *
 * The lock servers grant every lock (lock_remote.h). A kernel lock only queues the clients of one host (lock_local.h).
 */
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "program/client/no_node.h"
#include "program/locks/lock_service.h"
#include "program/locks/lock_server_list.h"
#include "cmd/mosaik-group/lock_server_child.h"
#include "cmd/mosaik-group/lock_remote.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/options/exit.h"
#include "program/options/group_name.h"
#include "program/options/host_config.h"
#include "program/session/refusal.h"
#include "io/os/program_path.h"

#define NAME_SIZE 300
#define REASON_SIZE 1024
#define LOOK_AGAIN 1000          /* msec between looks for keepers */
#define SERVER_WAIT 10000        /* msec without -W, unless a lock server is expected */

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

/* For a search that found no server: writes the message. Returns whether a server exists or is about to start. */
static bool explain_absence(const struct lock_request *lock, enum lock_servers_found found, char out[REASON_SIZE])
{
	const struct host_config *config = host_config_get();

	if (host_config_membership(&lock->common.network) == HOST_MEMBER) {
		snprintf(out, REASON_SIZE, "'%s'%s names this network, but no lock server answers: "
			"start the daemon, or name the servers in peer lines or with -p", config->path, config->skipped);
		return true;
	}
	if (found == LOCK_SERVERS_UNREACHABLE) {
		snprintf(out, REASON_SIZE, "%s", silent_keeper);
		return true;
	}
	snprintf(out, REASON_SIZE, "no lock server is known: %s; flock(1) locks on this host only%s%s",
		no_node_remedies(&lock->common, (char[NO_NODE_REMEDIES_SIZE]){}), config->problem[0] ? "; " : "", config->problem);
	return lock->settings->expect > 1;
}

static enum lock_servers_found find_in_time(struct lock_request *lock, struct texts *texts)
{
	if (lock->deadline != MSEC_NEVER)
		lock->common.timeout = lock_time_left(lock);
	return lock_server_list_find(&lock->common, texts);
}

/* Exits if there is no server by `give_up_at`. If a server is expected, only -W limits the wait. */
static void await_servers(struct lock_request *lock, msec give_up_at, struct texts *texts)
{
	enum lock_servers_found found = find_in_time(lock, texts);
	bool has_warned = false;
	char reason[REASON_SIZE];

	/* Only the first search is judged, because -W may cut a later one short. */
	if (!has_servers(found) && explain_absence(lock, found, reason))
		give_up_at = MSEC_NEVER;
	for (; !has_servers(found); found = find_in_time(lock, texts)) {
		const msec now = guardian_clock();

		if (lock->settings->try || now >= give_up_at)
			fail(EXIT_UNAVAILABLE, "no-keeper", NULL, "%s", reason);
		if (now >= lock->deadline)
			lock_fail_timeout();
		if (!has_warned)
			warn("still waiting: %s", reason);
		has_warned = true;
		(void)poll(NULL, 0, (int)msec_min(LOOK_AGAIN, lock_time_left(lock)));
	}
	lock->are_listed = found == LOCK_SERVERS_LISTED;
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
	const msec give_up_at = common->has_timeout ? lock.deadline : guardian_clock() + SERVER_WAIT;
	char name[NAME_SIZE], remembered[LOCK_SERVERS_SOURCE_SIZE];
	struct texts found;
	int status;

	if (!settings->try && !common->has_timeout && common_waits_bounded(common) && options_was_typed(&command, common, "wait"))
		warn("-w does not limit the wait for a lock; use -W DUR, or --try to give up at once");
	if (!settings->try && common->timeout == 0 && options_was_typed(&command, common, "timeout"))
		warn("-W 0 waits without limit, as does -W inf; --try gives up at once");
	read_name(invocation, name, &lock);
	host_config_mention(common);
	refusal_require(common, lock_server_child_is_wanted(&lock) ? ACCESS_SERVE : ACCESS_WRITE, &LOCK_TARGET);
	lock_server_list_source(&lock.common, remembered);
	lock.remembered = remembered;
	if (settings->forget_keepers)
		lock_server_list_forget(common);
	lock_server_child_start(&lock);
	lock_local_acquire(&lock);
	await_servers(&lock, give_up_at, &found);
	status = lock_remote_run(&lock);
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
	char reason[REASON_SIZE];
	int status;

	read_name(invocation, name, &lock);
	refusal_require(&lock.common, ACCESS_WRITE, &LOCK_TARGET);
	lock_server_list_source(&lock.common, remembered);
	lock.remembered = remembered;
	outcome = lock_server_list_find(&lock.common, &found);
	if (!has_servers(outcome)) {
		(void)explain_absence(&lock, outcome, reason);
		fail(EXIT_UNAVAILABLE, "no-keeper", NULL, "%s", reason);
	}
	status = lock_remote_declare_dead(&lock);
	lock_server_list_free(&found);
	return status;
}
