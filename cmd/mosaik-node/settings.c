/*
 * settings.c - the options of mosaik-node.
 */
#include "cmd/mosaik-node/settings.h"

#define TIMEOUT_DEFAULT 60000 /* msec */
#define FIELD(member, type) OPTION_FIELD(struct node_settings, member, type)

const struct node_settings settings_defaults = {.common = COMMON_DEFAULTS(TIMEOUT_DEFAULT)};

static const struct option_row rows[] = {
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", NULL, "address the daemon that uses DIR"},
	{0, "force", OPTION_FLAG, FIELD(force, bool), NULL, NULL, "drain down to one voter; rekey over new writes"},
	{0, "from-survivors", OPTION_FLAG, FIELD(from_survivors, bool), NULL, NULL, "recover, although writes may be lost"},
	{'k', "key", OPTION_TEXTS, FIELD(keys, struct texts), "FILE", "MOSAIK_GROUP_KEY",
		"try the store key in FILE; repeatable"},
	{.name = NULL}};

static const struct subcommand subcommands[] = {{"drain", "[--force]", "make this host's daemon leave every store"},
	{"resume", "", "undo a drain"}, {"remove", "PEER", "remove a dead host from every store"},
	{"recover", "", "make this host the only voter, after quorum loss"},
	{"rekey", "OLD-FILE", "move stopped data from the old network secret"},
	{"end-upgrade", "", "allow new features, and give up the downgrade"}, {.name = NULL}};

static const struct scope scopes[] = {{"data", "drain resume recover rekey"}, {"from-survivors", "recover"},
	{"json columns", "recover rekey end-upgrade"}, {"force", "drain rekey"},
	{"key ticket raw-ticket require-ticket", "remove end-upgrade"}, {.options = NULL}};

static const char *const examples[] = {"mosaik-node drain", "mosaik-node remove web3", NULL};

const struct command command = {.name = "mosaik-node",
	.usage = "[options] SUBCOMMAND [PEER]",
	.examples = examples,
	.options = rows,
	.subcommands = subcommands,
	.scopes = scopes,
	.common = "network network-file peer identity ticket raw-ticket require-ticket bind no-local discover timeout wait "
		  "json columns quiet verbose",
	.network_optional = true};
