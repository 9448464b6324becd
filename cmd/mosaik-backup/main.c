/*
 * mosaik-backup - saves the collections of a network to a file, and lists and restores such files.
 */
#include <stdlib.h>

#include "cmd/mosaik-backup/subcommands.h"
#include "program/options/printed.h"

/* As in the store commands, the variable is one path, which may contain blanks and commas. */
static int run(const struct backup_row *verb, struct backup_settings settings, const char *path, const struct texts *names)
{
	char *key_path = getenv("MOSAIK_GROUP_KEY");

	if (settings.keys.count == 0 && key_path != NULL && *key_path != '\0')
		settings.keys = (struct texts){&key_path, 1};
	return verb->run(&settings, path, names);
}

int main(int argc, char **argv)
{
	struct backup_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);
	const struct backup_row *verb = (const void *)options_subcommand(&command, argv[first]);
	int status;

	if (first + 1 == argc || argv[first + 1][0] == '\0')
		usage_error("'%s' needs the path of a backup file, or -", verb->row.name);
	status = run(verb, settings, argv[first + 1], &(struct texts){argv + first + 2, (size_t)(argc - first - 2)});
	options_free(&command, &settings);
	return printed_end(status);
}
