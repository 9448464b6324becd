/*
 * mosaik-map - keys to values, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T K:V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"get", "STORE KEY...", NULL},
	{"ttl", "STORE KEY", NULL},
	{"has", "STORE KEY", "print values or a TTL; test whether KEY exists"},
	{"put", "STORE KEY VALUE|-", "set a value (- is stdin); --ttl DUR expires it"},
	{"del", "STORE KEY...|-", "delete keys (- is stdin)"},
	{"clear", "STORE", "delete all keys"},
	{"cas", "STORE KEY", "compare and swap: replace --from OLD with --to NEW"},
	{"incr", "STORE KEY", "add 1 (or --by N) and print the sum"},
	{"txn", "STORE", "apply the steps on stdin atomically"},
	{"len", "STORE", NULL},
	{"keys", "STORE", NULL},
	{"values", "STORE", NULL},
	{"ls", "STORE [--prefix P]", "count or list entries; P selects keys"},
	{"update", "STORE KEY -- CMD", "replace the value with the output of CMD"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	COLLECTION_HELP_STATUS,
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik-map -n demo serve users -T str:u64 --data ./users &",
	"mosaik-map -n demo put users alice 17 -w 10s",
	"mosaik-map -n demo get users alice",
	NULL
};

static const struct collection_program program = {
	.kind = COLLECTION_MAP,
	.name = "mosaik-map",
	.examples = examples,
	.subcommands = verbs,
	.options = COLLECTION_OPTIONS " prefix to delete by while ttl",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
