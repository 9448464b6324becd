/*
 * mosaik-backup - saves the collections of a network to a file, and lists and restores such files.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "cmd/mosaik-backup/subcommands.h"
#include "cmd/shared/options/printed.h"

/* As in the store commands, the variable is one path, which may contain blanks and commas. */
static int run(const char *name, struct backup_settings settings, const char *path, const struct texts *names)
{
	char *key_path = getenv("MOSAIK_GROUP_KEY");

	if (settings.keys.count == 0 && key_path != NULL && *key_path != '\0')
		settings.keys = (struct texts){&key_path, 1};
	if (strcmp(name, "save") == 0)
		return save_run(&settings, path, names);
	if (strcmp(name, "list") == 0)
		return list_run(&settings, path, names);
	ASSERT(strcmp(name, "restore") == 0);
	return restore_run(&settings, path, names);
}

int main(int argc, char **argv)
{
	struct backup_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);
	const char *name = options_subcommand(&command, &settings.common, first < argc ? argv[first] : NULL)->name;
	int status;

	if (first + 1 == argc || argv[first + 1][0] == '\0')
		usage_error("'%s' needs the path of a backup file, or -", name);
	status = run(name, settings, argv[first + 1], &(struct texts){argv + first + 2, (size_t)(argc - first - 2)});
	options_free(&command, &settings);
	return printed_end(status);
}
