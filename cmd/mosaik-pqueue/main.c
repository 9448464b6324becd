/*
 * mosaik-pqueue - keys with a priority and a value, taken from either end, replicated.
 */
#include "cmd/collections/collection_command.h"

static const struct subcommand verbs[] = {
	{"serve", "STORE... [-T P:K:V] [-]", "run a replica; --data DIR stores it on disk"},
	COLLECTION_HELP_REPAIR,
	{"push", "STORE PRIO KEY VALUE|-", "add a job (- is stdin); --delay DUR defers it"},
	{"take", "STORE [--max] [-- CMD]", "take the lowest (--max: highest) job; run CMD"},
	{"work", "STORE [-P N] -- CMD", "run CMD for every job, N at a time"},
	{"retry", "STORE KEY...|--all", "requeue failed jobs"},
	{"min", "STORE", NULL},
	{"max", "STORE", NULL},
	{"get", "STORE [KEY...]", "print the lowest, the highest, or these jobs"},
	{"len", "STORE", NULL},
	{"ls", "STORE [--desc]", "count or list the ready jobs"},
	{"reprio", "STORE KEY PRIO", NULL},
	{"set", "STORE KEY VALUE|-", NULL},
	{"cas", "STORE KEY ...", "change the priority or the value of a job"},
	{"rm", "STORE KEY...|-", NULL},
	{"rm-range", "STORE LOW..HIGH", NULL},
	{"clear", "STORE ...", "remove jobs by KEY, by LOW..HIGH, or all"},
	{"update", "STORE KEY -- CMD", "replace the value with the output of CMD"},
	COLLECTION_HELP_EXPORT,
	{"watch", "STORE [KEY|--prefix P] [-- CMD]", "print changes, or run CMD for each"},
	{"wait", "STORE KEY", "wait until KEY exists (--absent: until it is gone)"},
	COLLECTION_HELP_STATUS,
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
	.options = COLLECTION_OPTIONS " capacity to delete max desc prefix taken failed outcomes all delay parallel",
};

int main(int argc, char **argv)
{
	return collection_main(&program, argc, argv);
}
