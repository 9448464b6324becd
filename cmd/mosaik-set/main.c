/*
 * mosaik-set - a set of keys, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T K] [-]", "run a replica; --data DIR stores it on disk"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "end a split brain; recover from quorum loss"},
	{"add", "STORE KEY...|-", "add keys (- is stdin); --ttl DUR expires one"},
	{"rm", "STORE KEY...|-", "remove keys (- is stdin)"},
	{"has", "STORE KEY", "test whether KEY exists"},
	{"len", "STORE", NULL},
	{"ls", "STORE [--prefix P]", "count or list keys; --prefix selects them"},
	{"clear", "STORE", "remove all keys"},
	{"subset", "STORE OTHER", "test whether OTHER has every key of STORE"},
	{"dump", "STORE", NULL},
	{"load", "STORE", "export JSON lines; merge JSON lines, TSV or CSV"},
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "show health; list replicas (-f: follow changes)"},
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
