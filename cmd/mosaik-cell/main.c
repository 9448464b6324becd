/*
 * mosaik-cell - one value or none, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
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
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik-cell -n demo serve config -T json --data ./config &",
	"mosaik-cell -n demo set config - -w 10s <config.json",
	"mosaik-cell -n demo get config",
	NULL
};

static const struct collection_program program = {
	.kind = COLLECTION_CELL,
	.name = "mosaik-cell",
	.examples = examples,
	.subcommands = verbs,
	.options = COLLECTION_OPTIONS " to delete",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
