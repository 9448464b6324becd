/*
 * mosaik-set - a set of keys, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T K] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"add", "STORE KEY...|-", "add keys (- is stdin); --ttl DUR expires one"},
	{"rm", "STORE KEY...|-", "remove keys (- is stdin)"},
	{"has", "STORE KEY", "test whether KEY exists"},
	{"ttl", "STORE KEY", "print the seconds until KEY expires"},
	{"len", "STORE", NULL},
	{"ls", "STORE [--prefix P]", "count or list keys; --prefix selects them"},
	{"clear", "STORE", "remove all keys"},
	{"subset", "STORE OTHER", "test whether OTHER has every key of STORE"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	COLLECTION_HELP_STATUS,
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
	.options = COLLECTION_OPTIONS " prefix while ttl",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
