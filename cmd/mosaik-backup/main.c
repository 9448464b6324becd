/*
 * mosaik-backup - saves the collections of a network to a file, and lists and restores such files.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "cmd/mosaik-backup/subcommands.h"
#include "cmd/options/printed.h"

static const struct {
	const char *name;
	subcommand_run *run;
} routes[] = {
	{"save", save_run},
	{"list", list_run},
	{"restore", restore_run},
};

static subcommand_run *route_of(const char *name)
{
	size_t i = 0;

	while (i < sizeof routes / sizeof routes[0] && strcmp(routes[i].name, name) != 0)
		i++;
	ASSERT(i < sizeof routes / sizeof routes[0]);
	return routes[i].run;
}

/* As in the store commands, the variable is one path, which may contain blanks and commas. */
static int run(const char *name, struct backup_settings settings, const char *path, const struct texts *names)
{
	char *key_path = getenv("MOSAIK_GROUP_KEY");

	if (settings.keys.count == 0 && key_path != NULL && *key_path != '\0')
		settings.keys = (struct texts){&key_path, 1};
	return route_of(name)(&settings, path, names);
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
