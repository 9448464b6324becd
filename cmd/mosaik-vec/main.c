/*
 * mosaik-vec - a sequence of values, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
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
	.options = COLLECTION_OPTIONS,
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
