/*
 * mosaik-set - a set of keys, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T K] [-]", "a replica: --data DIR --expect N --reader --lan"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "--discard HISTORY; --data DIR --from-survivors"},
	{"add", "STORE KEY...|-", "--ttl DUR; --while -- CMD: till CMD ends"},
	{"rm", "STORE KEY...|-", "--print-version"},
	{"has", "STORE KEY", "0: it is there, 1: not"},
	{"len", "STORE", NULL},
	{"ls", "STORE [--prefix P]", "how many, and which"},
	{"clear", "STORE", "take all away"},
	{"subset", "STORE OTHER", "0: OTHER has all that STORE has"},
	{"dump", "STORE", NULL},
	{"load", "STORE", "JSON lines and back; --format csv --header"},
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "changes: --initial --from VERSION -c N"},
	{"wait", "STORE KEY", "until it is there; --absent, --min-version N"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "who leads, who is up, how many crashes it survives"},
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik-set -n demo serve online -T str &",
	"mosaik-set -n demo add online alice bob -w 10s",
	"mosaik-set -n demo has online alice && echo yes",
	NULL
};

static const struct collection_program program = {
	.kind = COLLECTION_SET,
	.name = "mosaik-set",
	.examples = examples,
	.subcommands = verbs,
	.options = "types key format separator header data from-survivors discard history archive expect reader lan id local min-version print-version prefix initial retry settle from count absent value follow members while ttl",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
