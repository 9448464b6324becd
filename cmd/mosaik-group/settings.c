/*
 * settings.c - the options of mosaik-group.
 */
#include "cmd/mosaik-group/settings.h"

#define FIELD(member, type) OPTION_FIELD(struct group_settings, member, type)

/* Rows without a help text are shown with the subcommand that they belong to. */
static const struct option_row rows[] = {
	{'k', "key", OPTION_TEXT, FIELD(key_path, const char *), "FILE", "MOSAIK_GROUP_KEY", "read the group key from FILE (mosaik-key gen)"},
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", NULL, "join, lock, recover: use DIR as the data directory"},
	{0, "expect", OPTION_POSITIVE, FIELD(expect, uint64_t), "N", NULL, "join: start a new group with N members (default 1)"},
	{0, "observer", OPTION_FLAG, FIELD(observer, bool), NULL, NULL, "join: replicate the log, but never vote"},
	{0, "reluctant", OPTION_FLAG, FIELD(reluctant, bool), NULL, NULL, NULL},
	{0, "join-only", OPTION_FLAG, FIELD(join_only, bool), NULL, NULL, NULL},
	{0, "lan", OPTION_FLAG, FIELD(lan, bool), NULL, NULL, NULL},
	{0, "sm-id", OPTION_TEXT, FIELD(machine, const char *), "NAME", NULL, NULL},
	{0, "id", OPTION_TEXT, FIELD(id, const char *), "ID", NULL, NULL},
	{0, "snapshot-every", OPTION_NUMBER, FIELD(snapshot_every, uint64_t), "N", NULL, NULL},
	{0, "keep", OPTION_TEXT, FIELD(keep, const char *), "SIZE|N", NULL, NULL},
	{0, "feed", OPTION_FLAG, FIELD(feed, bool), NULL, NULL, NULL},
	{0, "strong", OPTION_FLAG, FIELD(strong, bool), NULL, NULL, NULL},
	{'L', "local", OPTION_FLAG, FIELD(local, bool), NULL, NULL, NULL},
	{0, "from", OPTION_NUMBER, FIELD(from, uint64_t), "INDEX", NULL, NULL},
	{'c', "count", OPTION_POSITIVE, FIELD(count, uint64_t), "N", NULL, NULL},
	{'f', "follow", OPTION_FLAG, FIELD(follow, bool), NULL, NULL, NULL},
	{0, "leader", OPTION_FLAG, FIELD(leader, bool), NULL, NULL, NULL},
	{0, "members", OPTION_POSITIVE, FIELD(members, uint64_t), "N", NULL, NULL},
	{0, "committed", OPTION_POSITIVE, FIELD(committed, uint64_t), "INDEX", NULL, NULL},
	{0, "try", OPTION_FLAG, FIELD(try, bool), NULL, NULL, NULL},
	{0, "forget-keepers", OPTION_FLAG, FIELD(forget_keepers, bool), NULL, NULL, NULL},
	{0, "from-survivors", OPTION_FLAG, FIELD(from_survivors, bool), NULL, NULL, NULL},
	{0, "discard", OPTION_TEXT, FIELD(discard, const char *), "HISTORY", NULL, NULL},
	{0, "history", OPTION_TEXT, FIELD(history, const char *), "HISTORY", NULL, NULL},
	{0, "archive", OPTION_TEXT, FIELD(archive, const char *), "FILE", NULL, NULL},
	{0, "grace", OPTION_DURATION, FIELD(grace, msec), "DUR", NULL, NULL},
	{0, "locks", OPTION_FLAG, FIELD(locks, bool), NULL, NULL, NULL},
	{.name = NULL}
};

static void check(const void *of)
{
	const struct group_settings *settings = of;

	if (settings->observer && settings->reluctant)
		usage_error("--observer and --reluctant exclude each other: an observer never votes");
	if (settings->strong && settings->local)
		usage_error("--strong and --local exclude each other");
	if (settings->expect > 9)
		usage_error("--expect: a group can start with at most 9 members");
}

const struct group_settings settings_defaults = {.common = COMMON_DEFAULTS(TIMEOUT_DEFAULT), .grace = GRACE_NOT_GIVEN,
	.snapshot_every = 20000};

static const struct subcommand subcommands[] = {
	{"join", "GROUP [--data DIR] [-- CMD]", "run a member: propose stdin, print the log"},
	{"propose", "GROUP TEXT|- [--feed]", "append a command and print its index"},
	{"query", "GROUP TEXT [--strong|-L]", "query the members' state machine (CMD)"},
	{"log", "GROUP [--from I] [-c N] [-f]", "print committed commands; -f follows the log"},
	{"status", "GROUP [-f]", "show the leader, term, index and fault tolerance"},
	{"dump", "--archive FILE", "print the commands in an archive"},
	{"resolve", "GROUP --discard HISTORY", "end a split brain"},
	{"members", "GROUP", NULL},
	{"leader", "GROUP", "list the members; print the leader"},
	{"wait", "GROUP --leader", "wait for a leader, --members N or --committed I"},
	{"lock", "GROUP[/NAME] [--try] -- CMD", "run CMD under a lock; see also --grace DUR"},
	{"declare-dead", "GROUP PEER | LOCK", "remove a lost voter, or unblock a lock"},
	{"recover", "GROUP|--locks", "recover from quorum loss"},
	{.name = NULL}
};

static const struct scope scopes[] = {
	{"data", "join lock recover"},
	{"expect", "join lock"},
	{"from-survivors", "recover"},
	{"discard", "resolve"},
	{"history", "log status members leader"},
	{"archive", "dump"},
	{"lan", "join lock recover"},
	{"observer reluctant join-only snapshot-every keep", "join"},
	{"sm-id", "join recover"},
	{"id", "propose query log status members leader wait declare-dead resolve"},
	{"feed", "propose"},
	{"strong", "query"},
	{"local", "query log status members leader"},
	{"follow", "log status members leader"},
	{"from count", "log"},
	{"leader members committed", "wait"},
	{"try forget-keepers", "lock"},
	{"grace", "lock recover"},
	{"locks", "status members recover"},
	{"columns", "status members"},
	{.options = NULL}
};

static const char *const examples[] = {
	"mosaik-group -n demo join jobs --data ./jobs",
	"echo 'build 17' | mosaik-group -n demo propose jobs -",
	"mosaik-group -n demo lock backup -- ./backup.sh",
	NULL
};

enum framing settings_output(const struct group_settings *settings)
{
	return settings->common.json ? FRAMING_JSON : settings->common.framing;
}

const struct command command = {
	.name = "mosaik-group",
	.usage = "-n NETWORK [options] SUBCOMMAND GROUP [OPERAND...]",
	.examples = examples,
	.options = rows,
	.subcommands = subcommands,
	.scopes = scopes,
	.common = "network network-file peer tag identity bind no-local discover name timeout wait framing json null columns ready-fd quiet verbose stats",
	.framing_of_input = true,
	.check = check,
};
