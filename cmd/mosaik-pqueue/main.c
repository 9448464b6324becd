/*
 * mosaik-pqueue - keys with a priority and a value, taken from either end, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T P:K:V] [-]", "a replica; --capacity N: full, the lowest goes"},
	{"resolve", "STORE", NULL},
	{"recover", "STORE", "--discard HISTORY; --data DIR --from-survivors"},
	{"push", "STORE PRIO KEY VALUE|-", "- is stdin; --print-version"},
	{"take", "STORE [--max] [-- CMD]", "the lowest; if CMD fails or dies, it is back"},
	{"min", "STORE", NULL},
	{"max", "STORE", NULL},
	{"get", "STORE KEY...", NULL},
	{"len", "STORE", NULL},
	{"ls", "STORE [--desc]", "look without taking; how many, by priority"},
	{"reprio", "STORE KEY PRIO", NULL},
	{"set", "STORE KEY VALUE|-", "change what is there; 1: it is not"},
	{"cas", "STORE KEY", "--from V (--to V|--delete)"},
	{"rm", "STORE KEY...|-", NULL},
	{"rm-range", "STORE LOW..HIGH", NULL},
	{"clear", "STORE", "take away; LOW..=HIGH with HIGH"},
	{"update", "STORE KEY -- CMD", "CMD makes the new value of the old one"},
	{"dump", "STORE", NULL},
	{"load", "STORE", "JSON lines and back; --format csv --header"},
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "--initial --outcomes --from VERSION -c N"},
	{"wait", "STORE KEY", "till it is so; --value V, --absent, --min-version N"},
	{"status", "STORE", NULL},
	{"members", "STORE [-f]", "who leads, who is up, how many crashes it survives"},
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik-pqueue -n demo serve jobs -T u64:str:json --data ./jobs &",
	"mosaik-pqueue -n demo push jobs 5 backup '{\"host\":\"a\"}' -w 10s",
	"mosaik-pqueue -n demo take jobs --max",
	NULL
};

static const struct collection_program program = {
	.kind = COLLECTION_PQUEUE,
	.name = "mosaik-pqueue",
	.examples = examples,
	.subcommands = verbs,
	.options = "types key format separator header data from-survivors discard history archive expect reader capacity lan id local min-version print-version "
		"from to absent delete max desc initial retry settle count prefix value follow members taken failed outcomes",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
