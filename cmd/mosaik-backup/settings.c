/*
 * settings.c - the subcommands and options of mosaik-backup.
 */
#include "cmd/mosaik-backup/settings.h"

#define FIELD(member, type) OPTION_FIELD(struct backup_settings, member, type)

static const struct option_row rows[] = {
	{'k', "key", OPTION_TEXTS, FIELD(keys, struct texts), "FILE", NULL, "try this store key; repeatable"},
	{0, "all", OPTION_FLAG, FIELD(all, bool), NULL, NULL, "restore every store of the backup"},
	{0, "id", OPTION_TEXT, FIELD(id, const char *), "ID", NULL, "restore into the store whose id starts with ID"},
	{0, "saved-version", OPTION_POSITIVE, FIELD(saved_version, uint64_t), "N", NULL,
		"restore only a store saved at version N"},
	{.name = NULL},
};

const struct backup_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct subcommand subcommands[] = {
	{"save", "FILE [STORE...]", "save all collections, or those named; - is stdout"},
	{"list", "FILE", "verify a backup and list its stores; - is stdin"},
	{"restore", "FILE [STORE...]", "replace the content of these stores, or of --all"},
	{.name = NULL},
};

static const struct scope scopes[] = {
	{"json columns", "list"},
	{"key", "save restore"},
	{"all id saved-version", "restore"},
	{.options = NULL},
};

static const char *const examples[] = {
	"mosaik-backup -n demo save all.mosaik",
	"mosaik-backup list all.mosaik",
	"mosaik-backup -n demo restore all.mosaik conf",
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
