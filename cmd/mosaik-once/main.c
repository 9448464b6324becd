/*
 * mosaik-once - a value that can be set only once, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"set", "STORE VALUE|-", "set if unset, else exit 1; print the stored value"},
	{"get", "STORE", "print the value; exit with status 1 if unset"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [-- CMD]", "print each change, or run CMD for it"},
	{"wait", "STORE", "wait until the value is set"},
	COLLECTION_HELP_STATUS,
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik-once -n demo serve chief -T str &",
	"mosaik-once -n demo set chief \"$HOSTNAME\" -w 10s && echo elected",
	"mosaik-once -n demo get chief",
	NULL
};

static const struct collection_program program = {
	.kind = COLLECTION_ONCE,
	.name = "mosaik-once",
	.examples = examples,
	.subcommands = verbs,
	.options = COLLECTION_OPTIONS,
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
