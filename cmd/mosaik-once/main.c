/*
 * mosaik-once - a value that can be set only once, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T V] [-]", "run a replica; --data DIR stores it on disk"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "end a split brain; recover from quorum loss"},
	{"set", "STORE VALUE|-", "set if unset, else exit 1; print the stored value"},
	{"get", "STORE", "print the value; exit with status 1 if unset"},
	{"dump", "STORE", NULL},
	{"load", "STORE", "export JSON lines; merge JSON lines, TSV or CSV"},
	{"watch", "STORE [-- CMD]", "print each change, or run CMD for it"},
	{"wait", "STORE", "wait until the value is set"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "show health; list replicas (-f: follow changes)"},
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
	.options = "types key format separator header data from-survivors discard history archive expect reader lan id local min-version print-version initial retry settle from count value absent follow members",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
