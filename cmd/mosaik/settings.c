/*
 * settings.c - the programs that mosaik has a line of help for. It runs other mosaik-* programs as well.
 */
#include "cmd/mosaik/settings.h"

const struct mosaik_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct launcher_row subcommands[] = {
	{.row = {"bootstrap", "", "run the daemon: first contact, relay, lock server", .options = ""}},
	{.row = {"produce", "STREAM", "publish stdin as a stream of records", .options = ""}},
	{.row = {"consume", "STREAM...", "print records, or run a command for each", .options = ""}},
	{.row = {"stream", "SUBCOMMAND", "run and manage replicated streams", .options = ""}},
	{.row = {"group", "SUBCOMMAND", "replicate a log, or run a command under a lock", .options = ""}},
	{.row = {"map", "VERB STORE", "use a replicated key-value map", .options = ""}},
	{.row = {"vec", "VERB STORE", "use a replicated list", .options = ""}},
	{.row = {"set", "VERB STORE", "use a replicated set", .options = ""}},
	{.row = {"cell", "VERB STORE", "use a replicated single value", .options = ""}},
	{.row = {"once", "VERB STORE", "use a replicated write-once value", .options = ""}},
	{.row = {"pqueue", "VERB STORE", "use a replicated priority queue", .options = ""}},
	{.row = {"status", "[STORE...]", "show the health of the whole network", .options = ""}},
	{.row = {"catalog", "SUBCOMMAND", "list nodes, streams and stores", .options = ""}},
	{.row = {"backup", "VERB FILE", "save and restore collections and replicated streams", .options = ""}},
	{.row = {"gateway", "", "serve stores, locks and a status page over HTTP", .options = ""}},
	{.row = {"node", "SUBCOMMAND", "drain this host, or remove a dead one", .options = ""}},
	{.row = {"access", "SUBCOMMAND", "issue and revoke host certificates", .options = ""}},
	{.row = {"key", "SUBCOMMAND", "generate network secrets, node keys and tickets", .options = ""}},
	{.row = {"tdx", "SUBCOMMAND", "make and verify Intel TDX attestation tickets", .options = ""}},
	{{"version", "", "print the version", .options = ""}, launcher_version},
	{{"help", "[COMMAND [VERB]]", "print a summary of COMMAND, or of one verb", .options = ""}, launcher_help},
	{.row.name = NULL},
};

static const char *const examples[] = {
	"mosaik bootstrap --detach",
	"mosaik map create conf",
	"mosaik map put conf motd hello",
	"mosaik map get conf motd",
	"# A pipe needs no daemon. This prints the command for the other host:",
	"echo hello | mosaik produce --share",
	NULL,
};

const struct command command = {
	.name = "mosaik",
	.usage = "COMMAND [options] [operands]",
	.examples = examples,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.stop_at_operand = true,
};
