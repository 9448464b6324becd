/*
 * settings.c - the options of mosaik-group.
 */
#include "cmd/mosaik-group/settings.h"

#include "cmd/mosaik-group/subcommands.h"
#include "program/host/applier.h"
#include "program/options/setting_options.h"
#include "program/options/vote_settings.h"

#define FIELD(member, type) OPTION_FIELD(struct group_settings, member, type)

static const struct option_row rows[] = {
	{'k', "key", OPTION_TEXT, FIELD(key_path, const char *), "FILE", "MOSAIK_GROUP_KEY", "read the group key from FILE (mosaik key gen)"},
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", NULL, "use DIR as the data directory"},
	{0, "in-memory", OPTION_FLAG, FIELD(vote.in_memory, bool), NULL, "MOSAIK_IN_MEMORY",
		"keep the log only in memory; --data wins"},
	{0, "expect", OPTION_POSITIVE, FIELD(expect, uint64_t), "N", NULL, "bootstrap a new group with N members"},
	{0, "keep-vote", OPTION_FLAG, FIELD(vote.is_kept, bool), NULL, NULL, "remain a voter after a stop (default with --data)"},
	{0, "leave", OPTION_FLAG, FIELD(vote.leaves, bool), NULL, NULL, "give up the vote at a clean stop"},
	{0, "observer", OPTION_FLAG, FIELD(vote.never, bool), NULL, NULL, "replicate the log, but never vote"},
	{0, "reluctant", OPTION_TEXT, FIELD(reluctant, const char *), "[=N]", NULL, "lead only if no other member can"},
	{0, "join-only", OPTION_FLAG, FIELD(join_only, bool), NULL, NULL, "never bootstrap the group"},
	{0, "lan", OPTION_FLAG, FIELD(common.store.lan, bool), NULL, NULL, "use short Raft timeouts"},
	{0, "memory-limit", OPTION_LIMIT, FIELD(common.memory_limit, uint64_t), "SIZE", NULL,
		"assume this memory limit, or none"},
	{0, "quota", OPTION_TEXTS, FIELD(common.store.texts[SETTING_QUOTA], struct texts), "SIZE", NULL,
		"refuse writes that grow the log beyond SIZE"},
	{0, "wan", OPTION_FLAG, FIELD(common.store.wan, bool), NULL, NULL, "use long Raft timeouts, for slow links"},
	{0, "while-leader", OPTION_FLAG, FIELD(while_leader, bool), NULL, NULL, "run CMD only while this member is the leader"},
	{0, "sm-id", OPTION_TEXT, FIELD(machine, const char *), "NAME", NULL, "name the state machine; part of the group's id"},
	{0, "id", OPTION_TEXT, FIELD(id, const char *), "ID", NULL, "use the group whose id starts with ID"},
	{0, "snapshot-every", OPTION_NUMBER, FIELD(snapshot_every, uint64_t), "N", NULL,
		"take a snapshot every N commands (default 20000)"},
	{0, "keep", OPTION_TEXT, FIELD(keep, const char *), "SIZE|N", NULL, "retain only the newest SIZE bytes or N commands"},
	{0, "feed", OPTION_FLAG, FIELD(feed, bool), NULL, NULL, "do not wait for the commit"},
	{0, "print-index", OPTION_FLAG, FIELD(print_index, bool), NULL, NULL, "with --feed: print the last command's index"},
	{0, "atomic", OPTION_FLAG, FIELD(atomic, bool), NULL, NULL, "commit all records of stdin, or none"},
	{0, "strong", OPTION_FLAG, FIELD(strong, bool), NULL, NULL, "make the read linearizable (the default)"},
	{'L', "local", OPTION_FLAG, FIELD(local, bool), NULL, NULL, "read without a quorum; the result may be stale"},
	{0, "from", OPTION_NUMBER, FIELD(from, uint64_t), "INDEX", NULL, "start at the command with this index"},
	{'c', "count", OPTION_POSITIVE, FIELD(count, uint64_t), "N", NULL, "exit after N commands"},
	{'f', "follow", OPTION_FLAG, FIELD(follow, bool), NULL, NULL, "keep printing changes"},
	{0, "proposer", OPTION_FLAG, FIELD(proposer, bool), NULL, NULL, "also print each command's proposer and session"},
	{0, "leader", OPTION_FLAG, FIELD(leader, bool), NULL, NULL, "wait until the group has a leader"},
	{0, "leader-is", OPTION_TEXT, FIELD(leader_is, const char *), "PEER", NULL, "wait until this host or peer is the leader"},
	{0, "members", OPTION_POSITIVE, FIELD(members, uint64_t), "N", NULL, "wait until N members are up"},
	{0, "committed", OPTION_POSITIVE, FIELD(committed, uint64_t), "INDEX", NULL, "wait until this index is committed"},
	{0, "try", OPTION_FLAG, FIELD(try, bool), NULL, NULL, "exit with status 75 if the lock is held"},
	{0, "forget-keepers", OPTION_FLAG, FIELD(forget_keepers, bool), NULL, NULL,
		"forget the lock servers that this host remembers"},
	{0, "new-key", OPTION_TEXT, FIELD(new_key, const char *), "FILE", NULL,
		"replace the lost node key with the one in FILE"},
	{0, "from-survivors", OPTION_FLAG, FIELD(from_survivors, bool), NULL, NULL,
		"confirm that the other voters are lost for good"},
	{0, "discard", OPTION_TEXT, FIELD(discard, const char *), "HISTORY", NULL, "discard the history with this id"},
	{0, "history", OPTION_TEXT, FIELD(history, const char *), "HISTORY", NULL, "read this history during a split brain"},
	{0, "archive", OPTION_TEXT, FIELD(archive, const char *), "FILE", NULL, "read the archive of a discarded history"},
	{0, "grace", OPTION_DURATION, FIELD(given_grace, msec), "DUR", NULL, "wait DUR between SIGTERM and SIGKILL (default 5s)"},
	{0, "expired", OPTION_FLAG, FIELD(expired, bool), NULL, NULL, "list the locks in a grace period instead"},
	{0, "locks", OPTION_FLAG, FIELD(locks, bool), NULL, NULL, "act on the lock servers instead of a GROUP"},
	{0, "pool", OPTION_VARIANT_1, FIELD(subject, enum group_subject), NULL, NULL,
		"act on the pool's registry instead of a GROUP"},
	{.name = NULL}
};

