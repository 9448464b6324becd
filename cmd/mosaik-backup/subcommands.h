/*
 * subcommands.h - the subcommands of mosaik-backup. Each returns the exit status.
 */
#ifndef BACKUP_SUBCOMMANDS_H
#define BACKUP_SUBCOMMANDS_H

#include "cmd/mosaik-backup/settings.h"

/* path: the backup file, or "-". names: the operands after it. */
typedef int subcommand_run(const struct backup_settings *settings, const char *path, const struct texts *names);

struct backup_row {
	struct subcommand row;
	subcommand_run *run;
};

subcommand_run save_run;
subcommand_run list_run;
subcommand_run restore_run;

#endif
