/*
 * mosaik-vec - a sequence of values, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T V] [-]", "run a replica; --data DIR stores it on disk"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "end a split brain; recover from quorum loss"},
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
	{"dump", "STORE", NULL},
	{"load", "STORE", "export JSON lines; merge JSON lines, TSV or CSV"},
	{"watch", "STORE [-- CMD]", "print each change, or run CMD for it"},
	{"wait", "STORE INDEX", "wait until the list has a value at INDEX"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "show health; list replicas (-f: follow changes)"},
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik-vec -n demo serve log -T json --data ./log &",
	"mosaik-vec -n demo push log '{\"event\":\"start\"}' -w 10s",
	"mosaik-vec -n demo ls log",
	NULL
};

static const struct collection_program program = {
	.kind = COLLECTION_VEC,
	.name = "mosaik-vec",
	.examples = examples,
	.subcommands = verbs,
	.options = "types key format separator header data from-survivors discard history archive expect reader lan id local min-version print-version initial retry settle from count follow value absent members",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
