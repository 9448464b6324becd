/*
 * mosaik-cell - one value or none, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T V] [-]", "a replica: --data DIR --expect N --reader --lan"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "--discard HISTORY; --data DIR --from-survivors"},
	{"get", "STORE", "1: there is none"},
	{"set", "STORE VALUE|-", "- is stdin; --print-version"},
	{"cas", "STORE", "(--absent|--from V) (--to V|--delete)"},
	{"clear", "STORE", "take it away"},
	{"update", "STORE -- CMD", "CMD makes the new value of the old one"},
	{"dump", "STORE", NULL},
	{"load", "STORE", "JSON lines and back; --format csv --header"},
	{"watch", "STORE [-- CMD]", "changes: --initial --from VERSION -c N"},
	{"wait", "STORE", "till it is so; --value V, --absent, --min-version N"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "who leads, who is up, how many crashes it survives"},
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
	.options = "types key format separator header data from-survivors discard history archive expect reader lan id local min-version print-version from to absent delete initial retry settle count value follow members",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
