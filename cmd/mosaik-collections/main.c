/*
 * The six collection programs. They are hard links to one executable, whose name selects the collection. The file `names` lists
 * them for the Makefile and the lints. The executable also contains the programs that the Makefile lists as BUNDLED.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/mosaik-collections/collection_command.h"

/* mosaik-map - keys to values, replicated. */
static const struct subcommand map_verbs[] = {
	{"serve", "STORE... [-T K:V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"get", "STORE KEY...", NULL},
	{"ttl", "STORE KEY", NULL},
	{"has", "STORE KEY", "print values or a TTL; test whether KEY exists"},
	{"put", "STORE KEY VALUE|-", "set a value (- is stdin); --ttl DUR expires it"},
	{"del", "STORE KEY...|-", "delete keys (- is stdin)"},
	{"clear", "STORE", "delete all keys"},
	{"cas", "STORE KEY", "compare and swap: replace --from OLD with --to NEW"},
	{"incr", "STORE KEY", "add 1 (or --by N) and print the sum"},
	{"txn", "STORE", "apply the steps on stdin atomically"},
	{"len", "STORE", NULL},
	{"keys", "STORE", NULL},
	{"values", "STORE", NULL},
	{"ls", "STORE [--prefix P]", "count or list entries; P selects keys"},
	{"update", "STORE KEY -- CMD", "replace the value with the output of CMD"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	COLLECTION_HELP_STATUS,
	{.name = NULL},
};

static const char *const map_examples[] = {
	"mosaik-map -n demo serve users -T str:u64 --data ./users &",
	"mosaik-map -n demo put users alice 17 -w 10s",
	"mosaik-map -n demo get users alice",
	NULL,
};

/* mosaik-set - a set of keys, replicated. */
static const struct subcommand set_verbs[] = {
	{"serve", "STORE... [-T K] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"add", "STORE KEY...|-", "add keys (- is stdin); --ttl DUR expires one"},
	{"rm", "STORE KEY...|-", "remove keys (- is stdin)"},
	{"has", "STORE KEY", "test whether KEY exists"},
	{"ttl", "STORE KEY", "print the seconds until KEY expires"},
	{"len", "STORE", NULL},
	{"ls", "STORE [--prefix P]", "count or list keys; --prefix selects them"},
	{"clear", "STORE", "remove all keys"},
	{"subset", "STORE OTHER", "test whether OTHER has every key of STORE"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	COLLECTION_HELP_STATUS,
	{.name = NULL},
};

static const char *const set_examples[] = {
	"mosaik-set -n demo serve online -T str &",
	"mosaik-set -n demo add online alice bob -w 10s",
	"mosaik-set -n demo has online alice && echo yes",
	NULL,
};

/* mosaik-vec - a sequence of values, replicated. */
static const struct subcommand vec_verbs[] = {
	{"serve", "STORE... [-T V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"push", "STORE VALUE...|-", NULL},
	{"push-front", "STORE VALUE|-", "append; prepend (- is stdin)"},
	{"pop", "STORE", NULL},
	{"pop-front", "STORE", "remove and print the last or first value"},
	{"get", "STORE INDEX...", "print the values at these indexes"},
	{"len", "STORE", NULL},
	{"ls", "STORE", "count or list the values"},
	{"index-of", "STORE VALUE", "print the index of VALUE"},
	{"insert", "STORE INDEX VALUE|-", "insert before INDEX, which counts from 0"},
	{"swap", "STORE INDEX INDEX", "swap two values"},
	{"rm", "STORE INDEX", "remove one value"},
	{"truncate", "STORE LENGTH", NULL},
	{"clear", "STORE [LENGTH]", "shorten the list to LENGTH; remove all values"},
	{"tail", "STORE [-c N] [-f]", "print the last N values (10); -f follows new ones"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [-- CMD]", "print each change, or run CMD for it"},
	{"wait", "STORE INDEX", "wait until the list has a value at INDEX"},
	COLLECTION_HELP_STATUS,
	{.name = NULL},
};

static const char *const vec_examples[] = {
	"mosaik-vec -n demo serve log -T json --data ./log &",
	"mosaik-vec -n demo push log '{\"event\":\"start\"}' -w 10s",
	"mosaik-vec -n demo ls log",
	NULL,
};

/* mosaik-cell - one value or none, replicated. */
static const struct subcommand cell_verbs[] = {
	{"serve", "STORE... [-T V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"get", "STORE", "print the value; exit with status 1 if unset"},
	{"set", "STORE VALUE|-", "set the value (- is stdin)"},
	{"cas", "STORE", "compare and swap: replace --from OLD with --to NEW"},
	{"clear", "STORE", "remove the value"},
	{"update", "STORE -- CMD", "replace the value with the output of CMD"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [-- CMD]", "print each change, or run CMD for it"},
	{"wait", "STORE", "wait until a value is set (--absent: until cleared)"},
	COLLECTION_HELP_STATUS,
	{.name = NULL},
};

static const char *const cell_examples[] = {
	"mosaik-cell -n demo serve config -T json --data ./config &",
	"mosaik-cell -n demo set config - -w 10s <config.json",
	"mosaik-cell -n demo get config",
	NULL,
};

/* mosaik-once - a value that can be set only once, replicated. */
static const struct subcommand once_verbs[] = {
	{"serve", "STORE... [-T V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"set", "STORE VALUE|-", "set if unset, else exit 1; print the stored value"},
	{"get", "STORE", "print the value; exit with status 1 if unset"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [-- CMD]", "print each change, or run CMD for it"},
	{"wait", "STORE", "wait until the value is set"},
	COLLECTION_HELP_STATUS,
	{.name = NULL},
};

static const char *const once_examples[] = {
	"mosaik-once -n demo serve chief -T str &",
	"mosaik-once -n demo set chief \"$HOSTNAME\" -w 10s && echo elected",
	"mosaik-once -n demo get chief",
	NULL,
};

/* mosaik-pqueue - keys with a priority and a value, taken from either end, replicated. */
static const struct subcommand pqueue_verbs[] = {
	{"serve", "STORE... [-T P:K:V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"push", "STORE PRIO KEY VALUE|-", NULL},
	{"add", "STORE PRIO [KEY] VALUE|-", "enqueue a job; add generates its KEY"},
	{"take", "STORE [--max] [-- CMD]", "take the lowest (--max: highest) job; run CMD"},
	{"work", "STORE [-P N] -- CMD", "run CMD for every job, N at a time"},
	{"retry", "STORE KEY...|--all", "requeue failed jobs"},
	{"min", "STORE", NULL},
	{"max", "STORE", NULL},
	{"get", "STORE [KEY...]", "print the lowest, the highest, or these jobs"},
	{"len", "STORE", NULL},
	{"ls", "STORE [--desc]", "count or list the ready jobs"},
	{"reprio", "STORE KEY PRIO", NULL},
	{"set", "STORE KEY VALUE|-", NULL},
	{"cas", "STORE KEY ...", "change the priority or the value of a job"},
	{"rm", "STORE KEY...|-", NULL},
	{"rm-range", "STORE LOW..HIGH", NULL},
	{"clear", "STORE ...", "remove jobs by KEY, by LOW..HIGH, or all"},
	{"update", "STORE KEY -- CMD", "replace the value with the output of CMD"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	COLLECTION_HELP_STATUS,
	{.name = NULL},
};

static const char *const pqueue_examples[] = {
	"mosaik-pqueue -n demo serve jobs -T u64:str:json --data ./jobs &",
	"mosaik-pqueue -n demo push jobs 5 backup '{\"host\":\"a\"}' -w 10s",
	"mosaik-pqueue -n demo take jobs --max",
	NULL,
};

static const struct collection_program programs[] = {
	{.kind = COLLECTION_MAP,
		.name = "mosaik-map",
		.examples = map_examples,
		.subcommands = map_verbs,
		.options = COLLECTION_OPTIONS " prefix to delete by while ttl"},
	{.kind = COLLECTION_SET,
		.name = "mosaik-set",
		.examples = set_examples,
		.subcommands = set_verbs,
		.options = COLLECTION_OPTIONS " prefix while ttl"},
	{.kind = COLLECTION_VEC,
		.name = "mosaik-vec",
		.examples = vec_examples,
		.subcommands = vec_verbs,
		.options = COLLECTION_OPTIONS},
	{.kind = COLLECTION_CELL,
		.name = "mosaik-cell",
		.examples = cell_examples,
		.subcommands = cell_verbs,
		.options = COLLECTION_OPTIONS " to delete"},
	{.kind = COLLECTION_ONCE,
		.name = "mosaik-once",
		.examples = once_examples,
		.subcommands = once_verbs,
		.options = COLLECTION_OPTIONS},
	{.kind = COLLECTION_PQUEUE,
		.name = "mosaik-pqueue",
		.examples = pqueue_examples,
		.subcommands = pqueue_verbs,
		.options = COLLECTION_OPTIONS " capacity to delete max desc prefix taken failed outcomes all delay parallel"
					      " if-absent no-evict job-timeout"},
};

int mosaik_backup_main(int argc, char **argv);
int mosaik_node_main(int argc, char **argv);
int mosaik_stream_main(int argc, char **argv);

static const struct {
	const char *name;
	int (*main)(int argc, char **argv);
} bundled[] = {{"mosaik-backup", mosaik_backup_main}, {"mosaik-node", mosaik_node_main}, {"mosaik-stream", mosaik_stream_main}};

static bool equals(const char *file, const char *program)
{
	return strcmp(file, program) == 0;
}

static bool contains(const char *file, const char *program)
{
	return strstr(file, program) != NULL;
}

/* Runs the program that matches the file name, and exits. Returns if there is none. */
static void run_matching(const char *file, bool (*matches)(const char *file, const char *program), int argc, char **argv)
{
	for (size_t i = 0; i < sizeof programs / sizeof *programs; i++)
		if (matches(file, programs[i].name))
			exit(collection_main(&programs[i], argc, argv));
	for (size_t i = 0; i < sizeof bundled / sizeof *bundled; i++)
		if (matches(file, bundled[i].name))
			exit(bundled[i].main(argc, argv));
}

int main(int argc, char **argv)
{
	const char *file = program_invocation_short_name;
	char path[PATH_MAX] = "";

	run_matching(file, equals, argc, argv);
	/* A user's symbolic link can have any name, such as mosaik-settings. A copy can be called mosaik-map.old. */
	if (readlink("/proc/self/exe", path, sizeof path - 1) > 0)
		file = basename(path);
	run_matching(file, contains, argc, argv);
	usage_error("the name of this file must contain mosaik-map, mosaik-set, mosaik-vec, mosaik-cell, mosaik-once, "
		    "mosaik-pqueue, mosaik-backup, mosaik-node or mosaik-stream; use a symbolic link for another name");
}
