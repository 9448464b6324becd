/* suggest.c - see suggest.h. tests/cmd/habits.bats checks that the verbs of every program are covered. */
#include "program/options/suggest.h"

#include <string.h>

#include "core/base/near.h"

#define DELETING \
	"clear declare-dead del delete-group destroy dismiss drain drop keep pop pop-front recover remove resolve " \
	"restore revoke reset-mark rewind rm rm-range take trim truncate"
#define ONCE_CREATED(kind) ", after 'mosaik " kind " create STORE'"
#define REMOVING "delete rm remove purge"
#define DESTROY_STORE "'destroy STORE' to delete the whole store"
#define COUNT_RECORDS "'mosaik consume --peek --from begin --to end STREAM | wc -l'"

/* The lists are separated by blanks. The first row that matches applies. */
struct habit {
	const char *programs;
	const char *words; /* NULL ends a table */
	const char *advice;
};

static const struct habit verb_habits[] = {
	{"mosaik mosaik-stream", "tail last head", "'mosaik consume --last 10 STREAM'"},
	{"mosaik", "send cp recv receive", "'mosaik produce -F raw STREAM <FILE' and 'mosaik consume -e -F raw STREAM >COPY'"},
	{"mosaik mosaik-stream", "produce send pub publish write append",
		"'mosaik produce STREAM', with -F raw for a file, or --replicated for a replicated stream"},
	{"mosaik mosaik-stream", "consume recv receive sub subscribe read cat view", "'mosaik consume STREAM'"},
	{"mosaik", "ship follow logs", "'mosaik produce --data DIR --file FILE STREAM'"},
	{"mosaik-stream", "ls list topics streams stores",
		"'mosaik catalog stores', or 'mosaik catalog streams' for all streams"},
	{"mosaik mosaik-catalog mosaik-node", "stores maps sets vecs cells queues pqueues collections",
		"'mosaik catalog stores'"},
	{"mosaik mosaik-stream mosaik-catalog mosaik-node", "ls list nodes hosts topics",
		"'mosaik catalog peers', 'stores', 'streams' or 'groups'; 'mosaik map ls STORE' lists a map"},
	{"mosaik-stream", REMOVING " del", "'trim STREAM OFFSET' to delete records, or 'destroy STREAM' to delete the stream"},
	{"mosaik-map", REMOVING, "'del STORE KEY' to delete a key, 'clear STORE' for all keys, or " DESTROY_STORE},
	{"mosaik-set mosaik-vec mosaik-pqueue", REMOVING, "'rm' to delete an entry, 'clear STORE' for all, or " DESTROY_STORE},
	{"mosaik-cell mosaik-once", REMOVING " del", DESTROY_STORE},
	{"mosaik", "delete rm purge destroy",
		"'mosaik map del STORE KEY' for a key, or 'mosaik map destroy STORE' for a store of that kind"},
	{"mosaik", "create new", "'mosaik map create STORE', 'mosaik stream create STREAM', or the same with another kind"},
	{"mosaik", "lock flock mutex", "'mosaik group lock NAME -- CMD'"},
	{"mosaik", "put get kv config", "'mosaik map put STORE KEY VALUE' and 'mosaik map get STORE KEY'" ONCE_CREATED("map")},
	{"mosaik", "xargs queue job jobs run work worker enqueue lpush rpush",
		"'mosaik pqueue add STORE -m VALUE' and 'mosaik pqueue work STORE -- CMD'" ONCE_CREATED("pqueue")},
	{"mosaik", "start daemon server agent", "'mosaik bootstrap --detach'"},
	{"mosaik", "init", "'mosaik access init' for a CA, or 'mosaik bootstrap --detach' for a new network"},
	{"mosaik", "members", "'mosaik catalog peers', or 'mosaik map members STORE'"},
	{"mosaik", "count wc", COUNT_RECORDS " for records, 'mosaik map len STORE' for keys, or 'mosaik map incr STORE KEY'"},
	{"mosaik mosaik-map", "incr incrby count counter increment",
		"'mosaik map incr STORE KEY' or 'mosaik map len STORE'" ONCE_CREATED("map")},
	{"mosaik mosaik-map", "decr dec decrement", "'mosaik map incr STORE KEY --by -1'"},
	{"mosaik-stream", "len count size wc", COUNT_RECORDS ", or 'info' for a replicated stream"},
	{"mosaik-stream", "add", "'create' to create a stream, or 'mosaik produce --replicated STREAM' to publish"},
	{"mosaik mosaik-map", "exists", "'mosaik map has STORE KEY'"},
	{"mosaik mosaik-map", "expire setex", "'mosaik map put STORE KEY VALUE --ttl DUR'"},
	{"mosaik mosaik-map", "setnx", "'mosaik map cas STORE KEY --absent --to VALUE'"},
	{"mosaik-pqueue", "put enqueue submit", "'add' or 'push'"},
	{"mosaik-pqueue", "pop run worker consume", "'work STORE -- CMD' to run the jobs"},
	{"mosaik-map mosaik-vec mosaik-set mosaik-pqueue", "list", "'ls'"},
	{"mosaik-map mosaik-vec mosaik-set mosaik-pqueue", "count size", "'len'"},
	{"mosaik-map mosaik-vec mosaik-set mosaik-pqueue mosaik-cell mosaik-once mosaik-stream", "new init start",
		"'create STORE'"},
	{.words = NULL},
};

