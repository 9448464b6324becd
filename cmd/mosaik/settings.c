/*
 * settings.c - the programs that mosaik has a line of help for. It runs other mosaik-* programs as well.
 */
#include "cmd/mosaik/settings.h"

const struct mosaik_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct subcommand subcommands[] = {
	{"bootstrap", "", "run the daemon: first contact, relay, lock server", .options = ""},
	{"produce", "STREAM", "publish stdin as a stream of records", .options = ""},
	{"consume", "STREAM...", "print records, or run a command for each", .options = ""},
	{"stream", "SUBCOMMAND", "run and manage replicated streams", .options = ""},
	{"group", "SUBCOMMAND", "replicate a log, or run a command under a lock", .options = ""},
	{"map", "VERB STORE", "use a replicated key-value map", .options = ""},
	{"vec", "VERB STORE", "use a replicated list", .options = ""},
	{"set", "VERB STORE", "use a replicated set", .options = ""},
	{"cell", "VERB STORE", "use a replicated single value", .options = ""},
	{"once", "VERB STORE", "use a replicated write-once value", .options = ""},
	{"pqueue", "VERB STORE", "use a replicated priority queue", .options = ""},
	{"status", "[STORE...]", "show the health of the whole network", .options = ""},
	{"catalog", "SUBCOMMAND", "list nodes, streams and stores", .options = ""},
	{"backup", "VERB FILE", "save and restore collections", .options = ""},
	{"gateway", "", "serve stores, locks and a status page over HTTP", .options = ""},
	{"node", "SUBCOMMAND", "drain this host, or remove a dead one", .options = ""},
	{"access", "SUBCOMMAND", "issue and revoke host certificates", .options = ""},
	{"key", "SUBCOMMAND", "generate network secrets, node keys and tickets", .options = ""},
	{"tdx", "SUBCOMMAND", "make and verify Intel TDX attestation tickets", .options = ""},
	{"version", "", "print the version", .options = ""},
	{"help", "[COMMAND [VERB]]", "print a summary of COMMAND, or of one verb", .options = ""},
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
