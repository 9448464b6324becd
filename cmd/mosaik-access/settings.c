/*
 * settings.c - the subcommands and options of mosaik-access.
 */
#include "cmd/mosaik-access/settings.h"

#define FIELD(member, type) OPTION_FIELD(struct access_settings, member, type)

const struct access_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct option_row rows[] = {
	{0, "enforce", OPTION_FLAG, FIELD(enforce, bool), NULL, NULL, "start in enforcing mode, for a new network"},
	{0, "allow", OPTION_TEXTS, FIELD(permissions, struct texts), "PERM", NULL, "grant VERB:KIND/NAME, or all; repeatable"},
	{0, "advertise", OPTION_TEXT, FIELD(advertise, const char *), "ADDR", NULL, "the HOST:PORT to put into the invitation"},
	{.name = NULL},
};

static const struct subcommand subcommands[] = {
	{"init", "CA", "create a certificate authority in the directory CA"},
	{"issue", "CA NAME", "print a host file with a new key and certificate"},
	{"invite", "CA NAME", "print an invitation, and wait for the new host"},
	{"join", "FILE", "use the invitation on stdin; write a network file"},
	{.name = NULL},
};

static const struct scope scopes[] = {
	{"enforce", "init"},
	{"allow", "issue invite"},
	{"advertise", "invite"},
	{.options = NULL},
};

static const char *const examples[] = {
	"mosaik-access init ca",
	"mosaik-access issue ca web1 --allow write:stream/logs >web1.host",
	NULL,
};

const struct command command = {
	.name = "mosaik-access",
	.usage = "[options] SUBCOMMAND CA [NAME]",
	.examples = examples,
	.options = rows,
	.subcommands = subcommands,
	.scopes = scopes,
	.common = "network network-file peer identity bind no-local discover timeout wait json columns quiet verbose",
	.network_optional = true,
};
