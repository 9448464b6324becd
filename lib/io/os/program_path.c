/*
 * program_path.c - see program_path.h.
 */
#include "io/os/program_path.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool program_path_is_executable(const char *path)
{
	struct stat about;

	if (stat(path, &about) != 0 || access(path, X_OK) != 0)
		return false;
	errno = EISDIR;
	return !S_ISDIR(about.st_mode);
}

static bool is_in_directory(const char *directory, size_t size, const char *name, char out[PATH_MAX])
{
	return size > 0 && snprintf(out, PATH_MAX, "%.*s/%s", (int)size, directory, name) < PATH_MAX &&
		program_path_is_executable(out);
}

bool program_path_search(const char *name, char out[PATH_MAX])
{
	for (const char *rest = getenv("PATH"); rest; rest = strchr(rest, ':')) {
		rest += *rest == ':';
		if (is_in_directory(rest, strcspn(rest, ":"), name, out))
			return true;
	}
	return false;
}

bool program_path_beside_us(const char *name, char out[PATH_MAX])
{
	char self[PATH_MAX] = "";
	const char *slash = readlink("/proc/self/exe", self, sizeof self - 1) > 0 ? strrchr(self, '/') : NULL;

	return slash && is_in_directory(self, (size_t)(slash - self), name, out);
}
