/*
 * mosaik-map - keys to values, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T K:V] [-]", "run a replica; --data DIR stores it on disk"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "end a split brain; recover from quorum loss"},
	{"get", "STORE KEY...", NULL},
	{"has", "STORE KEY", "print values; test whether KEY exists"},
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
	{"dump", "STORE", NULL},
	{"load", "STORE", "export JSON lines; merge JSON lines, TSV or CSV"},
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "show health; list replicas (-f: follow changes)"},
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
	.options = "types key format separator header data from-survivors discard history archive expect reader lan id local min-version print-version "
		"prefix from to absent delete initial retry settle count value by follow members while ttl",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
