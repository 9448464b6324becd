/*
 * settings.c - the subcommands and options of mosaik-backup.
 */
#include "cmd/mosaik-backup/settings.h"

#define FIELD(member, type) OPTION_FIELD(struct backup_settings, member, type)

static const struct option_row rows[] = {
	{'k', "key", OPTION_TEXTS, FIELD(keys, struct texts), "FILE", NULL, "try this store key; repeatable"}, {.name = NULL}};

const struct backup_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct subcommand subcommands[] = {
	{"save", "FILE [STORE...]", "save all collections, or those named; - is stdout"},
	{"list", "FILE", "verify a backup and list its stores; - is stdin"},
	{.name = NULL},
};

static const struct scope scopes[] = {
	{"json columns", "list"},
	{"key", "save"},
	{.options = NULL},
};

static const char *const examples[] = {
	"mosaik-backup -n demo save all.mosaik",
	"mosaik-backup list all.mosaik",
	NULL,
};

const struct command command = {
	.name = "mosaik-backup",
	.usage = "-n NETWORK [options] SUBCOMMAND FILE [STORE...]",
	.examples = examples,
	.options = rows,
	.subcommands = subcommands,
	.scopes = scopes,
	.common = "network network-file peer identity bind no-local discover timeout wait json columns quiet verbose",
	.network_optional = true,
};