static const struct option_modes modes[] = {
	{"reluctant while-leader", .not_with = "observer", .advice = "an observer never leads"},
	{"print-index", .only_with = "feed", .advice = "without it, propose prints every index"},
	{"strong", .not_with = "local"},
	{"grace", .only_with = "while-leader", .subcommands = "join"},
	{"grace", .only_with = "locks", .subcommands = "recover"},
	{"pool", .not_with = "locks"},
	{"new-key", .not_with = "locks", .advice = "the lock history starts empty"},
	{.options = NULL}
};

static void check(const void *of)
{
	const struct group_settings *settings = of;

	(void)vote_settings_reluctance(settings->reluctant);
	(void)setting_options_read(&settings->common.store);
	if (settings->leader_is && (settings->leader_is[0] == '\0' || settings->leader_is[0] == '@'))
		usage_error("--leader-is needs a host name or a peer id");
	if (settings->expect > 9)
		usage_error("--expect: a group can start with at most 9 members");
}

const struct group_settings settings_defaults = {.common = COMMON_DEFAULTS(TIMEOUT_DEFAULT), .given_grace = GRACE_NOT_GIVEN,
	.snapshot_every = APPLIER_SNAPSHOT_EVERY};

static const struct group_row subcommands[] = {
	{{"join", "GROUP [-- CMD...]", "run a member: propose stdin, print the log",
		.options = "data in-memory expect lan observer reluctant join-only keep-vote leave memory-limit quota "
			"snapshot-every keep wan while-leader sm-id require-ticket grace",
		.page = "Run a member of a group: propose the records on stdin, and print the committed\n"
			"commands. With CMD, pass them to CMD, which is the group's state machine."},
		join_run, GROUP_AND_MORE, true},
	{{"propose", "GROUP TEXT|-", "append a command and print its index",
		.options = "id require-ticket feed print-index atomic",
		.page = "Append a command to the log, and print its index. With -, read stdin."},
		propose_run, GROUP_AND_MORE, false},
	{{"query", "GROUP TEXT", "query the members' state machine (CMD)",
		.options = "id require-ticket strong local",
		.page = "Send a query to the state machine (CMD) of a member, and print its answer."},
		query_run, GROUP_AND_MORE, false},
	{{"log", "GROUP", "print the committed commands",
		.options = "history id require-ticket local follow from count proposer",
		.page = "Print the committed commands."},
		log_run, GROUP_ALONE, false},
	{{"status", "GROUP|--locks", "print the leader, term and fault tolerance",
		.options = "history id require-ticket local follow locks pool columns",
		.page = "Print the leader, term, index and fault tolerance, as one member sees them."},
		status_run, GROUP_ALONE, false},
	{{"dump", "--archive FILE", "print the commands in an archive",
		.options = "archive",
		.page = "Print the commands in the file that --archive names. No member needs to run."},
		dump_run, GROUP_NOT_NAMED, false},
	{{"resolve", "GROUP --discard HISTORY", "end a split brain",
		.options = "discard id require-ticket pool",
		.page = "End a split brain by discarding the history that --discard names."},
		resolve_run, GROUP_ALONE, false},
	{{"members", "GROUP|--locks", "list the members",
		.options = "history id require-ticket local follow locks pool columns",
		.page = "List the members, with their roles and whether they are up."},
		members_run, GROUP_ALONE, false},
	{{"leader", "GROUP", "print the leader",
		.options = "history id require-ticket local follow",
		.page = "Print the peer id of the leader. Exit with status 1 if there is none."},
		leader_run, GROUP_ALONE, false},
	{{"wait", "GROUP", "wait for a leader, members or a commit",
		.options = "id require-ticket leader leader-is members committed",
		.page = "Wait until the conditions of all options hold."},
		wait_run, GROUP_ALONE, false},
	{{"locks", "", "list the locks that are held",
		.options = "expired columns",
		.page = "List the locks that are held, with the holder's host, the fencing\n"
			"token and the number of waiters."},
		locks_run, GROUP_NOT_NAMED, false},
	{{"lock", "GROUP[/NAME] -- CMD...", "run CMD under a lock",
		.options = "data expect lan try forget-keepers grace",
		.page = "Acquire a lock, run CMD, and release the lock when CMD exits.\n"
			"If the lock is lost, stop CMD and exit with status 123."},
		lock_run, GROUP_AND_MORE, true},
	{{"declare-dead", "GROUP PEER | LOCK", "remove a lost voter, or unblock a lock",
		.options = "id require-ticket"},
		declare_dead_run, GROUP_AND_MORE, false},
	{{"drop", "GROUP", "delete this host's copy",
		.options = "data lan id require-ticket",
		.page = "Delete this host's copy of a group that it no longer serves."},
		drop_run, GROUP_ALONE, false},
	{{"recover", "GROUP|--locks", "continue from one member after quorum loss",
		.options = "data from-survivors new-key lan sm-id require-ticket grace locks pool",
		.page = "Recover from a permanent loss of quorum: start a new history from the data of\n"
			"one stopped member. Commands that this member lacks are lost."},
		recover_run, GROUP_AND_MORE, false},
	{.row.name = NULL},
};

static const struct help_note notes[] = {
	{NULL, "lock", "--expect", "with N of 2 or more, keep waiting for a lock server"},
	{NULL, "lock", "--wait DUR", "with --try: wait up to DUR for the lock servers"},
	{NULL, "lock", "--timeout DUR", "wait up to DUR for the lock (default: no limit)"},
	{NULL, "recover", "--grace", "with --locks: the longest --grace of any holder"},
	{.subcommands = NULL},
};

static const char *const examples[] = {
	"mosaik group lock backup -- sleep 1",
	"mosaik group locks",
	NULL,
};

enum framing settings_output(const struct group_settings *settings)
{
	return settings->common.json ? FRAMING_JSON : settings->common.framing;
}

const struct command command = {
	.name = "mosaik-group",
	.usage = "[options] SUBCOMMAND GROUP [OPERAND...]",
	.examples = examples,
	.everyday = "lock locks join propose log status",
	.options = rows,
	.modes = modes,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.notes = notes,
	.common = "network network-file peer tag identity ticket raw-ticket require-ticket bind no-local discover name timeout wait framing json null columns ready-fd quiet verbose stats",
	.framing_of_input = true,
	.check = check,
};
