/*
 * mosaik-vec - a sequence of values, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T V] [-]", "a replica: --data DIR --expect N --reader --lan"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "--discard HISTORY; --data DIR --from-survivors"},
	{"push", "STORE VALUE...|-", NULL},
	{"push-front", "STORE VALUE|-", "- is stdin; --print-version"},
	{"pop", "STORE", NULL},
	{"pop-front", "STORE", "take one and print it; 1: there is none"},
	{"get", "STORE INDEX...", NULL},
	{"len", "STORE", NULL},
	{"ls", "STORE", NULL},
	{"index-of", "STORE VALUE", "what is there, from 0 on; where VALUE is first"},
	{"insert", "STORE INDEX VALUE|-", "before what stands there"},
	{"swap", "STORE INDEX INDEX", NULL},
	{"rm", "STORE INDEX", "1: nothing is there"},
	{"truncate", "STORE LENGTH", NULL},
	{"clear", "STORE", "take the end away, or all"},
	{"tail", "STORE [-c N] [-f]", "the last ones (10), and those to come"},
	{"dump", "STORE", NULL},
	{"load", "STORE", "JSON lines and back; --format csv --header"},
	{"watch", "STORE [-- CMD]", "changes: --initial --from VERSION -c N"},
	{"wait", "STORE INDEX", "till it is so; --value V, --absent, --min-version N"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "who leads, who is up, how many crashes it survives"},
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
