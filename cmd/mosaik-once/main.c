/*
 * mosaik-once - a value that can be set only once, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T V] [-]", "a replica: --data DIR --expect N --reader --lan"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "--discard HISTORY; --data DIR --from-survivors"},
	{"set", "STORE VALUE|-", "prints what stands; 0: ours, 1: another's"},
	{"get", "STORE", "1: nobody has set it"},
	{"dump", "STORE", NULL},
	{"load", "STORE", "JSON lines and back; --format csv --header"},
	{"watch", "STORE [-- CMD]", "changes: --initial --from VERSION -c N"},
	{"wait", "STORE", "till it is so; --value V, --absent, --min-version N"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "who leads, who is up, how many crashes it survives"},
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik-once -n demo serve chief -T str &",
	"mosaik-once -n demo set chief \"$HOSTNAME\" -w 10s && echo we are the one",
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
