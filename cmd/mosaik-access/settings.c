/*
 * settings.c - the subcommands and options of mosaik-access.
 */
#include "cmd/mosaik-access/settings.h"

#include <limits.h>

#include "cmd/mosaik-access/subcommands.h"

#define FIELD(member, type) OPTION_FIELD(struct access_settings, member, type)

const struct access_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct option_row rows[] = {
	{0, "enforce", OPTION_FLAG, FIELD(enforce, bool), NULL, NULL, "start in enforcing mode, for a new network"},
	{0, "allow", OPTION_TEXTS, FIELD(permissions, struct texts), "PERM", NULL, "grant VERB:KIND/NAME, or all; repeatable"},
	{0, "users", OPTION_TEXTS, FIELD(users, struct texts), "PERM", NULL, "grant PERM to the host's users; repeatable"},
	{0, "service", OPTION_FLAG, FIELD(service, bool), NULL, NULL, "set up the packaged service, instead of FILE"},
	{0, "advertise", OPTION_TEXT, FIELD(advertise, const char *), "ADDR", NULL, "the HOST:PORT to put into the invitation"},
	{0, "undo", OPTION_FLAG, FIELD(undo, bool), NULL, NULL, "return to permissive mode"},
	{0, "force", OPTION_FLAG, FIELD(force, bool), NULL, NULL, "enforce even if that locks out known peers"},
	{0, "serial", OPTION_POSITIVE, FIELD(serial, uint64_t), "N", NULL, "revoke only the certificate with serial number N"},
	{.name = NULL},
};

static const struct access_row subcommands[] = {
	{{"init", "CA", "create a certificate authority in the directory CA", .options = "enforce"}, init_run, 1, 1,
		"the path of a new CA directory"},
	{{"issue", "CA NAME", "print a host file with a new key and certificate", .options = "allow"}, issue_run, 2, 2,
		"a CA directory and a host name"},
	{{"invite", "CA NAME", "print an invitation, and wait for the new host", .options = "allow advertise users"},
		invite_run, 2, 2, "a CA directory and a host name"},
	/* join refuses further operands itself, without printing them. */
	{{"join", "[FILE|--service]", "join with the code or invitation on stdin", .options = "service"}, join_run, 0, INT_MAX,
		"the path of a new network file"},
	{{"hosts", "CA", "list certificates, and peers that have none", .options = "json columns"}, hosts_run, 1, 1,
		"a CA directory"},
	{{"enforce", "CA", "refuse peers that have no certificate", .options = "undo force"}, enforce_run, 1, 1,
		"a CA directory"},
	{{"revoke", "CA NAME|--serial N", "revoke the certificates of a host, or only one", .options = "serial"}, revoke_run, 1,
		2, "a CA directory"},
	{.row.name = NULL},
};

static const struct help_note notes[] = {
	{NULL, "hosts enforce revoke", "--timeout DUR", "wait up to DUR for the nodes in each step"},
	{NULL, "invite", "--timeout DUR", "let the invitation expire after DUR (1h)"},
	{NULL, "invite", "--peer ADDR", "pass this peer on to the new host; repeatable"},
	{NULL, "init issue", "--timeout", NULL},
	{NULL, "init issue", "--bind", NULL},
	{NULL, "init issue join", "--peer", NULL},
	{NULL, "init issue join", "--no-local", NULL},
	{NULL, "init issue invite join", "--wait", NULL},
	{NULL, "init issue invite join", "--identity", NULL},
	{NULL, "init issue invite join", "--discover", NULL},
	{NULL, "join", "--network", NULL},
	{NULL, "join", "--network-file", NULL},
	{.subcommands = NULL},
};

static const char *const examples[] = {
	"mosaik access init ca",
	"mosaik access issue ca web1 --allow write:stream/logs >web1.host",
	"mosaik access hosts ca",
	"# Join the host b to this network without certificates:",
	"mosaik key code | ssh b mosaik access join",
	NULL,
};

const struct command command = {
	.name = "mosaik-access",
	.usage = "[options] SUBCOMMAND CA [NAME]",
	.examples = examples,
	.options = rows,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.notes = notes,
	.common = "network network-file peer identity bind no-local discover timeout wait json columns quiet verbose",
	.operand_option = "serial",
	.operand_hint = "run the command once for each certificate",
	.network_optional = true,
};
