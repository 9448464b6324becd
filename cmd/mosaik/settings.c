/*
 * settings.c - the programs that mosaik has a line of help for. It runs other mosaik-* programs as well.
 */
#include "cmd/mosaik/settings.h"

const struct mosaik_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct subcommand subcommands[] = {
	{"bootstrap", "", "run the daemon: first contact, relay, lock server"},
	{"produce", "STREAM", "publish stdin as a stream of records"},
	{"consume", "STREAM...", "print records, or run a command for each"},
	{"stream", "SUBCOMMAND", "run and manage replicated streams"},
	{"group", "SUBCOMMAND", "replicate a log, or run a command under a lock"},
	{"map", "VERB STORE", "use a replicated key-value map"},
	{"vec", "VERB STORE", "use a replicated list"},
	{"set", "VERB STORE", "use a replicated set"},
	{"cell", "VERB STORE", "use a replicated single value"},
	{"once", "VERB STORE", "use a replicated write-once value"},
	{"pqueue", "VERB STORE", "use a replicated priority queue"},
	{"status", "[STORE...]", "show the health of the whole network"},
	{"catalog", "SUBCOMMAND", "list nodes, streams and stores"},
	{"backup", "VERB FILE", "save and restore collections"},
	{"gateway", "", "serve stores, locks and a status page over HTTP"},
	{"node", "SUBCOMMAND", "drain this host, or remove a dead one"},
	{"access", "SUBCOMMAND", "issue and revoke host certificates"},
	{"key", "SUBCOMMAND", "generate network secrets, node keys and tickets"},
	{"tdx", "SUBCOMMAND", "make and verify Intel TDX attestation tickets"},
	{"version", "", "print the version"},
	{"help", "[COMMAND [VERB]]", "print a summary of COMMAND, or of one verb"},
	{.name = NULL}
};

static const char *const examples[] = {
	"mosaik consume -n demo hello &",
	"echo 'hi there' | mosaik produce -n demo hello",
	"mosaik catalog -n demo peers",
	NULL
};

const struct command command = {
	.name = "mosaik",
	.usage = "COMMAND [options] [operands]",
	.examples = examples,
	.subcommands = subcommands,
	.stop_at_operand = true,
};
