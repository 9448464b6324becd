/*
 * settings.c - the subcommands and options of mosaik-backup.
 */
#include "cmd/mosaik-backup/settings.h"

#include "cmd/mosaik-backup/subcommands.h"

#define FIELD(member, type) OPTION_FIELD(struct backup_settings, member, type)

static const struct option_row rows[] = {
	{'k', "key", OPTION_TEXTS, FIELD(keys, struct texts), "FILE", NULL, "try this store key; repeatable"},
	{0, "all", OPTION_FLAG, FIELD(all, bool), NULL, NULL, "restore every store of the backup"},
	{0, "force", OPTION_FLAG, FIELD(force, bool), NULL, NULL, "replace other data in FILE, or in --all stores"},
	{0, "into", OPTION_TEXT, FIELD(into, const char *), "NAME", NULL, "restore one STORE under another name"},
	{0, "id", OPTION_TEXT, FIELD(id, const char *), "ID", NULL, "restore into the store whose id starts with ID"},
	{0, "saved-id", OPTION_TEXT, FIELD(saved_id, const char *), "ID", NULL,
		"restore the saved store whose id starts with ID"},
	{0, "create", OPTION_FLAG, FIELD(creates, bool), NULL, NULL, "first create the missing stores in the pool"},
	{.name = NULL},
};

const struct backup_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const struct backup_row subcommands[] = {
	{{"save", "FILE [STORE...]", "save all stores, or those named; - is stdout",
		 .options = "key ticket raw-ticket require-ticket force",
		 .page = "Save all collections and replicated streams, or each STORE (NAME or\n"
			 "KIND:NAME). FILE - is stdout.\n"
			 "Example: mosaik backup save conf.mosaik map:conf"},
		save_run},
	{{"list", "FILE", "verify a backup and list its stores; - is stdin", .options = "json columns"}, list_run},
	{{"restore", "FILE STORE...|--all", "replace the content of these stores",
		 .options = "key ticket raw-ticket require-ticket all force into id saved-id create",
		 .page = "Replace the content of each STORE (NAME or KIND:NAME), or of --all.\n"
			 "Without --force, --all restores only the stores that are empty.\n"
			 "Example: mosaik backup restore all.mosaik conf"},
		restore_run},
	{.row.name = NULL},
};

static const struct help_note notes[] = {
	{NULL, "list", "--network", NULL},
	{NULL, "list", "--network-file", NULL},
	{NULL, "list", "--peer", NULL},
	{NULL, "list", "--identity", NULL},
	{NULL, "list", "--bind", NULL},
	{NULL, "list", "--no-local", NULL},
	{NULL, "list", "--discover", NULL},
	{NULL, "list", "--timeout", NULL},
	{NULL, "list", "--wait", NULL},
	{.subcommands = NULL},
};

static const char *const examples[] = {
	"mosaik backup save all.mosaik",
	"mosaik backup list all.mosaik",
	NULL,
};

const struct command command = {
	.name = "mosaik-backup",
	.usage = "[options] SUBCOMMAND FILE [STORE...]",
	.examples = examples,
	.options = rows,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.notes = notes,
	.common = "network network-file peer identity ticket raw-ticket require-ticket bind no-local discover timeout wait "
		  "json columns quiet verbose",
	.network_optional = true,
};