static const struct habit option_habits[] = {
	{"mosaik-consume", "--tail --lines -1 -2 -3 -4 -5 -6 -7 -8 -9", "--last N for the last N records"},
	{"mosaik-consume", "-f --follow", "--peek --from end-10 to print the last 10 records and follow the stream"},
	{"mosaik-consume", "-o --output", ">FILE for the output, --last N for the last records, or --from OFFSET"},
	{"mosaik-consume", "--offset --since --from-beginning --all", "--from begin, --from OFFSET or --from -10m"},
	{"mosaik-consume", "-g -G --group --queue", "--as NAME"},
	{"mosaik-produce", "-f -l", "--data DIR --file FILE to follow a log, or -F raw <FILE to send a file"},
	{"mosaik-produce", "--multiline --multi-line --pattern", "--join REGEX for the lines that continue a record"},
	{"mosaik-produce", "--tail --from --end", "--from-end to skip the existing lines of --file"},
	{"mosaik-consume mosaik-produce", "-C -P --topic --subject", "only the name of the stream, as an operand"},
	{"mosaik-group", "-x -e --exclusive", "'lock NAME -- CMD', which is exclusive"},
	{"mosaik-group", "--nonblock --nb --no-wait --nowait", "--try"},
	{.words = NULL},
};

/* A verb that several programs have is listed with the most common one. */
static const struct {
	const char *program, *verbs;
} homes[] = {
	{"map",
		"serve get put set del rm has ttl clear cas incr txn len keys values ls update dump load watch wait resolve "
		"declare-dead drop edit scale adopt"},
	{"pqueue", "push add take work result retry min max reprio rm-range pause"},
	{"vec", "push-front pop pop-front index-of insert swap truncate tail"},
	{"set", "subset"},
	{"catalog", "peers tags streams groups consumers clients backlog metrics top me id ping explain graph doctor announce"},
	{"stream", "info failed rewind create-group create-group delete-group mark marks reset-mark keep trim release"},
	{"group", "propose query log leader lock locks"},
	{"backup", "save restore"},
	{"node", "drain resume remove dismiss recover rekey end-upgrade rebalance"},
	{"access", "issue invite join hosts enforce revoke"},
	{"key", "gen pub network code ticket"},
	{"tdx", "quote verify show"},
};

static void suggest_habit(const struct habit *row, const struct command *command, const char *noun, const char *word)
{
	for (; row->words; row++)
		if (options_has_word(row->programs, command->name) && options_has_word(row->words, word))
			usage_error("unknown %s '%s'; use %s", noun, word, row->advice);
}

void suggest_verb(const struct command *command, const char *noun, const char *word)
{
	struct near near = near_to(word);
	const char *home = NULL;

	if (*word == '\0')
		return;
	suggest_habit(verb_habits, command, noun, word);
	for (size_t i = 0; i < sizeof homes / sizeof homes[0]; i++)
		if (options_has_word(homes[i].verbs, word))
			home = homes[i].program;
	for (const struct subcommand *row = NULL; (row = options_next_subcommand(command, row)) != NULL;)
		if (!options_has_word(DELETING, row->name))
			near_offer(&near, row->name);
	if (home && options_has_word(DELETING, word))
		usage_error("unknown %s '%s'; it deletes or changes data in another program: see 'mosaik help %s'", noun, word,
			home);
	if (home && near.best && near.distance == 1)
		usage_error("unknown %s '%s'; did you mean 'mosaik %s %s', or '%s'?", noun, word, home, word, near.best);
	if (home)
		usage_error("unknown %s '%s'; it is a verb of another program: 'mosaik %s %s'", noun, word, home, word);
	if (near.best)
		usage_error("unknown %s '%s'; did you mean '%s'?", noun, word, near.best);
	if (word[strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")] == '\0')
		usage_error("unknown %s '%s'; write it in lower case", noun, word);
	if (strcmp(command->name, "mosaik-set") == 0)
		usage_error("unknown %s '%s'; to set a key, use 'mosaik map put STORE KEY VALUE'" ONCE_CREATED("map"), noun,
			word);
}

void suggest_option(const struct command *command, const char *option)
{
	suggest_habit(option_habits, command, "option", option);
}

void suggest_value(const struct command *command, const char *name, const char *value)
{
	if (strcmp(name, "count") != 0 || (value && strchr("-0123456789", *value)))
		return;
	if (strcmp(command->name, "mosaik-group") == 0)
		usage_error("--count needs a number; for the -c of flock, use 'lock NAME -- sh -c CMD'");
	if (strcmp(command->name, "mosaik-consume") == 0)
		usage_error("--count needs a number, and reads that many records; to count them, use " COUNT_RECORDS);
}
